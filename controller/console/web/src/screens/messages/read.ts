// Requests for pages of decoded messages.
import { load, send, source } from "../../api/client";
import type { BodyOf, QueryOf, Schema } from "../../api/types";

export type ScanQuery = QueryOf<"/topics/{topic}/messages">;

/** The most that the API returns of one value, and of all values on a page. */
export const BYTES_MAX = 4 << 20;
const NOTICES_MAX = 8;

export interface Reader {
    topic: string;
    /** Schemas that the user has chosen instead of the registered ones. */
    files?: BodyOf<"post", "/topics/{topic}/search">;
}

export function readPage(
    { topic, files }: Reader,
    query: ScanQuery,
    signal?: AbortSignal,
): Promise<Schema<"Messages">> {
    const input = { path: { topic }, query: { ...query, decode: true } };
    if (files) return send("post", "/topics/{topic}/search", { ...input, body: files }, signal);
    return load(source("/topics/{topic}/messages", input), signal);
}

/** The query for the page at `cursor`, or for the first one. */
export const continued = (query: ScanQuery, cursor?: string): ScanQuery =>
    cursor === undefined ? query : { ...query, cursor, from: undefined, offset: undefined, time: undefined };

/** Whether nothing of the message was truncated or left out. */
export function isWhole({
    key,
    value,
    key_decoded,
    value_decoded,
    headers,
    header_count,
    cells = [],
}: Schema<"Message">): boolean {
    const parts = [key, value, key_decoded?.json, value_decoded?.json, ...cells];
    return headers.length === header_count && !parts.some((part) => part?.truncated);
}

/** Collects what the pages of one search say about its filter and columns. */
export class FilterNotices {
    private readonly found = new Map<string, boolean>();
    private readonly notices = new Set<string>();
    private readonly lacking = new Set<string>();
    /** For each field, whether a value equalled each of its unquoted words. */
    private readonly words = new Map<string, Map<string, boolean>>();
    private absentColumns?: string[];

    private caveats(name: string): string[] {
        const lack = `Some records lack the field ${name}. It counts as null there, despite any newer default.`;
        const advice = "Case matters, also in null, and a word never names a field.";
        const words = [...(this.words.get(name) ?? [])].flatMap(([word, equalled]) => (equalled ? [] : `"${word}"`));
        return [
            ...(this.lacking.has(name) ? [lack] : []),
            ...(words.length ? [`No value of ${name} equalled the text ${words.join(" or ")}. ${advice}`] : []),
        ];
    }

    /** Returns the sentences for all pages so far. */
    add({ filter_fields = [], filter_notices = [], absent_columns = [], items }: Schema<"Messages">): string[] {
        if (items.length)
            this.absentColumns = absent_columns.filter((name) => this.absentColumns?.includes(name) ?? true);
        for (const { name, found, lacking, words = [] } of filter_fields) {
            if (found !== null && !this.found.get(name)) this.found.set(name, found);
            if (lacking) this.lacking.add(name);
            const known = this.words.get(name) ?? new Map<string, boolean>();
            for (const { word, equalled } of words) if (!known.get(word)) known.set(word, equalled);
            this.words.set(name, known);
        }
        for (const notice of filter_notices) if (this.notices.size < NOTICES_MAX) this.notices.add(notice);
        const absent = [...this.found].flatMap(([name, found]) =>
            found ? this.caveats(name) : `No record had the field ${name}.`,
        );
        const columns = (this.absentColumns ?? []).map((name) => `Columns: no result has the field ${name}.`);
        return [...absent, ...columns, ...[...this.notices].map((notice) => `Filter: ${notice}.`)];
    }
}
