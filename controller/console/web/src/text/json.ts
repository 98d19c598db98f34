// JSON without rounding: JavaScript's numbers cannot hold every 64-bit offset, nor every number in a message.

declare global {
    interface JSON {
        rawJSON(text: string): unknown;
    }
}

/** Integers beyond 2^53 become bigints. */
export function parseExact(text: string): unknown {
    return JSON.parse(text, (_key, value, context?: { source?: string }) => {
        const rounded = typeof value === "number" && !Number.isSafeInteger(value);
        return rounded && context?.source && /^-?\d+$/.test(context.source) ? BigInt(context.source) : value;
    });
}

export function stringifyExact(value: unknown): string {
    return JSON.stringify(value, (_key, each) => (typeof each === "bigint" ? JSON.rawJSON(String(each)) : each));
}

const INPUT_MAX = 1 << 20;
// Indentation grows with the square of the depth.
const OUTPUT_MAX = 4 << 20;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*]|{\s*}|[[\]{},:]|[^\s"[\]{},:]+/g;

/**
 * Indents a JSON object or array and changes nothing but white space, so numbers, escapes and repeated keys stay as
 * they were written. Returns null for other text, and for JSON that is too large or deep.
 */
export function indentJson(text: string): string | null {
    if (text.length > INPUT_MAX || !/^\s*[[{]/.test(text)) return null;
    try {
        JSON.parse(text);
    } catch {
        return null;
    }
    let output = "";
    let depth = 0;
    for (const [token] of text.matchAll(TOKEN)) {
        if (token === "{" || token === "[") output += `${token}\n${"  ".repeat(++depth)}`;
        else if (token === "}" || token === "]") output += `\n${"  ".repeat(--depth)}${token}`;
        else if (token === ",") output += `,\n${"  ".repeat(depth)}`;
        else output += token === ":" ? ": " : token;
        if (output.length > OUTPUT_MAX) return null;
    }
    return output;
}
