// When a topic was last backed up, and its earlier copies.
import type { Schema } from "../../api/types";
import { count, dateTime, recentTime } from "../../text/format";
import { Figure } from "../../ui/page";
import { type Column, Table } from "../../ui/table";

type Backup = Schema<"TopicBackup">;
type Copy = Backup["copies"][number];

export const restoreCommand = (topic: string, beforeMs: number) =>
    `millrace topic restore ${topic} --before ${new Date(beforeMs).toISOString()} --as ${topic}-old`;

export function LastBackup({ backup: { backed_up_ms } }: { backup: Backup }) {
    return <Figure label="Last backup">{backed_up_ms === null ? "none yet" : recentTime(backed_up_ms)}</Figure>;
}

export function Backups({ topic, backup }: { topic: string; backup: Backup }) {
    const columns: Column<Copy>[] = [
        { title: "Time", cell: (copy) => dateTime(copy.before_ms) },
        { title: "Partitions", kind: "number", cell: (copy) => count(copy.partitions) },
        { title: "Messages", kind: "number", cell: (copy) => count(copy.records), hint: "Counted in offsets" },
        { title: "To restore it", kind: "wrap", cell: (copy) => <code>{restoreCommand(topic, copy.before_ms)}</code> },
    ];
    if (backup.oldest_ms === null) return <p>The topic has no copy yet.</p>;
    return (
        <>
            <div class="card">
                <Table label="Copies" columns={columns} rows={backup.copies} rowKey={(copy) => copy.before_ms} />
            </div>
            {backup.has_more && <p>Older copies reach back to {dateTime(backup.oldest_ms)}.</p>}
        </>
    );
}
