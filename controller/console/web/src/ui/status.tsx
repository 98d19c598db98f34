// States and proportions. A state always has a word and a shape as well as a colour.
import type { ComponentChildren } from "preact";
import { percent } from "../text/format";
import { Icon } from "./icon";

export type Tone = "good" | "warn" | "bad" | "info" | "idle" | "busy";

export function Status({ tone, children }: { tone: Tone; children: ComponentChildren }) {
    return (
        <span class={`status ${tone}`}>
            <Icon name={tone} />
            <span>{children}</span>
        </span>
    );
}

export const Tag = ({ children }: { children: ComponentChildren }) => <span class="tag">{children}</span>;

/** A bar for a number that is written next to it. */
export function Bar({ fraction, tone = "info" }: { fraction: number; tone?: Tone }) {
    return (
        <span class={`bar ${tone}`}>
            <span style={{ width: `${Math.min(100, Math.max(0, fraction * 100 || 0))}%` }} />
        </span>
    );
}

export const diskTone = (used: number) => (used >= 90 ? "bad" : used >= 80 ? "warn" : undefined);

export function DiskUsage({ used }: { used: number }) {
    const tone = diskTone(used);
    return (
        <span class="gauge">
            {tone ? <Status tone={tone}>{percent(used)}</Status> : <span>{percent(used)}</span>}
            <Bar fraction={used / 100} tone={tone} />
        </span>
    );
}
