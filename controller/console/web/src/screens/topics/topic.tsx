// One topic: its numbers, and tabs for messages, partitions, hot keys, groups, backups and settings.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { aclRefusal, useSession, viewRefusal } from "../../api/session";
import type { BodyOf, Operation, Schema } from "../../api/types";
import { href, mirrorHref, navigate, oneOf, topicHref } from "../../shell/address";
import { byteRate, bytes, count, decimal, durationMs, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Check, Field, type FormValue } from "../../ui/form";
import { Figure, Figures, known, Page, Tabs } from "../../ui/page";
import { Loaded, Notice, Refused } from "../../ui/states";
import { GroupList } from "../groups/groups";
import { TrafficHistory } from "../histories";
import { Browser } from "../messages/browser";
import { Produce } from "../messages/produce";
import { outcome } from "../outcome";
import { topicSchemasHref } from "../schemas/schemas";
import { Settings } from "../settings";
import { Backups, LastBackup, restoreCommand } from "./backups";
import { Health } from "./health";
import { HotKeys } from "./hot_keys";
import { Partitions } from "./partitions";
import { Tiering } from "./tiering";
import { retention } from "./topics";

type Detail = Schema<"TopicDetail">;
type Topic = Schema<"Topic">;

const TABS = {
    messages: "Messages",
    partitions: "Partitions",
    keys: "Hot keys",
    groups: "Groups",
    backups: "Backups",
    settings: "Settings",
};
type Tab = keyof typeof TABS;

const tabsOf = ({ backup }: Detail) =>
    Object.fromEntries(Object.entries(TABS).filter(([tab]) => backup || tab !== "backups")) as typeof TABS;

const refusal = (detail: Detail, operation: Operation) => aclRefusal(detail.operations, operation, "this topic");

function AddPartitions({ topic, onClose }: { topic: Topic } & Closable) {
    const add = async (value: FormValue) => {
        const body: BodyOf<"post", "/topics/{topic}/partitions"> = { count: Number(value("count")) };
        await send("post", "/topics/{topic}/partitions", { path: { topic: topic.name }, body });
        return `${topic.name} now has ${plural(body.count, "partition")}.`;
    };
    return (
        <FormDialog title={`Add partitions to ${topic.name}`} verb="Add partitions" action={add} onClose={onClose}>
            <p>
                Partitions cannot be removed again. New messages with a known key may go to another partition than
                before.
            </p>
            <Field
                label="New total"
                name="count"
                type="number"
                min={topic.partitions + 1}
                required
                hint={`It has ${plural(topic.partitions, "partition")} now.`}
            />
        </FormDialog>
    );
}

function undoText({ undelete_ms, upload_problem }: Detail): string {
    const gap = upload_problem ? " Its uploads are behind, so the deletion may fail." : "";
    return `It can be undeleted for ${durationMs(undelete_ms ?? 0)}.${gap}`;
}

const gapWarning = (gap: string | null | undefined) => gap && `The store may lack some of its messages: ${gap}`;

function DeleteTopic({ detail, onClose }: { detail: Detail } & Closable) {
    const { topic, deletion_warning, mirror_link, undelete_ms } = detail;
    const [purge, setPurge] = useState(false);
    const size = topic.tiered ? known(topic.remote_bytes, (remote) => remote + (topic.pending_bytes ?? 0)) : topic.size;
    const remove = async () => {
        const deleted = await send("delete", "/topics/{topic}", { path: { topic: topic.name }, query: { purge } });
        const undo = known(deleted.undelete_ms, (ms) => ` It can be undeleted for ${durationMs(ms)}.`);
        navigate(href(["topics"]), true);
        const gap = deleted.backed_up === false ? (deleted.backup_gap ?? "no backup was made") : undefined;
        return outcome(onClose, `Deleted topic ${topic.name}.${undo ?? ""}`, gapWarning(gap));
    };
    const erase = !!undelete_ms && (
        <Check label="Erase it from the store at once" checked={purge} onChange={setPurge} />
    );
    return (
        <Confirm verb="Delete topic" name={topic.name} typed options={erase} action={remove} onClose={onClose}>
            This deletes {plural(topic.partitions, "partition")} with all messages
            {size ? ` (${bytes(size)})` : ""}. {undelete_ms && !purge ? undoText(detail) : "It cannot be undone."}{" "}
            {mirror_link && `Link ${mirror_link} does not mirror it again until it is added again.`}
            {deletion_warning && <strong>{deletion_warning}</strong>}
        </Confirm>
    );
}

function EmptyTopic({ detail: { topic, deletion_warning, backup }, onClose }: { detail: Detail } & Closable) {
    const empty = async () => {
        const done = await send("delete", "/topics/{topic}/messages", { path: { topic: topic.name } });
        const undo = known(
            done.removal,
            (removal) => ` To get the messages back: ${restoreCommand(topic.name, { removal })}`,
        );
        navigate(topicHref(topic.name), true);
        return outcome(onClose, `Emptied topic ${topic.name}.${undo ?? ""}`, gapWarning(done.backup_gap));
    };
    return (
        <Confirm verb="Empty topic" name={topic.name} typed action={empty} onClose={onClose}>
            This deletes all messages, also those that a group has not read yet.{" "}
            {backup ? "They can be restored as a new topic." : "It cannot be undone."} The topic keeps its settings, and
            its offsets continue. {deletion_warning && <strong>{deletion_warning}</strong>}
        </Confirm>
    );
}

