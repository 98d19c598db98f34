// A short message about what just happened, which screen readers announce.
import { useLayoutEffect, useState } from "preact/hooks";
import { Emitter } from "../api/emitter";
import { Icon } from "./icon";
import type { Tone } from "./status";
import { Text } from "./text";

interface Toast {
    text: string;
    tone: Tone;
}

const toasts = new Emitter<Toast>();

export const toast = (text: string, tone: Tone = "good") => toasts.emit({ text, tone });

export function Toasts() {
    const [shown, show] = useState<Toast | null>(null);
    // The listener replaces the timer. An effect would do so a frame later, when the old one may have hidden the toast.
    useLayoutEffect(() => {
        let timer: number | undefined;
        return toasts.listen((next) => {
            clearTimeout(timer);
            timer = setTimeout(() => show(null), 4000 + 40 * Math.min(250, next.text.length));
            show(next);
        });
    }, []);
    return (
        <div class="toasts" role="status">
            {shown && (
                <div class={`toast ${shown.tone}`}>
                    <Icon name={shown.tone} />
                    <Text value={shown.text} />
                </div>
            )}
        </div>
    );
}
