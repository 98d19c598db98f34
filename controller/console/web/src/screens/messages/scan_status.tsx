// The line that says how much a scan has read and why it stopped, with the buttons that continue or cancel it.
import { hrefWith } from "../../shell/address";
import { bytes, count, plural } from "../../text/format";
import { ErrorText, Notice } from "../../ui/states";
import { Status, type Tone } from "../../ui/status";
import { Text } from "../../ui/text";
import { LIVE_MESSAGES_PER_POLL, PAGE_MESSAGES, type Scan, type ScanState, SEARCH_SECONDS } from "./scan";

const PARTITIONS_SHOWN = 10;

function describe({ phase }: ScanState, backwards: boolean): [Tone, string] {
    const phases: Record<ScanState["phase"], [Tone, string]> = {
        scanning: ["busy", "Scanning…"],
        live: ["busy", "Live."],
        end: ["good", `Reached the ${backwards ? "beginning" : "end"}.`],
        limit: ["info", `Paused after ${PAGE_MESSAGES} messages; there are more to scan.`],
        time: ["info", `Stopped after ${SEARCH_SECONDS} seconds.`],
        cancelled: ["idle", "Cancelled."],
        unavailable: ["warn", "Stopped: the remaining partitions are unavailable."],
        failed: ["bad", "Stopped by an error."],
    };
    return phases[phase];
}

function figures(state: ScanState, live: boolean): string {
    const { matched, scanned, messages, skipped } = state;
    const left = live || !state.remaining ? "" : `, ${count(state.remaining)} left`;
    return [
        `Matched ${count(matched)}, scanned ${plural(scanned, "record")} (${bytes(state.bytes)})${left}.`,
        skipped ? `Skipped ${count(skipped)}: the tail shows at most ${LIVE_MESSAGES_PER_POLL} a second.` : "",
        matched > messages.length ? `The last ${count(messages.length)} are shown.` : "",
    ].join(" ");
}

export function ScanButton({ state: { phase }, scan, live }: { state: ScanState; scan: Scan; live: boolean }) {
    const running = phase === "scanning" || phase === "live";
    if (phase === "end") return null;
    return (
        <button type="button" onClick={() => (running ? scan.cancel() : live ? scan.tail() : scan.more())}>
            {live ? (running ? "Pause" : "Resume") : running ? "Cancel" : "Continue"}
        </button>
    );
}

export function ScanStatus(props: { state: ScanState; scan: Scan; live: boolean; backwards: boolean }) {
    const { state, live } = props;
    const unavailable = state.unavailable.slice(0, PARTITIONS_SHOWN).map((each) => `${each.partition} (${each.error})`);
    const withheld = state.openTransactions.reduce((sum, each) => sum + Number(each.withheld_records), 0);
    const blocked = !live && state.phase === "end" && withheld > 0 && !props.backwards;
    const [tone, reason]: [Tone, string] = blocked
        ? ["warn", "Stopped at an open transaction."]
        : describe(state, props.backwards);
    return (
        <>
            <div class="scan">
                <p>
                    <span role="status" class="strong">
                        <Status tone={tone}>{live && state.phase === "cancelled" ? "Paused." : reason}</Status>
                    </span>{" "}
                    {figures(state, live)}
                </p>
                <ScanButton {...props} />
            </div>
            {state.error && (
                <Notice tone="bad">
                    <ErrorText error={state.error} />
                </Notice>
            )}
            {state.notices.map((notice) => (
                <Notice key={notice} tone="warn">
                    <Text value={notice} />
                </Notice>
            ))}
            {state.hiddenNewer.length > 0 && (
                <Notice tone="warn">
                    Newer messages lie behind many old ones in {plural(state.hiddenNewer.length, "partition")}. Show
                    those of
                    {state.hiddenNewer.slice(0, PARTITIONS_SHOWN).map(({ partition, offset }, i) => (
                        <>
                            {i ? ", " : " "}
                            <a href={hrefWith({ from: "offset", partition, offset })}>partition {partition}</a>
                        </>
                    ))}
                    .
                </Notice>
            )}
            {state.undecoded > 0 && (
                <Notice tone="warn">
                    {plural(state.undecoded, "record")} could not be decoded, so the search saw only raw bytes:{" "}
                    <Text value={state.decodeError ?? ""} />
                </Notice>
            )}
            {withheld > 0 && (
                <Notice tone="warn">
                    The result is incomplete: open transactions withhold the last {plural(withheld, "record")} of{" "}
                    {plural(state.openTransactions.length, "partition")}.{" "}
                    <a href={hrefWith({ isolation: undefined })}>Show uncommitted records</a>
                </Notice>
            )}
            {unavailable.length > 0 && (
                <Notice tone="warn">
                    {plural(state.unavailable.length, "partition")} could not be read:{" "}
                    <Text value={unavailable.join(", ")} />
                </Notice>
            )}
        </>
    );
}
