// Deleted topics, which can be brought back until they are erased from the store.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import type { Schema } from "../../api/types";
import { href, navigate, topicHref } from "../../shell/address";
import { bytes, count, dateTime, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Notice } from "../../ui/states";
import { Status } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";

interface Props {
    topic: Schema<"DeletedTopic">;
}

const messagesOf = ({ messages }: Props["topic"]) => (messages === null ? "messages" : plural(messages, "message"));

function Undelete({ topic, onClose }: Props & Closable) {
    const [result, setResult] = useState<Schema<"TopicUndeleted">>();
    const empty = result?.partitions_without_copy;
    const undelete = async (value: FormValue) => {
        const name = value("name") || topic.name;
        const done = await send("post", "/deleted-topics/{id}/undelete", { path: { id: topic.id }, body: { name } });
        if (done.warning) return void setResult(done);
        navigate(topicHref(name));
        return `Undeleted topic ${name}.`;
    };
    return (
        <FormDialog
            title={`Undelete ${topic.name}`}
            verb="Undelete"
            disabled={!!empty}
            action={undelete}
            onClose={onClose}
        >
            <p>
                The topic returns with its settings and the {messagesOf(topic)} that had been uploaded, at their
                offsets. Later messages are lost.
            </p>
            <Field label="Name" name="name" placeholder={topic.name} maxLength={249} hint="Optional: another name." />
            {result && (
                <Notice tone="warn">
                    {result.warning} {empty && `Empty partitions: ${empty.join(", ")}.`}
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
    numeric("Messages", "messages", count),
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
