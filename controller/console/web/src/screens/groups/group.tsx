// One group: its lag by partition, and its members.
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { aclRefusal } from "../../api/session";
import type { Schema } from "../../api/types";
import { href, navigate, useAddress } from "../../shell/address";
import { count } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm } from "../../ui/dialog";
import { Figure, Figures, known, Page, Tabs } from "../../ui/page";
import { Empty, Loaded, Notice } from "../../ui/states";
import { type Column, PagedTable } from "../../ui/table";
import { Name, Text } from "../../ui/text";
import { LagHistory } from "../histories";
import { DeleteOffsets, unreadTopics } from "./delete_offsets";
import { GroupState } from "./groups";
import { lagCaveats, lagText, lagTimeText } from "./lag";
import { Partitions } from "./partitions";
import { ResetOffsets } from "./reset";
import { UndoReset } from "./undo_reset";

type Detail = Schema<"GroupDetail">;
type Member = Schema<"Member">;

const TABS = { offsets: "Partitions", members: "Members" };

const assignment = (member: Member) => member.assignment.map((each) => `${each.topic}: ${each.partitions.join(", ")}`);

const MEMBERS: Column<Member>[] = [
    { title: "Client id", cell: (member) => <Name value={member.client_id} /> },
    { title: "Member id", cell: (member) => <Name value={member.id} /> },
    { title: "Instance id", cell: (member) => known(member.instance_id, (id) => <Name value={id} />) },
    { title: "Host", cell: (member) => <Name value={member.host} /> },
    {
        title: "Assigned partitions",
        kind: "wrap",
        cell: (member) => <Text value={assignment(member).join(" · ") || "none"} />,
    },
];

function DeleteGroup({ id, share, onClose }: { id: string; share: boolean } & Closable) {
    const remove = async () => {
        await send("delete", "/group", { query: { id } });
        navigate(href([share ? "queues" : "groups"]), true);
        return `Deleted group ${id}.`;
    };
    return (
        <Confirm verb="Delete group" name={id} action={remove} onClose={onClose}>
            {share
                ? "This deletes what it knows of finished jobs. Its topics and settings stay, so finished jobs " +
                  "run again, unless its share.auto.offset.reset skips them."
                : "This deletes its committed offsets. Its next consumers start where their auto.offset.reset says."}
        </Confirm>
    );
}

export function Actions({ id, detail }: { id: string; detail: Detail }) {
    const { operations, members, group } = detail;
    const unread = group.type === "share" ? [] : unreadTopics(detail);
    const active = members.length > 0 ? "A group with members cannot be deleted. Stop its consumers first." : undefined;
    return (
        <>
            <Action label="Delete" refusal={aclRefusal(operations, "Delete", "this group") ?? active}>
                {(close) => <DeleteGroup id={id} share={group.type === "share"} onClose={close} />}
            </Action>
            {unread.length > 0 && (
                <Action label="Delete offsets" refusal={aclRefusal(operations, "Delete", "this group")}>
                    {(close) => <DeleteOffsets id={id} topics={unread} onClose={close} />}
                </Action>
            )}
            {group.type !== "share" && <UndoReset id={id} refusal={aclRefusal(operations, "Read", "this group")} />}
            <Action label="Reset offsets" primary refusal={aclRefusal(operations, "Read", "this group")}>
                {(close) => <ResetOffsets id={id} topics={group.topics} onClose={close} />}
            </Action>
        </>
    );
}

function Numbers({ detail: { group, members, assignor } }: { detail: Detail }) {
    return (
        <Figures>
            <Figure label="Lag in records">{lagText(group)}</Figure>
            <Figure label="Lag in time">{lagTimeText(group)}</Figure>
            <Figure label="Members">{count(members.length)}</Figure>
            <Figure label="Protocol">
                <Name value={group.type} />
            </Figure>
            <Figure label="Assignor">{assignor ? <Name value={assignor} /> : null}</Figure>
            <Figure label="Coordinator">Node {group.coordinator}</Figure>
        </Figures>
    );
}

export const Members = ({ members }: Pick<Detail, "members">) => (
    <div class="card">
        {members.length ? (
            <PagedTable label="members" columns={MEMBERS} rows={members} rowKey={(member) => member.id} />
        ) : (
            <Empty title="No members">No consumer of this group is running.</Empty>
        )}
    </div>
);

export function GroupScreen({ id }: { id: string }) {
    const resource = useResource(source("/group", { query: { id } }));
    const tab = useAddress().params.tab === "members" ? "members" : "offsets";
    const { data } = resource;
    return (
        <Page
            title={id}
            parent={{ title: "Groups", href: href(["groups"]) }}
            status={data && <GroupState state={data.group.state} />}
            actions={data && <Actions id={id} detail={data} />}
        >
            <Loaded resource={resource}>
                {(detail) => (
                    <>
                        <Numbers detail={detail} />
                        {detail.partial && (
                            <Notice tone="warn">The lag leaves out the topics that you may not describe.</Notice>
                        )}
                        {lagCaveats(detail.group) && <Notice tone="info">{lagCaveats(detail.group)}</Notice>}
                        {detail.group.type !== "share" && <LagHistory id={id} />}
                        <Tabs tabs={TABS} current={tab} href={(next) => href(["group"], { id, tab: next })} />
                        {tab === "members" ? <Members members={detail.members} /> : <Partitions id={id} />}
                    </>
                )}
            </Loaded>
        </Page>
    );
}
