// The list of ACLs.
import type { ComponentChildren } from "preact";
import { send, source } from "../../api/client";
import { clusterRefusal, useSession } from "../../api/session";
import { href, useAddress } from "../../shell/address";
import { capitalize } from "../../text/format";
import { Action } from "../../ui/action";
import { Confirm } from "../../ui/dialog";
import { type Columns, List } from "../../ui/list";
import { Page, Tabs } from "../../ui/page";
import { Notice } from "../../ui/states";
import { Status } from "../../ui/status";
import { Name, Text } from "../../ui/text";
import { CreateAcl } from "./acl_create";
import { type Acl, describeAcl, describeResource } from "./acl_fields";
import { ExportAcls, ImportAcls } from "./acl_file";

const TABS = { list: "Rules", test: "Test access" };

export function AclPage({ tab, children }: { tab: keyof typeof TABS; children: ComponentChildren }) {
    const session = useSession();
    const refusal = session.authorizer ? clusterRefusal(session, "Alter") : "This cluster does not enforce ACLs.";
    const actions = (
        <>
            <ExportAcls />
            <Action label="Import" refusal={refusal}>
                {(close) => <ImportAcls onClose={close} />}
            </Action>
            <Action label="Add ACL" primary refusal={refusal}>
                {(close) => <CreateAcl onClose={close} />}
            </Action>
        </>
    );
    return (
        <Page title="ACLs" actions={actions}>
            {!session.authorizer && (
                <Notice tone="info">
                    ACLs are off, so every client may do everything. The setting <code>authorizer.class.name</code>{" "}
                    turns them on.
                </Notice>
            )}
            <Tabs tabs={TABS} current={tab} href={(next) => href(next === "list" ? ["acls"] : ["acls", next])} />
            {children}
        </Page>
    );
}

function Delete({ acl }: { acl: Acl }) {
    const remove = async () => {
        await send("delete", "/acls", { query: acl });
        return `Deleted the ACL ${describeAcl(acl)}.`;
    };
    return (
        <Action label="Delete" of={describeAcl(acl)} refusal={clusterRefusal(useSession(), "Alter")}>
            {(close) => (
                <Confirm verb="Delete ACL" name={`“${describeAcl(acl)}”`} action={remove} onClose={close}>
                    {acl.permission === "Allow"
                        ? "Clients that depend on this rule lose their access at once."
                        : "Clients that another rule allows gain access at once."}
                </Confirm>
            )}
        </Action>
    );
}

const permission = ({ permission }: Acl) => (
    <Status tone={permission === "Allow" ? "good" : "bad"}>{permission}</Status>
);

const COLUMNS: Columns<"/acls"> = [
    { title: "Principal", sort: "principal", cell: (acl) => <Name value={acl.principal} /> },
    { title: "Permission", sort: "permission", cell: permission },
    { title: "Operation", sort: "operation", cell: (acl) => acl.operation },
    {
        title: "Resource",
        sort: "resource_name",
        kind: "wrap",
        cell: (acl) => <Text value={capitalize(describeResource(acl))} />,
    },
    {
        title: "Host",
        sort: "host",
        cell: ({ host }) => (host === "*" ? <span class="muted">Any</span> : <Name value={host} />),
    },
    { title: "Actions", kind: "actions", cell: (acl) => <Delete acl={acl} /> },
];

export function Acls() {
    const principal = useAddress().params.principal || undefined;
    return (
        <AclPage tab="list">
            {principal && (
                <Notice tone="info">
                    These ACLs name <Text value={principal} />. Those for everybody (User:*) and for its groups apply
                    too. <a href={href(["acls"])}>Show all ACLs</a>
                </Notice>
            )}
            <List
                noun="ACL"
                source={(query) => source("/acls", { query: { ...query, principal } })}
                columns={COLUMNS}
                rowKey={(acl) => JSON.stringify(acl)}
                sort="principal"
                empty="An ACL allows or denies a user one operation on a resource."
            />
        </AclPage>
    );
}
