// The message browser: filters, the scan's status, the matches, and the message that is open.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { changed } from "../../api/client";
import type { Schema } from "../../api/types";
import { hrefWith, navigate, type Params, topicHref, useAddress } from "../../shell/address";
import { queryString } from "../../text/bytes";
import { bytes, dateTime, parseInteger, parseNumber } from "../../text/format";
import { cellText } from "../../text/records";
import { visible } from "../../text/visible";
import { Empty } from "../../ui/states";
import { Text } from "../../ui/text";
import { Preview, readable } from "./data";
import { deadReason } from "./dead_letter";
import { Export } from "./export";
import { Filters, scanQuery } from "./filters";
import { MessageView, type Refusals, TransactionTag } from "./message";
import type { Reader, ScanQuery } from "./read";
import { Scan, type ScanState, START } from "./scan";
import { ScanButton, ScanStatus } from "./scan_status";
import { SchemaFile } from "./schema_file";

type Message = Schema<"Message">;

const ROWS_WITHOUT_SECOND_BUTTON = 15;
/** With more fields, the date and the time share a narrow column. */
const ROOMY_FIELDS = 2;

const position = (message: Message) => `${message.partition}-${message.offset}`;

interface RowProps {
    message: Message;
    columns: string[];
    reasons: boolean;
    base: string;
}

function Row({ message, columns, reasons, base }: RowProps) {
    const error = message.value_decoded?.error;
    const [day, ...clock] = dateTime(message.timestamp, true).split(" ");
    return (
        <li>
            <a href={`${base}${position(message)}`}>
                <span class="time">
                    <span>{day}</span> <span>{clock.join(" ")}</span>
                </span>
                <span class="partition">{message.partition}</span>
                <span class="offset">{String(message.offset)}</span>
                <span class="key">
                    <Preview data={readable(message.key, message.key_decoded)} max={60} />
                </span>
                {reasons && (
                    <span class="reason">
                        <Text value={deadReason(message) ?? ""} max={60} />
                    </span>
                )}
                {message.cells?.map((cell, i) => (
                    <span key={columns[i]} class="cell" data-name={visible(columns[i] ?? "")}>
                        {cell && <Text value={cellText(cell)} max={60} />}
                    </span>
                ))}
                <span class="value">
                    {message.dead_letter?.resolved && <span class="tag info">resolved</span>}
                    <TransactionTag message={message} />
                    {error && (
                        <span class="tag warn" title={visible(error)}>
                            not decoded
                        </span>
                    )}
                    <Preview data={readable(message.value, message.value_decoded)} max={160} />
                </span>
                <span class="size">{message.value && bytes(message.value.size)}</span>
            </a>
        </li>
    );
}

const heading = (title: string) => (
    <span key={title} class={title.toLowerCase()}>
        {title}
    </span>
);

function Rows({ messages, columns }: ScanState) {
    const base = hrefWith({ message: undefined });
    const prefix = `${base}${base.includes("?") ? "&" : "?"}message=`;
    const reasons = messages.some(deadReason);
    return (
        <ol
            class={columns.length > ROOMY_FIELDS ? "messages dense" : "messages"}
            aria-label="Messages"
            style={{ "--fields": columns.length + (reasons ? 2 : 1) }}
        >
            <li class="head" aria-hidden="true">
                {["Time", "Partition", "Offset", "Key"].map(heading)}
                {reasons && heading("Reason")}
                {columns.map((name) => (
                    <span key={name} class="cell">
                        <Text value={name} max={60} />
                    </span>
                ))}
                {["Value", "Size"].map(heading)}
            </li>
            {messages.map((message) => (
                <Row key={position(message)} {...{ message, columns, reasons }} base={prefix} />
            ))}
        </ol>
    );
}

