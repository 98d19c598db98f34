// The controllers' quorum, and how far each voter and observer has followed the metadata log.
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import { useSession, viewRefusal } from "../../api/session";
import type { Schema } from "../../api/types";
import { nodeHref } from "../../shell/address";
import { capitalize, count, durationMs, recentTime } from "../../text/format";
import { Figure, Figures, known, Page } from "../../ui/page";
import { Loaded, Refused } from "../../ui/states";
import { Status } from "../../ui/status";
import { type Column, PagedTable } from "../../ui/table";
import { Name } from "../../ui/text";

type Member = Schema<"QuorumMember">;

function server({ id, role, console }: Member) {
    if (role === "observer") return <a href={nodeHref(id)}>Node {id}</a>;
    return console ? (
        <a href={`${console}${location.hash}`} title="Open its console">
            Controller {id}
        </a>
    ) : (
        `Controller ${id}`
    );
}

const state = (online: boolean) => <Status tone={online ? "good" : "bad"}>{online ? "Online" : "Unreachable"}</Status>;

const COLUMNS: Column<Member>[] = [
    { title: "Server", cell: server },
    {
        title: "Role",
        cell: ({ role, online }) =>
            role === "leader" ? (
                <span class="tag info">Leader</span>
            ) : online === false ? null : (
                known(online, () => capitalize(role))
            ),
    },
    { title: "State", cell: ({ online }) => known(online, state) },
    { title: "Address", cell: ({ address }) => known(address, (text) => <Name value={text} />) },
    { title: "End offset", kind: "number", cell: (member) => known(member.end_offset, count) },
    { title: "Lag in records", kind: "number", cell: (member) => known(member.lag, count) },
    { title: "Lag in time", kind: "number", cell: (member) => known(member.lag_ms, durationMs) },
    { title: "Last contact", kind: "number", cell: (member) => known(member.last_contact, recentTime) },
];

function Numbers({ quorum: { leader, epoch, high_watermark, members } }: { quorum: Schema<"Quorum"> }) {
    const voters = members.filter((member) => member.role !== "observer");
    const online = voters.filter((voter) => voter.online).length;
    const reported = voters.every((voter) => voter.online !== null);
    return (
        <Figures>
            <Figure label="Active controller" tone={leader === null && "bad"}>
                {leader ?? "None"}
            </Figure>
            <Figure
                label="Voters online"
                tone={reported && online < voters.length && "warn"}
                note={`${Math.floor(voters.length / 2) + 1} needed`}
            >
                {reported ? `${online} / ${voters.length}` : null}
            </Figure>
            <Figure label="Epoch">{count(epoch)}</Figure>
            <Figure label="High watermark">{known(high_watermark, count)}</Figure>
        </Figures>
    );
}

function Content() {
    return (
        <Loaded resource={useResource(source("/quorum", {}))}>
            {(quorum) => (
                <>
                    <Numbers quorum={quorum} />
                    <div class="card">
                        <PagedTable
                            label="servers"
                            columns={COLUMNS}
                            rows={quorum.members}
                            rowKey={(row) => `${row.role}${row.id}`}
                        />
                    </div>
                </>
            )}
        </Loaded>
    );
}

export function Quorum() {
    const session = useSession();
    // A metrics listener shows the quorum too, without details.
    const refusal = session.access === "metrics" ? undefined : viewRefusal(session, "Describe");
    return <Page title="Quorum">{refusal ? <Refused reason={refusal} /> : <Content />}</Page>;
}
