/* See write_window.h. */
#include "storage-node/log/wal/write_window.h"

#include "common/base/threshold.h"
#include "common/env/env.h"

/* A partition is busy from this mean on: its syncs then cost a cloud disk less than a second copy. */
#define WINDOW_BUSY_BYTES THRESHOLD("wal.busy_bytes", 40000U, 50, 1000)
/* A writer that waits for each write gains more from the log's latency, unless the mean duration shows a queue. */
#define WINDOW_LONE_BUSY_BYTES (WINDOW_BUSY_BYTES * 5 / 3)
#define WINDOW_QUEUED_US 12000
/* A lone write of up to this size, such as a transaction's marker, goes to the log whatever the mean is. */
#define WINDOW_SMALL_BYTES (WINDOW_BUSY_BYTES / 32)
/* So many waiting bytes get their own sync, whatever the mean is. The Java producer's five batches stay below. */
#define WINDOW_LARGE_BYTES THRESHOLD("wal.large_bytes", 96U << 10, 100, 3000)
/* A sync of so many bytes waits for no more. */
#define WINDOW_FULL_BYTES (256U << 10)
#define WINDOW_MEAN_SYNCS THRESHOLD("wal.mean_syncs", 8U, 1, 4)
/* With each sync the peak loses one part in so many. A window that lacks no more than that is complete. */
#define WINDOW_PEAK_PARTS 16
/* After so many waits that did not get the whole window, the partition is a steady stream, which waiting only delays.
 * It is tried again after so many syncs. */
#define WINDOW_MISSES_MAX 4
#define WINDOW_STREAM_SYNCS 100
#define WINDOW_PATIENCE_US_MAX 100000
/* After such a pause the measurements describe another load. */
#define WINDOW_PAUSE_NS (200 * NS_PER_MS)
#define WINDOW_NS_PER_US 1000

static uint32_t window_at_most(uint64_t value, uint32_t limit)
{
    return value < limit ? (uint32_t)value : limit;
}

static uint32_t window_mean_with(uint32_t mean, uint32_t value)
{
    return (mean * (WINDOW_MEAN_SYNCS - 1) + value) / WINDOW_MEAN_SYNCS;
}

static bool window_mean_is_busy(const struct write_window *window)
{
    /* A queue splits what the producers have in flight, which the peak shows and gathering joins again. */
    if (window->mean_us >= WINDOW_QUEUED_US) {
        return window->mean >= WINDOW_BUSY_BYTES || window->peak >= WINDOW_BUSY_BYTES;
    }
    return window->mean >= (window->peak < WINDOW_BUSY_BYTES ? WINDOW_LONE_BUSY_BYTES : WINDOW_BUSY_BYTES);
}

static bool window_is_complete(const struct write_window *window, uint32_t size)
{
    return size >= window->peak - window->peak / WINDOW_PEAK_PARTS;
}

void write_window_note_write(struct write_window *window, uint32_t size, bool idle, uint64_t now_ns)
{
    if (idle && now_ns - window->since_ns > WINDOW_PAUSE_NS) {
        *window = (struct write_window){0};
    }
    if (idle) {
        window->covered = window->behind = 0;
        window->since_ns = now_ns;
    }
    window->overlapped = !idle;
    window->behind = window_at_most((uint64_t)window->behind + size, WINDOW_FULL_BYTES);
}

void write_window_note_start(struct write_window *window, uint64_t now_ns)
{
    /* This sync has waited for more writes in vain. Behind a queue they may just be late. */
    if (!window->overlapped && now_ns > window->since_ns && window->mean_us < WINDOW_QUEUED_US) {
        window->peak = window_at_most(window->peak, window->behind);
    }
    window->covered = window_at_most(window->covered + window->behind, WINDOW_FULL_BYTES);
    window->behind = 0;
    window->since_ns = now_ns;
}

void write_window_note_durable(struct write_window *window, uint64_t now_ns)
{
    const uint32_t took_us = window_at_most((now_ns - window->since_ns) / WINDOW_NS_PER_US, WINDOW_PATIENCE_US_MAX);
    const uint32_t waiting = window_at_most(window->covered + window->behind, WINDOW_FULL_BYTES);
    const uint32_t decayed = window->peak - window->peak / WINDOW_PEAK_PARTS;
    /* Gathering enlarges the syncs of a steady stream by what arrives during one. That must not keep it busy. */
    const uint32_t ungathered =
        window->covered > 2 * window->behind ? window->covered - window->behind : window->behind;
    const bool optional = window_mean_is_busy(window) && window->mean_us < WINDOW_QUEUED_US;

    if (window->misses >= WINDOW_MISSES_MAX) {
        window->misses = (uint8_t)((window->misses + 1) % WINDOW_STREAM_SYNCS);
    } else if (optional && (window->behind > 0 || !window_is_complete(window, window->covered))) {
        window->misses++;
    } else if (window->misses > 0) {
        window->misses--;
    }
    window->mean = window_mean_with(window->mean, optional ? ungathered : waiting);
    window->mean_us = window_mean_with(window->mean_us, took_us);
    window->peak = window->overlapped && waiting > decayed ? waiting : decayed;
    window->covered = 0;
    window->since_ns = now_ns;
}

bool write_window_is_busy(const struct write_window *window)
{
    const bool small = !window->overlapped && window->covered + window->behind <= WINDOW_SMALL_BYTES;

    return (window_mean_is_busy(window) && !small) || window->behind > WINDOW_LARGE_BYTES;
}

bool write_window_is_full(const struct write_window *window)
{
    return window->behind >= WINDOW_FULL_BYTES;
}

uint64_t write_window_patience_ns(const struct write_window *window, uint64_t now_ns)
{
    const bool streams = window->misses >= WINDOW_MISSES_MAX && window->mean_us < WINDOW_QUEUED_US;
    const bool complete = streams || window_is_complete(window, window->behind);
    const uint64_t end_ns = window->since_ns + (uint64_t)window->mean_us * WINDOW_NS_PER_US;

    return !window_mean_is_busy(window) || complete || now_ns >= end_ns ? 0 : end_ns - now_ns;
}
