// The home page: the verdict first, then numbers, plots, work in progress, hot spots and events.
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import { useSession, viewRefusal } from "../../api/session";
import type { Schema } from "../../api/types";
import { href, linkHref } from "../../shell/address";
import { capitalize, count, percent, plural, recentTime } from "../../text/format";
import { Icon } from "../../ui/icon";
import { Card, Figure, Figures, known, useTitle } from "../../ui/page";
import { Loaded, Notice } from "../../ui/states";
import { diskTone } from "../../ui/status";
import { Sentence, Text } from "../../ui/text";
import { EventText } from "../cluster/events";
import { Tiering } from "../topics/tiering";
import { HotSpots } from "./hot_spots";
import { Plots } from "./plots";
import { Work } from "./work";

type Overview = Schema<"Overview">;

const EVENTS_SHOWN = 10;
const REASONS_SHOWN = 20;
const REMEDIES_SHOWN = 3;

function Verdict({ overview, stale }: { overview: Overview; stale: boolean }) {
    const { healthy, reasons, verdict } = overview;
    const unavailable =
        overview.active_controller === null ||
        overview.offline_partitions ||
        overview.under_min_isr_partitions ||
        overview.unwritable_partitions;
    const remedies = [...new Set(reasons.flatMap((reason) => reason.remedy ?? []))].slice(0, REMEDIES_SHOWN);
    const tone = stale ? "idle" : healthy ? "good" : unavailable ? "bad" : "warn";
    const clauses = reasons.slice(0, REASONS_SHOWN).map((reason, i) => (
        <span key={reason.text}>
            <Sentence value={i ? reason.text : capitalize(reason.text)} href={linkHref(reason)} />
            {reason.since !== null && ` since ${recentTime(reason.since)}`}
            {i < reasons.length - 1 ? "; " : "."}
            {i === REASONS_SHOWN - 1 && reasons.length > REASONS_SHOWN && `and ${reasons.length - REASONS_SHOWN} more.`}
        </span>
    ));
    return (
        <div class={`verdict ${tone}`}>
            <Icon name={tone} />
            <div>
                <h1>
                    {reasons.length ? (
                        clauses
                    ) : healthy ? (
                        `The cluster ${stale ? "was" : "is"} healthy.`
                    ) : (
                        <Text value={verdict} />
                    )}
                </h1>
                <p>
                    {plural(overview.topics, "topic")} with {plural(overview.partitions, "partition")}, internal ones
                    included · as of {recentTime(overview.time)}
                </p>
                {!!overview.unwritable_partitions && (
                    <p>
                        <a href={linkHref({ link: "topics", target: null })}>
                            {plural(overview.unwritable_partitions, "partition")} cannot be written to
                        </a>
                        .
                    </p>
                )}
                {remedies.map((remedy) => (
                    <p key={remedy}>What to do: {remedy}</p>
                ))}
                {overview.notices.map((notice) => (
                    <p key={notice.text}>
                        Note: <Sentence value={notice.text} href={linkHref(notice)} />.
                    </p>
                ))}
            </div>
        </div>
    );
}

function KeyNumbers({ overview }: { overview: Overview }) {
    const { nodes, nodes_online, controllers, controllers_online, active_controller, fullest_disk_percent } = overview;
    // Without an active controller nobody records that a partition has lost a replica.
    const current = (value: number | null) => (active_controller === null ? null : value);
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
            <Figure label="Nodes online" tone={nodes_online < nodes && "warn"}>
                {nodes_online} / {nodes}
            </Figure>
            <Figure
                label="Controllers online"
                tone={(controllers_online ?? controllers) < controllers && "warn"}
                note={known(active_controller, (id) => `active: ${id}`) ?? ""}
            >
                {known(controllers_online, (online) => `${online} / ${controllers}`)}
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
    const resource = useResource(source("/overview", {}), 2000);
    return (
        <Loaded resource={resource}>
            {(overview) => (
                <>
                    <Verdict overview={overview} stale={!!resource.error} />
                    <KeyNumbers overview={overview} />
                    {overview.tiering && <Tiering totals={overview.tiering} />}
                    {refusal ? (
                        <Notice tone="info">
                            Plots, hot spots and events are hidden. <Text value={refusal} />
                        </Notice>
                    ) : (
                        <>
                            <Plots />
                            <Work work={overview.work} />
                            <HotSpots overview={overview} />
                            <RecentEvents events={overview.events} />
                        </>
                    )}
                </>
            )}
        </Loaded>
    );
}
