/* See disk_estimate.h. */
#include "common/env/disk_estimate.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/env/env.h"

#include <stdatomic.h>

/* The rate is measured over periods that are long beside the bursts that a cloud disk allows. */
#define PERIOD_NS NS_PER_SECOND
/* The saturation, and a rate that falls, follow about so many periods. */
#define PERIODS 4
/* An operation has waited in a queue if it took so many latencies more than it needs. */
#define QUEUED_LATENCIES 3
/* A busy processor alone causes shorter waits than this. */
#define QUEUED_MIN_NS (8 * NS_PER_MS)
/* No loop should wait this long. */
#define STALL_NS (20 * NS_PER_MS)
/* The latency rises by this part of the difference to a sample, or by four times as much if samples are rare. It falls
 * by half of the difference. */
#define LATENCY_RISE 16

/* Another loop's clock may be ahead of the caller's. */
static uint64_t since(uint64_t earlier_ns, uint64_t now_ns)
{
    return now_ns > earlier_ns ? now_ns - earlier_ns : 0;
}

/* A sample that may include a queue can only lower the estimate. A stall counts like the shortest queue. */
static void note_latency(struct disk_estimate *estimate, struct disk_sample sample)
{
    const uint64_t latency_ns = estimate->latency_ns;
    const uint64_t sample_ns = sample.took_ns / sample.writes;

    if (latency_ns == 0) {
        estimate->latency_ns = sample_ns;
    } else if (sample_ns < latency_ns) {
        estimate->latency_ns = latency_ns - ((latency_ns - sample_ns) / 2);
    } else if (sample.kind == DISK_SAMPLE_FREE) {
        const uint64_t rise_ns = uint64_min(sample_ns - latency_ns, QUEUED_LATENCIES * latency_ns) / LATENCY_RISE;

        estimate->latency_ns = latency_ns + (rise_ns * (sample.covers_ns > 0 ? 4 : 1));
    }
}

/* Operations that overlap count once, and a long one covers the gaps between those that have ended before it. */
static void busy_time_add(struct disk_busy_time *busy, uint64_t took_ns, uint64_t now_ns)
{
    const uint64_t total_ns = busy->total_ns + uint64_min(took_ns, since(busy->counted_until_ns, now_ns));

    busy->counted_until_ns = now_ns;
    busy->total_ns = total_ns > took_ns ? total_ns : took_ns;
}

/* A period that ends within a long operation does not see it. Time beyond this period therefore counts for the next. */
static uint64_t busy_time_take(struct disk_busy_time *busy, uint64_t elapsed_ns)
{
    const uint64_t total_ns = busy->total_ns;

    busy->total_ns = uint64_min(since(elapsed_ns, total_ns), PERIOD_NS);
    return total_ns;
}

static void end_period(struct disk_estimate *estimate, uint64_t elapsed_ns)
{
    const uint64_t saturated_ns = uint64_min(busy_time_take(&estimate->saturated, elapsed_ns), elapsed_ns);
    const uint64_t backlogged_ns = atomic_exchange(&estimate->backlogged.total_ns, 0);
    const bool at_limit = backlogged_ns >= elapsed_ns / 2;
    const uint64_t longest_ns = atomic_exchange(&estimate->longest_ns, 0);
    const uint64_t taken_ns = longest_ns > elapsed_ns ? longest_ns : elapsed_ns;
    const uint64_t rate = atomic_exchange(&estimate->bytes, 0) * 1000 / (taken_ns / NS_PER_MS);
    const uint64_t known = estimate->bytes_per_second;
    const uint64_t weight = uint64_min(elapsed_ns / PERIOD_NS, PERIODS);

    estimate->saturation_percent =
        (uint32_t)(((estimate->saturation_percent * (PERIODS - weight)) + (saturated_ns * 100 / elapsed_ns * weight)) /
                   PERIODS);
    if (rate > known) {
        estimate->bytes_per_second = rate;
    } else if (at_limit) {
        estimate->bytes_per_second = known - ((known - rate) * weight / PERIODS);
    }
}

void disk_estimate_note(struct disk_estimate *estimate, struct disk_sample sample, uint64_t now_ns)
{
    uint64_t began_ns = estimate->began_ns;

    ASSERT(sample.writes > 0);
    if (sample.took_ns > 0 && (sample.kind == DISK_SAMPLE_DURABLE || sample.kind == DISK_SAMPLE_FREE)) {
        note_latency(estimate, sample);
        if (sample.took_ns >= STALL_NS) {
            estimate->slow_until_ns = now_ns + (2 * PERIOD_NS);
        }
    }
    if (sample.took_ns >= QUEUED_MIN_NS &&
        sample.took_ns >= (sample.writes + QUEUED_LATENCIES) * estimate->latency_ns) {
        const uint64_t covered_ns = sample.covers_ns > sample.took_ns ? sample.covers_ns : sample.took_ns;

        /* The machine may have been paused. */
        busy_time_add(&estimate->saturated, uint64_min(covered_ns, 2 * PERIOD_NS), now_ns);
        estimate->queued_until_ns = now_ns + uint64_min(sample.took_ns, PERIOD_NS);
    }
    if (sample.kind == DISK_SAMPLE_BACKLOG && sample.bytes > 0) {
        busy_time_add(&estimate->backlogged, sample.took_ns, now_ns);
        estimate->backlog_ns = (uint64_t)((double)sample.took_ns * (double)sample.backlog / (double)sample.bytes);
        estimate->backlog_until_ns = now_ns + (PERIOD_NS / 2) + uint64_min(2 * sample.took_ns, PERIODS * PERIOD_NS);
    }
    if (sample.bytes > 0 && sample.took_ns > estimate->longest_ns) {
        estimate->longest_ns = sample.took_ns;
    }
    atomic_fetch_add(&estimate->bytes, sample.bytes);
    if (since(began_ns, now_ns) >= PERIOD_NS &&
        atomic_compare_exchange_strong(&estimate->began_ns, &began_ns, now_ns)) {
        end_period(estimate, now_ns - began_ns);
    }
}

uint64_t disk_estimate_backlog_ns(const struct disk_estimate *estimate, uint64_t now_ns)
{
    return now_ns < estimate->backlog_until_ns ? estimate->backlog_ns : 0;
}
