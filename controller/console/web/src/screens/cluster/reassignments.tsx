// Reassignments in progress with the time that they have left, and the dialog that starts one.
import { useState } from "preact/hooks";
import { send, source } from "../../api/client";
import { clusterRefusal, useSession } from "../../api/session";
import type { Schema } from "../../api/types";
import { topicHref } from "../../shell/address";
import { byteRate, bytes, duration } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, Confirm, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Notice } from "../../ui/states";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";
import { Progress } from "../home/work";
import { outcome } from "../outcome";

type Reassignment = Schema<"Reassignment">;

const nameOf = ({ topic, partition }: { topic: string; partition: number }) => `${topic}-${partition}`;

const nodeIds = (text: string) => (text.match(/\d+/g) ?? []).map(Number);

export function Reassign({ partition: row, onClose }: { partition: Schema<"Partition"> } & Closable) {
    const [wanted, setWanted] = useState(row.replicas.length);
    const lowers = wanted > 0 && wanted < row.replicas.length;
    const start = async (value: FormValue) => {
        const replicas = nodeIds(value("replicas"));
        const body = { topic: row.topic, partition: row.partition, replicas };
        const { warning } = await send("post", "/reassignments", { body });
        return outcome(onClose, `Started to move ${nameOf(row)} to the nodes ${replicas.join(", ")}.`, warning);
    };
    return (
        <FormDialog
            title={`Move ${nameOf(row)}`}
            verb={lowers ? "Remove replicas" : "Start reassignment"}
            danger={lowers}
            action={start}
            onClose={onClose}
        >
            <p>
                Each new replica copies {row.size === null ? "the whole log" : bytes(row.size)}. The old replicas are
                removed once the new ones are in sync.
            </p>
            <Field
                label="Replicas"
                name="replicas"
                required
                pattern=" *\d+([, ]+\d+)* *"
                defaultValue={row.replicas.join(", ")}
                hint="Node ids, separated by commas. The first is the preferred leader."
                onInput={(event) => setWanted(nodeIds(event.currentTarget.value).length)}
            />
            {lowers && (
                <Notice tone="warn">
                    This lowers the number of replicas from {row.replicas.length} to {wanted}.
                </Notice>
            )}
        </FormDialog>
    );
}

function Cancel({ row }: { row: Reassignment }) {
    const cancel = async () => {
        await send("post", "/reassignments", { body: { topic: row.topic, partition: row.partition, replicas: null } });
        return `Cancelled the reassignment of ${nameOf(row)}.`;
    };
    return (
        <Action label="Stop" of={nameOf(row)} refusal={clusterRefusal(useSession(), "Alter")}>
            {(close) => (
                <Confirm verb="Stop moving" name={nameOf(row)} action={cancel} onClose={close}>
                    The partition keeps its old replicas, and what the new ones have copied is deleted.
                </Confirm>
            )}
        </Action>
    );
}

const without = (row: Reassignment, left: number[]) => row.replicas.filter((id) => !left.includes(id)).join(", ");

const COLUMNS: Columns<"/reassignments"> = [
    {
        title: "Partition",
        sort: "topic",
        cell: (row) => <Name value={nameOf(row)} href={topicHref(row.topic, "partitions")} />,
    },
    { title: "From nodes", cell: (row) => without(row, row.adding) },
    { title: "To nodes", cell: (row) => without(row, row.removing) },
    {
        title: "Copied",
        sort: "copied_bytes",
        cell: (row) => <Progress done={row.copied_bytes} total={row.total_bytes} />,
    },
    numeric("Rate", "bytes_per_second", byteRate),
    numeric("Time left", "seconds_left", duration),
    { title: "Actions", kind: "actions", cell: (row) => <Cancel row={row} /> },
];

export const Reassignments = () => (
    <Page title="Reassignments">
        <List
            noun="reassignment"
            source={(query) => source("/reassignments", { query })}
            columns={COLUMNS}
            rowKey={nameOf}
            sort="topic"
            empty={
                <>
                    Move one partition from its topic's Partitions tab, or many with <code>millrace move plan</code>.
                </>
            }
        />
    </Page>
);
