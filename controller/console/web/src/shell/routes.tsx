// Which screen an address shows, and what that screen needs.
import type { JSX } from "preact";
import { useSession, viewRefusal } from "../api/session";
import type { Operation } from "../api/types";
import { AclTester } from "../screens/access/acl_tester";
import { Acls } from "../screens/access/acls";
import { Clients } from "../screens/access/clients";
import { Quotas } from "../screens/access/quotas";
import { Users } from "../screens/access/users";
import { Balancer } from "../screens/cluster/balancer";
import { DiskScreen } from "../screens/cluster/disk";
import { Disks } from "../screens/cluster/disks";
import { Events } from "../screens/cluster/events";
import { NodeScreen } from "../screens/cluster/node";
import { Nodes } from "../screens/cluster/nodes";
import { Quorum } from "../screens/cluster/quorum";
import { Reassignments } from "../screens/cluster/reassignments";
import { GroupScreen } from "../screens/groups/group";
import { Groups } from "../screens/groups/groups";
import { QueueScreen, Queues } from "../screens/groups/queues";
import { Transactions } from "../screens/groups/transactions";
import { Home } from "../screens/home/home";
import { MirrorScreen, Mirrors } from "../screens/mirrors/mirrors";
import { Schemas } from "../screens/schemas/schemas";
import { SubjectScreen } from "../screens/schemas/subject";
import { DeletedTopics } from "../screens/topics/deleted";
import { TopicScreen } from "../screens/topics/topic";
import { Topics } from "../screens/topics/topics";
import { parseNumber } from "../text/format";
import { Page } from "../ui/page";
import { Empty, Refused } from "../ui/states";
import { type Address, href } from "./address";

interface Route {
    title: string;
    screen: JSX.Element;
    /** `details`: more than a metrics listener shows. An operation: that too, and this right on the cluster. */
    needs?: "details" | Operation;
}

function route({ path: [first = "", second, tab], params }: Address): Route | undefined {
    const node = parseNumber(second);
    if (first === "topics" && second) {
        return { title: "Topic", screen: <TopicScreen name={second} tab={tab} />, needs: "details" };
    }
    if (first === "nodes" && node !== undefined) {
        return { title: `Node ${node}`, screen: <NodeScreen id={node} tab={tab} /> };
    }
    if (first === "disks" && node !== undefined && params.path) {
        return { title: "Disk", screen: <DiskScreen node={node} path={params.path} />, needs: "Describe" };
    }
    if (first === "group" && params.id !== undefined) {
        return { title: "Group", screen: <GroupScreen key={params.id} id={params.id} />, needs: "details" };
    }
    if (first === "queue" && params.id !== undefined) {
        return { title: "Queue", screen: <QueueScreen key={params.id} id={params.id} />, needs: "details" };
    }
    if (first === "mirrors" && second) {
        const topic = params.topic || undefined;
        const screen = <MirrorScreen key={`${second}/${topic}`} link={second} topic={topic} tab={tab} />;
        return { title: "Mirror", screen, needs: "Describe" };
    }
    if (first === "schemas" && params.subject) {
        const screen = <SubjectScreen key={params.subject} name={params.subject} />;
        return { title: "Subject", screen, needs: "details" };
    }
    const routes: Record<string, Route> = {
        "": { title: "Home", screen: <Home /> },
        topics: { title: "Topics", screen: <Topics /> },
        "deleted-topics": { title: "Deleted topics", screen: <DeletedTopics />, needs: "details" },
        schemas: { title: "Schemas", screen: <Schemas />, needs: "details" },
        groups: { title: "Groups", screen: <Groups />, needs: "details" },
        queues: { title: "Queues", screen: <Queues />, needs: "details" },
        mirrors: { title: "Mirrors", screen: <Mirrors />, needs: "Describe" },
        transactions: { title: "Transactions", screen: <Transactions />, needs: "details" },
        nodes: { title: "Nodes", screen: <Nodes /> },
        disks: { title: "Disks", screen: <Disks />, needs: "Describe" },
        reassignments: { title: "Reassignments", screen: <Reassignments />, needs: "Describe" },
        balancer: { title: "Balancer", screen: <Balancer />, needs: "Describe" },
        quorum: { title: "Quorum", screen: <Quorum /> },
        events: { title: "Events", screen: <Events />, needs: "details" },
        users: { title: "Users", screen: <Users />, needs: "Describe" },
        acls: { title: "ACLs", screen: <Acls />, needs: "Describe" },
        "acls/test": { title: "Test access", screen: <AclTester />, needs: "Describe" },
        quotas: { title: "Quotas", screen: <Quotas />, needs: "DescribeConfigs" },
        clients: { title: "Clients", screen: <Clients />, needs: "Describe" },
    };
    const key = second ? `${first}/${second}` : first;
    return Object.hasOwn(routes, key) ? routes[key] : undefined;
}

export function Screen({ address }: { address: Address }) {
    const session = useSession();
    const found = route(address);
    if (!found) {
        return (
            <Page title="Not found">
                <Empty title="There is no view at this address">
                    <a href={href([])}>Go to the home page</a>
                </Empty>
            </Page>
        );
    }
    const refusal = found.needs && viewRefusal(session, found.needs === "details" ? undefined : found.needs);
    if (!refusal) return found.screen;
    return (
        <Page title={found.title}>
            <Refused reason={refusal} />
        </Page>
    );
}
