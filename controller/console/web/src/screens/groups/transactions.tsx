// Transactional ids, and for how long their transactions have been open.
import { source } from "../../api/client";
import type { Schema } from "../../api/types";
import { durationMs, words } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Status } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";
import { TopicLinks } from "./groups";

function State({ transaction: { state } }: { transaction: Schema<"Transaction"> }) {
    const tone = state === "CompleteCommit" ? "good" : /^(Ongoing|Prepare)/.test(state) ? "busy" : "idle";
    return <Status tone={tone}>{words(state)}</Status>;
}

const identity = ({ id, client }: Schema<"Transaction">) => (
    <>
        <Name value={id} />
        <small>{client && <Name value={client} />}</small>
    </>
);

const COLUMNS: Columns<"/transactions"> = [
    { title: "Transactional id and client", sort: "id", cell: identity },
    { title: "State", sort: "state", cell: (transaction) => <State transaction={transaction} /> },
    { title: "Topics", cell: ({ topics }) => <TopicLinks topics={topics} /> },
    {
        title: "Partitions",
        sort: "partitions",
        cell: (row) => (row.partition_list ? <Name value={row.partition_list} /> : null),
    },
    numeric("Open for", "age_ms", durationMs),
    numeric("Timeout", "timeout_ms", durationMs),
    numeric("Producer id", "producer_id", String),
    numeric("Epoch", "producer_epoch", String),
    numeric("Coordinator", "coordinator", String),
];

export const Transactions = () => (
    <Page title="Transactions">
        <List
            noun="transaction"
            source={(query) => source("/transactions", { query })}
            columns={COLUMNS}
            rowKey={(row) => `${row.producer_id}`}
            sort="age_ms"
            order="desc"
            empty="A producer with a transactional.id appears here once it has initialized."
        />
    </Page>
);
