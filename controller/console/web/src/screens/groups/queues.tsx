// Share groups: their list, and one group's unfinished records, dead letters and settings.
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { groupHref, href, oneOf, topicHref, useAddress } from "../../shell/address";
import { percentDecode } from "../../text/bytes";
import { count, type Int } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Figure, Figures, known, Page, Tabs } from "../../ui/page";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Status } from "../../ui/status";
import { type Column, numeric, PagedTable } from "../../ui/table";
import { Name } from "../../ui/text";
import { QueueHistory } from "../histories";
import { DeadLetters } from "./dead_letters";
import { Actions, Members } from "./group";
import { GroupState } from "./groups";
import { lagTimeText } from "./lag";
import { Partitions } from "./partitions";

type Queue = Schema<"Queue">;
type Partition = Queue["partitions"][number];

const TABS = { partitions: "Partitions", lag: "Lag", members: "Members", settings: "Settings" };
type Tab = keyof typeof TABS;

const COUNTS: [keyof Schema<"QueueCounts">, string, string][] = [
    ["waiting", "Waiting", "Records that have not been handed out, or are due again"],
    ["in_flight", "In flight", "Records that a consumer holds"],
    ["delayed", "Delayed", "Records that wait for a retry"],
    ["scheduled", "Scheduled", "Records that are not due yet"],
];

/** Kafka calls a group without members Empty, which on a queue reads as if it had no records. */
const QueueState = ({ state }: { state: string }) =>
    state === "Empty" ? <Status tone="idle">No workers</Status> : <GroupState state={state} />;

/** A shared dead-letter topic may be too large to count, and its letters must be within reach all the same. */
const mayHaveLetters = ({ dead, dead_letters_shared }: Pick<Queue, "dead" | "dead_letters_shared">) =>
    dead === null ? dead_letters_shared : dead > 0;

function recordLink({ topic, partition }: Partition, offset: Int) {
    const query = { from: "offset", offset, partition, message: `${partition}-${offset}` };
    return <a href={topicHref(topic, "messages", query)}>Offset {count(offset)}</a>;
}

const PARTITIONS: Column<Partition>[] = [
    { title: "Topic", cell: ({ topic }) => <Name value={topic} href={topicHref(topic)} /> },
    { title: "Partition", kind: "number", cell: (row) => row.partition },
    ...COUNTS.map(
        ([field, title, hint]): Column<Partition> => ({
            title,
            hint,
            kind: "number",
            cell: (row) => known(row.counts[field], count),
        }),
    ),
    {
        title: "Blocked",
        kind: "number",
        hint: "Records that wait for the blocking record",
        cell: (row) => known(row.blocked, count),
    },
    {
        title: "Blocking record",
        hint: "The record for which most others with its key wait",
        cell: (row) => known(row.blocking_offset, (offset) => recordLink(row, offset)),
    },
];

const SETTINGS: Column<Queue["settings"][number]>[] = [
    { title: "Setting", cell: ({ name }) => <code>{name}</code> },
    { title: "Value", cell: ({ value }) => known(value, (text) => <Name value={text} />) },
];

function Numbers({ queue: { counts, dead, dead_letter_topic: topic } }: { queue: Queue }) {
    return (
        <Figures>
            {COUNTS.map(([field, label]) => (
                <Figure key={field} label={label}>
                    {known(counts[field], count)}
                </Figure>
            ))}
            <Figure label="Dead letters" tone={!!dead && "warn"}>
                {topic && dead !== null ? <a href={topicHref(topic)}>{count(dead)}</a> : null}
            </Figure>
        </Figures>
    );
}

function Rows({ queue: { partitions, settings }, tab }: { queue: Queue; tab: Tab }) {
    if (tab === "settings") {
        if (settings.length === 0) return <Empty title="No settings">They need DescribeConfigs on this group.</Empty>;
        return <PagedTable label="settings" columns={SETTINGS} rows={settings} rowKey={(row) => row.name} />;
    }
    if (partitions.length === 0) return <Empty title="No partitions">The group has not read a topic yet.</Empty>;
    return (
        <PagedTable
            label="partitions"
            columns={PARTITIONS}
            rows={partitions}
            rowKey={(row) => `${row.topic}-${row.partition}`}
        />
    );
}

export function QueueScreen({ id }: { id: string }) {
    const detail = useResource(source("/group", { query: { id } })).data;
    const resource = useResource(source("/queue", { query: { id } }));
    const tab = oneOf(useAddress().params.tab, Object.keys(TABS) as Tab[]) ?? "partitions";
    return (
        <Page
            title={id}
            parent={{ title: "Queues", href: href(["queues"]) }}
            status={detail && <QueueState state={detail.group.state} />}
            actions={detail && <Actions id={id} detail={detail} />}
        >
            <Loaded resource={resource}>
                {(queue) => (
                    <>
                        <Numbers queue={queue} />
                        {mayHaveLetters(queue) && detail && (
                            <Notice tone="warn">
                                <DeadLetters label="Dead letters: " id={id} topics={detail.group.topics} />
                            </Notice>
                        )}
                        <QueueHistory id={id} />
                        <Tabs tabs={TABS} current={tab} href={(next) => href(["queue"], { id, tab: next })} />
                        {tab === "members" ? (
                            detail && <Members members={detail.members} />
                        ) : tab === "lag" ? (
                            <Partitions id={id} />
                        ) : (
                            <div class="card">
                                <Rows queue={queue} tab={tab} />
                            </div>
                        )}
                    </>
                )}
            </Loaded>
        </Page>
    );
}

const COLUMNS: Columns<"/queues"> = [
    { title: "Queue", sort: "id", cell: (queue) => <Name value={queue.id} href={groupHref(queue)} /> },
    ...COUNTS.map(([field, title, hint]) => numeric<Schema<"QueueSummary">, typeof field>(title, field, count, hint)),
    numeric("Dead", "dead", count, "Its records in the dead-letter topic"),
    {
        title: "Reasons",
        cell: (queue) =>
            mayHaveLetters(queue) ? <DeadLetters id={percentDecode(queue.query_id)} topics={queue.topics} /> : null,
    },
    {
        title: "Oldest",
        sort: "lag_seconds",
        kind: "number",
        cell: lagTimeText,
        hint: "The age of the oldest unfinished record",
    },
    { title: "State", sort: "state", cell: ({ state }) => <QueueState state={state} /> },
];

export const Queues = () => (
    <Page title="Queues">
        <List
            noun="queue"
            source={(query) => source("/queues", { query })}
            columns={COLUMNS}
            rowKey={(group) => group.query_id}
            sort="id"
            empty={
                <>
                    A queue is a share group. Create one with <code>millrace queue create</code>.
                </>
            }
        />
    </Page>
);
