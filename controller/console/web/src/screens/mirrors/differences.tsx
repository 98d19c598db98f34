// What a link's source has and its copy lacks.
import type { Schema } from "../../api/types";
import { capitalize, count, durationMs } from "../../text/format";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";

const SHOWN = 20;

export function Differences({ of: { state, age_ms, items } }: { of: Schema<"MirrorDifferences"> }) {
    return (
        <>
            {state !== "current" && (
                <Notice tone="warn">
                    {age_ms === null
                        ? "No comparison with the source is known"
                        : `The last complete comparison with the source was ${durationMs(age_ms)} ago`}
                    , so there may be differences that are not listed.
                </Notice>
            )}
            {items.slice(0, SHOWN).map(({ name, accepted, message, detail, advice }) => (
                <Notice key={name} tone={accepted ? "info" : "bad"}>
                    <strong>{accepted ? "Accepted loss" : "Loss"}</strong>{" "}
                    <code>
                        <Text value={name} />
                    </code>
                    {detail}
                    <br />
                    <Text value={capitalize(advice && !accepted ? `${message}; ${advice}` : message)} max={1000} />
                </Notice>
            ))}
            {items.length > SHOWN && <p class="muted">{count(items.length - SHOWN)} more differences are not shown.</p>}
            {items.some(({ accepted }) => !accepted) && (
                <p class="muted">
                    A promotion needs each loss mended, or accepted with <code>millrace mirror accept</code>. A failover
                    does not.
                </p>
            )}
        </>
    );
}
