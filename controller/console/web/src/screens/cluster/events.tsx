// The cluster's history of changes.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { linkHref } from "../../shell/address";
import { capitalize, dateTime } from "../../text/format";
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
function Actor({ event: { user, address, client_id } }: { event: Schema<"Event"> }) {
    const name = user === "User:ANONYMOUS" ? undefined : user?.replace(/^User:/, "");
    const origin = [client_id, address].filter(Boolean).join(" at ");
    return (
        <>
            {name && <Text value={name} />}{" "}
            <span class="muted">
                <Text value={origin} />
            </span>
        </>
    );
}

const COLUMNS: Columns<"/events"> = [
    { title: "Time", sort: "id", cell: ({ time }) => <span class="muted">{dateTime(time)}</span> },
    { title: "Event", kind: "wrap", cell: (event) => <EventText event={event} /> },
    { title: "By", sort: "user", kind: "wrap", cell: (event) => <Actor event={event} /> },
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
