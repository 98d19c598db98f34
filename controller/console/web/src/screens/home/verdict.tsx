// Whether the cluster is healthy, and each of its problems with the remedy.
import type { Schema } from "../../api/types";
import { linkHref } from "../../shell/address";
import { capitalize, plural, recentTime } from "../../text/format";
import { Icon } from "../../ui/icon";
import { Sentence } from "../../ui/text";

const REASONS_SHOWN = 20;
/** For a problem that the user may not see, or that only a later release knows. */
const GENERAL_REMEDY = "run millrace doctor as a user who may describe the cluster";

function Problem({ reason, first }: { reason: Schema<"Reason">; first: boolean }) {
    const Heading = first ? "h1" : "h2";
    return (
        <li>
            <Heading>
                <Sentence value={capitalize(reason.text)} href={linkHref(reason)} />
                {reason.since !== null && ` since ${recentTime(reason.since)}`}.
            </Heading>
            <p>What to do: {reason.remedy ?? GENERAL_REMEDY}.</p>
        </li>
    );
}

export function Verdict({ overview, stale }: { overview: Schema<"Overview">; stale: boolean }) {
    const { healthy, reasons } = overview;
    const unavailable =
        overview.active_controller === null ||
        overview.offline_partitions ||
        overview.under_min_isr_partitions ||
        overview.unwritable_partitions;
    const tone = stale ? "idle" : healthy ? "good" : unavailable ? "bad" : "warn";
    return (
        <div class={`verdict ${tone}`}>
            <Icon name={tone} />
            <div>
                {healthy ? (
                    <h1>The cluster {stale ? "was" : "is"} healthy.</h1>
                ) : (
                    <ul>
                        {reasons.slice(0, REASONS_SHOWN).map((reason, i) => (
                            <Problem key={reason.text} reason={reason} first={i === 0} />
                        ))}
                    </ul>
                )}
                {reasons.length > REASONS_SHOWN && <p>And {plural(reasons.length - REASONS_SHOWN, "more problem")}.</p>}
                {!!overview.unwritable_partitions && (
                    <p>
                        <a href={linkHref({ link: "topics", target: null })}>
                            {plural(overview.unwritable_partitions, "partition")} cannot be written to
                        </a>
                        .
                    </p>
                )}
                <p>
                    {plural(overview.topics, "topic")} with {plural(overview.partitions, "partition")}, internal ones
                    included · as of {recentTime(overview.time)}
                </p>
                {overview.notices.map((notice) => (
                    <p key={notice.text}>
                        Note: <Sentence value={notice.text} href={linkHref(notice)} />.
                        {notice.remedy && ` What to do: ${notice.remedy}.`}
                    </p>
                ))}
            </div>
        </div>
    );
}
