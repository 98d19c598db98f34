// Reads a topic for the message browser: one page of matches at a time, or a live tail.
import type { ApiError } from "../../api/client";
import { poll } from "../../api/poll";
import type { Schema } from "../../api/types";
import { continued, FilterNotices, type Reader, readPage, type ScanQuery } from "./read";

type Messages = Schema<"Messages">;

export const PAGE_MESSAGES = 50;
/** The browser keeps no more than these, however long it scans or tails. */
export const KEPT_MESSAGES = 500;
export const LIVE_MESSAGES_PER_POLL = 100;
const LIVE_KEPT_MESSAGES = 200;
/** A search that the user has forgotten must not load the cluster for hours. */
export const SEARCH_SECONDS = 30;
/** Enough for a row; the message's own view loads the rest. */
const PREVIEW_BYTES = 2048;

export interface ScanState {
    phase: Messages["stopped"] | "scanning" | "live" | "cancelled" | "failed";
    messages: Schema<"Message">[];
    columns: string[];
    notices: string[];
    hiddenNewer: NonNullable<Messages["hidden_newer"]>;
    matched: number;
    scanned: number;
    bytes: number;
    remaining: bigint;
    /** Records that a live tail has passed over to stay at the end. */
    skipped: bigint;
    unavailable: Messages["unavailable"];
    openTransactions: Messages["open_transactions"];
    /** The partitions to which an exact key has narrowed the search. */
    undecoded: number;
    decodeError?: string;
    error?: ApiError;
}

export const START: ScanState = {
    phase: "scanning",
    messages: [],
    columns: [],
    notices: [],
    hiddenNewer: [],
    matched: 0,
    scanned: 0,
    bytes: 0,
    remaining: 0n,
    skipped: 0n,
    unavailable: [],
    openTransactions: [],
    undecoded: 0,
};

export class Scan {
    private state = START;
    private readonly notices = new FilterNotices();
    private cursor: string | undefined;
    /** Stops the requests without reporting anything. */
    stop = () => {};

    constructor(
        private readonly reader: Reader,
        private readonly query: ScanQuery,
        private readonly report: (state: ScanState) => void,
    ) {}

    private update(changes: Partial<ScanState>): void {
        this.state = { ...this.state, error: undefined, ...changes };
        this.report(this.state);
    }

    private read(limit: number, signal: AbortSignal): Promise<Messages> {
        const query = { ...continued(this.query, this.cursor), limit, max_bytes: PREVIEW_BYTES };
        return readPage(this.reader, query, signal);
    }

    private totals(page: Messages): Partial<ScanState> {
        return {
            columns: page.columns ?? [],
            notices: this.notices.add(page),
            hiddenNewer: page.hidden_newer ?? [],
            matched: this.state.matched + page.items.length,
            scanned: this.state.scanned + page.scanned_records,
            bytes: this.state.bytes + page.scanned_bytes,
            remaining: BigInt(page.remaining_records),
            unavailable: page.unavailable,
            openTransactions: page.open_transactions,
            undecoded: this.state.undecoded + page.undecoded_records,
            decodeError: this.state.decodeError ?? page.decode_error ?? undefined,
        };
    }

    /** Scans for one more page of matches. The server returns after two seconds, so this takes several requests. */
    async more(): Promise<void> {
        const abort = new AbortController();
        this.stop = () => abort.abort();
        const deadline = performance.now() + SEARCH_SECONDS * 1000;
        const wanted = this.state.matched + PAGE_MESSAGES;
        this.update({ phase: "scanning" });
        try {
            while (this.state.phase === "scanning") {
                const page = await this.read(Math.max(1, wanted - this.state.matched), abort.signal);
                if (abort.signal.aborted) return;
                this.cursor = page.cursor;
                const phase = page.stopped === "time" && performance.now() < deadline ? "scanning" : page.stopped;
                const messages = [...this.state.messages, ...page.items].slice(-KEPT_MESSAGES);
                this.update({ ...this.totals(page), messages, phase });
            }
        } catch (error) {
            if (!abort.signal.aborted) this.update({ phase: "failed", error: error as ApiError });
        }
    }

    /** The cursor stays after the last response, so `more` misses nothing. */
    cancel(): void {
        this.stop();
        this.update({ phase: "cancelled" });
    }

    /** Follows the end of the topic, newest first. The query must start from the end. */
    tail(): void {
        this.update({ phase: "live" });
        this.stop = poll(async (signal) => {
            try {
                const page = await this.read(LIVE_MESSAGES_PER_POLL, signal);
                if (signal.aborted) return;
                // A topic that is faster than the tail would leave it ever further in the past.
                const behind = page.stopped === "limit" || page.stopped === "time";
                this.cursor = behind ? page.tail_cursor : page.cursor;
                const skipped = this.state.skipped + BigInt(behind ? page.remaining_records : 0);
                const messages = [...page.items.toReversed(), ...this.state.messages].slice(0, LIVE_KEPT_MESSAGES);
                this.update({ ...this.totals(page), messages, skipped });
            } catch (error) {
                if (!signal.aborted) this.update({ error: error as ApiError });
            }
        }, 1000);
    }
}
