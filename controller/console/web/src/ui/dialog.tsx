// Modal dialogs. The browser's <dialog> keeps the focus inside, closes on Escape, and returns the focus.
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { changed } from "../api/client";
import { useSession } from "../api/session";
import { Field, type FormValue, useSubmit } from "./form";
import { Icon } from "./icon";
import { Text } from "./text";
import { toast } from "./toast";

export interface Closable {
    onClose: () => void;
}

interface DialogProps extends Closable {
    title: ComponentChildren;
    kind?: "wide" | "drawer";
    children: ComponentChildren;
}

export function Dialog({ title, kind, onClose, children }: DialogProps) {
    const dialog = useRef<HTMLDialogElement>(null);
    const id = useId();
    useLayoutEffect(() => {
        const element = dialog.current;
        element?.showModal();
        element?.querySelector<HTMLElement>("form :is(input, select, textarea, button)")?.focus();
        return () => element?.close();
    }, []);
    return (
        <dialog ref={dialog} class={kind} aria-labelledby={id} onCancel={onClose}>
            <div class="caption">
                <h2 id={id}>{title}</h2>
                <button type="button" class="quiet" aria-label="Close" onClick={onClose}>
                    <Icon name="close" />
                </button>
            </div>
            {children}
        </dialog>
    );
}

interface FormDialogProps extends DialogProps {
    /** The label of the button that submits. */
    verb: string;
    danger?: boolean;
    disabled?: boolean;
    /** Returns the sentence that reports the change, or nothing to keep the dialog open. What it throws is shown. */
    action: (value: FormValue) => Promise<string | undefined>;
    onInput?: () => void;
}

export function FormDialog({ verb, danger, disabled, action, onInput, children, ...dialog }: FormDialogProps) {
    const cluster = useSession().cluster_name;
    const { onSubmit, busy, failure } = useSubmit(async (value) => {
        const report = await action(value);
        if (report === undefined) return;
        dialog.onClose();
        toast(report);
        changed.emit();
    });
    return (
        <Dialog {...dialog}>
            <form onSubmit={onSubmit} onInput={onInput}>
                {cluster && (
                    <p class="cluster-name">
                        Cluster:{" "}
                        <strong>
                            <Text value={cluster} max={128} />
                        </strong>
                    </p>
                )}
                {children}
                {failure}
                <div class="buttons">
                    <button type="button" onClick={dialog.onClose}>
                        Cancel
                    </button>
                    <button type="submit" class={danger ? "danger" : "primary"} disabled={disabled} aria-busy={busy}>
                        {verb}
                    </button>
                </div>
            </form>
        </Dialog>
    );
}

interface ConfirmProps extends Closable {
    /** Such as "Delete topic". */
    verb: string;
    name: string;
    /** The user must type the name, for an action that destroys data. */
    typed?: boolean;
    action: () => Promise<string | undefined>;
    /** Controls that vary the action. */
    options?: ComponentChildren;
    /** The consequences. */
    children: ComponentChildren;
}

/** The question before every destructive action. */
export function Confirm({ name, typed, options, children, ...form }: ConfirmProps) {
    const [text, setText] = useState("");
    const title = (
        <>
            {form.verb} <Text value={name} max={250} />?
        </>
    );
    return (
        <FormDialog {...form} title={title} danger disabled={typed && text !== name}>
            <p>{children}</p>
            {options}
            {typed && <Field label="Type the name to confirm" onInput={(e) => setText(e.currentTarget.value)} />}
        </FormDialog>
    );
}
