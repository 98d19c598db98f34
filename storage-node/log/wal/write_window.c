/* See write_window.h. */
#include "storage-node/log/wal/write_window.h"

#include "common/env/disk_queue.h"
#include "common/env/env.h"

/* A write of this size is never copied to the write-ahead log, and a sync of twice as much waits for no more. */
#define WINDOW_LARGE_BYTES (2 * WINDOW_SYNC_BYTES)
#define WINDOW_FULL_BYTES (256U << 10)
#define WINDOW_RECENT_NS DISK_ROUND_MAX_NS
/* From this round on, the device has a queue. Syncs then grow while they wait in it, so half as many bytes suffice. */
#define WINDOW_QUEUED_NS (12 * NS_PER_MS)
#define WINDOW_NS_PER_US 1000

static uint32_t window_at_most(uint64_t value, uint64_t limit)
{
    return (uint32_t)(value < limit ? value : limit);
}

void write_window_note_write(struct write_window *window, uint32_t size, bool idle, uint64_t round_ns, uint64_t now_ns)
{
    const uint64_t earlier = window->recent * WINDOW_RECENT_NS / (WINDOW_RECENT_NS + now_ns - window->written_ns);
    const uint64_t in_round = earlier * round_ns / WINDOW_RECENT_NS;
    const uint32_t enough = WINDOW_SYNC_BYTES / (round_ns >= WINDOW_QUEUED_NS ? 2 : 1);

    if (idle) {
        window->covered = window->behind = 0;
        window->since_ns = now_ns;
    }
    /* A single large write, such as a follower's backlog, says little about the rate. */
    window->recent = window_at_most(earlier + window_at_most(size, WINDOW_LARGE_BYTES), UINT32_MAX);
    window->written_ns = now_ns;
    window->behind = window_at_most((uint64_t)window->behind + size, WINDOW_FULL_BYTES);
    /* A writer that waits for each write brings only one in a round, and gains more from the log's latency. */
    window->busy = size >= WINDOW_LARGE_BYTES || (in_round >= enough && in_round >= size + (size / 2));
    window->light = !window->busy && earlier < WINDOW_SYNC_BYTES / 2;
}

void write_window_forget_rate(struct write_window *window)
{
    window->recent = 0;
    window->light = false;
}

void write_window_note_gathered(struct write_window *window, uint64_t now_ns)
{
    window->since_ns = now_ns;
}

void write_window_note_start(struct write_window *window)
{
    window->covered = window_at_most(window->covered + window->behind, WINDOW_FULL_BYTES);
    window->behind = 0;
}

uint64_t write_window_note_durable(struct write_window *window, uint64_t now_ns)
{
    const uint64_t waited_ns = now_ns - window->since_ns;
    const bool backlog = window->covered >= WINDOW_FULL_BYTES;

    window->took_us = (uint16_t)window_at_most(waited_ns / WINDOW_NS_PER_US, UINT16_MAX);
    window->expected = window_at_most(window->covered + window->behind, WINDOW_FULL_BYTES);
    window->covered = 0;
    window->since_ns = now_ns;
    return backlog ? 0 : waited_ns;
}

bool write_window_is_full(const struct write_window *window)
{
    return window->behind >= WINDOW_FULL_BYTES;
}

uint64_t write_window_patience_ns(const struct write_window *window, uint64_t now_ns)
{
    const uint64_t took_ns = (uint64_t)window->took_us * WINDOW_NS_PER_US;
    /* A steady stream is never complete, so on a device without a queue the wait only delays it. */
    const uint64_t end_ns = window->since_ns + (took_ns >= WINDOW_QUEUED_NS ? took_ns : took_ns / 2);
    const bool complete = window->behind >= window->expected - (window->expected / 8);

    return !window->busy || complete || now_ns >= end_ns ? 0 : end_ns - now_ns;
}
