// A queue's dead letters: why they failed, and the dialog that returns them.
import { useEffect, useRef, useState } from "preact/hooks";
import { changed, send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { aclRefusal } from "../../api/session";
import type { BodyOf, Schema } from "../../api/types";
import { topicHref } from "../../shell/address";
import { capitalize, count, parseNumber, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Check, DIGITS, Field, type FormValue } from "../../ui/form";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";

type Letters = Schema<"DeadLetters">;

interface Queue {
    id: string;
    /** Those that the group reads. */
    topics: string[];
}

/** The controller reads records for each response, so it is asked less often than for counts. */
const INTERVAL_MS = 15_000;

export const STANDBY_REFUSAL = "The queue is a read-only mirror. Handle its dead letters at the source, or promote it.";

const REASONS: Record<keyof Letters["reasons"], string> = {
    rejected: "rejected",
    out_of_attempts: "out of attempts",
    expired: "expired",
    other: "of another origin",
    unexamined: "not examined",
};

const reasonsText = ({ reasons }: Letters) =>
    (Object.keys(REASONS) as (keyof typeof REASONS)[])
        .filter((reason) => reasons[reason] > 0)
        .map((reason) => `${count(reasons[reason])} ${REASONS[reason]}`)
        .join(", ");

/** Repeats the request until it has covered the dead letters that existed at the start, or `stopped` says so. */
async function redrive(id: string, first: BodyOf<"post", "/queue/redrive">, stopped: (returned: number) => boolean) {
    const sum = { returned: 0, empty: 0, remaining: 0, problems: [] as string[] };
    for (let body = first; ;) {
        const { returned, empty, remaining, problems, until } = await send("post", "/queue/redrive", {
            query: { id },
            body,
        });
        sum.returned += returned;
        sum.empty += empty;
        sum.remaining = remaining;
        sum.problems.push(...problems);
        if (until.length === 0 || stopped(sum.returned)) return sum;
        body = { ...first, until, count: first.count && Number(first.count) - sum.returned };
    }
}

function ReturnDialog({ id, topics, letters, onClose }: Queue & Closable & { letters: Letters }) {
    const [chosen, choose] = useState(topics.filter((topic) => topic === id));
    const [progress, setProgress] = useState("");
    const [problems, setProblems] = useState<string[]>([]);
    const closed = useRef(false);
    useEffect(
        () => () => {
            closed.current = true;
        },
        [],
    );
    const run = async (value: FormValue) => {
        const stopped = (returned: number) => {
            setProgress(`${count(returned)} returned so far…`);
            return closed.current;
        };
        setProblems([]);
        const sum = await redrive(
            id,
            { topics: chosen.join(","), count: parseNumber(value("count")) },
            stopped,
        ).finally(() => setProgress(""));
        const report = `Returned ${plural(sum.returned, "dead letter")}, ${count(sum.remaining)} remaining.`;
        if (sum.empty)
            sum.problems.push(`cannot return ${plural(sum.empty, "dead letter")} without a copy of the record`);
        if (sum.problems.length === 0 && !closed.current) return report;
        setProgress(report);
        setProblems(sum.problems);
        changed.emit();
        return undefined;
    };
    const toggle = (topic: string) => (on: boolean) =>
        choose(on ? [...chosen, topic] : chosen.filter((other) => other !== topic));
    const title = (
        <>
            Return the dead letters of <Text value={id} max={250} />?
        </>
    );
    return (
        <FormDialog {...{ title, onClose }} verb="Return" action={run} disabled={chosen.length === 0}>
            <p>
                Each is appended to the partition that it came from, with new delivery attempts, and is then deleted
                from {letters.topic}. Fix the cause first, or they fail again.
            </p>
            <Field label="At most" name="count" {...DIGITS} pattern="[1-9]\d{0,14}" placeholder="All" />
            {!(topics.length === 1 && topics[0] === id) && (
                <>
                    <p>Allow a topic only if everybody who can write to {letters.topic} may also write to it.</p>
                    {topics.map((topic) => (
                        <Check key={topic} label={topic} checked={chosen.includes(topic)} onChange={toggle(topic)} />
                    ))}
                </>
            )}
            {progress && <p role="status">{progress}</p>}
            {problems.map((problem) => (
                <Notice key={problem} tone="warn">
                    <Text value={`${capitalize(problem)}.`} />
                </Notice>
            ))}
        </FormDialog>
    );
}

function ReturnAction({ letters, ...queue }: Queue & { letters: Letters }) {
    const needs = (operation: "Read" | "Delete") => aclRefusal(letters.operations, operation, letters.topic);
    const refusal = letters.mirror ? STANDBY_REFUSAL : (needs("Read") ?? needs("Delete"));
    return (
        <Action label="Return" of={`the dead letters of ${queue.id}`} refusal={refusal}>
            {(close) => <ReturnDialog {...queue} letters={letters} onClose={close} />}
        </Action>
    );
}

/** The reasons and the button, for a queue that has dead letters. */
export function DeadLetters({ label, ...queue }: Queue & { label?: string }) {
    const { data: letters, error } = useResource(
        source("/queue/dead-letters", { query: { id: queue.id } }),
        INTERVAL_MS,
    );
    if (!letters?.dead) return error ? <Text value={error.message} max={100} /> : null;
    return (
        <span class="inline">
            <a href={topicHref(letters.topic)} title="Show the dead letters">
                {label}
                {reasonsText(letters)}
            </a>
            <ReturnAction {...queue} letters={letters} />
        </span>
    );
}
