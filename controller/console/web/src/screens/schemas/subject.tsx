// One subject: a version's text, or its difference from another version. Both choices are in the address.
import { useMemo, useState } from "preact/hooks";
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { href, hrefWith, navigate, useAddress } from "../../shell/address";
import { type DiffLine, diffLines, foldLines } from "../../text/diff";
import { parseNumber, plural } from "../../text/format";
import { indentJson } from "../../text/json";
import { Select } from "../../ui/form";
import { Card, Figure, Figures, Page, Tabs } from "../../ui/page";
import { Pager } from "../../ui/pager";
import { Empty, Loaded, Notice } from "../../ui/states";
import { escaped, Sentence, Text } from "../../ui/text";
import { REFRESH_MS, subjectHref, typeName } from "./schemas";

type Version = Schema<"SubjectVersion">;

const PAGE_LINES = 1000;
const ELEMENTS = { same: "span", added: "ins", removed: "del", skipped: "i" } as const;

const useVersion = (name: string, version: number) =>
    useResource(source("/subject/version", { query: { name, version } }), REFRESH_MS);
const readable = (text: string) => (indentJson(text) ?? text).trimEnd().replaceAll("\r\n", "\n");

/** All that can differ between two versions, as one text. */
const comparable = ({ schema, references, metadata, rules }: Version) =>
    [
        readable(schema),
        ...references.map((each) => `Reference ${each.name}: version ${each.version} of ${each.subject}`),
        ...(metadata ? [`Metadata: ${readable(metadata)}`] : []),
        ...(rules ? [`Rules: ${readable(rules)}`] : []),
    ].join("\n");

function Lines({ lines }: { lines: DiffLine[] }) {
    const [page, setPage] = useState(0);
    return (
        <>
            <pre class="lines">
                {lines.slice(page * PAGE_LINES, (page + 1) * PAGE_LINES).map(({ kind, text }) => {
                    const Line = ELEMENTS[kind];
                    return <Line>{escaped(`${text}\n`, true)}</Line>;
                })}
            </pre>
            <Pager page={page} size={PAGE_LINES} total={lines.length} unit="lines" onPage={setPage} />
        </>
    );
}

function Source({ title, text }: { title: string; text: string }) {
    const lines = useMemo(() => readable(text).split("\n"), [text]);
    return (
        <Card title={title}>
            <Lines key={text} lines={lines.map((line) => ({ kind: "same", text: line }))} />
        </Card>
    );
}

function Contents({ version }: { version: Version }) {
    return (
        <>
            <Source title={`Version ${version.version}`} text={version.schema} />
            {version.references.length > 0 && (
                <Card title="References">
                    {version.references.map(({ name, subject, version: number }) => (
                        <p key={name} class="reference">
                            <Text value={name} />:{" "}
                            <Sentence value={`version ${number} of ${subject}`} href={subjectHref(subject, number)} />
                        </p>
                    ))}
                </Card>
            )}
            {version.metadata && <Source title="Metadata" text={version.metadata} />}
            {version.rules && <Source title="Rules" text={version.rules} />}
        </>
    );
}

function Difference({ from, to }: { from: Version; to: Version }) {
    const [old, next] = [comparable(from), comparable(to)];
    const lines = useMemo(() => {
        const all = diffLines(old.split("\n"), next.split("\n"));
        return all && foldLines(all);
    }, [old, next]);
    if (old === next) return <Empty title="These versions are equal" />;
    if (!lines) return <Empty title="Too many lines differ">Read each version by itself.</Empty>;
    const total = (kind: string) => `${plural(lines.filter((line) => line.kind === kind).length, "line")} ${kind}`;
    return (
        <Card title={`From version ${from.version} to ${to.version}: ${total("added")}, ${total("removed")}`}>
            <Lines key={`${from.version}/${to.version}`} lines={lines} />
        </Card>
    );
}

function Changes({ name, from, to }: { name: string; from: number; to: Version }) {
    const oldestFirst = (other: Version) =>
        other.version < to.version ? { from: other, to } : { from: to, to: other };
    return <Loaded resource={useVersion(name, from)}>{(other) => <Difference {...oldestFirst(other)} />}</Loaded>;
}

function Versions({ name, subject }: { name: string; subject: Schema<"SubjectDetail"> }) {
    const { params } = useAddress();
    const { versions, mode } = subject;
    const live = versions.filter((each) => !each.deleted);
    const shown = parseNumber(params.version) ?? (live.at(-1) ?? versions.at(-1))?.version ?? 1;
    const before = versions.filter((each) => each.version < shown).at(-1)?.version;
    const chosen = parseNumber(params.from);
    // No version is compared with itself. The first has none before it, so it is compared with the next.
    const from =
        (chosen === shown ? undefined : chosen) ??
        before ??
        versions.find((each) => each.version > shown)?.version ??
        shown;
    const tab = params.tab === "changes" && versions.length > 1 ? "changes" : "text";
    const resource = useVersion(name, shown);
    const options = Object.fromEntries(
        versions.map(({ version, deleted }) => [version, `${version}${deleted ? " (deleted)" : ""}`]),
    );
    const choice = (label: string, key: string, value: number) => (
        <Select {...{ label, options }} value={String(value)} onChange={(to) => navigate(hrefWith({ [key]: to }))} />
    );
    return (
        <>
            {mode !== "READWRITE" && <Notice tone="info">Producers cannot add versions: the mode is {mode}.</Notice>}
            <Figures>
                <Figure label="Format">{resource.data && typeName(resource.data.type)}</Figure>
                <Figure label="Compatibility">{subject.compatibility.replace("_", " ")}</Figure>
                <Figure label="Versions">{live.length}</Figure>
                <Figure label={`Id of version ${resource.data?.version ?? shown}`}>{resource.data?.id}</Figure>
            </Figures>
            {versions.length > 1 && (
                <Tabs tabs={{ text: "Text", changes: "Changes" }} current={tab} href={(to) => hrefWith({ tab: to })} />
            )}
            <div class="versions">
                {choice("Version", "version", shown)}
                {tab === "changes" && choice("Compared with", "from", from)}
            </div>
            <Loaded resource={resource}>
                {(to) => (tab === "changes" ? <Changes {...{ name, from, to }} /> : <Contents version={to} />)}
            </Loaded>
        </>
    );
}

export function SubjectScreen({ name }: { name: string }) {
    const resource = useResource(source("/subject", { query: { name } }), REFRESH_MS);
    return (
        <Page title={name} parent={{ title: "Schemas", href: href(["schemas"]) }}>
            <Loaded resource={resource}>{(subject) => <Versions name={name} subject={subject} />}</Loaded>
        </Page>
    );
}
