// The home page: the verdict first, then numbers, plots, work in progress, hot spots and events.
import { useContext } from "preact/hooks";
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import { useSession, viewRefusal } from "../../api/session";
import type { Schema } from "../../api/types";
import { href } from "../../shell/address";
import { count, percent, recentTime } from "../../text/format";
import { Card, Figure, Figures, known, useTitle } from "../../ui/page";
import { ControllerSilent, Loaded, Notice } from "../../ui/states";
import { diskTone } from "../../ui/status";
import { Text } from "../../ui/text";
import { EventText } from "../cluster/events";
import { Tiering } from "../topics/tiering";
import { HotSpots } from "./hot_spots";
import { Plots } from "./plots";
import { Verdict } from "./verdict";
import { Work } from "./work";

type Overview = Schema<"Overview">;

const EVENTS_SHOWN = 10;

function KeyNumbers({ overview, stale }: { overview: Overview; stale: boolean }) {
    const { nodes, nodes_online, controllers, controllers_online, active_controller, fullest_disk_percent } = overview;
    // Without an active controller nobody records that a partition has lost a replica.
    const current = (value: number | null) => (stale || active_controller === null ? null : value);
    const partitions = (label: string, value: number | null, tone: "warn" | "bad") => (
        <Figure
            label={label}
            tone={!!value && tone}
            note={value === 1 ? "partition" : value === null ? "" : "partitions"}
        >
            {known(value, count)}
        </Figure>
    );
    return (
        <Figures>
            <Figure label="Nodes online" tone={!stale && nodes_online < nodes && "warn"}>
                {stale ? null : `${nodes_online} / ${nodes}`}
            </Figure>
            <Figure
                label="Controllers online"
                tone={!stale && (controllers_online ?? controllers) < controllers && "warn"}
                note={known(stale ? null : active_controller, (id) => `active: ${id}`) ?? ""}
            >
                {known(stale ? null : controllers_online, (online) => `${online} / ${controllers}`)}
            </Figure>
            {partitions("Offline", current(overview.offline_partitions), "bad")}
            {partitions("Under-replicated", current(overview.under_replicated_partitions), "warn")}
            {partitions("Under min ISR", current(overview.under_min_isr_partitions), "bad")}
            <Figure label="Fullest disk" tone={diskTone(fullest_disk_percent ?? 0)}>
                {known(fullest_disk_percent, percent)}
            </Figure>
        </Figures>
    );
}

function RecentEvents({ events }: Pick<Overview, "events">) {
    return (
        <Card title="Recent events" more={href(["events"])}>
            {events.length === 0 && <p class="muted">The cluster has no events.</p>}
            <ol class="events">
                {events.slice(0, EVENTS_SHOWN).map((event) => (
                    <li key={event.id}>
                        <span class="muted">{recentTime(event.time)}</span>
                        <EventText event={event} />
                    </li>
                ))}
            </ol>
        </Card>
    );
}

export function Home() {
    useTitle("Home");
    const refusal = viewRefusal(useSession(), "Describe");
    const resource = useResource(source("/overview", {}));
    const stale = useContext(ControllerSilent) || !!resource.stale;
    return (
        <Loaded resource={resource}>
            {(overview) => (
                <>
                    <Verdict overview={overview} stale={stale} />
                    <KeyNumbers overview={overview} stale={stale} />
                    {overview.tiering && <Tiering totals={overview.tiering} />}
                    {refusal ? (
                        <Notice tone="info">
                            Plots and hot spots are hidden. <Text value={refusal} />
                        </Notice>
                    ) : (
                        <>
                            <Plots />
                            <Work work={overview.work} />
                            <HotSpots overview={overview} />
                        </>
                    )}
                    {(!refusal || overview.events.length > 0) && <RecentEvents events={overview.events} />}
                </>
            )}
        </Loaded>
    );
}
