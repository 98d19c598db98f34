// Keeps what a view shows up to date.
import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, changed, load, type Source } from "./client";

const INTERVAL_MS = 2000;
/** A response is stale at this age, unless the next one is not due yet. */
const STALE_AGE_MS = 4500;
/** Each request gets this long, so a view does not turn stale for a moment when a hidden tab is shown again. */
const RESPONSE_MS = 2000;

/**
 * Runs `step` now and every `intervalMs`. A slow run delays the next one, so requests never pile up. It pauses while
 * the tab is hidden. `step` must not throw. Returns the function that stops it and aborts the signal.
 */
export function poll(step: (signal: AbortSignal) => Promise<void>, intervalMs: number): () => void {
    const stop = new AbortController();
    let timer: number | undefined;
    const run = async () => {
        const due = performance.now() + intervalMs;
        await step(stop.signal);
        if (!stop.signal.aborted) timer = setTimeout(runIfVisible, Math.max(due - performance.now(), intervalMs / 10));
    };
    const runIfVisible = () => {
        if (document.hidden) document.addEventListener("visibilitychange", run, { once: true, signal: stop.signal });
        else run();
    };
    run();
    return () => {
        stop.abort();
        clearTimeout(timer);
    };
}

export interface Resource<T> {
    /** The last response. It stays while another source loads, and when the server fails to respond. */
    data?: T;
    error?: ApiError;
    /** When `data` arrived. */
    time?: number;
    /** `data` is old, or the last request has failed. */
    stale?: boolean;
    /** There is no response yet for the present source. */
    loading: boolean;
}

/**
 * Loads the source periodically and after each change. Only a response that comes in time ends `stale`, so a controller
 * that is always late does not make the view flicker.
 */
export function useResource<T>(address: Source<T>, intervalMs = INTERVAL_MS): Resource<T> {
    const [state, setState] = useState<Omit<Resource<T>, "loading"> & { address?: string }>({});
    const arrived = useRef<number | undefined>(undefined);
    useEffect(() => {
        const step = async (signal: AbortSignal) => {
            let stale = false;
            const age = Date.now() - (arrived.current ?? Date.now());
            const expire = () => {
                stale = true;
                if (!signal.aborted) setState((last) => ({ ...last, stale }));
            };
            const timer = setTimeout(expire, Math.max(Math.max(STALE_AGE_MS, 2 * intervalMs) - age, RESPONSE_MS));
            try {
                const data = await load(address, signal);
                if (signal.aborted) return;
                const first = arrived.current === undefined;
                arrived.current = Date.now();
                setState({ data, address, time: arrived.current, stale: stale && !first });
            } catch (thrown) {
                const error = thrown as ApiError;
                const passing = error.status === 0 || error.status === 429 || error.status >= 500;
                if (signal.aborted) return;
                setState((last) => ({ ...(passing && last.address === address && last), error, address, stale: true }));
            } finally {
                clearTimeout(timer);
            }
        };
        let stop = poll(step, intervalMs);
        const unlisten = changed.listen(() => {
            stop();
            stop = poll(step, intervalMs);
        });
        return () => {
            unlisten();
            stop();
        };
    }, [address, intervalMs]);
    return { ...state, loading: state.address !== address };
}
