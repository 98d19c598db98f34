// The navigation, and who is connected to what. On a narrow screen it folds into a menu.
import { useState } from "preact/hooks";
import { changed, send } from "../api/client";
import { useSession } from "../api/session";
import { visible } from "../text/visible";
import { Icon, type IconName } from "../ui/icon";
import { Text } from "../ui/text";
import { toast } from "../ui/toast";
import { type Address, href } from "./address";
import { toggleTheme } from "./theme";

const SECTIONS: Record<string, Partial<Record<IconName, string>>> = {
    "": { home: "Home" },
    Data: {
        topics: "Topics",
        groups: "Groups",
        queues: "Queues",
        schemas: "Schemas",
        mirrors: "Mirrors",
        transactions: "Transactions",
    },
    Cluster: {
        nodes: "Nodes",
        disks: "Disks",
        reassignments: "Reassignments",
        balancer: "Balancer",
        quorum: "Quorum",
        events: "Events",
    },
    Access: { users: "Users", acls: "ACLs", quotas: "Quotas", clients: "Clients" },
};

function Navigation({ address, onChoose }: { address: Address; onChoose: () => void }) {
    const [first = "home"] = address.path;
    const current = first === "group" || first === "queue" ? `${first}s` : first.replace("deleted-", "");
    return (
        <nav aria-label="Screens">
            {Object.entries(SECTIONS).map(([title, entries]) => (
                <div key={title}>
                    {title && <p class="section">{title}</p>}
                    {Object.entries(entries).map(([name, label]) => (
                        <a
                            key={name}
                            href={href(name === "home" ? [] : [name])}
                            aria-current={name === current ? "page" : undefined}
                            onClick={onChoose}
                        >
                            <Icon name={name as IconName} />
                            {label}
                        </a>
                    ))}
                </div>
            ))}
        </nav>
    );
}

function logOut() {
    send("delete", "/session", {}).then(
        () => changed.emit(),
        (error: Error) => toast(error.message, "bad"),
    );
}

function About() {
    const session = useSession();
    const groups = session.groups?.map((group) => group.slice("Group:".length)).join(", ");
    // A proxy that sends the credentials with every request would undo a logout at once.
    const byHeader = session.has_session === false;
    return (
        <div class="about">
            {session.access !== "write" && (
                <button type="button" class="quiet" onClick={() => toast(session.access_note ?? "Read-only.", "info")}>
                    <Icon name="lock" />
                    {session.access === "read" ? "Read-only" : "Metrics only"}
                </button>
            )}
            <button type="button" class="quiet" onClick={toggleTheme}>
                <Icon name="theme" />
                Switch theme
            </button>
            {session.user !== null && byHeader && (
                <p class="clip" title={visible(session.user)}>
                    Logged in as <Text value={session.user} />
                </p>
            )}
            {session.user !== null && !byHeader && (
                <button type="button" class="quiet" onClick={logOut}>
                    <Icon name="logout" />
                    <span class="clip">
                        Log out <Text value={session.user} />
                    </span>
                </button>
            )}
            {groups && (
                <p class="clip" title={visible(groups)}>
                    Member of <Text value={groups} />
                </p>
            )}
            <p title={session.cluster_id ? `Cluster ${visible(session.cluster_id)}` : undefined}>
                Controller {session.controller_id} · {session.version}
            </p>
        </div>
    );
}

export function Sidebar({ address, onSkip }: { address: Address; onSkip: () => void }) {
    const [open, setOpen] = useState(false);
    const name = useSession().cluster_name;
    return (
        <header class={open ? "sidebar open" : "sidebar"}>
            <button type="button" class="skip" onClick={onSkip}>
                Skip to content
            </button>
            <div class="brand">
                <a href={href([])}>
                    <img src="icon.svg" alt="" width="24" height="24" />
                    <span class="cluster-name">{name ? <Text value={name} max={128} /> : "Millrace"}</span>
                </a>
                <button type="button" class="menu" aria-expanded={open} onClick={() => setOpen(!open)}>
                    <Icon name="menu" />
                    Menu
                </button>
            </div>
            <Navigation address={address} onChoose={() => setOpen(false)} />
            <About />
        </header>
    );
}
