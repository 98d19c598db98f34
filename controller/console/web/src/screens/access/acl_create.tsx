// The form for new ACLs: one rule, or the rights of a producer or a consumer.
import { useState } from "preact/hooks";
import { send } from "../../api/client";
import { plural } from "../../text/format";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Field, type FormValue, Select } from "../../ui/form";
import { outcome } from "../outcome";
import { type Acl, describeAcl, principalOf, ResourceFields, readResource } from "./acl_fields";

const KINDS = {
    producer: "Allow to produce",
    consumer: "Allow to consume",
    allow: "Allow one operation",
    deny: "Deny one operation",
};
type Kind = keyof typeof KINDS;

function readAcls(kind: Kind, value: FormValue): Acl[] {
    const acl = (operation: Acl["operation"], type: Acl["resource_type"], name: string): Acl => {
        const prefix = name.length > 1 && name.endsWith("*");
        return {
            principal: principalOf(value("user")),
            host: value("host") || "*",
            permission: kind === "deny" ? "Deny" : "Allow",
            operation,
            resource_type: type,
            pattern_type: prefix ? "Prefixed" : "Literal",
            resource_name: prefix ? name.slice(0, -1) : name,
        };
    };
    if (kind === "producer") return [acl("Write", "Topic", value("topic"))];
    if (kind === "consumer") return [acl("Read", "Topic", value("topic")), acl("Read", "Group", value("group"))];
    const { operation, resource_type, resource_name } = readResource(value);
    return [acl(operation, resource_type, resource_name)];
}

export function CreateAcl({ onClose }: Closable) {
    const [kind, setKind] = useState<Kind>("producer");
    const create = async (value: FormValue) => {
        const acls = readAcls(kind, value);
        let warning: string | undefined;
        // Creating an ACL that exists succeeds, so the form can be submitted again after a failure halfway.
        for (const body of acls) warning = (await send("post", "/acls", { body })).warning ?? warning;
        return outcome(onClose, `Added ${plural(acls.length, "ACL")}: ${acls.map(describeAcl).join("; ")}.`, warning);
    };
    return (
        <FormDialog kind="wide" title="Add an ACL" verb="Add ACL" action={create} onClose={onClose}>
            <div class="fields">
                <Field label="User" name="user" required hint="A name, or * for everybody." />
                <Field label="Host" name="host" placeholder="Any" hint="A numeric address." />
                <Select label="Rule" options={KINDS} value={kind} onChange={setKind} />
            </div>
            <div class="fields">
                {kind === "allow" || kind === "deny" ? (
                    <ResourceFields patterns />
                ) : (
                    <Field label="Topic" name="topic" required />
                )}
                {kind === "consumer" && <Field label="Group" name="group" required />}
            </div>
            <p class="muted">A name that ends in * is a prefix, and * alone is every name.</p>
        </FormDialog>
    );
}
