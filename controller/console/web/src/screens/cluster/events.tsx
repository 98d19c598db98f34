// The cluster's history of changes.
import { useState } from "preact/hooks";
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { linkHref } from "../../shell/address";
import { capitalize, dateTime } from "../../text/format";
import { parseExact, stringifyExact } from "../../text/json";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Status } from "../../ui/status";
import { Sentence, Text } from "../../ui/text";

export function EventText({ event }: { event: Schema<"Event"> }) {
    const warning = event.severity === "warning";
    return (
        <span class="event">
            <Status tone={warning ? "warn" : "info"}>
                {warning && <span class="unseen">Warning: </span>}
                <Sentence value={capitalize(event.text)} href={linkHref(event)} />
            </Status>
        </span>
    );
}

/** Without authentication every user is ANONYMOUS, and only the address and the client tell who it was. */
function actor({ user, address, client_id }: Schema<"Event">): string {
    const name = user && user !== "User:ANONYMOUS" && `by ${user.replace(/^User:/, "")}`;
    return [name, address && `from ${address}`, client_id && `with client id ${client_id}`].filter(Boolean).join(" ");
}

type Detail = Record<string, unknown> & { configs?: { name: string; value: string | null; former?: string | null }[] };

const shown = (value: unknown) => (typeof value === "object" ? stringifyExact(value) : String(value));

/** A line for each partition or other item, and one for each of its settings. */
function detailLines(details: string): string[] {
    return (parseExact(details) as Detail[]).flatMap(({ configs = [], ...rest }) => [
        Object.entries(rest)
            .map(([name, value]) => `${name.replaceAll("_", " ")}: ${shown(value)}`)
            .join(", "),
        ...configs.map(({ name, value, former }) => `${name}: ${former ?? "unset"} → ${value ?? "unset"}`),
    ]);
}

function EventCell({ event }: { event: Schema<"Event"> }) {
    const [open, setOpen] = useState(false);
    return (
        <>
            <EventText event={event} />
            <small>
                <Text value={actor(event)} max={400} />
            </small>
            {event.details && event.details !== "[{}]" && (
                <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
                    <summary class="muted">Details</summary>
                    {open &&
                        detailLines(event.details).map((line) => (
                            <div key={line}>
                                <Text value={line} max={line.length} />
                            </div>
                        ))}
                </details>
            )}
        </>
    );
}

const COLUMNS: Columns<"/events"> = [
    { title: "Time", sort: "id", cell: ({ time }) => <span class="muted">{dateTime(time)}</span> },
    { title: "Event", kind: "wrap", cell: (event) => <EventCell event={event} /> },
];

export const Events = () => (
    <Page title="Events">
        <List
            noun="event"
            source={(query) => source("/events", { query })}
            columns={COLUMNS}
            rowKey={(event) => event.id}
            sort="id"
            order="desc"
            empty="The cluster has no events that you may see."
        />
    </Page>
);
