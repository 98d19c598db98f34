// The top five partitions, groups, disks and clients.

import type { Schema } from "../../api/types";
import { diskHref, groupHref, href, topicHref } from "../../shell/address";
import { byteRate, decimal, percent } from "../../text/format";
import { Card } from "../../ui/page";
import { Bar } from "../../ui/status";
import { Name } from "../../ui/text";
import { lagTimeText } from "../groups/lag";

interface Entry {
    name: string;
    href: string;
    /** The length of its bar. */
    value: number;
    text: string;
}

function Ranking(props: { title: string; more: string; entries: Entry[]; empty: string; full?: number }) {
    const full = props.full ?? Math.max(...props.entries.map((entry) => entry.value));
    return (
        <Card title={props.title} more={props.more}>
            {props.entries.length === 0 && <p class="muted">{props.empty}</p>}
            <ol class="ranking">
                {props.entries.map((entry, rank) => (
                    <li key={rank}>
                        <Name value={entry.name} href={entry.href} />
                        <span>{entry.text}</span>
                        <Bar fraction={entry.value / full} />
                    </li>
                ))}
            </ol>
        </Card>
    );
}

export function HotSpots({ overview }: { overview: Schema<"Overview"> }) {
    const top = (screen: string, sort: string) => href([screen], { sort, order: "desc" });
    const partitions = overview.hot_partitions.map(({ topic, partition, messages_per_second: rate }) => ({
        name: `${topic}-${partition}`,
        href: topicHref(topic, "partitions"),
        value: rate ?? 0,
        text: `${decimal(rate ?? 0)} msg/s`,
    }));
    const groups = overview.lagging_groups.map((group) => ({
        name: group.id,
        href: groupHref(group),
        value: group.known_lag_seconds ?? 0,
        text: lagTimeText(group) ?? "",
    }));
    const disks = overview.fullest_disks.map((disk) => ({
        name: `Node ${disk.node} · ${disk.path.split("/").findLast(Boolean)}`,
        href: diskHref(disk),
        value: disk.used_percent ?? 0,
        text: percent(disk.used_percent ?? 0),
    }));
    const clients = overview.busiest_clients.map((client) => ({
        name: client.client_id || client.principal,
        href: href(["clients"], { search: client.client_id || client.principal }),
        value: client.bytes_per_second,
        text: byteRate(client.bytes_per_second),
    }));
    return (
        <div class="quarters">
            <Ranking
                title="Hottest partitions"
                more={top("topics", "messages_per_second")}
                entries={partitions}
                empty="No messages are arriving."
            />
            <Ranking title="Largest lag" more={top("groups", "lag_seconds")} entries={groups} empty="No group lags." />
            <Ranking
                title="Fullest disks"
                more={top("disks", "used_percent")}
                entries={disks}
                full={100}
                empty="No node has reported its disks."
            />
            <Ranking title="Busiest clients" more={href(["clients"])} entries={clients} empty="No client is active." />
        </div>
    );
}
