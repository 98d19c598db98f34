// The metadata changes that this controller has seen.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { linkHref } from "../../shell/address";
import { capitalize, dateTime } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Status } from "../../ui/status";
import { Sentence } from "../../ui/text";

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

const COLUMNS: Columns<"/events"> = [
    { title: "Time", sort: "id", cell: ({ time }) => <span class="muted">{dateTime(time)}</span> },
    { title: "Event", kind: "wrap", cell: (event) => <EventText event={event} /> },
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
            empty="Nothing has changed since this controller started."
        />
    </Page>
);
