// The subjects of the schema registry.
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { href, hrefWith, navigate, useAddress } from "../../shell/address";
import { count } from "../../text/format";
import { Check } from "../../ui/form";
import { type Columns, List } from "../../ui/list";
import { Page } from "../../ui/page";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Tag } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name } from "../../ui/text";

export const REFRESH_MS = 10_000;
const TYPES: Record<string, string> = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

export const typeName = (type: string) => TYPES[type] ?? type;
export const subjectHref = (subject: string, version?: number) => href(["schemas"], { subject, version });
export const topicSchemasHref = (topic: string) => href(["schemas"], { search: `${topic}-` });

const COLUMNS: Columns<"/subjects"> = [
    {
        title: "Subject",
        sort: "subject",
        cell: (row) => (
            <span class="inline">
                <Name value={row.subject} href={subjectHref(row.subject)} />
                {row.deleted && <Tag>deleted</Tag>}
            </span>
        ),
    },
    { title: "Format", sort: "type", cell: (row) => typeName(row.type) },
    { title: "Compatibility", sort: "compatibility", cell: (row) => row.compatibility },
    numeric("Versions", "versions", count),
    numeric("Latest version", "latest_version", String),
    numeric("Latest id", "latest_id", String),
];

function Restrictions({ registry: { read_only, mode, versions_in_contexts } }: { registry: Schema<"Registry"> }) {
    const reason = read_only?.split("`").map((part, i) => (i % 2 ? <code>{part}</code> : part));
    return (
        <>
            {reason && <Notice tone="info">The registry is read-only: {reason}.</Notice>}
            {!reason && mode !== "READWRITE" && (
                <Notice tone="info">
                    The registry is in the mode {mode}, so producers cannot add schemas. To change that, run{" "}
                    <code>millrace schema mode --set READWRITE</code>.
                </Notice>
            )}
            {!!versions_in_contexts && <Notice tone="warn">Subjects in contexts are not shown.</Notice>}
        </>
    );
}

function Subjects({ registry }: { registry: Schema<"Registry"> }) {
    const deleted = useAddress().params.deleted === "1";
    const onChange = (on: boolean) => navigate(hrefWith({ deleted: on ? 1 : undefined, page: undefined }), true);
    if (!registry.enabled) {
        return (
            <div class="card">
                <Empty icon="idle" title="The schema registry is off">
                    No node that responds has the setting <code>schema.registry.listener</code>. For a local cluster,
                    run <code>millrace dev up --registry</code>.
                </Empty>
            </div>
        );
    }
    return (
        <>
            <Restrictions registry={registry} />
            <List
                noun="subject"
                source={(query) => source("/subjects", { query: { ...query, deleted } })}
                columns={COLUMNS}
                rowKey={(row) => row.subject}
                sort="subject"
                empty={
                    <>
                        Serializers register their schemas here, and so does <code>millrace schema add</code>.
                    </>
                }
            >
                <Check label="Deleted subjects" checked={deleted} onChange={onChange} />
            </List>
        </>
    );
}

export function Schemas() {
    const resource = useResource(source("/registry", {}), REFRESH_MS);
    return (
        <Page title="Schemas">
            <Loaded resource={resource}>{(registry) => <Subjects registry={registry} />}</Loaded>
        </Page>
    );
}
