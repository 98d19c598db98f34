// The form that produces one message: a new one, or an edited copy of an existing one.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { parseNumber, ZONE_NAME } from "../../text/format";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Check, Field, type FormValue, Select, TextArea } from "../../ui/form";
import { Notice } from "../../ui/states";
import { ENCODINGS, type Encoding, headersDraft, type Origin, partDraft, readDraft } from "./draft";
import { readPage } from "./read";

/** The schema ids of the topic's newest message, in words. Empty if it has none, or cannot be read. */
function useNewestSchemas(topic: string, wanted: boolean): string {
    const [text, setText] = useState("");
    useEffect(() => {
        if (!wanted) return;
        const abort = new AbortController();
        readPage({ topic }, { from: "newest", limit: 1 }, abort.signal).then(
            ({ items: [newest] }) => {
                const parts = (["value", "key"] as const).flatMap((part) => {
                    const decoded = newest?.[`${part}_decoded`];
                    const known = decoded?.form === "schema" && decoded.schema_id;
                    return known ? [`the ${part} schema ${decoded.schema_id}`] : [];
                });
                setText(parts.join(" and "));
            },
            () => setText(""),
        );
        return () => abort.abort();
    }, []);
    return text;
}

function SchemaFields({ part, draft }: { part: "Key" | "Value"; draft: ReturnType<typeof partDraft> }) {
    const name = part.toLowerCase();
    return (
        <>
            <Field
                label={`${part} schema`}
                name={`${name}_schema`}
                defaultValue={draft.schema}
                placeholder="A subject or id"
            />
            <Field
                label={`${part}'s Protobuf message`}
                name={`${name}_message`}
                defaultValue={draft.message}
                placeholder="The first"
            />
        </>
    );
}

interface MessageFormProps extends Origin, Closable {
    title: string;
    verb: string;
    partitions?: number;
    /** Returns the sentence that reports the change. */
    onSend: (body: Schema<"NewMessage">) => Promise<string>;
    /** Warnings. */
    children: ComponentChildren;
}

export function MessageForm({ title, verb, partitions, onSend, onClose, children, ...origin }: MessageFormProps) {
    const { original } = origin;
    const [encoding, setEncoding] = useState<Encoding>(original ? "escaped" : "utf8");
    const [tombstone, setTombstone] = useState(original?.value === null);
    const [drafts] = useState(() => ({ key: partDraft(origin, "key"), value: partDraft(origin, "value") }));
    const produce = async (value: FormValue) =>
        onSend({
            ...readDraft(value, encoding, origin, tombstone),
            partition: parseNumber(value("partition")),
            timestamp: value("time") ? Date.parse(value("time")) : undefined,
        });
    return (
        <FormDialog kind="wide" {...{ title, verb, onClose }} action={produce}>
            <Field label="Key" name="key" placeholder="Null" defaultValue={drafts.key.text} />
            <TextArea label="Value" name="value" rows={6} disabled={tombstone} defaultValue={drafts.value.text} />
            <Check label="Null value (tombstone)" checked={tombstone} onChange={setTombstone} />
            {children}
            <details open={!!(drafts.key.schema || drafts.value.schema)}>
                <summary>Encode JSON with a schema</summary>
                <div class="fields">
                    <SchemaFields part="Value" draft={drafts.value} />
                </div>
                <div class="fields">
                    <SchemaFields part="Key" draft={drafts.key} />
                </div>
            </details>
            <TextArea
                label="Headers"
                name="headers"
                rows={2}
                defaultValue={headersDraft(origin)}
                hint="Optional, one per line: name=value"
            />
            <div class="fields">
                <Field
                    label="Partition"
                    name="partition"
                    type="number"
                    min={0}
                    max={partitions && partitions - 1}
                    placeholder="By key"
                    defaultValue={original?.partition.toString()}
                    hint={original && "Clear it if you change the key."}
                />
                <Field
                    label="Timestamp"
                    name="time"
                    type="datetime-local"
                    step={1}
                    hint={`In ${ZONE_NAME}. Now, if left empty.`}
                />
                <Select
                    label="Encoding"
                    options={ENCODINGS}
                    value={encoding}
                    onChange={setEncoding}
                    hint="Of what has no schema."
                />
            </div>
        </FormDialog>
    );
}

export function Produce({ topic: { name, partitions }, ...form }: { topic: Schema<"Topic"> } & Origin & Closable) {
    const schemas = useNewestSchemas(name, !form.original);
    const onSend = async (body: Schema<"NewMessage">) => {
        const { partition, offset } = await send("post", "/topics/{topic}/messages", { path: { topic: name }, body });
        return `Produced to partition ${partition} at offset ${offset}.`;
    };
    return (
        <MessageForm title={`Produce to ${name}`} verb="Produce" {...{ partitions, onSend }} {...form}>
            {schemas && (
                <Notice tone="warn">
                    The newest message has {schemas}. Name a schema below, or consumers may fail to read yours.
                </Notice>
            )}
        </MessageForm>
    );
}
