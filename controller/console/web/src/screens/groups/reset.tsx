// Resets a group's offsets. Only the request whose preview is on the screen can be applied.
import { useState } from "preact/hooks";
import { ApiError, send } from "../../api/client";
import type { BodyOf, Schema } from "../../api/types";
import { queryString } from "../../text/bytes";
import { count, type Int, parseInteger, parseNumber, plural, ZONE_NAME } from "../../text/format";
import { type Closable, FormDialog } from "../../ui/dialog";
import { DIGITS, Field, type FormValue, Select } from "../../ui/form";
import { known } from "../../ui/page";
import { Notice } from "../../ui/states";
import { type Column, PagedTable } from "../../ui/table";
import { Name, Text } from "../../ui/text";

type Request = Omit<BodyOf<"post", "/group/offsets">, "previewed">;
type Result = Schema<"ResetResult">;
type Item = Result["items"][number];

/** A second press of Enter within this time does not apply a preview that nobody has read. */
const READING_MS = 500;

type Target = Exclude<Request["to"], "undo">;

const TARGETS: Record<Target, string> = {
    earliest: "The earliest offset",
    latest: "The latest offset",
    time: "A time",
    offset: "An offset",
    shift: "Shift by records",
};

const COLUMNS: Column<Item>[] = [
    { title: "Partition", cell: (item) => <Name value={`${item.topic}-${item.partition}`} /> },
    { title: "Offset now", kind: "number", cell: (item) => known(item.committed, count) },
    {
        title: "New offset",
        kind: "number",
        cell: (item) => (
            <b title={item.clamp ?? undefined}>
                {item.new_offset === null ? "none" : count(item.new_offset)}
                {item.clamp && " (clamped)"}
            </b>
        ),
    },
    { title: "Lag now", kind: "number", cell: (item) => known(item.lag, count) },
    { title: "New lag", kind: "number", cell: (item) => <b>{known(item.new_lag, count)}</b> },
    { title: "Dropped", kind: "number", cell: (item) => known(item.dropped, count) },
];

function total(counts: bigint[]): Int {
    const sum = counts.filter((each) => each > 0n).reduce((a, b) => a + b, 0n);
    return sum === 1n ? 1 : sum;
}

function repeated(items: Item[]): string {
    // A share group's coordinator does not count them, so the distance from its start offset stands in.
    const moves = items.map(({ repeated, committed, new_offset }) =>
        BigInt(repeated ?? BigInt(committed ?? 0) - BigInt(new_offset ?? 0)),
    );
    return plural(total(moves), "record");
}

function dropped(items: Item[]): string {
    const sum = total(items.map((item) => BigInt(item.dropped ?? 0)));
    if (items.every((item) => item.dropped !== null)) return plural(sum, "record");
    return sum > 0 ? `at least ${plural(sum, "record")}` : "an unknown number of records";
}

/** One sentence for each reason why partitions get another offset than was asked for. */
function clamps(items: Item[]): string[] {
    const reasons = new Set(items.flatMap((item) => item.clamp ?? []));
    return [...reasons].map((reason) => {
        const affected = items.filter((item) => item.clamp === reason).length;
        return `In ${plural(affected, "partition")} ${reason}, so the nearest offset is used.`;
    });
}

/** What binds a request to its preview: the server sets these offsets, or refuses if the group has moved. */
export const previewed = ({ items }: Result) =>
    items.map(({ topic, partition, committed, new_offset }) => ({ topic, partition, committed, new_offset }));

export function Preview({ result: { items, active, warning } }: { result: Result }) {
    const placed = items.filter((item) => item.new_offset !== null);
    const unplaced = items.length - placed.length;
    if (items.length === 0) return <Notice tone="info">The group has no offsets to reset. Name a topic.</Notice>;
    return (
        <>
            <div class="card">
                <PagedTable
                    label="preview"
                    columns={COLUMNS}
                    rows={items}
                    rowKey={(item) => `${item.topic}-${item.partition}`}
                />
            </div>
            {clamps(items).map((text) => (
                <Notice key={text} tone="warn">
                    {text}
                </Notice>
            ))}
            {warning && <Notice tone="warn">{warning}</Notice>}
            <Notice tone={active ? "warn" : "info"}>
                {placed.length > 0 && `The group will read ${repeated(placed)} again and skip ${dropped(placed)}.`}
                {unplaced > 0 &&
                    ` In ${plural(unplaced, "partition")} it will have no offset, so auto.offset.reset applies.`}
                {active && " It has members: stop its consumers, then preview again."}
            </Notice>
        </>
    );
}

function readRequest(to: Target, value: FormValue): Request {
    const request: Request = {
        to,
        value: to === "time" ? Date.parse(value("time")) : parseInteger(value(to)),
        topic: value("topic") || undefined,
        partition: parseNumber(value("partition")),
    };
    if (request.partition !== undefined && !request.topic) throw new Error("Name the topic of that partition.");
    return request;
}

export function ResetOffsets({ id, topics, onClose }: { id: string; topics: string[] } & Closable) {
    const [to, setTo] = useState<Target>("earliest");
    const [preview, setPreview] = useState<{ request: string; result: Result; time: number }>();
    const ready = preview && !preview.result.active && preview.result.items.length > 0;
    const submit = async (value: FormValue) => {
        const body = readRequest(to, value);
        // The form may have changed while the preview was loading.
        const apply = !!ready && preview.request === queryString(body);
        if (apply && performance.now() - preview.time < READING_MS) return undefined;
        const bound = apply ? { ...body, apply, previewed: previewed(preview.result) } : { ...body, apply };
        const result = await send("post", "/group/offsets", { query: { id }, body: bound }).catch((error) => {
            if (error instanceof ApiError && error.status === 409) setPreview(undefined);
            throw error;
        });
        if (result.applied) return `Reset ${plural(result.items.length, "offset")} of group ${id}.`;
        setPreview({ request: queryString(body), result, time: performance.now() });
        return undefined;
    };
    const title = (
        <>
            Reset the offsets of <Text value={id} max={250} />
        </>
    );
    return (
        <FormDialog
            kind="wide"
            title={title}
            verb={ready ? "Reset offsets" : "Preview"}
            danger={ready}
            action={submit}
            onInput={() => setPreview(undefined)}
            onClose={onClose}
        >
            <div class="fields">
                <Select label="Reset to" options={TARGETS} value={to} onChange={setTo} />
                {to === "time" && (
                    <Field label={`Time (${ZONE_NAME})`} name="time" type="datetime-local" step={1} required />
                )}
                {to === "offset" && <Field label="Offset" name="offset" required {...DIGITS} />}
                {to === "shift" && (
                    <Field label="Records" name="shift" required pattern="-?\d{1,19}" placeholder="-100 goes back" />
                )}
            </div>
            <div class="fields">
                <Field label="Topic" name="topic" list="group-topics" placeholder="All with offsets" />
                <Field label="Partition" name="partition" placeholder="All" {...DIGITS} />
            </div>
            <datalist id="group-topics">
                {topics.map((topic) => (
                    <option key={topic} value={topic} />
                ))}
            </datalist>
            {preview && <Preview result={preview.result} />}
        </FormDialog>
    );
}
