// Work in progress: reassignments, replicas that catch up, rebalances and shutdowns.
import type { Schema } from "../../api/types";
import { linkHref } from "../../shell/address";
import { byteRate, bytes, capitalize, duration } from "../../text/format";
import { Card, known } from "../../ui/page";
import { Bar, Status } from "../../ui/status";
import { Sentence } from "../../ui/text";

export function Progress({ done, total }: { done: number | null; total: number | null }) {
    if (done === null || !total) return null;
    return (
        <span class="gauge progress">
            <Bar fraction={done / total} />
            {bytes(done)} of {bytes(total)}
        </span>
    );
}

export function Work({ work }: { work: Schema<"Work">[] }) {
    if (work.length === 0) return null;
    return (
        <Card title="Work in progress">
            <ul class="work">
                {work.map((item) => (
                    <li key={item.text}>
                        <Status tone="busy">
                            <Sentence value={capitalize(item.text)} href={linkHref(item)} />
                        </Status>
                        <Progress done={item.done} total={item.total} />
                        <span class="muted">
                            {[
                                known(item.bytes_per_second, byteRate),
                                known(item.seconds_left, (s) => `${duration(s)} left`),
                            ]
                                .filter(Boolean)
                                .join(" · ")}
                        </span>
                    </li>
                ))}
            </ul>
        </Card>
    );
}
