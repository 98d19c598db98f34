// Writes src/api/schema.d.ts from the OpenAPI document, so that the type check fails where the two disagree.
// openapi-typescript needs the API of TypeScript 5, which is why that version is installed beside the checker.
import { readFileSync, writeFileSync } from "node:fs";
import openapi, { astToString } from "openapi-typescript";
import ts from "typescript";

// The fields whose values a client or an administrator chooses, and which can therefore exceed 2^53.
const WIDE = /(offset|committed|lag|high_watermark|timestamp|producer_id|retention_ms|messages|remaining_records)$/;

function transform(schema, { path }) {
    const wide = schema.maximum === undefined ? WIDE.test(path) : schema.maximum > Number.MAX_SAFE_INTEGER;
    if (schema.type !== "integer" || !wide) return undefined;
    const kinds = [ts.SyntaxKind.NumberKeyword, ts.SyntaxKind.BigIntKeyword];
    const types = kinds.map((kind) => ts.factory.createKeywordTypeNode(kind));
    if (schema.nullable) types.push(ts.factory.createLiteralTypeNode(ts.factory.createNull()));
    return ts.factory.createUnionTypeNode(types);
}

const document = JSON.parse(readFileSync(new URL("../../openapi.json", import.meta.url), "utf8"));
const types = await openapi(document, { defaultNonNullable: false, transform });
writeFileSync(new URL("../src/api/schema.d.ts", import.meta.url), astToString(types));
