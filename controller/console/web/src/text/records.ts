// Messages as the lines of an exported file, in the formats of `millrace consume --json` and `--csv`.
import type { Schema } from "../api/types";
import { decodeBytes, fromLatin1 } from "./bytes";
import { stringifyExact } from "./json";

type Data = NonNullable<Schema<"Data">>;
type Message = Schema<"Message">;

export const bytesOf = ({ encoding, data }: Data) =>
    encoding === "utf8" ? new TextEncoder().encode(data) : fromLatin1(atob(data));

export const textOf = (data: Data) => (data.encoding === "utf8" ? data.data : decodeBytes(bytesOf(data)));

/** In JSON, a tab or a line end is only white space, and any other control character is inside a string. */
const oneLine = (json: string) =>
    json
        .replace(/[\t\n\r]/g, " ")
        .replace(/[\p{Cc}\p{Cs}\u2028\u2029]/gu, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`);

const raw = (data: Schema<"Data">) => data && (data.encoding === "utf8" ? data.data : { base64: data.data });

/** Names and values in turn, except that a name that is not text needs an object. */
const headerList = ({ headers }: Message) =>
    headers.flatMap(({ key, value }): unknown[] =>
        key?.encoding === "base64" ? [{ key: raw(key), value: raw(value) }] : [raw(key), raw(value)],
    );

const mark = ({ transaction }: Message) => (transaction === "committed" ? undefined : (transaction ?? undefined));

/** `key` and `payload` are the stored bytes, so `millrace produce --json` restores them without a schema. */
export function jsonLine(topic: string, message: Message): string {
    const { partition, offset, timestamp, key, value, key_decoded, value_decoded } = message;
    const members = stringifyExact({
        topic,
        partition,
        offset,
        ts: timestamp,
        transaction: mark(message),
        headers: message.headers.length ? headerList(message) : undefined,
        key: raw(key),
        payload: raw(value),
        key_error: key_decoded?.error ?? undefined,
        value_error: value_decoded?.error ?? undefined,
    });
    // The decoded text is inserted as it is, because parsing would round its numbers.
    const decoded = Object.entries({ key_decoded, value_decoded }).map(([name, each]) =>
        each?.json ? `,"${name}":${textOf(each.json)}` : "",
    );
    return `${oneLine(members.slice(0, -1) + decoded.join(""))}}\n`;
}

/** `excel` is as `--excel`, and `semicolons` as `--excel --decimal-comma`. */
type CsvForm = "csv" | "excel" | "semicolons";

const FORMULA = /^ *[=+\-@\t\r\n]/;
/** As a number, it would lose its leading zeros or its last digits. */
const FRAGILE_DIGITS = /^(0\d+|-?\d{16,})$/;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
/** Digits with these signs and words may be read as a number, date or time. */
const NUMERIC_SIGNS = /[\d .,:/%$()+-]+/;
const NUMERIC_WORDS =
    "am pm january february march april may june july august september october november december e".split(" ");
const ISO_DATE = /^\d{4}-\d\d-\d\d$/;

/** A plain decimal and an ISO date keep their meaning, and stay usable in formulas. */
function isMisread(text: string, form: CsvForm): boolean {
    const decimal = form === "semicolons" ? /^\d+(,\d+)?$/ : /^\d+(\.\d+)?$/;
    if (form === "csv" || !/\d/.test(text) || decimal.test(text) || ISO_DATE.test(text)) return false;
    const isNumeric = (word: string) =>
        NUMERIC_WORDS.some((name) => (word.length < 3 ? name === word : name.startsWith(word)));
    return text.split(NUMERIC_SIGNS).every((word) => !word || isNumeric(word.toLowerCase()));
}

const isFragile = (text: string, form: CsvForm) => form !== "csv" && FRAGILE_DIGITS.test(text);

/** The apostrophe keeps a spreadsheet from evaluating the text. */
function cell(text: string | undefined, form: CsvForm): string {
    if (text === undefined) return "";
    const marked = FORMULA.test(text) || isFragile(text, form) || isMisread(text, form);
    return `"${marked ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** A field's JSON, but a string without its quotes and escapes. */
export function cellText(data: Data): string {
    const json = textOf(data);
    if (data.truncated) return `${json.replace(/^"/, "")}…`;
    try {
        return json.startsWith('"') ? JSON.parse(json) : json;
    } catch {
        return json; // from a record that only resembles JSON
    }
}

function fieldCell(data: Schema<"Data">, form: CsvForm): string {
    if (!data || data.data === "null") return "";
    if (!NUMBER.test(textOf(data)) || isFragile(data.data, form)) return cell(cellText(data), form);
    return form === "semicolons" ? data.data.replace(".", ",") : data.data;
}

const row = (cells: unknown[], form: CsvForm) => `${cells.join(form === "semicolons" ? ";" : ",")}\r\n`;

/** Excel reads a file as UTF-8 only if it begins with a byte-order mark. */
export function csvHead(columns: string[], form: CsvForm): string {
    const fields = columns.map((name) => cell(name, form));
    const names = ["partition", "offset", "time", "key", ...fields, "value", "headers", "transaction"];
    return (form === "csv" ? "" : "\ufeff") + row(names, form);
}

function readableText(data: Schema<"Data">, decoded?: Schema<"Decoded">): string | undefined {
    if (decoded?.json) return oneLine(textOf(decoded.json));
    return data?.encoding === "base64" ? `base64:${data.data}` : data?.data;
}

export function csvLine(message: Message, form: CsvForm): string {
    const [key, ...rest] = [
        readableText(message.key, message.key_decoded),
        readableText(message.value, message.value_decoded),
        message.headers.length ? oneLine(JSON.stringify(headerList(message))) : undefined,
        mark(message),
    ].map((text) => cell(text, form));
    const fields = (message.cells ?? []).map((data) => fieldCell(data, form));
    const time = message.timestamp < 0 ? null : new Date(Number(message.timestamp)).toJSON();
    return row([message.partition, message.offset, time, key, ...fields, ...rest], form);
}
