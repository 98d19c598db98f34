// The plots with which the pages of a group, a queue, a topic and a disk open.
import { type Source, source } from "../api/client";
import { useSeries } from "../api/series";
import type { Schema } from "../api/types";
import { bytes, count, decimal, durationMs } from "../text/format";
import { known } from "../ui/page";
import { Plot, type PlotProps } from "../ui/plot";

const INTERVAL_MS = 2000;
/** The API's longest forecast, which stands for all longer ones too. */
const YEAR_MS = 365 * 86_400_000;

interface HistoryProps extends Omit<PlotProps, "time" | "lines"> {
    label: string;
    address: (since?: number) => Source<Schema<"History">>;
}

function History({ label, address, ...plot }: HistoryProps) {
    const { time = [], values = [] } = useSeries(address, INTERVAL_MS) ?? {};
    return <Plot {...plot} time={time} lines={[{ label, values }]} />;
}

export const LagHistory = ({ id }: { id: string }) => (
    <History
        title="Lag"
        label="Records"
        format={count}
        address={(since) => source("/group/history", { query: { id, since } })}
    />
);

export const QueueHistory = ({ id }: { id: string }) => (
    <History
        title="Unfinished jobs"
        label="All"
        format={count}
        address={(since) => source("/queue/history", { query: { id, since } })}
    />
);

export const TrafficHistory = ({ topic }: { topic: string }) => (
    <History
        title="Traffic"
        label="Messages in"
        format={(value) => `${decimal(value)}/s`}
        address={(since) => source("/topics/{topic}/history", { path: { topic }, query: { since } })}
    />
);

export const fullIn = (ms: number) => (ms >= YEAR_MS ? "over a year" : durationMs(ms));

export const SpaceHistory = ({ disk: { node, path, full_in_ms } }: { disk: Schema<"Disk"> }) => (
    <History
        title="Free space"
        label="Free"
        format={bytes}
        tick={bytes}
        binary
        forecast={{ zeroInMs: full_in_ms, text: known(full_in_ms, (ms) => (ms ? `full in ${fullIn(ms)}` : "full")) }}
        address={(since) => source("/disks/history", { query: { node, path, since } })}
    />
);
