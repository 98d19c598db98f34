/* See disk_load.h. The share of time with a sync in flight would say little: one small producer makes it 100 %. */
#include "storage-node/log/wal/disk_load.h"

#include "common/env/env.h"

#include <stdatomic.h>

#define LOAD_PERIOD_NS (5 * NS_PER_SECOND)
/* A wait counts as queueing from this multiple of the shortest sync on, because an append takes three writes, ... */
#define LOAD_QUEUED_FACTOR 5
/* ... and from this time on, because a busy processor causes shorter ones. */
#define LOAD_QUEUED_MIN_NS (8 * NS_PER_MS)
/* No free device needs longer for a sync. */
#define LOAD_SHORTEST_MAX_NS (20 * NS_PER_MS)
/* One wait counts for at most this long, so that a paused machine does not look saturated. */
#define LOAD_QUEUED_MAX_NS (2 * NS_PER_SECOND)

static uint64_t load_at_most(uint64_t value, uint64_t limit)
{
    return value < limit ? value : limit;
}

void disk_load_note_bytes(struct disk_load *load, struct disk_bytes bytes, uint64_t now_ns)
{
    const uint64_t elapsed_ns = now_ns - load->began_ns;

    if (elapsed_ns >= LOAD_PERIOD_NS) {
        const uint64_t elapsed_ms = elapsed_ns / NS_PER_MS;

        load->stored_per_second = (load->total.stored - load->before.stored) * 1000 / elapsed_ms;
        load->written_per_second = (load->total.written - load->before.written) * 1000 / elapsed_ms;
        load->saturation_percent = (uint32_t)load_at_most(load->queued_ns * 100 / elapsed_ns, 100);
        /* A period that ends with a pause does not describe the present. */
        load->ended_ns = elapsed_ns < LOAD_PERIOD_NS + LOAD_QUEUED_MAX_NS ? now_ns : load->queued_until_ns;
        load->began_ns = now_ns;
        load->before = load->total;
        load->queued_ns = 0;
    }
    load->total.stored += bytes.stored;
    load->total.written += bytes.written;
    atomic_store_explicit(&load->written, load->total.written, memory_order_relaxed);
}

void disk_load_note_wait(struct disk_load *load, uint64_t took_ns, uint64_t now_ns)
{
    if (took_ns >= LOAD_QUEUED_MIN_NS && took_ns >= LOAD_QUEUED_FACTOR * load->shortest_ns) {
        load->queued_ns += load_at_most(load_at_most(took_ns, LOAD_QUEUED_MAX_NS), now_ns - load->queued_until_ns);
        load->queued_until_ns = now_ns;
    }
}

void disk_load_note_sync(struct disk_load *load, uint64_t took_ns, uint64_t now_ns)
{
    if (took_ns > 0 && (load->shortest_ns == 0 || took_ns < load->shortest_ns)) {
        load->shortest_ns = load_at_most(took_ns, LOAD_SHORTEST_MAX_NS);
    }
    load->syncs++;
    disk_load_note_wait(load, took_ns, now_ns);
}

void disk_load_note_slice(struct disk_load *load, uint64_t age_ns, bool commits, uint64_t now_ns)
{
    if (commits) {
        load->waited_us += age_ns / 1000;
        load->slices++;
    }
    disk_load_note_wait(load, age_ns, now_ns);
}

void disk_load_add_rates(const struct disk_load *load, uint64_t now_ns, struct disk_rates *rates)
{
    const uint32_t percent = load->saturation_percent;

    if (now_ns < load->ended_ns + 2 * LOAD_PERIOD_NS) {
        rates->per_second.stored += load->stored_per_second;
        rates->per_second.written += load->written_per_second;
        rates->saturation_percent = percent > rates->saturation_percent ? percent : rates->saturation_percent;
    }
}