const mirrorRefusal = ({ topic }: Detail) =>
    topic.mirror ? "A mirror follows its source, and is read-only until it is promoted." : undefined;
const compactedRefusal = ({ topic }: Detail) =>
    topic.cleanup_policy === "compact" ? "To empty a compacted topic, set cleanup.policy=compact,delete." : undefined;
const produceRefusal = (detail: Detail) => mirrorRefusal(detail) ?? refusal(detail, "Write");

function Actions({ detail }: { detail: Detail }) {
    const { topic } = detail;
    const readOnly = mirrorRefusal(detail);
    return (
        <>
            <Action label="Delete" refusal={refusal(detail, "Delete")}>
                {(close) => <DeleteTopic detail={detail} onClose={close} />}
            </Action>
            <Action label="Empty" refusal={readOnly ?? refusal(detail, "Delete") ?? compactedRefusal(detail)}>
                {(close) => <EmptyTopic detail={detail} onClose={close} />}
            </Action>
            <Action label="Add partitions" refusal={readOnly ?? refusal(detail, "Alter")}>
                {(close) => <AddPartitions topic={topic} onClose={close} />}
            </Action>
            <Action label="Produce" primary refusal={produceRefusal(detail)}>
                {(close) => <Produce topic={topic} onClose={close} />}
            </Action>
        </>
    );
}

function Numbers({ detail: { topic, min_insync_replicas, backup } }: { detail: Detail }) {
    return (
        <Figures>
            <Figure label="Partitions">{count(topic.partitions)}</Figure>
            <Figure label="Replicas" note={`min ISR ${min_insync_replicas}`}>
                {topic.replication_factor}
            </Figure>
            <Figure label="Messages">{known(topic.messages, count)}</Figure>
            {!topic.tiered && <Figure label="Size">{known(topic.size, bytes)}</Figure>}
            <Figure label="Messages/s" note={topic.bytes_per_second ? byteRate(topic.bytes_per_second) : ""}>
                {known(topic.messages_per_second, decimal)}
            </Figure>
            <Figure label="Retention">{retention(topic)}</Figure>
            {backup && <LastBackup backup={backup} />}
        </Figures>
    );
}

function Content({ detail, tab }: { detail: Detail; tab: Tab }) {
    const session = useSession();
    const path = { topic: detail.topic.name };
    if (tab === "partitions") return <Partitions topic={path.topic} tiered={!!detail.topic.tiered} />;
    if (tab === "groups") return <GroupList topic={path.topic} />;
    if (tab === "backups")
        return detail.backup ? <Backups topic={path.topic} backup={detail.backup} /> : <p>It is not backed up.</p>;
    const reason =
        refusal(detail, tab === "settings" ? "DescribeConfigs" : "Read") ??
        (tab === "keys" && viewRefusal(session, "Describe"));
    if (reason) return <Refused reason={reason} />;
    if (tab === "keys") return <HotKeys topic={path.topic} />;
    if (tab === "messages")
        return (
            <Browser
                topic={detail.topic}
                produceRefusal={produceRefusal(detail)}
                deleteRefusal={refusal(detail, "Delete")}
            />
        );
    return (
        <Settings
            of={`topic ${path.topic}`}
            own="topic"
            source={(query) => source("/topics/{topic}/settings", { path, query })}
            change={(body) => send("patch", "/topics/{topic}/settings", { path, body })}
            refusal={refusal(detail, "AlterConfigs")}
        />
    );
}

export function TopicScreen({ name, tab }: { name: string; tab?: string }) {
    const resource = useResource(source("/topics/{topic}", { path: { topic: name } }));
    const current = oneOf(tab, Object.keys(TABS) as Tab[]) ?? "messages";
    const health = resource.data?.topic.health;
    return (
        <Page
            title={name}
            parent={{ title: "Topics", href: href(["topics"]) }}
            status={
                health && (
                    <>
                        <Health state={health} />
                        <a href={topicSchemasHref(name)}>Schemas</a>
                    </>
                )
            }
            actions={resource.data && <Actions detail={resource.data} />}
        >
            <Loaded resource={resource}>
                {(detail) => (
                    <>
                        {detail.mirror_link && (
                            <Notice tone="info">
                                This topic is a read-only{" "}
                                <a href={mirrorHref(detail.mirror_link, name)}>mirror of link {detail.mirror_link}</a>.
                            </Notice>
                        )}
                        <Numbers detail={detail} />
                        {detail.topic.tiered && (
                            <Tiering
                                totals={{
                                    ...detail.topic,
                                    local_bytes: detail.topic.size,
                                    upload_problem: detail.upload_problem,
                                }}
                            />
                        )}
                        <TrafficHistory topic={name} />
                        <Tabs tabs={tabsOf(detail)} current={current} href={(next) => topicHref(name, next)} />
                        <Content detail={detail} tab={current} />
                    </>
                )}
            </Loaded>
        </Page>
    );
}
