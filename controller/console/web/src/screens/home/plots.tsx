// The live plots of the last 15 minutes. Each poll asks only for the points that are new.
import { useEffect, useState } from "preact/hooks";
import { load, source } from "../../api/client";
import { poll } from "../../api/poll";
import type { Schema } from "../../api/types";
import { byteRate, bytes, decimal, milliseconds } from "../../text/format";
import { Plot } from "../../ui/plot";

type Series = Schema<"Series">;

const POINTS_MAX = 900;

function append(old: Series, added: Series): Series {
    const names = Object.keys(added) as (keyof Series)[];
    return Object.fromEntries(names.map((name) => [name, [...old[name], ...added[name]].slice(-POINTS_MAX)])) as Series;
}

function useSeries(): Series | undefined {
    const [series, setSeries] = useState<Series>();
    useEffect(() => {
        let all: Series | undefined;
        return poll(async (signal) => {
            // The home page reports a controller that does not respond; the plots just stand still.
            const added = await load(source("/series", { query: { since: all?.time.at(-1) } }), signal).catch(() => {});
            if (!added) return;
            all = all ? append(all, added) : added;
            setSeries(all);
        }, 1000);
    }, []);
    return series;
}

export function Plots() {
    const series = useSeries();
    const time = series?.time ?? [];
    const line = (label: string, name: keyof Series) => ({ label, values: series?.[name] ?? [] });
    const perSecond = (value: number) => `${decimal(value)}/s`;
    const traffic = [line("In", "bytes_in_per_second"), line("Out", "bytes_out_per_second")];
    const latency = [line("p50", "produce_p50_ms"), line("p99", "produce_p99_ms")];
    return (
        <div class="quarters">
            <Plot title="Throughput" time={time} lines={traffic} format={byteRate} tick={bytes} binary />
            <Plot title="Messages" time={time} lines={[line("In", "messages_per_second")]} format={perSecond} />
            <Plot title="Produce latency" time={time} lines={latency} format={milliseconds} />
            <Plot title="Request errors" time={time} lines={[line("All", "errors_per_second")]} format={perSecond} />
        </div>
    );
}
