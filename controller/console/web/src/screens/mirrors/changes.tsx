// Pausing, resuming, promoting and failing over the mirrors of a link, or one of them.
import { useEffect, useState } from "preact/hooks";
import { send } from "../../api/client";
import { clusterRefusal, useSession } from "../../api/session";
import type { Schema } from "../../api/types";
import { count, durationMs, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Check, Field } from "../../ui/form";
import { known } from "../../ui/page";
import { ErrorText, Loading, Notice } from "../../ui/states";
import { outcome } from "../outcome";
import { Differences } from "./differences";

interface Scope {
    detail: Schema<"MirrorDetail">;
    /** Undefined: the whole link. */
    topic?: string;
}

const subject = ({ detail, topic }: Scope) => (topic ? `topic ${topic}` : `link ${detail.link.name}`);

const input = <Body,>({ detail, topic }: Scope, body: Body) => ({
    path: { link: detail.link.name },
    body: { topic, ...body },
});

function Pause({ onClose, ...scope }: Scope & Closable) {
    const pause = async () => {
        await send("post", "/mirrors/{link}/pause", input(scope, {}));
        return `Paused ${subject(scope)}.`;
    };
    return (
        <FormDialog title={`Pause ${subject(scope)}?`} verb="Pause" action={pause} onClose={onClose}>
            <p>No records are mirrored until you resume. Those that the source deletes meanwhile are lost.</p>
        </FormDialog>
    );
}

function Resume({ onClose, ...scope }: Scope & Closable) {
    const [force, setForce] = useState(false);
    const resume = async () => {
        await send("post", "/mirrors/{link}/resume", input(scope, { force }));
        return `Resumed ${subject(scope)}.`;
    };
    return (
        <FormDialog title={`Resume ${subject(scope)}?`} verb="Resume" danger={force} action={resume} onClose={onClose}>
            <p>This continues the mirroring, retries stopped partitions and cancels a promotion.</p>
            {scope.detail.link.stopped_partitions > 0 && (
                <Check
                    label="Also partitions that may have missed a tombstone or a transaction marker"
                    checked={force}
                    onChange={setForce}
                />
            )}
        </FormDialog>
    );
}

const sealing = ({ topic }: Scope) => (topic ? "" : "The link then creates no further mirrors.");

function Promote({ onClose, ...scope }: Scope & Closable) {
    const { mirrors, deleted_mirrors: deleted } = scope.detail;
    const promote = async () => {
        const { warning } = await send("post", "/mirrors/{link}/promote", input(scope, {}));
        return outcome(onClose, `Promoted ${subject(scope)}${warning ? " in part" : ""}.`, warning);
    };
    return (
        <FormDialog title={`Promote ${subject(scope)}?`} verb="Promote" danger action={promote} onClose={onClose}>
            <p>
                This makes {plural(mirrors - deleted, "mirror")} writable once the last records and group offsets are
                mirrored. It takes up to half a minute; a topic that is not ready by then stays a mirror.{" "}
                {sealing(scope)}
            </p>
            {deleted > 0 && (
                <Notice tone="warn">
                    The source has deleted {plural(deleted, "topic")}, whose mirrors stay read-only. Only a failover
                    makes them writable.
                </Notice>
            )}
            <Notice tone="warn">Stop the producers at the source first. Later records are not mirrored.</Notice>
            <Differences of={scope.detail.differences} />
        </FormDialog>
    );
}

function Risks({ risks }: { risks: Schema<"MirrorFailover"> }) {
    return (
        <>
            <dl class="facts">
                <dt>Missing</dt>
                <dd>
                    {plural(risks.missing_records, "known record")}, and all that the source has accepted since it was
                    last seen.
                    {risks.unknown_partitions > 0 && (
                        <strong> The lag of {plural(risks.unknown_partitions, "partition")} is unknown.</strong>
                    )}
                </dd>
                <dt>Open transactions</dt>
                <dd>
                    {known(risks.open_transactions, count) ?? "Unknown"}. They are aborted, so one that was committed at
                    the source may be here in part.
                </dd>
                <dt>Group offsets</dt>
                <dd>
                    Mirrored {known(risks.groups_age_ms, (ms) => `${durationMs(ms)} ago`) ?? "at an unknown time"}.
                    Groups repeat what they have consumed since.
                </dd>
            </dl>
            <Differences of={risks.differences} />
            {risks.source_alive && (
                <Notice tone="warn">
                    The source has responded recently. If it still does, a promotion loses nothing.
                </Notice>
            )}
        </>
    );
}

function Failover({ onClose, ...scope }: Scope & Closable) {
    const [{ risks, error }, setPreview] = useState<{ risks?: Schema<"MirrorFailover">; error?: Error }>({});
    const [typed, setTyped] = useState("");
    const request = (apply: boolean) => send("post", "/mirrors/{link}/failover", input(scope, { apply }));
    useEffect(() => {
        request(false).then(
            (result) => setPreview({ risks: result }),
            (thrown) => setPreview({ error: thrown }),
        );
    }, []);
    const failOver = async () => {
        const { topics } = await request(true);
        return `Promoted ${plural(topics, "topic")}. Keep producers away from the source if it returns.`;
    };
    return (
        <FormDialog
            title={`Fail over ${subject(scope)}?`}
            verb="Fail over"
            danger
            disabled={!risks || typed !== (scope.topic ?? scope.detail.link.name)}
            action={failOver}
            onClose={onClose}
        >
            <p>
                This makes {plural(risks?.topics ?? scope.detail.mirrors, "mirror")} writable at once, without asking
                the source. It cannot be undone. {sealing(scope)}
            </p>
            {risks ? <Risks risks={risks} /> : !error && <Loading />}
            {error && (
                <Notice tone="bad">
                    <ErrorText error={error} />
                </Notice>
            )}
            <Field label="Type the name to confirm" onInput={(event) => setTyped(event.currentTarget.value)} />
        </FormDialog>
    );
}

export function MirrorActions(scope: Scope) {
    const denied = clusterRefusal(useSession(), "Alter");
    const refusal = denied ?? (scope.detail.mirrors === 0 ? "There is no mirror left to change." : undefined);
    // A link without mirrors can still be sealed.
    const cutOver = scope.topic || scope.detail.link.sealed ? refusal : denied;
    return (
        <>
            <Action label="Pause" refusal={refusal}>
                {(close) => <Pause {...scope} onClose={close} />}
            </Action>
            <Action label="Resume" refusal={refusal}>
                {(close) => <Resume {...scope} onClose={close} />}
            </Action>
            <Action label="Fail over" refusal={cutOver}>
                {(close) => <Failover {...scope} onClose={close} />}
            </Action>
            <Action label="Promote" primary refusal={cutOver}>
                {(close) => <Promote {...scope} onClose={close} />}
            </Action>
        </>
    );
}
