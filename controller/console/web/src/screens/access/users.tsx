// SCRAM users.
import { send, source } from "../../api/client";
import { clusterRefusal, useSession } from "../../api/session";
import type { BodyOf } from "../../api/types";
import { href } from "../../shell/address";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Name, Text } from "../../ui/text";
import { outcome } from "../outcome";

/** Creates a user, or changes the password of the one that is named. */
function SetUser({ name, onClose }: { name?: string } & Closable) {
    const save = async (value: FormValue) => {
        if (value("password") !== value("again")) throw new Error("The two passwords differ.");
        const body: BodyOf<"put", "/users"> = { name: name ?? value("name"), password: value("password") };
        const { warning } = await send("put", "/users", { body });
        return outcome(onClose, `Saved user ${body.name}.`, warning);
    };
    const title = name === undefined ? "Create a user" : <Text value={`Change the password of ${name}`} />;
    return (
        <FormDialog title={title} verb="Save user" action={save} onClose={onClose}>
            {name === undefined && (
                <Field label="Name" name="name" required hint="If this user exists, its password is replaced." />
            )}
            <Field label="Password" name="password" type="password" autocomplete="new-password" required />
            <Field label="Password again" name="again" type="password" autocomplete="new-password" required />
        </FormDialog>
    );
}

function Changes({ name }: { name: string }) {
    const session = useSession();
    const refusal = clusterRefusal(session, "Alter");
    const remove = async () => {
        await send("delete", "/users", { query: { name } });
        return `Deleted user ${name}.`;
    };
    return (
        <>
            <Action label="Change password" of={name} refusal={refusal}>
                {(close) => <SetUser name={name} onClose={close} />}
            </Action>
            <Action label="Delete" of={name} refusal={refusal}>
                {(close) => (
                    <Confirm verb="Delete user" name={name} action={remove} onClose={close}>
                        {name === session.user && <b>You are logged in as this user. </b>}
                        Its clients can no longer authenticate. Its ACLs and quotas stay.
                    </Confirm>
                )}
            </Action>
        </>
    );
}

const COLUMNS: Columns<"/users"> = [
    { title: "User", sort: "name", cell: ({ name }) => <Name value={name} /> },
    { title: "Mechanisms", cell: ({ mechanisms }) => mechanisms.join(", ") },
    { title: "Rights", cell: ({ name }) => <a href={href(["acls"], { principal: `User:${name}` })}>ACLs</a> },
    { title: "Actions", kind: "actions", cell: ({ name }) => <Changes name={name} /> },
];

export function Users() {
    const create = (
        <Action label="Create user" primary refusal={clusterRefusal(useSession(), "Alter")}>
            {(close) => <SetUser onClose={close} />}
        </Action>
    );
    return (
        <Page title="Users" actions={create}>
            <List
                noun="user"
                source={(query) => source("/users", { query })}
                columns={COLUMNS}
                rowKey={(user) => user.name}
                sort="name"
                empty="These are the users that authenticate with SCRAM, on listeners with SASL."
            />
        </Page>
    );
}
