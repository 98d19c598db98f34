// The state and the figures of a link, a topic or a partition.
import type { Schema } from "../../api/types";
import { byteRate, count, duration, durationMs, percent } from "../../text/format";
import { known } from "../../ui/page";
import { Bar, Status, type Tone } from "../../ui/status";
import type { Column } from "../../ui/table";

type Figures = Schema<"MirrorFigures">;

const VERDICTS: Record<Figures["verdict"], [Tone, string]> = {
    promoted: ["idle", "Promoted"],
    deleted: ["idle", "Deleted at the source"],
    empty: ["idle", "No mirrors"],
    caught_up: ["good", "Caught up"],
    catching_up: ["busy", "Catching up"],
    promoting: ["busy", "Promoting"],
    paused: ["idle", "Paused"],
    unknown: ["warn", "Unknown"],
    differs: ["bad", "Differs"],
    stalled: ["bad", "Stalled"],
    stranded: ["bad", "Stranded"],
    stopped: ["bad", "Stopped"],
};

export function Verdict({ of: { verdict } }: { of: Figures }) {
    const [tone, text] = VERDICTS[verdict];
    return <Status tone={tone}>{text}</Status>;
}

/** Promoted topics have no lag, so their figures are not shown. */
export const copies = ({ verdict }: Figures) => !["promoted", "deleted", "empty", "stranded"].includes(verdict);

const copied = (share: number) => (
    <span class="gauge">
        {percent(share)}
        <Bar fraction={share / 100} />
    </span>
);

type FigureColumn = Column<Figures, keyof Figures>;

const figure = (title: string, sort: keyof Figures, cell: FigureColumn["cell"], hint?: string): FigureColumn => ({
    title,
    sort,
    hint,
    kind: "number",
    cell: (row) => (copies(row) ? cell(row) : null),
});

export const STATE: FigureColumn = { title: "State", sort: "verdict", cell: (row) => <Verdict of={row} /> };

export const LAG = [
    figure("Lag", "lag", (row) => known(row.lag, count), "Offsets that the source has and the mirror lacks"),
    figure(
        "Behind",
        "lag_ms",
        (row) => known(row.lag_ms, durationMs),
        "For how long the mirror has lacked a record or contact",
    ),
];

export const PROGRESS = [
    figure("Mirrored", "percent_copied", (row) => known(row.percent_copied, copied)),
    figure("Speed", "bytes_per_second", (row) => known(row.bytes_per_second, byteRate)),
    figure("Time left", "seconds_left", (row) => known(row.seconds_left, duration)),
];
