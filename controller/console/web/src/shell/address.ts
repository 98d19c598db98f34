// The address of a view, in the URL's hash: `#/topics/orders/messages?from=oldest`.
import { useLayoutEffect, useState } from "preact/hooks";
import type { Schema } from "../api/types";
import { percentDecode, percentEncode, type Query, queryString } from "../text/bytes";

export type Params = Record<string, string | undefined>;

export interface Address {
    path: string[];
    params: Params;
}

function currentAddress(): Address {
    const [path = "", query = ""] = location.hash.slice(1).split(/\?(.*)/);
    const pairs = query.split("&").map((pair) => pair.split(/=(.*)/));
    return {
        path: path.split("/").filter(Boolean).map(percentDecode),
        params: Object.fromEntries(
            pairs
                .filter(([name]) => /^\w+$/.test(name ?? ""))
                .map(([name, value]) => [name, percentDecode(value ?? "")]),
        ),
    };
}

export function useAddress(): Address {
    const [, setHash] = useState(location.hash);
    useLayoutEffect(() => {
        const update = () => setHash(location.hash);
        addEventListener("hashchange", update);
        return () => removeEventListener("hashchange", update);
    }, []);
    return currentAddress();
}

export const href = (path: (string | number)[], query: Query = {}) =>
    `#/${path.map((part) => percentEncode(String(part))).join("/")}${queryString(query)}`;

/** The present address with some parameters changed; undefined removes one. */
export function hrefWith(changes: Query): string {
    const { path, params } = currentAddress();
    return href(path, { ...params, ...changes });
}

/** With `replace`, the Back button skips the view that is left. */
export function navigate(target: string, replace = false): void {
    if (replace) location.replace(target);
    else location.assign(target);
}

export const topicHref = (name: string, tab?: string, query?: Query) =>
    href(tab ? ["topics", name, tab] : ["topics", name], query);
export const mirrorHref = (link: string, topic?: string) => href(["mirrors", link], { topic });
export const nodeHref = (id: number | string) => href(["nodes", id]);
export const diskHref = ({ node, path }: Schema<"Disk">) => href(["disks", node], { path });
export const groupHref = (group: Schema<"Group">) =>
    href([group.type === "share" ? "queue" : "group"], { id: percentDecode(group.query_id) });

/** The view that a reason, an event or a piece of work points to. */
export function linkHref({ link, target }: Pick<Schema<"Reason">, "link" | "target">): string | undefined {
    switch (link) {
        case "none":
            return undefined;
        case "node":
            return target === null ? href(["nodes"]) : nodeHref(target);
        case "topic":
            return target === null ? href(["topics"]) : topicHref(target, "partitions");
        case "group":
            return target === null ? href(["groups"]) : href(["group"], { id: target });
        case "topics":
            return href(["topics"], { sort: "unhealthy_partitions", order: "desc", internal: 1 });
        case "settings":
            return href(["nodes"]);
        default:
            return href([link]);
    }
}

/** The value if it is one of the choices. An address may contain anything. */
export const oneOf = <T extends string>(value: string | undefined, choices: readonly T[]) =>
    choices.find((choice) => choice === value);
