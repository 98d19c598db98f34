// The texts of the form that produces a message: what they are for an existing message, and the request that they make.
import type { BodyOf, Schema } from "../../api/types";
import { decodeBytes, escapeBytes, fromLatin1, hexEscapes, toBase64, unescapeBytes } from "../../text/bytes";
import { indentJson } from "../../text/json";
import { bytesOf, textOf } from "../../text/records";
import { type FormValue, parsePairs } from "../../ui/form";
import type { Reader } from "./read";

type Body = BodyOf<"post", "/topics/{topic}/messages">;
type Part = "key" | "value";

export const ENCODINGS = { utf8: "Text (UTF-8)", escaped: "Text with \\xNN bytes", base64: "Base64" };
export type Encoding = keyof typeof ENCODINGS;

/** A message that is edited, and the schemas with which it was decoded. */
export interface Origin {
    original?: Schema<"Message">;
    files?: Reader["files"];
}

/** What the field for a schema holds if the part was decoded with the user's file. */
const FROM_FILE = "(file)";

/** The initial texts of a key or value: its JSON if that can be encoded again, or else its bytes. */
export function partDraft({ original, files }: Origin, part: Part) {
    const [data, decoded] = [original?.[part], original?.[`${part}_decoded`]];
    const schema = decoded?.schema_id?.toString() ?? (files?.[`${part}_schema`] && FROM_FILE);
    if (decoded?.form !== "schema" || !decoded.json || !schema) {
        return { text: data ? escapeBytes(bytesOf(data), part === "value") : "", schema: "", message: "" };
    }
    const json = textOf(decoded.json);
    const message = decoded.format === "PROTOBUF" ? (decoded.name ?? "") : "";
    return { text: (part === "value" && indentJson(json)) || json, schema, message };
}

/** A header without a value is only its name. */
export const headersDraft = ({ original }: Origin) =>
    (original?.headers ?? [])
        .map(({ key, value }) => {
            const name = key ? escapeBytes(bytesOf(key)).replace(/[=\s]/g, hexEscapes) : "";
            return value ? `${name}=${escapeBytes(bytesOf(value))}` : name;
        })
        .join("\n");

/** The request always has base64, so that a part can keep its original bytes. */
function base64Of(text: string, encoding: Encoding): string {
    if (encoding === "base64") return text;
    return toBase64(encoding === "escaped" ? unescapeBytes(text) : new TextEncoder().encode(text));
}

function readHeaders(text: string, encoding: Encoding): Body["headers"] {
    if (encoding !== "escaped")
        return parsePairs(text).map(([key, each]) => ({ key, value: base64Of(each, encoding) }));
    return text
        .split(/\r?\n/)
        .filter(Boolean)
        .map((line) => {
            const [name = "", each] = line.split(/=(.*)/s);
            return {
                key: { base64: base64Of(name, encoding) },
                value: each === undefined ? null : base64Of(each, encoding),
            };
        });
}

function readPart(value: FormValue, encoding: Encoding, origin: Origin, part: Part): Body {
    const [text, schema, message] = [value(part), value(`${part}_schema`).trim(), value(`${part}_message`).trim()];
    const [draft, data] = [partDraft(origin, part), origin.original?.[part]];
    const unchanged = text === draft.text && schema === draft.schema && message === draft.message;
    // Encoding again could reorder a map, or drop Protobuf fields that the schema lacks.
    if (data && unchanged && (schema || encoding === "escaped")) return { [part]: toBase64(bytesOf(data)) };
    if (part === "key" && !text) return { key: null };
    if (!schema) return { [part]: base64Of(text, encoding) };
    const named = schema === FROM_FILE ? {} : /^\d+$/.test(schema) ? { id: Number(schema) } : { subject: schema };
    const in_header = schema !== FROM_FILE && origin.original?.[`${part}_decoded`]?.in_header;
    const files = schema === draft.schema ? origin.files?.[`${part}_schema`]?.files : undefined;
    return { [part]: text, [`${part}_schema`]: { ...named, files, message, in_header } };
}

export const readDraft = (value: FormValue, encoding: Encoding, origin: Origin, tombstone: boolean): Body => ({
    encoding: "base64",
    headers: readHeaders(value("headers"), encoding),
    ...readPart(value, encoding, origin, "key"),
    ...(tombstone ? { value: null } : readPart(value, encoding, origin, "value")),
});

function jsonProblem(text: string): string | undefined {
    try {
        JSON.parse(text);
        return undefined;
    } catch (error) {
        return (error as Error).message;
    }
}

const LIKE_JSON = /^\s*(\{|\[\s*[[{"])/;

/** A warning if the value resembles JSON or replaces JSON, but is none. With a schema, the server checks it. */
export function brokenJson({ value, value_schema }: Body, { original }: Origin): string | undefined {
    if (typeof value !== "string" || value_schema) return undefined;
    const before = original?.value ? textOf(original.value) : "";
    let text: string;
    try {
        text = decodeBytes(fromLatin1(atob(value)));
    } catch {
        return undefined; // the server explains what is not base64
    }
    const problem = (LIKE_JSON.test(text) || indentJson(before)) && jsonProblem(text);
    return problem ? `The value is not valid JSON: ${problem}.` : undefined;
}

/** Whether the message has the key and the partition of the one that is edited. */
export const keepsPlace = ({ key, partition }: Body, { original }: Origin) =>
    !!original?.key && key === toBase64(bytesOf(original.key)) && partition === original.partition;
