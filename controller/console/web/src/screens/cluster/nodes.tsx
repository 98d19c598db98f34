// The list of storage nodes.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { nodeHref } from "../../shell/address";
import { byteRate, bytes, count, milliseconds, plural, recentTime } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { DiskUsage, Status, Tag } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";
import { DISK_STATES } from "./disks";

type Node = Schema<"Node">;

// The API's values, and their names in docs/troubleshooting.md.
const STATES = {
    online: ["good", "Online"],
    unreachable: ["warn", "Unreachable"],
    stopping: ["busy", "Shutting down"],
    down: ["bad", "Fenced"],
} as const;

export function NodeState({ node }: { node: Node }) {
    const [tone, name] = STATES[node.state];
    const disk = node.disk_state === "online" ? null : node.disk_state;
    return (
        <span class="inline">
            {(!disk || node.state !== "online") && <Status tone={tone}>{name}</Status>}
            {disk && <Status tone={DISK_STATES[disk][0]}>Disk {disk}</Status>}
            {node.drained && <Tag>{node.replicas === 0 ? "drained" : "draining"}</Tag>}
        </span>
    );
}

export const downSince = (node: Node) => (node.down_since === null ? "" : `since ${recentTime(node.down_since)}`);

function restart({ restart_blockers: blockers, state }: Node) {
    if (blockers === null || state === "down") return null;
    if (blockers === 0) return <Status tone="good">Safe</Status>;
    return (
        <>
            <Status tone="warn">Unsafe</Status>
            <small>for {plural(blockers, "partition")}</small>
        </>
    );
}

const name = (node: Node) => (
    <>
        <a href={nodeHref(node.id)}>Node {node.id}</a>
        <small>
            <Name value={node.rack ? `${node.address} · ${node.rack}` : node.address} />
        </small>
    </>
);

const state = (node: Node) => (
    <>
        <NodeState node={node} />
        <small>{downSince(node)}</small>
    </>
);

const COLUMNS: Columns<"/nodes"> = [
    { title: "Node", sort: "id", cell: name },
    { title: "State", sort: "state", cell: state },
    {
        title: "Restart",
        sort: "restart_blockers",
        cell: restart,
        hint: "Whether all partitions stay writable if it stops now",
    },
    numeric("Leaders", "leaders", count),
    numeric("Replicas", "replicas", count),
    numeric("Size", "size", bytes),
    numeric("Disk", "disk_percent", (used) => <DiskUsage used={used} />, "Its fullest disk"),
    numeric("In", "bytes_in_per_second", byteRate),
    numeric("Out", "bytes_out_per_second", byteRate),
    numeric("Produce p99", "produce_p99_ms", milliseconds),
    numeric("Conns", "connections", count, "Open connections"),
];

export const Nodes = () => (
    <Page title="Nodes">
        <List
            noun="node"
            source={(query) => source("/nodes", { query })}
            columns={COLUMNS}
            rowKey={(node) => node.id}
            sort="id"
            empty="A storage node appears when it registers with the controllers."
        />
    </Page>
);
