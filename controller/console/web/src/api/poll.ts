// Keeps what a view shows up to date.
import { useEffect, useState } from "preact/hooks";
import { type ApiError, changed, load, type Source } from "./client";

/**
 * Runs `step` now, and again `intervalMs` after each run has ended, so slow requests never pile up. It pauses while
 * the tab is hidden. `step` must not throw. Returns the function that stops it and aborts the signal.
 */
export function poll(step: (signal: AbortSignal) => Promise<void>, intervalMs: number): () => void {
    const stop = new AbortController();
    let timer: number | undefined;
    const run = async () => {
        await step(stop.signal);
        if (!stop.signal.aborted) timer = setTimeout(runIfVisible, intervalMs);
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
    /** There is no response yet for the present source. */
    loading: boolean;
}

/** Loads the source periodically and after each change. */
export function useResource<T>(address: Source<T>, intervalMs = 3000): Resource<T> {
    const [state, setState] = useState<Omit<Resource<T>, "loading"> & { address?: string }>({});
    useEffect(() => {
        const step = async (signal: AbortSignal) => {
            try {
                const data = await load(address, signal);
                if (!signal.aborted) setState({ data, address, time: Date.now() });
            } catch (thrown) {
                const error = thrown as ApiError;
                const passing = error.status === 0 || error.status === 429 || error.status >= 500;
                if (signal.aborted) return;
                setState((last) => ({ ...(passing && last.address === address && last), error, address }));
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
