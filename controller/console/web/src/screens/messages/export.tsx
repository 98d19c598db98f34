// Runs a search again with whole messages, and saves its matches as a file.
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Schema } from "../../api/types";
import { bytes, count, plural } from "../../text/format";
import { csvHead, csvLine, jsonLine } from "../../text/records";
import { type Closable, Dialog } from "../../ui/dialog";
import { download } from "../../ui/download";
import { Field, Select, useSubmit } from "../../ui/form";
import { toast } from "../../ui/toast";
import { BYTES_MAX, continued, FilterNotices, isWhole, type Reader, readPage, type ScanQuery } from "./read";

const FORMATS = { jsonl: "JSON lines", csv: "CSV", excel: "CSV for Excel (1.5)", semicolons: "CSV for Excel (1,5)" };
const MESSAGES_MAX = 100_000;
const CHARACTERS_MAX = 100 << 20;
const PAGE_MESSAGES = 500;
const FIRST_BYTES = 8192;

/** Pages without a truncated message. A page that has one is read again with more room, and so fewer messages. */
async function* wholePages(reader: Reader, query: ScanQuery, wanted: number, signal: AbortSignal) {
    let cursor: string | undefined;
    for (let left = wanted, room = FIRST_BYTES; left > 0;) {
        const limit = Math.min(left, PAGE_MESSAGES);
        const next = { ...continued(query, cursor), limit, max_bytes: room, export: true };
        const page = await readPage(reader, next, signal);
        const partial = page.items.find((message) => !isWhole(message));
        if (partial && room === BYTES_MAX) {
            const position = `partition ${partial.partition}, offset ${partial.offset}`;
            throw new Error(`The message at ${position} is too large for the console: use millrace consume.`);
        }
        if (partial) {
            room = Math.min(BYTES_MAX, room * 8);
            continue;
        }
        yield page;
        if (page.stopped === "end" || page.stopped === "unavailable") return;
        cursor = page.cursor;
        left -= page.items.length;
    }
}

/** Why the file may lack matches. */
function gaps({ stopped, unavailable, open_transactions }: Schema<"Messages">): string[] {
    return [
        stopped === "limit" || stopped === "time" ? "The export stopped at its limit; more messages may match." : "",
        unavailable.length ? `${plural(unavailable.length, "partition")} could not be read.` : "",
        open_transactions.length ? "Open transactions withhold further records." : "",
    ].filter(Boolean);
}

export function Export({ reader, query, onClose }: { reader: Reader; query: ScanQuery } & Closable) {
    const [format, setFormat] = useState<keyof typeof FORMATS>("jsonl");
    const [progress, setProgress] = useState("");
    const abort = useMemo(() => new AbortController(), []);
    useEffect(() => () => abort.abort(), []);
    const from = query.from === "end" ? "newest" : query.from;
    const { onSubmit, busy, failure } = useSubmit(async (value) => {
        const lines: string[] = [];
        let [size, scanned, undecoded, ambiguous] = [0, 0, 0, 0];
        let notes: string[] = [];
        let columns: string[] = [];
        const notices = new FilterNotices();
        for await (const page of wholePages(reader, { ...query, from }, Number(value("count")), abort.signal)) {
            for (const message of page.items) {
                const line = format === "jsonl" ? jsonLine(reader.topic, message) : csvLine(message, format);
                lines.push(line);
                size += line.length;
                if (message.key_decoded?.doubt || message.value_decoded?.doubt) ambiguous++;
            }
            scanned += page.scanned_records;
            undecoded += page.undecoded_records;
            notes = [...gaps(page), ...notices.add(page)];
            columns = page.columns ?? [];
            setProgress(`Matched ${count(lines.length)}, scanned ${plural(scanned, "record")}.`);
            if (size > CHARACTERS_MAX) break;
        }
        if (undecoded) notes.push(`${plural(undecoded, "record")} could not be decoded for the search.`);
        if (ambiguous) notes.push(`${plural(ambiguous, "message")} can be decoded in more than one way.`);
        if (from === "newest") lines.reverse();
        if (format === "jsonl") download([lines.join("")], `${reader.topic}.jsonl`);
        else download([csvHead(columns, format), lines.join("")], `${reader.topic}.csv`);
        toast([`Exported ${plural(lines.length, "message")}.`, ...notes].join(" "), notes.length ? "warn" : "good");
        onClose();
    });
    return (
        <Dialog title="Export the matches" onClose={onClose}>
            <form onSubmit={onSubmit}>
                <p>
                    The file has the matches of the last search, oldest first. <code>millrace produce --json</code>{" "}
                    reads JSON lines back. CSV has the columns of the list.
                </p>
                <div class="fields">
                    <Select
                        label="Format"
                        options={FORMATS}
                        value={format}
                        onChange={setFormat}
                        hint="For Excel, choose how it writes decimals."
                    />
                    <Field
                        label="Messages at most"
                        name="count"
                        type="number"
                        min={1}
                        max={MESSAGES_MAX}
                        required
                        defaultValue="10000"
                        hint={`And about ${bytes(CHARACTERS_MAX)}.`}
                    />
                </div>
                {busy && <p role="status">{progress || "Scanning…"}</p>}
                {failure}
                <div class="buttons">
                    <button type="button" onClick={onClose}>
                        Cancel
                    </button>
                    <button type="submit" class="primary" aria-busy={busy}>
                        Export
                    </button>
                </div>
            </form>
        </Dialog>
    );
}
