/* See disk_load.h. */
#include "storage-node/log/wal/disk_load.h"

#include "common/env/env.h"

#include <stdatomic.h>

#define LOAD_PERIOD_NS (5 * NS_PER_SECOND)

void disk_load_note_bytes(struct disk_load *load, struct disk_bytes bytes, uint64_t now_ns)
{
    const uint64_t elapsed_ns = now_ns - load->began_ns;

    if (elapsed_ns >= LOAD_PERIOD_NS) {
        const uint64_t elapsed_ms = elapsed_ns / NS_PER_MS;

        load->stored_per_second = (load->total.stored - load->before.stored) * 1000 / elapsed_ms;
        load->written_per_second = (load->total.written - load->before.written) * 1000 / elapsed_ms;
        /* A period that ends with a pause does not describe the present. */
        load->ended_ns = elapsed_ns < 2 * LOAD_PERIOD_NS ? now_ns : load->began_ns;
        load->began_ns = now_ns;
        load->before = load->total;
    }
    load->total.stored += bytes.stored;
    load->total.written += bytes.written;
    atomic_store_explicit(&load->written, load->total.written, memory_order_relaxed);
}

void disk_load_count_sync(struct disk_load *load, int change, uint64_t now_ns)
{
    if (load != NULL) {
        load->syncing += (uint32_t)change;
        if (change < 0 || load->syncing == 1) {
            atomic_store_explicit(&load->awaited_ns, load->syncing > 0 ? now_ns | 1 : 0, memory_order_relaxed);
        }
    }
}

void disk_load_add_rates(const struct disk_load *load, uint64_t now_ns, struct disk_bytes *per_second)
{
    if (now_ns < load->ended_ns + (2 * LOAD_PERIOD_NS)) {
        per_second->stored += load->stored_per_second;
        per_second->written += load->written_per_second;
    }
}
