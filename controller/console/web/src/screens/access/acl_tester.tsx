// Asks whether a user may perform an operation, and why. The question is in the address.
import type { TargetedSubmitEvent } from "preact";
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { QueryOf } from "../../api/types";
import { href, navigate, type Params, useAddress } from "../../shell/address";
import { Field, readForm } from "../../ui/form";
import { Icon } from "../../ui/icon";
import { Empty, Loaded } from "../../ui/states";
import { Text } from "../../ui/text";
import { describeAcl, describeResource, principalOf, ResourceFields, readResource } from "./acl_fields";
import { AclPage } from "./acls";

function Answer({ params }: { params: Params }) {
    const resource = readResource((name) => params[name] ?? "");
    const query: QueryOf<"/acls/test"> = {
        ...resource,
        principal: principalOf(params.user ?? ""),
        host: params.host || undefined,
    };
    const question = `${query.principal} ${query.operation} on ${describeResource(resource)}`;
    return (
        <Loaded resource={useResource(source("/acls/test", { query }))}>
            {({ allowed, text, rules }) => (
                <div class={`verdict ${allowed ? "good" : "bad"}`} role="status">
                    <Icon name={allowed ? "good" : "bad"} />
                    <div>
                        <h2>
                            {allowed ? "Allowed" : "Denied"}: <Text value={question} />
                        </h2>
                        <p>
                            <Text value={text} />
                        </p>
                        {rules.map(describeAcl).map((rule) => (
                            <p key={rule}>
                                The ACL: <Text value={rule} />
                            </p>
                        ))}
                    </div>
                </div>
            )}
        </Loaded>
    );
}

function ask(event: TargetedSubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const value = readForm(event.currentTarget);
    const pairs = ["user", "operation", "type", "name", "host"].map((name) => [name, value(name) || undefined]);
    navigate(href(["acls", "test"], Object.fromEntries(pairs)), true);
}

export function AclTester() {
    const { params } = useAddress();
    return (
        <AclPage tab="test">
            <form class="card filters" onSubmit={ask}>
                <Field label="User" name="user" required defaultValue={params.user} />
                <ResourceFields initial={params} />
                <Field label="Host" name="host" placeholder="Any other" defaultValue={params.host} />
                <button type="submit" class="primary">
                    Test
                </button>
            </form>
            {params.user ? (
                <Answer key={JSON.stringify(params)} params={params} />
            ) : (
                <Empty title="May this user do that?">The answer names the rule or setting that decides.</Empty>
            )}
        </AclPage>
    );
}
