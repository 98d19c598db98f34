// The balancer: what it is doing, each running and queued step with its reason, and what it cannot heal.
import { send, source } from "../../api/client";
import { useResource } from "../../api/poll";
import { clusterRefusal, useSession } from "../../api/session";
import type { Schema } from "../../api/types";
import { nodeHref, topicHref } from "../../shell/address";
import { bytes, capitalize, count, duration, plural } from "../../text/format";
import { Action } from "../../ui/action";
import { FormDialog } from "../../ui/dialog";
import { Figure, Figures, known, Page } from "../../ui/page";
import { Empty, Loaded, Notice } from "../../ui/states";
import { type Column, PagedTable } from "../../ui/table";
import { Name, Text } from "../../ui/text";
import { Progress } from "../home/work";

type Step = Schema<"Balancer">["steps"][number];
type Unhealed = Schema<"Balancer">["unhealed"][number];

const nameOf = ({ topic, partition }: Step | Unhealed) => `${topic}-${partition}`;
const partition = (row: Step | Unhealed) => <Name value={nameOf(row)} href={topicHref(row.topic, "partitions")} />;
const why = (row: Step | Unhealed) => <Text value={capitalize(row.explanation)} />;

const COLUMNS: Column<Step>[] = [
    { title: "Partition", cell: partition },
    { title: "From nodes", cell: (step) => step.from_nodes.join(", ") },
    { title: "To nodes", cell: (step) => step.to_nodes.join(", ") },
    {
        title: "Copied",
        cell: (step) => (step.running ? <Progress done={step.copied_bytes} total={step.total_bytes} /> : "Queued"),
    },
    { title: "Why", kind: "wrap", cell: why },
];

const UNHEALED_COLUMNS: Column<Unhealed>[] = [
    { title: "Partition", cell: partition },
    { title: "Dead replica", cell: ({ node }) => <a href={nodeHref(node)}>Node {node}</a> },
    { title: "Not healed because", kind: "wrap", cell: why },
];

function UnhealedPartitions({ rows, total }: { rows: Unhealed[]; total: number }) {
    return (
        <div class="card">
            <div class="toolbar">
                <h2>{plural(total, "partition")} cannot be healed now</h2>
                {rows.length < total && <span class="muted total">{count(rows.length)} listed</span>}
            </div>
            {rows.length > 0 && (
                <PagedTable label="unhealed partitions" columns={UNHEALED_COLUMNS} rows={rows} rowKey={nameOf} />
            )}
        </div>
    );
}

function Pause({ state }: { state: string }) {
    const paused = state !== "paused";
    const label = paused ? "Pause" : "Resume";
    const denial = clusterRefusal(useSession(), "AlterConfigs");
    const change = async () => {
        await send("patch", "/balancer", { body: { paused } });
        return `The balancer is ${paused ? "paused" : "resumed"}.`;
    };
    return (
        <Action label={label} refusal={state === "off" ? "The balancer is off: see balance.mode." : denial}>
            {(close) => (
                <FormDialog title={`${label} the balancer?`} verb={label} action={change} onClose={close}>
                    <p>
                        {paused
                            ? "No further move starts, so the replicas of a dead node are not replaced either. " +
                              "Running moves continue: stop them under Reassignments."
                            : "The balancer starts moves again."}
                    </p>
                </FormDialog>
            )}
        </Action>
    );
}

export function Balancer() {
    const resource = useResource(source("/balancer", {}));
    return (
        <Page title="Balancer" actions={resource.data && <Pause state={resource.data.state} />}>
            <Loaded resource={resource}>
                {({
                    mode,
                    state,
                    summary,
                    steps,
                    steps_left,
                    truncated,
                    bytes_left,
                    seconds_left,
                    unhealed,
                    unhealed_total,
                }) => (
                    <>
                        <Figures>
                            <Figure label="Mode">{capitalize(mode)}</Figure>
                            <Figure label="State" tone={state === "blocked" && "warn"}>
                                {capitalize(state)}
                            </Figure>
                            <Figure label="Steps left">
                                {truncated && "over "}
                                {count(steps_left)}
                            </Figure>
                            <Figure label="To copy">{known(bytes_left, bytes)}</Figure>
                            <Figure label="Time left">{steps_left ? known(seconds_left, duration) : null}</Figure>
                        </Figures>
                        <Notice tone={state === "blocked" ? "warn" : "info"}>
                            <Text value={`${capitalize(summary)}.`} />
                        </Notice>
                        {!!unhealed_total && <UnhealedPartitions rows={unhealed} total={unhealed_total} />}
                        {steps.length < steps_left && (
                            <p class="muted">Only {count(steps.length)} of the steps are listed.</p>
                        )}
                        <div class="card">
                            {steps.length ? (
                                <PagedTable
                                    label="steps"
                                    columns={COLUMNS}
                                    rows={steps}
                                    rowKey={(step) => `${nameOf(step)} ${step.to_nodes}`}
                                />
                            ) : (
                                <Empty title="No steps">
                                    <code>millrace balance plan</code> shows what mode full would do.
                                </Empty>
                            )}
                        </div>
                    </>
                )}
            </Loaded>
        </Page>
    );
}
