// The clients with their totals, and their single connections, busiest first.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { href, hrefWith, navigate, nodeHref, useAddress } from "../../shell/address";
import { byteRate, count, decimal, durationMs } from "../../text/format";
import { Check } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page, Tabs } from "../../ui/page";
import { Status } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";

const TABS = { totals: "Clients", connections: "Connections" };

const twoLines = (first: string, second: string) => (
    <>
        <Name value={first} />
        <small>{second && <Name value={second} />}</small>
    </>
);

const throttled = (ms: number) => (ms ? <Status tone="warn">{durationMs(ms)}</Status> : "no");
const node = (client: Schema<"Client">) => <a href={nodeHref(client.node)}>Node {client.node}</a>;

const identity = ({ client_id, software, internal }: Schema<"Client" | "ClientTotal">) =>
    twoLines(client_id, internal ? "a server of this cluster" : software);

const connections = ({ client_id, principal, connections: total, internal }: Schema<"ClientTotal">) => (
    <a
        href={href(["clients"], {
            tab: "connections",
            search: client_id || principal,
            internal: internal ? 1 : undefined,
        })}
    >
        {count(total)}
    </a>
);

const traffic = <Row extends Schema<"Client" | "ClientTotal">>() => [
    numeric<Row, "requests_per_second">("Requests/s", "requests_per_second", decimal),
    numeric<Row, "bytes_in_per_second">("In", "bytes_in_per_second", byteRate),
    numeric<Row, "bytes_out_per_second">("Out", "bytes_out_per_second", byteRate),
    numeric<Row, "bytes_per_second">("Total", "bytes_per_second", byteRate),
    numeric<Row, "throttled_ms">("Throttled", "throttled_ms", throttled),
];

const TOTALS: Columns<"/clients/totals"> = [
    { title: "Client", sort: "client_id", cell: identity },
    { title: "Principal", sort: "principal", cell: (client) => <Name value={client.principal} /> },
    { title: "Connections", sort: "connections", kind: "number", cell: connections },
    ...traffic(),
];

const CONNECTIONS: Columns<"/clients"> = [
    { title: "Client", sort: "client_id", cell: identity },
    { title: "Principal", sort: "principal", cell: (client) => twoLines(client.principal, client.address) },
    { title: "Node", sort: "node", cell: node },
    numeric("Age", "age_ms", durationMs),
    ...traffic(),
];

export function Clients() {
    const { params } = useAddress();
    const internal = params.internal === "1";
    const tab = params.tab === "connections" ? "connections" : "totals";
    const showInternal = (on: boolean) => navigate(hrefWith({ internal: on ? 1 : undefined, page: undefined }), true);
    const shared = {
        sort: "bytes_per_second",
        order: "desc",
        empty: "No client is connected to a node.",
        children: <Check label="The cluster's own connections" checked={internal} onChange={showInternal} />,
    } as const;
    return (
        <Page title="Clients">
            <Tabs tabs={TABS} current={tab} href={(next) => hrefWith({ tab: next, page: undefined })} />
            {tab === "totals" ? (
                <List
                    key={tab}
                    noun="client"
                    source={(query) => source("/clients/totals", { query: { ...query, internal } })}
                    columns={TOTALS}
                    rowKey={(client) => JSON.stringify([client.principal, client.client_id, client.internal])}
                    {...shared}
                />
            ) : (
                <List
                    key={tab}
                    noun="connection"
                    source={(query) => source("/clients", { query: { ...query, internal } })}
                    columns={CONNECTIONS}
                    rowKey={(client) => `${client.node} ${client.address}`}
                    {...shared}
                />
            )}
        </Page>
    );
}
