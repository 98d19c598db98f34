// Text that others chose: names, keys, values, and the server's sentences that quote them.
import { sliceText, visible, visibleParts } from "../text/visible";

/** Text with its hidden characters as marked escapes. The caller bounds the length. */
export function escaped(text: string, block = false) {
    return visibleParts(text, block).map((part, i) => (i % 2 ? <span class="escape">{part}</span> : part));
}

/** One line of at most `max` characters. It is isolated, so right-to-left text cannot reorder its neighbours. */
export function Text({ value, max = 1000 }: { value: string; max?: number }) {
    return (
        <bdi dir="ltr">
            {escaped(sliceText(value, 0, max))}
            {value.length > max && "…"}
        </bdi>
    );
}

/** A name that is cut to the width of its cell, and may be a link. */
export function Name({ value, href }: { value: string; href?: string }) {
    const title = value.length > 24 ? visible(sliceText(value, 0, 1000)) : undefined;
    const text = value === "" ? <i class="muted">empty</i> : <Text value={value} max={250} />;
    return href ? (
        <a class="clip" href={href} title={title}>
            {text}
        </a>
    ) : (
        <span class="clip" title={title}>
            {text}
        </span>
    );
}

/** A sentence that is a link if it has a target. */
export function Sentence({ value, href }: { value: string; href?: string }) {
    return href ? (
        <a href={href}>
            <Text value={value} />
        </a>
    ) : (
        <Text value={value} />
    );
}

export const NOTHING = <span class="muted">–</span>;
