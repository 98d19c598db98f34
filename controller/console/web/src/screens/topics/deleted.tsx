// Deleted topics, which can be brought back until they are erased from the store.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import type { Schema } from "../../api/types";
import { href, navigate, topicHref } from "../../shell/address";
import { bytes, capitalize, count, dateTime, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Notice } from "../../ui/states";
import { Status } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";
import { outcome } from "../outcome";

interface Props {
    topic: Schema<"DeletedTopic">;
}

/** The store counts offsets, which include those of transaction markers and compacted records. */
const messagesOf = ({ messages }: Props["topic"]) => (messages === null ? "messages" : plural(messages, "offset"));

function Undelete({ topic, onClose }: Props & Closable) {
    const [result, setResult] = useState<Schema<"TopicUndeleted">>();
    const empty = result?.partitions_without_copy;
    const undelete = async (value: FormValue) => {
        const name = value("name") || topic.name;
        const done = await send("post", "/deleted-topics/{id}/undelete", { path: { id: topic.id }, body: { name } });
        // Until the partitions' backups are known, the request is to be repeated.
        const settled = done.partitions_without_copy?.length === 0;
        if (done.warning && !settled) return void setResult(done);
        navigate(topicHref(name));
        return outcome(onClose, `Undeleted topic ${name}.`, done.warning);
    };
    return (
        <FormDialog
            title={`Undelete ${topic.name}`}
            verb="Undelete"
            disabled={!!empty}
            action={undelete}
            onClose={onClose}
        >
            <p>The topic returns with its settings and the {messagesOf(topic)} that the store has.</p>
            {topic.backup_incomplete && !result && (
                <Notice tone="warn">Its last backup was not complete, so its newest messages may be lost.</Notice>
            )}
            <Field label="Name" name="name" placeholder={topic.name} maxLength={249} hint="Optional: another name." />
            {result && (
                <Notice tone="warn">
                    {capitalize(result.warning ?? "")} {empty && `Empty partitions: ${empty.join(", ")}.`}
                </Notice>
            )}
        </FormDialog>
    );
}

function Erase({ topic, onClose }: Props & Closable) {
    const erase = async () => {
        await send("delete", "/deleted-topics/{id}", { path: { id: topic.id } });
        return `Topic ${topic.name} is being erased.`;
    };
    return (
        <Confirm verb="Erase topic" name={topic.name} typed action={erase} onClose={onClose}>
            This erases {messagesOf(topic)} from the store. It cannot be undone.
        </Confirm>
    );
}

const Actions = ({ topic }: Props) => (
    <span class="inline">
        <Action label="Undelete" of={topic.name}>
            {(close) => <Undelete topic={topic} onClose={close} />}
        </Action>
        <Action label="Erase" of={topic.name}>
            {(close) => <Erase topic={topic} onClose={close} />}
        </Action>
    </span>
);

const COLUMNS: Columns<"/deleted-topics"> = [
    { title: "Topic", sort: "name", cell: ({ name }) => <Name value={name} /> },
    numeric("Partitions", "partitions", count),
    numeric("Offsets", "messages", count),
    numeric("In the store", "remote_bytes", bytes),
    { title: "Deleted", sort: "deleted", cell: ({ deleted }) => dateTime(deleted) },
    {
        title: "Kept until",
        sort: "expires",
        cell: ({ erasing, expires }) => (erasing ? <Status tone="busy">Erasing</Status> : dateTime(expires)),
    },
    { title: "Actions", kind: "actions", cell: (topic) => !topic.erasing && <Actions topic={topic} /> },
];

export const DeletedTopics = () => (
    <Page title="Deleted topics" parent={{ title: "Topics", href: href(["topics"]) }}>
        <List
            noun="deleted topic"
            source={(query) => source("/deleted-topics", { query })}
            columns={COLUMNS}
            rowKey={(topic) => topic.id}
            sort="deleted"
            order="desc"
            empty="A tiered topic is listed here from its deletion until it is erased from the store."
        />
    </Page>
);
