// Log directories: all of them, or those of one node.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { diskHref, nodeHref } from "../../shell/address";
import { bytes, count } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { DiskUsage, Status } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Sentence } from "../../ui/text";
import { fullIn } from "../histories";

// The API's values, and their names in docs/troubleshooting.md.
export const DISK_STATES = {
    online: ["good", "Online"],
    recovering: ["busy", "Recovering"],
    slow: ["warn", "Slow"],
    full: ["bad", "Full"],
    hung: ["bad", "Hung"],
    offline: ["bad", "Offline"],
    unknown: ["idle", "Unknown"],
} as const;

export function diskState(disk: Schema<"Disk">) {
    const [tone, name] = DISK_STATES[disk.state];
    return <Status tone={tone}>{name}</Status>;
}

const COLUMNS: Columns<"/disks"> = [
    { title: "Node", sort: "node", cell: ({ node }) => <a href={nodeHref(node)}>Node {node}</a> },
    {
        title: "Directory",
        sort: "path",
        kind: "wrap",
        cell: (disk) => (disk.path ? <Sentence value={disk.path} href={diskHref(disk)} /> : null),
    },
    { title: "State", sort: "state", cell: diskState },
    numeric("Replicas", "replicas", count),
    numeric("Logs", "size", bytes),
    numeric("Free", "usable_bytes", bytes),
    numeric("Capacity", "total_bytes", bytes),
    numeric("Used", "used_percent", (used) => <DiskUsage used={used} />, "Of the file system, by all of its files"),
    numeric("Full in", "full_in_ms", fullIn, "At the present growth"),
];

export function DiskList({ node }: { node?: number }) {
    return (
        <List
            noun="disk"
            source={(query) => source("/disks", { query: { ...query, node } })}
            columns={COLUMNS}
            rowKey={(disk) => `${disk.node} ${disk.path}`}
            sort="node"
            empty="A storage node appears when it registers with the controllers."
        />
    );
}

export const Disks = () => (
    <Page title="Disks">
        <DiskList />
    </Page>
);
