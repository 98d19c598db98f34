// Labelled fields, and the submission of a form. Fields keep their own state; a form reads them by name.
import type { ComponentChildren, InputHTMLAttributes, JSX, TargetedSubmitEvent, TextareaHTMLAttributes } from "preact";
import { useId, useRef, useState } from "preact/hooks";
import { ErrorText, Notice } from "./states";

/** Returns the text of a form's field, or "" if the field is absent or disabled. */
export type FormValue = (name: string) => string;

export function readForm(form: HTMLFormElement): FormValue {
    const data = new FormData(form);
    return (name) => String(data.get(name) ?? "");
}

/** Runs `action` on submission, one at a time. `failure` shows what it threw. */
export function useSubmit(action: (value: FormValue) => Promise<void>) {
    const [state, setState] = useState<{ busy?: boolean; error?: Error }>({});
    const running = useRef(false);
    const onSubmit = async (event: TargetedSubmitEvent<HTMLFormElement>) => {
        event.preventDefault();
        if (running.current) return;
        running.current = true;
        setState({ busy: true });
        try {
            await action(readForm(event.currentTarget));
            setState({});
        } catch (error) {
            setState({ error: error as Error });
        }
        running.current = false;
    };
    const failure = state.error && (
        <Notice tone="bad">
            <ErrorText error={state.error} />
        </Notice>
    );
    return { onSubmit, busy: state.busy, failure };
}

interface Labelled {
    label: string;
    hint?: ComponentChildren;
}

type Control = (ids: { id: string; "aria-describedby"?: string }) => JSX.Element;

function Labelled({ label, hint, children }: Labelled & { children: Control }) {
    const id = useId();
    return (
        <div class="field">
            <label for={id}>{label}</label>
            {children({ id, "aria-describedby": hint ? `${id}-hint` : undefined })}
            {hint && <small id={`${id}-hint`}>{hint}</small>}
        </div>
    );
}

const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;

/** The attributes of a field for digits. A number field would round offsets beyond 2^53. */
export const DIGITS = { inputMode: "numeric", pattern: "\\d{1,19}", title: "A whole number" } as const;

export function Field({ label, hint, ...input }: Labelled & InputHTMLAttributes<HTMLInputElement>) {
    return <Labelled {...{ label, hint }}>{(ids) => <input {...VERBATIM} {...ids} {...input} />}</Labelled>;
}

export function TextArea({ label, hint, ...input }: Labelled & TextareaHTMLAttributes<HTMLTextAreaElement>) {
    return <Labelled {...{ label, hint }}>{(ids) => <textarea {...VERBATIM} {...ids} {...input} />}</Labelled>;
}

interface SelectProps<T extends string> extends Labelled {
    name?: string;
    /** The values, or the values with their labels. */
    options: readonly T[] | Record<T, string>;
    value: T;
    onChange: (value: T) => void;
}

export function Select<T extends string>({ label, hint, name, options, value, onChange }: SelectProps<T>) {
    const pairs = Array.isArray(options) ? options.map((option) => [option, option]) : Object.entries(options);
    return (
        <Labelled {...{ label, hint }}>
            {(ids) => (
                <select {...ids} {...{ name, value }} onInput={(event) => onChange(event.currentTarget.value as T)}>
                    {pairs.map(([option, text]) => (
                        <option key={option} value={option}>
                            {text}
                        </option>
                    ))}
                </select>
            )}
        </Labelled>
    );
}

export function Check(props: { label: string; checked: boolean; onChange: (checked: boolean) => void }) {
    return (
        <label class="check">
            <input type="checkbox" checked={props.checked} onInput={(e) => props.onChange(e.currentTarget.checked)} />
            {props.label}
        </label>
    );
}

/** Reads lines of `NAME=VALUE`. Throws an Error that quotes the first line of another form. */
export function parsePairs(text: string): [string, string][] {
    const lines = text.split(/\r?\n/).filter((line) => line.trim());
    return lines.map((line) => {
        const at = line.indexOf("=");
        if (at < 1) throw new Error(`The line "${line}" is not of the form name=value.`);
        return [line.slice(0, at).trim(), line.slice(at + 1)];
    });
}
