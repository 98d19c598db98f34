// When a topic was last backed up, and its earlier backups.
import { useState } from "preact/hooks";
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { navigate, topicHref } from "../../shell/address";
import { bytes, count, dateTime, plural, recentTime } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { Figure, known } from "../../ui/page";
import { Notice } from "../../ui/states";
import { type Column, Table } from "../../ui/table";

type Backup = Schema<"TopicBackup">;
type Copy = Backup["copies"][number];

export const restoreCommand = (topic: string, beforeMs: number) =>
    `millrace topic restore ${topic} --before ${new Date(beforeMs).toISOString()} --as ${topic}-old`;

export function LastBackup({ backup: { backed_up_ms } }: { backup: Backup }) {
    return <Figure label="Last backup">{backed_up_ms === null ? "none yet" : recentTime(backed_up_ms)}</Figure>;
}

function Restore({ topic, copy, onClose }: { topic: string; copy: Copy } & Closable) {
    const [warning, setWarning] = useState<string>();
    const restore = async (value: FormValue) => {
        const body = { name: value("name") || `${topic}-old`, before_ms: copy.before_ms };
        const done = await send("post", "/topics/{topic}/restore", { path: { topic }, body });
        if (done.warning) return void setWarning(done.warning);
        navigate(topicHref(body.name));
        return `Topic ${body.name} is being restored.`;
    };
    return (
        <FormDialog title={`Restore ${topic}`} verb="Restore" disabled={!!warning} action={restore} onClose={onClose}>
            <p>
                A new topic gets the {plural(copy.records, "message")}
                {copy.bytes !== null && ` (${bytes(copy.bytes)})`} of the backup of {dateTime(copy.before_ms)}. Its
                retention is unlimited, and the original does not change.
            </p>
            <Field label="Name" name="name" placeholder={`${topic}-old`} maxLength={249} />
            <p>
                The same as a command: <code>{restoreCommand(topic, copy.before_ms)}</code>
            </p>
            {warning && <Notice tone="warn">{warning}</Notice>}
        </FormDialog>
    );
}

/** The last time that a date can show. */
const LAST_TIME = 8.64e15;

const keptUntil = ({ kept_ms }: Copy) =>
    kept_ms === null ? "It is the newest" : kept_ms > LAST_TIME ? "No limit" : dateTime(kept_ms);

export function Backups({ topic, backup }: { topic: string; backup: Backup }) {
    const columns: Column<Copy>[] = [
        { title: "Time", cell: (copy) => dateTime(copy.before_ms) },
        { title: "Partitions", kind: "number", cell: (copy) => count(copy.partitions) },
        { title: "Messages", kind: "number", cell: (copy) => count(copy.records), hint: "Counted in offsets" },
        { title: "Size", kind: "number", cell: (copy) => known(copy.bytes, bytes) },
        { title: "Kept until", cell: keptUntil },
        {
            title: "Actions",
            kind: "actions",
            cell: (copy) => (
                <Action label="Restore" of={dateTime(copy.before_ms)}>
                    {(close) => <Restore topic={topic} copy={copy} onClose={close} />}
                </Action>
            ),
        },
    ];
    if (backup.oldest_ms === null) return <p>The topic has no backup yet.</p>;
    return (
        <>
            <div class="card">
                <Table label="Backups" columns={columns} rows={backup.copies} rowKey={(copy) => copy.before_ms} />
            </div>
            {backup.has_more && <p>Older backups reach back to {dateTime(backup.oldest_ms)}.</p>}
        </>
    );
}
