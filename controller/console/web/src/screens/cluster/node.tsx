// One storage node: its numbers, disks and settings.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { clusterRefusal, useSession, viewRefusal } from "../../api/session";
import type { Schema } from "../../api/types";
import { href } from "../../shell/address";
import { byteRate, bytes, count, durationMs, milliseconds } from "../../text/format";
import { Figure, Figures, known, Page, Tabs } from "../../ui/page";
import { Empty, Loaded, Refused } from "../../ui/states";
import { Text } from "../../ui/text";
import { Settings } from "../settings";
import { DiskList } from "./disks";
import { downSince, NodeState } from "./nodes";

type Node = Schema<"Node">;

const TABS = { disks: "Disks", settings: "Settings" };

function Content({ node: { id, state }, tab }: { node: Node; tab: keyof typeof TABS }) {
    const session = useSession();
    const refusal = viewRefusal(session, tab === "disks" ? "Describe" : "DescribeConfigs");
    if (refusal) return <Refused reason={refusal} />;
    if (state === "down") {
        return (
            <Empty icon="bad" title={`Node ${id} is fenced`}>
                Its {tab} are shown when it runs again.
            </Empty>
        );
    }
    if (tab === "disks") return <DiskList node={id} />;
    const path = { node: id };
    return (
        <Settings
            of={`node ${id}`}
            own="node"
            source={(query) => source("/nodes/{node}/settings", { path, query })}
            change={(body) => send("patch", "/nodes/{node}/settings", { path, body })}
            refusal={clusterRefusal(session, "AlterConfigs")}
        />
    );
}

const Numbers = ({ node }: { node: Node }) => (
    <Figures>
        <Figure label="Leaders">{known(node.leaders, count)}</Figure>
        <Figure label="Replicas">{known(node.replicas, count)}</Figure>
        <Figure label="Size">{known(node.size, bytes)}</Figure>
        <Figure label="Bytes in">{known(node.bytes_in_per_second, byteRate)}</Figure>
        <Figure label="Bytes out">{known(node.bytes_out_per_second, byteRate)}</Figure>
        <Figure label="Produce p99">{known(node.produce_p99_ms, milliseconds)}</Figure>
        <Figure label="Damaged">{known(node.damaged_replicas, count)}</Figure>
        <Figure label="Repairs">{known(node.repairs, count)}</Figure>
        <Figure label="Last scrub">{known(node.scrub_age_ms, (age) => `${durationMs(age)} ago`)}</Figure>
    </Figures>
);

/** The API has only the list of nodes. A cluster has at most 1,024, so a node is on the first page in one order. */
function useNode(id: number) {
    const [order, setOrder] = useState<"asc" | "desc">("asc");
    const resource = useResource(source("/nodes", { query: { sort: "id", order, limit: 1000 } }));
    const node = resource.data?.items.find((each) => each.id === id);
    if (!node && resource.data && resource.data.total > resource.data.items.length) setOrder("desc");
    return { resource, node };
}

export function NodeScreen({ id, tab }: { id: number; tab?: string }) {
    const { resource, node } = useNode(id);
    const current = tab === "settings" ? tab : "disks";
    const status = node && (
        <>
            <NodeState node={node} />
            <span class="muted">
                <Text value={[downSince(node), node.address, node.rack].filter(Boolean).join(" · ")} />
            </span>
        </>
    );
    return (
        <Page title={`Node ${id}`} parent={{ title: "Nodes", href: href(["nodes"]) }} status={status}>
            <Loaded resource={resource}>
                {() =>
                    node ? (
                        <>
                            <Numbers node={node} />
                            <Tabs tabs={TABS} current={current} href={(next) => href(["nodes", id, next])} />
                            <Content node={node} tab={current} />
                        </>
                    ) : (
                        <Empty icon="warn" title="Not found">
                            No node with this id is registered.
                        </Empty>
                    )
                }
            </Loaded>
        </Page>
    );
}
