// A short message about what just happened, which screen readers announce.
import { useEffect, useState } from "preact/hooks";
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
    useEffect(() => toasts.listen(show), []);
    useEffect(() => {
        const timer = setTimeout(() => show(null), 4000 + 40 * Math.min(250, shown?.text.length ?? 0));
        return () => clearTimeout(timer);
    }, [shown]);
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
