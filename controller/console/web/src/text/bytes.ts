// Bytes as strings, without loss: a byte that is not part of valid UTF-8 becomes the lone surrogate U+DC00 + byte.
// Valid UTF-8 never decodes to a lone surrogate, so the two cannot be confused.

export const INVALID_BYTE_BASE = 0xdc00;
const ARGUMENTS_MAX = 8192;

const encoder = new TextEncoder();

/** The length of the valid UTF-8 sequence at `at`, or 0 (Unicode, table 3-7). */
function sequenceLength(bytes: Uint8Array, at: number): number {
    const first = bytes[at] ?? 0;
    if (first < 0x80) return 1;
    if (first < 0xc2 || first > 0xf4) return 0;
    const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    for (let i = 1; i < length; i++) {
        const low = i === 1 && first === 0xe0 ? 0xa0 : i === 1 && first === 0xf0 ? 0x90 : 0x80;
        const high = i === 1 && first === 0xed ? 0x9f : i === 1 && first === 0xf4 ? 0x8f : 0xbf;
        const next = bytes[at + i] ?? 0;
        if (next < low || next > high) return 0;
    }
    return length;
}

/** Decodes by hand: a call of TextDecoder for each valid run takes seconds on megabytes of binary data. */
export function decodeBytes(bytes: Uint8Array): string {
    let text = "";
    let codes: number[] = [];
    for (let at = 0; at < bytes.length;) {
        const length = sequenceLength(bytes, at);
        const first = bytes[at] ?? 0;
        let code = length === 0 ? INVALID_BYTE_BASE + first : length === 1 ? first : first & (0x7f >> length);
        for (let i = 1; i < length; i++) code = (code << 6) | ((bytes[at + i] ?? 0) & 0x3f);
        at += length || 1;
        if (codes.push(code) === ARGUMENTS_MAX) {
            text += String.fromCodePoint(...codes);
            codes = [];
        }
    }
    return text + String.fromCodePoint(...codes);
}

/** The bytes of a string in which each character stands for one byte, as `atob` returns it. */
export function fromLatin1(text: string): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(text.length);
    for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
    return bytes;
}

export const hexByte = (byte: number) => byte.toString(16).toUpperCase().padStart(2, "0");

export function toBase64(bytes: Uint8Array): string {
    let text = "";
    for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) {
        text += String.fromCharCode(...bytes.subarray(at, at + ARGUMENTS_MAX));
    }
    return btoa(text);
}

/** What a form's field would change or hide: invalid bytes, control characters, and text that looks like an escape. */
const NOT_EDITABLE = /[\p{Cc}\p{Cs}]|\\(?=x[\dA-Fa-f]{2})/gu;

/** The bytes of a character that decodeBytes has returned. */
function characterBytes(character: string): number[] {
    const byte = character.charCodeAt(0) - INVALID_BYTE_BASE;
    return byte >= 0x80 && byte <= 0xff ? [byte] : [...encoder.encode(character)];
}

export const hexEscapes = (character: string) =>
    characterBytes(character)
        .map((byte) => `\\x${hexByte(byte)}`)
        .join("");

/** Bytes as text that can be edited, with \xNN escapes. A block keeps its line feeds and tabs. */
export const escapeBytes = (bytes: Uint8Array, block = false) =>
    decodeBytes(bytes).replace(NOT_EDITABLE, (found) => (block && "\n\t".includes(found) ? found : hexEscapes(found)));

/** The inverse of escapeBytes. */
export function unescapeBytes(text: string): Uint8Array {
    const parts = text.split(/\\x([\dA-Fa-f]{2})/);
    return Uint8Array.from(parts.flatMap((part, i) => (i % 2 ? Number.parseInt(part, 16) : [...encoder.encode(part)])));
}

/** Like encodeURIComponent, but it restores invalid bytes and never throws. */
export function percentEncode(text: string): string {
    return text.replace(/[^\w.~-]/gu, (character) => hexEscapes(character).replaceAll("\\x", "%"));
}

/** Like decodeURIComponent, but it keeps invalid bytes and never throws. */
export function percentDecode(text: string): string {
    return text.replace(/(%[\da-f]{2})+/gi, (run) =>
        decodeBytes(Uint8Array.from(run.slice(1).split("%"), (pair) => Number.parseInt(pair, 16))),
    );
}

export type Query = Record<string, string | number | bigint | boolean | undefined>;

/** `?a=b&c=d`, or nothing if no value is defined. */
export function queryString(query: Query): string {
    const pairs = Object.entries(query).filter(([, value]) => value !== undefined);
    return pairs.map(([name, value], i) => `${i ? "&" : "?"}${name}=${percentEncode(String(value))}`).join("");
}

/** Lines of offset, hexadecimal bytes and ASCII; `base` is the offset of the first byte. */
export function hexDump(bytes: Uint8Array, base: number, width: number): string {
    const lines = [];
    for (let at = 0; at < bytes.length; at += width) {
        const row = [...bytes.subarray(at, at + width)];
        const offset = (base + at).toString(16).toUpperCase().padStart(6, "0");
        const ascii = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "."));
        lines.push(
            `${offset}  ${row
                .map(hexByte)
                .join(" ")
                .padEnd(width * 3)} ${ascii.join("")}`,
        );
    }
    return lines.join("\n");
}
