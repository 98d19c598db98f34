// The list of topics.
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { useSession, viewRefusal } from "../../api/session";
import type { BodyOf, Schema } from "../../api/types";
import { href, hrefWith, navigate, topicHref, useAddress } from "../../shell/address";
import { byteRate, bytes, count, decimal, durationMs, parseNumber, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Check, DIGITS, Field, type FormValue, parsePairs, TextArea } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { known, Page } from "../../ui/page";
import { Tag } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";
import { outcome } from "../outcome";
import { changesText } from "../settings";
import { Health } from "./health";

export function retention({ cleanup_policy: policy, retention_ms: time }: Schema<"Topic">): string | null {
    if (policy === "compact") return "compacted";
    const kept = known(time, (ms) => (ms < 0 ? "forever" : durationMs(ms)));
    return policy?.includes("compact") ? `compacted, ${kept}` : kept;
}

function columns(details: boolean): Columns<"/topics"> {
    const name = (topic: Schema<"Topic">) => (
        <span class="inline">
            <Name value={topic.name} href={details ? topicHref(topic.name) : undefined} />
            {topic.internal && <Tag>internal</Tag>}
            {topic.mirror && <Tag>mirror</Tag>}
            {topic.tiered && <Tag>{topic.remote_bytes ? `${bytes(topic.remote_bytes)} in the store` : "tiered"}</Tag>}
        </span>
    );
    return [
        { title: "Topic", sort: "name", cell: name },
        { title: "Health", sort: "unhealthy_partitions", cell: ({ health }) => health && <Health state={health} /> },
        numeric("Partitions", "partitions", count),
        numeric("Replicas", "replication_factor", count, "Replication factor"),
        numeric("Messages", "messages", count, "End offsets minus start offsets"),
        numeric("Size", "size", bytes, "Of the leaders' logs"),
        numeric("Msg/s", "messages_per_second", decimal),
        numeric("Bytes in", "bytes_per_second", byteRate),
        numeric("Max lag", "max_lag", count, "Records that the slowest group has not read"),
        { title: "Retention", sort: "retention_ms", kind: "number", cell: retention },
    ];
}

function CreateTopic({ onClose }: Closable) {
    const create = async (value: FormValue) => {
        const pairs = parsePairs(value("settings")).map(([key, text]) => [key, text.trim()]);
        const settings: Record<string, string> = Object.fromEntries(pairs);
        const kept = value("retention").trim();
        if (kept && "retention.ms" in settings)
            throw new Error("Set the retention in its field or in Settings, not both.");
        if (kept) settings["retention.ms"] = kept === "forever" ? "-1" : kept.replaceAll(" ", "");
        const body: BodyOf<"post", "/topics"> = {
            name: value("name"),
            partitions: parseNumber(value("partitions")),
            replication_factor: parseNumber(value("replicas")),
            settings,
        };
        const created = await send("post", "/topics", { body });
        navigate(topicHref(body.name));
        return outcome(onClose, `Created topic ${body.name}. ${changesText(created)}`.trim(), created.warning);
    };
    return (
        <FormDialog title="Create a topic" verb="Create topic" action={create} onClose={onClose}>
            <Field
                label="Name"
                name="name"
                required
                maxLength={249}
                hint="Letters, digits, dots, underscores and hyphens."
            />
            <div class="fields">
                <Field label="Partitions" name="partitions" placeholder="Cluster default" {...DIGITS} />
                <Field label="Replication factor" name="replicas" placeholder="Cluster default" {...DIGITS} />
            </div>
            <Field
                label="Retention"
                name="retention"
                placeholder="Cluster default"
                hint="Such as 12h, 30d or forever."
            />
            <TextArea label="Settings" name="settings" rows={3} hint="Optional, one per line: cleanup.policy=compact" />
        </FormDialog>
    );
}

function DeletedLink() {
    const total = useResource(source("/deleted-topics", { query: { limit: 1 } })).data?.total;
    return total ? <a href={href(["deleted-topics"])}>{plural(total, "deleted topic")}</a> : null;
}

export function Topics() {
    const session = useSession();
    const internal = useAddress().params.internal === "1";
    const showInternal = (on: boolean) => navigate(hrefWith({ internal: on ? 1 : undefined, page: undefined }), true);
    const create = (
        <Action label="Create topic" primary>
            {(close) => <CreateTopic onClose={close} />}
        </Action>
    );
    return (
        <Page title="Topics" actions={create}>
            <List
                noun="topic"
                source={(query) => source("/topics", { query: { ...query, internal } })}
                columns={columns(!viewRefusal(session))}
                rowKey={(topic) => topic.name}
                sort="name"
                empty={
                    session.authorizer ? "Only topics that you may describe are listed." : "Create a topic to begin."
                }
            >
                <Check label="Internal topics" checked={internal} onChange={showInternal} />
                {!viewRefusal(session) && <DeletedLink />}
            </List>
        </Page>
    );
}
