// Replaces what a browser would hide or obey (control characters, bidi controls, invalid bytes) with escapes.
import { hexByte, INVALID_BYTE_BASE } from "./bytes";

const HIDDEN = String.raw`[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]`;
// A joiner or variation selector after an emoji is part of the picture.
const EMOJI_GLUE = String.raw`(?<=\p{Extended_Pictographic}\uFE0F?|\p{Emoji_Modifier})[\u200D\uFE0F]`;
const IN_LINE = new RegExp(`((?:(?=${HIDDEN})(?!${EMOJI_GLUE})[^])+)`, "u");
const IN_BLOCK = new RegExp(`((?:(?=${HIDDEN})(?![\\n\\t]|${EMOJI_GLUE})[^])+)`, "u");
const NAMED: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

function escapeCharacter(character: string): string {
    const code = character.codePointAt(0) ?? 0;
    const byte = code - INVALID_BYTE_BASE;
    if (byte >= 0x80 && byte <= 0xff) return `\\x${hexByte(byte)}`;
    return NAMED[character] ?? (code < 0x80 ? `\\x${hexByte(code)}` : `\\u{${code.toString(16).toUpperCase()}}`);
}

/** Plain text at the even indexes and escapes at the odd ones. A block keeps its line feeds and tabs. */
export function visibleParts(text: string, block = false): string[] {
    const parts = text.split(block ? IN_BLOCK : IN_LINE);
    return parts.map((part, i) => (i % 2 ? [...part].map(escapeCharacter).join("") : part));
}

/** For places that take no markup: titles, labels and options. */
export const visible = (text: string) => visibleParts(text).join("");

/** A slice that never separates a surrogate pair; adjacent slices still cover the whole text. */
export function sliceText(text: string, start: number, end: number): string {
    const boundary = (at: number) => ((text.codePointAt(at - 1) ?? 0) > 0xffff ? at - 1 : at);
    return text.slice(boundary(start), boundary(end));
}
