// The health of a partition, or of a topic's worst partition.
import type { Schema } from "../../api/types";
import { Status, type Tone } from "../../ui/status";

type State = Schema<"Partition">["health"];

const STATES: Record<State, [Tone, string]> = {
    healthy: ["good", "Healthy"],
    under_replicated: ["warn", "Under-replicated"],
    under_min_isr: ["bad", "Under min ISR"],
    unwritable: ["bad", "Cannot write"],
    offline: ["bad", "Offline"],
};

export function Health({ state }: { state: State }) {
    const [tone, text] = STATES[state];
    return <Status tone={tone}>{text}</Status>;
}
