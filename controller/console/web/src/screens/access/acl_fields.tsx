// The vocabulary of ACLs, and the fields that the form for a new ACL and the tester share.
import { useState } from "preact/hooks";
import type { Operation, Schema } from "../../api/types";
import { oneOf, type Params } from "../../shell/address";
import { words } from "../../text/format";
import { Field, type FormValue, Select } from "../../ui/form";

export type Acl = Schema<"Acl">;
type ResourceType = Acl["resource_type"];

/** The operations that mean something for each type of resource. */
const OPERATIONS: Record<ResourceType, [Operation, ...Operation[]]> = {
    Topic: ["Read", "Write", "Describe", "Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs"],
    Group: ["Read", "Describe", "Delete", "DescribeConfigs", "AlterConfigs"],
    Cluster: ["Describe", "Alter", "Create", "DescribeConfigs", "AlterConfigs", "ClusterAction", "IdempotentWrite"],
    TransactionalId: ["Write", "Describe", "TwoPhaseCommit"],
    DelegationToken: ["Describe"],
    User: ["CreateTokens", "DescribeTokens"],
};

const TYPES = Object.keys(OPERATIONS) as ResourceType[];
const TYPE_LABELS = Object.fromEntries(TYPES.map((type) => [type, words(type)])) as Record<ResourceType, string>;

export const principalOf = (user: string) => (/^(User|Group):/.test(user) ? user : `User:${user}`);

/** Reads what ResourceFields has, from a form or from an address. */
export function readResource(value: FormValue) {
    const type = oneOf(value("type"), TYPES) ?? "Topic";
    return {
        resource_type: type,
        resource_name: type === "Cluster" ? "kafka-cluster" : value("name"),
        operation: oneOf(value("operation"), [...OPERATIONS[type], "All"]) ?? OPERATIONS[type][0],
    };
}

/** With `patterns`, the fields describe an ACL, which may cover all operations and many names. */
export function ResourceFields({ initial = {}, patterns }: { initial?: Params; patterns?: boolean }) {
    const start = readResource((name) => initial[name] ?? "");
    const [type, setType] = useState(start.resource_type);
    const [chosen, setOperation] = useState(start.operation);
    const operations: Operation[] = patterns ? [...OPERATIONS[type], "All"] : OPERATIONS[type];
    const operation = oneOf(chosen, operations) ?? OPERATIONS[type][0];
    return (
        <>
            <Select label="Operation" name="operation" options={operations} value={operation} onChange={setOperation} />
            <Select label="Resource type" name="type" options={TYPE_LABELS} value={type} onChange={setType} />
            {type !== "Cluster" && <Field label="Resource name" name="name" required defaultValue={initial.name} />}
        </>
    );
}

type Pattern = Pick<Acl, "resource_type" | "resource_name"> & Partial<Acl>;

export function describeResource({ resource_type, resource_name: name, pattern_type }: Pattern): string {
    const type = words(resource_type).toLowerCase();
    if (resource_type === "Cluster") return "the cluster";
    if (pattern_type === "Prefixed") return `${type}s that begin with ${name}`;
    return name === "*" ? `all ${type}s` : `${type} ${name}`;
}

export function describeAcl(acl: Acl): string {
    const host = acl.host === "*" ? "" : ` from ${acl.host}`;
    return `${acl.permission} ${acl.principal} ${acl.operation} on ${describeResource(acl)}${host}`;
}
