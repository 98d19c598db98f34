// A button that opens the dialog of a change, or says why the change is not permitted.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Emitter } from "../api/emitter";
import { useSession } from "../api/session";
import { visible } from "../text/visible";
import { toast } from "./toast";

interface ActionProps {
    label: string;
    /** The row's object, for a button in a table, whose label alone is ambiguous. */
    of?: string;
    primary?: boolean;
    /** Why the change would be refused. A listener without write access needs no reason here. */
    refusal?: string;
    children: (close: () => void) => ComponentChildren;
}

type Opener = ActionProps["children"];

const opened = new Emitter<Opener>();

export function Action({ label, of, primary, refusal, children }: ActionProps) {
    const session = useSession();
    const reason = session.access === "write" ? refusal : (session.access_note ?? "This console is read-only.");
    return (
        <button
            type="button"
            class={of !== undefined ? "small" : primary && !reason ? "primary" : undefined}
            aria-label={of === undefined ? undefined : `${label} ${visible(of)}`}
            aria-disabled={reason ? true : undefined}
            title={reason}
            onClick={() => (reason ? toast(reason, "info") : opened.emit(children))}
        >
            {label}
        </button>
    );
}

/** Holds the open dialog. It lives outside the tables, whose rows move and disappear while the user types. */
export function ActionDialog() {
    const [open, setOpen] = useState<Opener | null>(null);
    useLayoutEffect(() => opened.listen((opener) => setOpen(() => opener)), []);
    return open?.(() => setOpen(null));
}