function NoMessages({ phase, query }: { phase: ScanState["phase"]; query: ScanQuery }) {
    if (phase === "live") return <Empty title="Waiting for new messages">They appear here as they arrive.</Empty>;
    if (phase !== "end") return null;
    if (query.exact_key || query.key || query.value || query.header || query.where) {
        return (
            <Empty title="No message matches">
                Case matters in a search.{query.where && " A field needs its whole path, such as customer.city."}
            </Empty>
        );
    }
    return (
        <Empty title="No messages">
            {query.until !== undefined
                ? "Try a later end."
                : query.from === "newest"
                  ? "Produce one to see it here."
                  : "Try an earlier start."}
        </Empty>
    );
}

function Results({ reader, query, restart }: { reader: Reader; query: ScanQuery; restart: () => void }) {
    const [state, setState] = useState(START);
    const scan = useMemo(() => new Scan(reader, query, setState), []);
    const live = query.from === "end";
    useEffect(() => {
        if (live) scan.tail();
        else scan.more();
        return () => scan.stop();
    }, []);
    const { messages, phase } = state;
    const changeable = query.from === "newest" || (!live && messages.some((message) => message.dead_letter));
    useEffect(() => changed.listen(() => changeable && restart()), [changeable]);
    return (
        <>
            <ScanStatus {...{ state, scan, live }} backwards={query.from === "newest"} />
            {messages.length ? <Rows {...state} /> : <NoMessages phase={phase} query={query} />}
            {!live && messages.length > ROWS_WITHOUT_SECOND_BUTTON && phase !== "end" && (
                <div class="pager">
                    <ScanButton {...{ state, scan, live }} />
                </div>
            )}
        </>
    );
}

export function Browser({ topic, ...refusals }: { topic: Schema<"Topic"> } & Refusals) {
    const [files, setFiles] = useState<Reader["files"]>();
    const [dialog, setDialog] = useState<"export" | "schema">();
    const reader = { topic: topic.name, files };
    const { params } = useAddress();
    const query = scanQuery(params);
    const identity = queryString(query);
    // The same search again, a new schema, and a change of the topic start a new scan. A tail sees the message anyway.
    const [run, setRun] = useState(0);
    const restart = () => setRun((last) => last + 1);
    // The form keeps its fields and the focus through its own searches, and starts afresh after the Back button.
    const form = useRef({ shows: identity, generation: 0, submitted: "" }).current;
    if (form.shows !== identity && form.submitted !== identity) form.generation++;
    if (form.shows !== identity) Object.assign(form, { shows: identity, submitted: "" });
    const onApply = (next: Params) => {
        form.submitted = queryString(scanQuery(next));
        if (form.submitted === identity) setRun(run + 1);
        else navigate(topicHref(topic.name, "messages", next));
    };
    const onFiles = (next: Reader["files"]) => {
        setFiles(next);
        setRun(run + 1);
    };
    const [partitionText, offsetText] = params.message?.split("-") ?? [];
    const [partition, offset] = [parseNumber(partitionText), parseInteger(offsetText)];
    const close = () => navigate(hrefWith({ message: undefined, format: undefined }), true);
    return (
        <div class="card">
            <Filters key={form.generation} query={query} partitions={topic.partitions} onApply={onApply}>
                <button type="button" onClick={() => setDialog("schema")}>
                    {files ? "Schema file: in use" : "Schema file"}
                </button>
                <button type="button" onClick={() => setDialog("export")}>
                    Export
                </button>
            </Filters>
            <Results key={`${run}${identity}`} {...{ reader, query, restart }} />
            {dialog === "export" && <Export {...{ reader, query }} onClose={() => setDialog(undefined)} />}
            {dialog === "schema" && (
                <SchemaFile reader={reader} onChange={onFiles} onClose={() => setDialog(undefined)} />
            )}
            {partition !== undefined && offset !== undefined && (
                <MessageView
                    key={params.message}
                    {...{ topic, reader, partition, offset, ...refusals }}
                    onClose={close}
                />
            )}
        </div>
    );
}
