// The form that produces one message: a new one, or an edited copy of an existing one.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, send } from "../../api/client";
import type { Input, Schema } from "../../api/types";
import { parseNumber, ZONE_NAME } from "../../text/format";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Check, Field, type FormValue, Select, TextArea } from "../../ui/form";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";
import {
    brokenJson,
    ENCODINGS,
    type Encoding,
    headersDraft,
    keepsPlace,
    type Origin,
    partDraft,
    readDraft,
} from "./draft";
import { readPage } from "./read";

export type SendQuery = Input<"post", "/topics/{topic}/messages">["query"];

const PARTITIONERS = {
    recent: "Like the topic's recent keys",
    murmur2_random: "murmur2_random (Java)",
    consistent_random: "consistent_random (librdkafka)",
    fnv1a_random: "fnv1a_random (Sarama)",
};

/** The Enter key may submit from the top of a form whose end is out of sight. */
function reveal(element: HTMLElement | null) {
    element?.scrollIntoView({ block: "center" });
}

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
    onSend: (body: Schema<"NewMessage">, query: SendQuery) => Promise<string>;
    /** Warnings. */
    children: ComponentChildren;
}

export function MessageForm({ title, verb, partitions, onSend, onClose, children, ...origin }: MessageFormProps) {
    const { original } = origin;
    const [encoding, setEncoding] = useState<Encoding>(original ? "escaped" : "utf8");
    const [tombstone, setTombstone] = useState(original?.value === null);
    const [drafts] = useState(() => ({ key: partDraft(origin, "key"), value: partDraft(origin, "value") }));
    const [partitioner, setPartitioner] = useState<keyof typeof PARTITIONERS>("recent");
    // Submitting again accepts the warnings that are shown. Any edit withdraws them.
    const [warnings, setWarnings] = useState<{ json?: string; key?: string }>({});
    const produce = async (value: FormValue) => {
        const body = {
            ...readDraft(value, encoding, origin, tombstone),
            partition: parseNumber(value("partition")),
            timestamp: value("time") ? Date.parse(value("time")) : undefined,
        };
        const json = brokenJson(body, origin);
        if (json && !warnings.json) {
            setWarnings({ json });
            return undefined;
        }
        try {
            return await onSend(body, {
                partitioner: partitioner === "recent" ? undefined : partitioner,
                check_key: !warnings.key && !keepsPlace(body, origin),
            });
        } catch (error) {
            if (!(error instanceof ApiError && error.code === "UNUSUAL_KEY")) throw error;
            setWarnings({ ...warnings, key: error.message });
            return undefined;
        }
    };
    const shown = Object.values(warnings);
    return (
        <FormDialog
            kind="wide"
            {...{ title, onClose }}
            verb={shown.length ? `${verb} anyway` : verb}
            action={produce}
            onInput={() => shown.length && setWarnings({})}
        >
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
                <Select
                    label="Partitioner"
                    options={PARTITIONERS}
                    value={partitioner}
                    onChange={setPartitioner}
                    hint="Places the key if no partition is given."
                />
            </div>
            <div class="fields">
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
            {shown.map((warning) => (
                <div key={warning} role="alert" ref={reveal}>
                    <Notice tone="warn">
                        <Text value={warning} />
                    </Notice>
                </div>
            ))}
        </FormDialog>
    );
}

export function Produce({ topic: { name, partitions }, ...form }: { topic: Schema<"Topic"> } & Origin & Closable) {
    const schemas = useNewestSchemas(name, !form.original);
    const onSend = async (body: Schema<"NewMessage">, query: SendQuery) => {
        const { partition, offset } = await send("post", "/topics/{topic}/messages", {
            path: { topic: name },
            query,
            body,
        });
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
