// The way back from the last reset of offsets that this browser has made.
import { send } from "../../api/client";
import type { Schema } from "../../api/types";
import { dateTime, parseInteger, plural } from "../../text/format";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";

const KEY = "millrace-last-reset";

/** An offset is kept as text, because it may exceed the exact range of a number. */
interface FormerOffset {
    topic: string;
    partition: number;
    offset: string;
}

export interface LastReset {
    group: string;
    time: number;
    offsets: FormerOffset[];
}

let last: LastReset | undefined;

export function rememberReset(group: string, items: Schema<"ResetResult">["items"]) {
    const offsets = items.flatMap(({ topic, partition, committed }) =>
        committed === null ? [] : [{ topic, partition: Number(partition), offset: String(committed) }],
    );
    last = { group, time: Date.now(), offsets };
    try {
        localStorage.setItem(KEY, JSON.stringify(last));
    } catch {
        // Without storage, the reset is remembered until the page is reloaded.
    }
}

export function lastReset(group: string): LastReset | undefined {
    try {
        last ??= JSON.parse(localStorage.getItem(KEY) ?? "null") ?? undefined;
    } catch {
        return undefined;
    }
    return last?.group === group && last.offsets.length > 0 ? last : undefined;
}

const quote = (word: string) => (/^[\w.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

function commands({ group, offsets }: LastReset): string[] {
    const lists = new Map<string, string[]>();
    for (const { topic, partition, offset } of offsets) {
        if (!lists.has(topic)) lists.set(topic, []);
        lists.get(topic)?.push(`${partition}=${offset}`);
    }
    return [...lists].map(([topic, list]) => {
        const names = [...(group.startsWith("-") || topic.startsWith("-") ? ["--"] : []), quote(group), topic];
        return `millrace group seek --offsets ${list.join(",")} ${names.join(" ")}`;
    });
}

export function UndoReset({ reset, onClose }: { reset: LastReset } & Closable) {
    const undo = async () => {
        for (const { topic, partition, offset } of reset.offsets) {
            const body = { to: "offset" as const, value: parseInteger(offset), topic, partition, apply: true };
            await send("post", "/group/offsets", { query: { id: reset.group }, body });
        }
        rememberReset(reset.group, []);
        return `Group ${reset.group} is back at ${plural(reset.offsets.length, "former offset")}.`;
    };
    return (
        <FormDialog kind="wide" title="Undo the reset" verb="Return to them" danger action={undo} onClose={onClose}>
            <p>These commands return to the offsets from before the reset of {dateTime(reset.time)}:</p>
            {commands(reset).map((command) => (
                <p key={command}>
                    <code>
                        <Text value={command} max={command.length} />
                    </code>
                </p>
            ))}
            <Notice tone="info">Stop the consumers first. They read again what they have read since.</Notice>
        </FormDialog>
    );
}
