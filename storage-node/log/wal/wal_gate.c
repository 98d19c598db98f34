/* See wal_gate.h. */
#include "storage-node/log/wal/wal_gate.h"

#include "common/base/integers.h"
#include "common/base/threshold.h"
#include "common/env/env.h"

#define PERIOD_NS (THRESHOLD("wal.gate_ms", UINT64_C(200), 1, 20) * NS_PER_MS)
/* A period that lasts this long has had a pause, so it says nothing about the writes that follow. */
#define PAUSE_NS NS_PER_SECOND
/* The write-ahead log has this long to work off the backlog that the rounds have left at the producers. */
#define TRIAL_NS (10 * PERIOD_NS)
/* The gate closes if more than this part of the bytes is queued, as three of five requests are in a flood. */
#define FLOOD_PARTS 4
/* The gate opens if at most this part is queued. */
#define CALM_PARTS 16

static void gate_end_period(struct wal_gate *gate, uint64_t now_ns)
{
    const uint64_t elapsed_ns = now_ns - gate->began_ns;
    const uint64_t rate = gate->bytes * 1000 / (elapsed_ns / NS_PER_MS);

    /* Rates count only if two periods have them, because one may include the start or the pause of a flood. */
    if (gate->queued_bytes <= gate->bytes / CALM_PARTS || elapsed_ns >= PAUSE_NS) {
        gate->carried = uint64_max(gate->carried, gate->closed ? 0 : uint64_min(rate, gate->last_rate));
        gate->closed = false;
    } else if (!gate->closed) {
        gate->closed = gate->queued_bytes > gate->bytes / FLOOD_PARTS && now_ns >= gate->trial_until_ns;
    } else if (uint64_max(rate, gate->last_rate) <= gate->carried + (gate->carried / 8)) {
        /* `carried` is forgotten, so that a load which has become too much has only one trial. */
        *gate = (struct wal_gate){.trial_until_ns = now_ns + TRIAL_NS};
    }
    gate->last_rate = rate;
    gate->began_ns = now_ns;
    gate->bytes = gate->queued_bytes = 0;
}

void wal_gate_note(struct wal_gate *gate, uint32_t size, bool queued, uint64_t now_ns)
{
    if (now_ns - gate->began_ns >= PERIOD_NS) {
        gate_end_period(gate, now_ns);
    }
    gate->bytes += size;
    gate->queued_bytes += queued ? size : 0;
}
