// The live plots of the cluster's last 15 minutes.
import { source } from "../../api/client";
import { useSeries } from "../../api/series";
import type { Schema } from "../../api/types";
import { byteRate, bytes, decimal, milliseconds } from "../../text/format";
import { Plot } from "../../ui/plot";

type Series = Schema<"Series">;

export function Plots() {
    const series = useSeries((since) => source("/series", { query: { since } }), 1000);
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
