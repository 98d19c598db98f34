// The points of a plot. Each poll asks only for those that are new.
import { useEffect, useState } from "preact/hooks";
import { load, type Source } from "./client";
import { poll } from "./poll";

/** Arrays of equal length. */
type Points = { time: number[] } & Record<string, (number | null)[]>;

const SPAN_MS = 15 * 60_000;

function append<T extends Points>(old: T | undefined, added: T): T {
    const time = [...(old?.time ?? []), ...added.time];
    const first = time.findIndex((each) => each >= (time.at(-1) ?? 0) - SPAN_MS);
    const arrays = Object.entries(added).map(([name, values]) => [
        name,
        [...(old?.[name] ?? []), ...values].slice(first),
    ]);
    return Object.fromEntries(arrays);
}

/** The last 15 minutes. */
export function useSeries<T extends Points>(address: (since?: number) => Source<T>, intervalMs: number): T | undefined {
    const [series, setSeries] = useState<T>();
    useEffect(() => {
        let all: T | undefined;
        setSeries(undefined);
        return poll(async (signal) => {
            // The page reports a controller that does not respond; its plots just stand still.
            const added = await load(address(all?.time.at(-1)), signal).catch(() => {});
            if (!added?.time.length || signal.aborted) return;
            all = append(all, added);
            setSeries(all);
        }, intervalMs);
    }, [address(), intervalMs]);
    return series;
}
