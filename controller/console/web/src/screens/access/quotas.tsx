// Client quotas.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import { clusterRefusal, useSession } from "../../api/session";
import type { Schema } from "../../api/types";
import { byteRate, parseBytes } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Field, type FormValue, Select } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { numeric } from "../../ui/table";
import { Name, Text } from "../../ui/text";
import { outcome } from "../outcome";

type Quota = Schema<"Quota">;
type Entity = Pick<Quota, "user" | "client_id" | "ip">;
type Limit = Exclude<keyof Quota, keyof Entity | "applies_to">;

const DEFAULT = "<default>";
const SCOPES = { client: "A user, a client id or both", ip: "An IP address" };
const LIMITS: Record<Limit, [label: string, hint: string]> = {
    producer_byte_rate: ["Produce", "Per second, such as 10 MiB."],
    consumer_byte_rate: ["Fetch", "Per second, such as 50 MiB."],
    request_percentage: ["Request time", "Percent of one thread."],
    controller_mutation_rate: ["Partition changes", "Created or deleted per second."],
    connection_creation_rate: ["New connections", "Per second."],
};

const entityOf = ({ user, client_id, ip }: Entity) => ({ user, client_id, ip });

const limitsOf = (forAddress: boolean) =>
    (Object.keys(LIMITS) as Limit[]).filter((limit) => (limit === "connection_creation_rate") === forAddress);

function describe({ user, client_id, ip }: Entity): string {
    const part = (kind: string, name: string | null) =>
        name === null ? "" : name === DEFAULT ? `each ${kind}` : `${kind} ${name}`;
    return [part("user", user), part("client id", client_id), part("address", ip)].filter(Boolean).join(" with ");
}

function readLimit(limit: Limit, text: string): number {
    const unit = limit === "request_percentage" ? /% *$/ : /\/s *$/;
    const number = limit.endsWith("byte_rate") ? parseBytes(text) : Number(text.replace(unit, ""));
    if (!(number > 0 && Number.isFinite(number)))
        throw new Error(`${LIMITS[limit][0]}: "${text}" is not a positive amount.`);
    return number;
}

const fieldText = (quota: Quota | undefined, limit: Limit) => quota?.[limit]?.toString() ?? "";

/** The limits as the user saw them. The server refuses the change if one of them differs now. */
const seen = (quota: Quota, limits: Limit[]) => Object.fromEntries(limits.map((limit) => [limit, quota[limit]]));

function SetQuota({ quota, onClose }: { quota?: Quota } & Closable) {
    const [scope, setScope] = useState<keyof typeof SCOPES>(quota && quota.ip !== null ? "ip" : "client");
    const limits = limitsOf(scope === "ip");
    const save = async (value: FormValue) => {
        const name = (field: string) => (value(field) === "*" ? DEFAULT : value(field) || null);
        const entity = entityOf(quota ?? { user: name("user"), client_id: name("client_id"), ip: name("ip") });
        if (!describe(entity)) throw new Error("Name a user or a client id.");
        const edited = limits.filter((limit) => value(limit) !== fieldText(quota, limit));
        if (!edited.length) throw new Error(quota ? "Change at least one limit." : "Enter at least one limit.");
        const values = edited.map((limit) => [limit, value(limit) ? readLimit(limit, value(limit)) : null]);
        const body = { ...entity, ...Object.fromEntries(values), expected: quota && seen(quota, edited) };
        const { warning } = await send("patch", "/quotas", { body });
        return outcome(onClose, warning ? "Saved the quotas." : `Saved the quotas of ${describe(entity)}.`, warning);
    };
    const title = quota ? <Text value={`Change the quotas of ${describe(quota)}`} /> : "Set a quota";
    const hint = "* sets the default for each.";
    return (
        <FormDialog title={title} verb="Save quota" action={save} onClose={onClose}>
            {!quota && <Select label="Applies to" options={SCOPES} value={scope} onChange={setScope} />}
            <div class="fields">
                {!quota && scope === "ip" && <Field label="IP address" name="ip" required hint={hint} />}
                {!quota && scope === "client" && <Field label="User" name="user" hint={hint} />}
                {!quota && scope === "client" && <Field label="Client id" name="client_id" hint={hint} />}
                {limits.map((limit) => (
                    <Field
                        key={limit}
                        label={LIMITS[limit][0]}
                        hint={LIMITS[limit][1]}
                        name={limit}
                        placeholder="No limit"
                        defaultValue={fieldText(quota, limit)}
                    />
                ))}
            </div>
        </FormDialog>
    );
}

function Changes({ quota }: { quota: Quota }) {
    const refusal = clusterRefusal(useSession(), "AlterConfigs");
    const remove = async () => {
        const limits = limitsOf(quota.ip !== null);
        const values = Object.fromEntries(limits.map((limit) => [limit, null]));
        await send("patch", "/quotas", { body: { ...entityOf(quota), ...values, expected: seen(quota, limits) } });
        return `Removed the quotas of ${describe(quota)}.`;
    };
    return (
        <>
            <Action label="Edit" of={describe(quota)} refusal={refusal}>
                {(close) => <SetQuota quota={quota} onClose={close} />}
            </Action>
            <Action label="Remove" of={describe(quota)} refusal={refusal}>
                {(close) => (
                    <Confirm verb="Remove quotas" name={`of ${describe(quota)}`} action={remove} onClose={close}>
                        A less specific quota applies instead, if there is one.
                    </Confirm>
                )}
            </Action>
        </>
    );
}

const COLUMNS: Columns<"/quotas"> = [
    { title: "Applies to", sort: "user", cell: (quota) => <Name value={describe(quota)} /> },
    numeric("Produce", "producer_byte_rate", byteRate),
    numeric("Fetch", "consumer_byte_rate", byteRate),
    numeric("Request time", "request_percentage", (share) => `${share}%`, "Of one thread"),
    numeric("Partition changes", "controller_mutation_rate", (rate) => `${rate}/s`),
    numeric("New connections", "connection_creation_rate", (rate) => `${rate}/s`),
    { title: "Actions", kind: "actions", cell: (quota) => <Changes quota={quota} /> },
];

export function Quotas() {
    const create = (
        <Action label="Set quota" primary refusal={clusterRefusal(useSession(), "AlterConfigs")}>
            {(close) => <SetQuota onClose={close} />}
        </Action>
    );
    return (
        <Page title="Quotas" actions={create}>
            <List
                noun="quota"
                source={(query) => source("/quotas", { query })}
                columns={COLUMNS}
                rowKey={(quota) => JSON.stringify(entityOf(quota))}
                sort="user"
                empty="A quota limits a user, a client id or an address, on each server separately."
            />
        </Page>
    );
}
