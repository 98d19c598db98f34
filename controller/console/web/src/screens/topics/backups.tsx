// When a topic was last backed up, its removals and its earlier backups.
import { useState } from "preact/hooks";
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { navigate, topicHref } from "../../shell/address";
import { bytes, count, dateTime, plural, recentTime, ZONE_NAME } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Field, type FormValue } from "../../ui/form";
import { Figure, known } from "../../ui/page";
import { Notice } from "../../ui/states";
import { type Column, Table } from "../../ui/table";

type Backup = Schema<"TopicBackup">;
type Copy = Backup["copies"][number];
type Removal = Backup["removals"][number];
type Source = { removal: string } | { before_ms: number };

export function restoreCommand(topic: string, source: Source): string {
    const what =
        "removal" in source ? `--removal ${source.removal}` : `--before ${new Date(source.before_ms).toISOString()}`;
    return `millrace topic restore ${topic} ${what} --as ${topic}-old`;
}

export function LastBackup({ backup: { backed_up_ms } }: { backup: Backup }) {
    return <Figure label="Last backup">{backed_up_ms === null ? "none yet" : recentTime(backed_up_ms)}</Figure>;
}

const NameField = ({ topic, name }: { topic: string; name?: string }) => (
    <Field label="Name" name="name" defaultValue={name} placeholder={`${topic}-old`} maxLength={249} />
);

interface RestoreProps extends Closable {
    topic: string;
    source: Source;
    /** Names the messages that the new topic gets. */
    what: string;
    /** Of the new topic, if the user has entered one already. */
    name?: string;
}

function Restore({ topic, source, what, name, onClose }: RestoreProps) {
    const [warning, setWarning] = useState<string>();
    const restore = async (value: FormValue) => {
        const body = { name: value("name") || `${topic}-old`, ...source };
        const done = await send("post", "/topics/{topic}/restore", { path: { topic }, body });
        if (done.warning) return void setWarning(done.warning);
        navigate(topicHref(body.name));
        return `Topic ${body.name} is being restored.`;
    };
    return (
        <FormDialog title={`Restore ${topic}`} verb="Restore" disabled={!!warning} action={restore} onClose={onClose}>
            <p>A new topic gets {what}. Its retention is unlimited, and the original does not change.</p>
            <NameField topic={topic} name={name} />
            <p>
                The same as a command: <code>{restoreCommand(topic, source)}</code>
            </p>
            {warning && <Notice tone="warn">{warning}</Notice>}
        </FormDialog>
    );
}

/** The list has only the newest backups, so a time reaches the others. The backup that it selects is shown first. */
function RestoreAtTime({ topic, onClose }: { topic: string } & Closable) {
    const [found, setFound] = useState<{ before_ms: number; name: string; what: string }>();
    const find = async (value: FormValue) => {
        const before_ms = Date.parse(value("time"));
        const name = value("name") || `${topic}-old`;
        const body = { name, before_ms, validate_only: true };
        const {
            records,
            bytes: size,
            copied_ms,
        } = await send("post", "/topics/{topic}/restore", { path: { topic }, body });
        const listed = records !== null && copied_ms !== null;
        const what = listed
            ? copyText({ records, bytes: size, before_ms: copied_ms })
            : `the last backup before ${dateTime(before_ms)}, whose size is unknown`;
        return void setFound({ before_ms, name, what });
    };
    if (found) {
        const { before_ms, name, what } = found;
        return <Restore {...{ topic, name, what, onClose }} source={{ before_ms }} />;
    }
    return (
        <FormDialog title={`Restore ${topic}`} verb="Find backup" action={find} onClose={onClose}>
            <Field
                label={`Before (${ZONE_NAME})`}
                name="time"
                type="datetime-local"
                step={1}
                required
                hint="The last backup before this time is restored as a new topic."
            />
            <NameField topic={topic} />
        </FormDialog>
    );
}

/** The last time that a date can show. */
const LAST_TIME = 8.64e15;

const until = (ms: number) => (ms > LAST_TIME ? "No limit" : dateTime(ms));

function copyText({ records, bytes: size, before_ms }: Pick<Copy, "records" | "bytes" | "before_ms">): string {
    const content = `${plural(records, "offset")}${size === null ? "" : ` (${bytes(size)})`}`;
    return `the ${content} of the backup of ${dateTime(before_ms)}`;
}

function removalText({ name, offsets, lost_offsets }: Removal): string {
    const lost = lost_offsets > 0 ? `, but not the ${count(lost_offsets)} that are lost` : "";
    return `the ${plural(offsets, "offset")} of ${name}${lost}`;
}

function Removals({ topic, removals }: { topic: string; removals: Removal[] }) {
    const columns: Column<Removal>[] = [
        { title: "Removal", cell: (removal) => removal.name },
        { title: "Time", cell: (removal) => dateTime(removal.time_ms) },
        { title: "Partitions", kind: "number", cell: (removal) => count(removal.partitions) },
        { title: "Offsets", kind: "number", cell: (removal) => count(removal.offsets) },
        { title: "Lost", kind: "number", cell: (removal) => count(removal.lost_offsets) },
        { title: "Kept until", cell: ({ kept_ms }) => (kept_ms === null ? "It awaits its backup" : until(kept_ms)) },
        {
            title: "Actions",
            kind: "actions",
            cell: (removal) =>
                removal.offsets > 0 && (
                    <Action label="Restore" of={removal.name}>
                        {(close) => (
                            <Restore
                                topic={topic}
                                source={{ removal: removal.name }}
                                what={removalText(removal)}
                                onClose={close}
                            />
                        )}
                    </Action>
                ),
        },
    ];
    return (
        <div class="card">
            <Table label="Removals" columns={columns} rows={removals} rowKey={(removal) => removal.name} />
        </div>
    );
}

export function Backups({ topic, backup }: { topic: string; backup: Backup }) {
    const columns: Column<Copy>[] = [
        { title: "Time", cell: (copy) => dateTime(copy.before_ms) },
        { title: "Partitions", kind: "number", cell: (copy) => count(copy.partitions) },
        { title: "Offsets", kind: "number", cell: (copy) => count(copy.records) },
        { title: "Size", kind: "number", cell: (copy) => known(copy.bytes, bytes) },
        { title: "Kept until", cell: ({ kept_ms }) => (kept_ms === null ? "It is the newest" : until(kept_ms)) },
        {
            title: "Actions",
            kind: "actions",
            cell: (copy) => (
                <Action label="Restore" of={dateTime(copy.before_ms)}>
                    {(close) => (
                        <Restore
                            topic={topic}
                            source={{ before_ms: copy.before_ms }}
                            what={copyText(copy)}
                            onClose={close}
                        />
                    )}
                </Action>
            ),
        },
    ];
    if (backup.oldest_ms === null && backup.removals.length === 0) return <p>The topic has no backup yet.</p>;
    return (
        <>
            {backup.removals.length > 0 && <Removals topic={topic} removals={backup.removals} />}
            <div class="card">
                <div class="toolbar">
                    <Action label="Restore from a time">
                        {(close) => <RestoreAtTime topic={topic} onClose={close} />}
                    </Action>
                </div>
                <Table label="Backups" columns={columns} rows={backup.copies} rowKey={(copy) => copy.before_ms} />
            </div>
            {backup.has_more && <p>Older backups reach back to {known(backup.oldest_ms, dateTime)}.</p>}
        </>
    );
}
