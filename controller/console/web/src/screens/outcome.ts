// How a dialog ends after a change that the server has made, perhaps with a warning.
import { changed } from "../api/client";
import { capitalize } from "../text/format";
import { toast } from "../ui/toast";

const sentence = (text: string) => capitalize(text).replace(/\.?$/, ".");

/** The result for a dialog's action. With a warning it closes the dialog itself, because that is no plain success. */
export function outcome(onClose: () => void, done: string, warning: string | null | undefined): string | undefined {
    if (!warning) return done;
    onClose();
    toast(`${done} ${sentence(warning)}`, "warn");
    changed.emit();
    return undefined;
}
