// The way back from a group's last reset, which the cluster's history has.
import { useEffect, useState } from "preact/hooks";
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { dateTime, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { type Closable, FormDialog } from "../../ui/dialog";
import { Notice } from "../../ui/states";
import { Text } from "../../ui/text";
import { Preview, previewed } from "./reset";

function UndoDialog({ id, reset, onClose }: { id: string; reset: Schema<"LastReset"> } & Closable) {
    const [preview, setPreview] = useState<Schema<"ResetResult"> | Error>();
    useEffect(() => {
        const body = { to: "undo" as const, apply: false };
        send("post", "/group/offsets", { query: { id }, body }).then(setPreview, setPreview);
    }, [id]);
    const result = preview instanceof Error ? undefined : preview;
    const undo = async () => {
        if (!result) return undefined;
        const body = { to: "undo" as const, apply: true, previewed: previewed(result) };
        const { items } = await send("post", "/group/offsets", { query: { id }, body });
        return `Group ${id} is back at ${plural(items.length, "former offset")}.`;
    };
    return (
        <FormDialog
            kind="wide"
            title="Undo the reset"
            verb="Return to them"
            danger
            disabled={!result || result.active}
            action={undo}
            onClose={onClose}
        >
            <p>
                These are the offsets from before the reset of {reset.time !== null && dateTime(reset.time)} by{" "}
                <Text value={reset.user ?? ""} />.
            </p>
            {preview instanceof Error && <Notice tone="warn">{preview.message}</Notice>}
            {result && <Preview result={result} />}
        </FormDialog>
    );
}

/** The button, if the last change of the group's offsets by an operator was a reset that still stands. */
export function UndoReset({ id, refusal }: { id: string; refusal: string | undefined }) {
    const { data } = useResource(source("/group/last-reset", { query: { id } }));
    if (!data || data.time === null) return null;
    return (
        <Action
            label="Undo the reset"
            refusal={refusal ?? (data.undoable ? undefined : "The group has moved on since its last reset.")}
        >
            {(close) => <UndoDialog id={id} reset={data} onClose={close} />}
        </Action>
    );
}
