// One log directory: its numbers, and its free space with the forecast.
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { href, nodeHref } from "../../shell/address";
import { bytes, count, percent } from "../../text/format";
import { Figure, Figures, known, Page } from "../../ui/page";
import { Empty, Loaded } from "../../ui/states";
import { diskTone } from "../../ui/status";
import { SpaceHistory } from "../histories";
import { diskState } from "./disks";

const Numbers = ({ disk }: { disk: Schema<"Disk"> }) => (
    <Figures>
        <Figure label="Replicas">{known(disk.replicas, count)}</Figure>
        <Figure label="Logs">{known(disk.size, bytes)}</Figure>
        <Figure label="Capacity">{known(disk.total_bytes, bytes)}</Figure>
        <Figure label="Used" tone={diskTone(disk.used_percent ?? 0)}>
            {known(disk.used_percent, percent)}
        </Figure>
    </Figures>
);

export function DiskScreen({ node, path }: { node: number; path: string }) {
    const resource = useResource(source("/disks", { query: { node, limit: 1000 } }));
    const disk = resource.data?.items.find((each) => each.path === path);
    const status = disk && (
        <>
            {diskState(disk)}
            <a href={nodeHref(node)}>Node {node}</a>
        </>
    );
    return (
        <Page title={path} parent={{ title: "Disks", href: href(["disks"]) }} status={status}>
            <Loaded resource={resource}>
                {() =>
                    disk ? (
                        <>
                            <Numbers disk={disk} />
                            <SpaceHistory disk={disk} />
                        </>
                    ) : (
                        <Empty icon="warn" title="Not found">
                            Node {node} has not reported this log directory.
                        </Empty>
                    )
                }
            </Loaded>
        </Page>
    );
}
