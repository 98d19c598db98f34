// Mirror links: their list, and one link or one of its topics with remarks, partitions and settings.
import { Fragment } from "preact";
import { source } from "../../api/client";
import { useResource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { href, mirrorHref, oneOf, topicHref } from "../../shell/address";
import { byteRate, capitalize, count, duration, durationMs, percent, plural } from "../../text/format";
import { type Columns, List } from "../../ui/list";
import { Figure, Figures, known, Page, Tabs } from "../../ui/page";
import { Loaded, Notice } from "../../ui/states";
import { Tag } from "../../ui/status";
import { numeric } from "../../ui/table";
import { Name, Text } from "../../ui/text";
import { MirrorActions } from "./changes";
import { Differences } from "./differences";
import { copies, LAG, PROGRESS, STATE, Verdict } from "./figures";

type Detail = Schema<"MirrorDetail">;

const TABS = { topics: "Topics", partitions: "Partitions", settings: "Settings" };
type Tab = keyof typeof TABS;

const LINKS: Columns<"/mirrors"> = [
    { title: "Link", sort: "name", cell: ({ name }) => <Name value={name} href={mirrorHref(name)} /> },
    STATE,
    numeric("Topics", "topics", count),
    numeric("Partitions", "partitions", count),
    ...LAG,
    ...PROGRESS,
];

const topicColumns = (link: string): Columns<"/mirrors/{link}/topics"> => [
    { title: "Topic", sort: "name", cell: ({ name }) => <Name value={name} href={mirrorHref(link, name)} /> },
    STATE,
    numeric("Partitions", "partitions", count),
    ...LAG,
    ...PROGRESS,
];

const PARTITIONS: Columns<"/mirrors/{link}/partitions"> = [
    { title: "Topic", sort: "topic", cell: ({ topic }) => <Name value={topic} href={topicHref(topic)} /> },
    numeric("Partition", "partition", String),
    {
        ...STATE,
        cell: (row) => (
            <span class="inline">
                <Verdict of={row} />
                {row.throttled && <Tag>throttled</Tag>}
            </span>
        ),
    },
    numeric("Leader", "leader", String),
    numeric("End", "end_offset", count),
    numeric("Source end", "source_end_offset", count, "When the source last responded"),
    numeric("Source seen", "source_age_ms", (ms) => `${durationMs(ms)} ago`),
    ...LAG,
    numeric("Own from", "own_offset", count, "After the promotion: where this cluster's own records begin"),
];

function Remarks({ detail: { remarks, remarks_omitted } }: { detail: Detail }) {
    return (
        <>
            {remarks
                .filter(({ listed }) => !listed)
                .map(({ severity, message, advice }) => (
                    <Notice key={message} tone={severity === "problem" ? "bad" : "info"}>
                        <Text value={message} />
                        {advice && (
                            <>
                                <br />
                                <strong>What to do:</strong> <Text value={capitalize(advice)} />
                            </>
                        )}
                    </Notice>
                ))}
            {remarks_omitted > 0 && <p class="muted">{count(remarks_omitted)} more are not shown: open a topic.</p>}
        </>
    );
}

function Numbers({ detail: { link, groups_age_ms, groups_copied } }: { detail: Detail }) {
    const live = copies(link) ? link : undefined;
    return (
        <Figures>
            <Figure label="Partitions">{count(link.partitions)}</Figure>
            <Figure label="Lag" note={known(live?.lag_ms || null, durationMs) ?? ""}>
                {known(live?.lag, count)}
            </Figure>
            <Figure label="Mirrored" note={live?.seconds_left ? `${duration(live.seconds_left)} left` : ""}>
                {known(live?.percent_copied, percent)}
            </Figure>
            <Figure label="Speed">{known(live?.bytes_per_second, byteRate)}</Figure>
            <Figure
                label="Groups mirrored"
                note={(live && known(groups_age_ms, (ms) => `${durationMs(ms)} ago`)) ?? ""}
            >
                {known(groups_copied, count)}
            </Figure>
        </Figures>
    );
}

function LinkSettings({ detail }: { detail: Detail }) {
    const facts = {
        Topics: detail.topic_patterns.join(", ") || "None",
        "Excluded topics": detail.excluded_topics.join(", ") || "None",
        "New topics": detail.link.sealed ? "Not mirrored: the link is sealed" : "Mirrored if they match",
        Groups: detail.group_patterns.join(", ") || "All",
        "Excluded groups": detail.excluded_groups.join(", ") || "None",
        "Moved here": known(detail.groups_local, (groups) => plural(groups, "group")) ?? "Unknown",
        ACLs: detail.acls ? "Mirrored" : "Not mirrored",
        "Rate limit": known(detail.rate, (rate) => `${byteRate(rate)} for each node`) ?? "None",
        Owner: detail.owner ?? "None",
        "Source cluster id": detail.source_cluster_id ?? "Unknown",
    };
    return (
        <div class="card panel">
            <dl class="facts">
                {Object.entries(facts).map(([name, value]) => (
                    <Fragment key={name}>
                        <dt>{name}</dt>
                        <dd>
                            <Text value={value} max={10_000} />
                        </dd>
                    </Fragment>
                ))}
            </dl>
            <p class="muted">
                Change these with <code>millrace mirror set</code>. The source's address is in the nodes' link file.
            </p>
        </div>
    );
}

function Content({ detail, topic, tab }: { detail: Detail; topic?: string; tab: Tab }) {
    const path = { link: detail.link.name };
    if (tab === "settings") return <LinkSettings detail={detail} />;
    return tab === "topics" ? (
        <List
            key={tab}
            noun="topic"
            source={(query) => source("/mirrors/{link}/topics", { path, query })}
            columns={topicColumns(path.link)}
            rowKey={(row) => row.name}
            sort="name"
            empty="No topic of the source matches the link yet."
        />
    ) : (
        <List
            key={tab}
            noun="partition"
            source={(query) => source("/mirrors/{link}/partitions", { path, query: { ...query, topic } })}
            columns={PARTITIONS}
            rowKey={(row) => `${row.topic}-${row.partition}`}
            sort="topic"
        />
    );
}

/** With `topic`, the figures, remarks and changes are those of that topic alone. */
export function MirrorScreen({ link, topic, tab }: { link: string; topic?: string; tab?: string }) {
    const resource = useResource(source("/mirrors/{link}", { path: { link }, query: { topic } }));
    const current = topic ? "partitions" : (oneOf(tab, Object.keys(TABS) as Tab[]) ?? "topics");
    return (
        <Page
            title={topic ?? link}
            parent={topic ? { title: link, href: mirrorHref(link) } : { title: "Mirrors", href: href(["mirrors"]) }}
            status={resource.data && <Verdict of={resource.data.link} />}
            actions={resource.data && <MirrorActions detail={resource.data} topic={topic} />}
        >
            <Loaded resource={resource}>
                {(detail) => (
                    <>
                        <Remarks detail={detail} />
                        <Differences of={detail.differences} />
                        <Numbers detail={detail} />
                        {!topic && <Tabs tabs={TABS} current={current} href={(to) => href(["mirrors", link, to])} />}
                        <Content detail={detail} topic={topic} tab={current} />
                    </>
                )}
            </Loaded>
        </Page>
    );
}

export const Mirrors = () => (
    <Page title="Mirrors">
        <List
            noun="link"
            source={(query) => source("/mirrors", { query })}
            columns={LINKS}
            rowKey={(link) => link.name}
            sort="name"
            empty={
                <>
                    A link mirrors topics from another cluster. Create one with <code>millrace mirror add</code>.
                </>
            }
        />
    </Page>
);
