/* See directory_health.h. */
#include "storage-node/cluster/directory_health.h"

#include "common/base/assert.h"
#include "common/base/integers.h"

#define PROBE_INTERVAL_MS 1000
/* Well below HUNG_MS: when all disks hang together, the idle ones must have noticed before a busy one is judged. */
#define PROBE_IDLE_INTERVAL_MS 3000
/* Cloud volumes stall for a few seconds now and then. */
#define HUNG_MS 6000
/* Longer, because such a sync may have much to write, or wait for a commit of the journal. */
#define HUNG_SYNC_MS 10000
#define HUNG_SYNC_PROBES 20
#define SLOW_MS 20000
/* Longer than the back-off of a follower that cannot write. */
#define REFUSAL_MS 2000
/* A disk is full with the first amount of free space, and has recovered with the second. Small disks need less. */
#define FULL_BYTES(total) int64_min(INT64_C(1) << 20, (total) / 256)
#define RECOVERED_BYTES(total) int64_min(INT64_C(128) << 20, (total) / 50)
/* The hold triples whenever a healthy directory relapses within HOLD_MEMORY_MS. */
#define HOLD_MS 10000
#define HOLD_MAX_MS 270000
#define HOLD_MEMORY_MS 600000
/* The moving averages follow about this many samples. */
#define LATENCY_SAMPLES 8
#define RATE_SAMPLES 60

void directory_health_init(struct directory_health *health)
{
    *health =
        (struct directory_health){.state = DIRECTORY_RECOVERING, .probe_us = -1, .probe_age_ms = PROBE_INTERVAL_MS};
}

static void health_note_activity(struct directory_health *health, struct directory_activity activity)
{
    const int64_t rate = (int64_t)(activity.written - health->seen.written) * 1000 / DIRECTORY_SAMPLE_MS;
    const bool stuck = health->probing && activity.syncs == health->seen.syncs;

    health->written_per_second += (rate - health->written_per_second) / RATE_SAMPLES;
    health->idle_ms = rate > 0 ? 0 : health->idle_ms + DIRECTORY_SAMPLE_MS;
    health->stuck_ms = stuck ? health->stuck_ms + DIRECTORY_SAMPLE_MS : 0;
    health->awaited_ms = activity.awaited_ns != 0 && activity.awaited_ns == health->seen.awaited_ns
                             ? health->awaited_ms + DIRECTORY_SAMPLE_MS
                             : 0;
    health->refusing_ms = activity.refusals != health->seen.refusals
                              ? REFUSAL_MS
                              : int64_max(health->refusing_ms - DIRECTORY_SAMPLE_MS, 0);
    health->seen = activity;
}

/* One such sync may cover several files, each of which takes as long as a probe on a slow disk. */
static bool health_sync_hangs(const struct directory_health *health)
{
    return health->awaited_ms >= HUNG_SYNC_MS + (HUNG_SYNC_PROBES * health->probe_us / 1000);
}

/* Returns whether the disk is quick at present. */
static bool health_note_latency(struct directory_health *health)
{
    const int64_t pending_us = 1000 * int64_max(health->probing ? health->probe_age_ms : 0,
                                                health->awaited_ms >= HUNG_SYNC_MS ? health->awaited_ms : 0);
    const int64_t present_us =
        int64_max(int64_max(pending_us, health->probe_us), (int64_t)(health->seen.backlog_ns / 1000));
    const bool quick = present_us < DIRECTORY_SLOW_US;
    /* A disk that stalls for more than a third of the time becomes slow too. Once it is slow, the hold takes over. */
    const int64_t credit_ms = health->state == DIRECTORY_SLOW ? 3 * DIRECTORY_SAMPLE_MS : DIRECTORY_SAMPLE_MS / 2;

    health->mean_us += (present_us - health->mean_us) / LATENCY_SAMPLES;
    health->latency_us = int64_max(health->mean_us, pending_us);
    health->slow_ms =
        quick ? int64_max(health->slow_ms - credit_ms, 0) : int64_min(health->slow_ms + DIRECTORY_SAMPLE_MS, SLOW_MS);
    return quick && health->probe_us >= 0;
}

static bool health_lacks_space(const struct directory_health *health, int64_t bytes)
{
    return health->space.total > 0 && health->space.usable <= (uint64_t)bytes;
}

/* DIRECTORY_HEALTHY: there is none. */
static enum directory_state health_trouble(const struct directory_health *health)
{
    if (health->stuck_ms >= HUNG_MS || health_sync_hangs(health) ||
        (health->state == DIRECTORY_HUNG && health->probe_us / 1000 >= HUNG_MS)) {
        return DIRECTORY_HUNG;
    }
    if (health->refusing_ms > 0 || health_lacks_space(health, FULL_BYTES((int64_t)health->space.total))) {
        return DIRECTORY_FULL;
    }
    return health->slow_ms > (health->state == DIRECTORY_SLOW ? 0 : SLOW_MS - 1) ? DIRECTORY_SLOW : DIRECTORY_HEALTHY;
}

static void health_advance(struct directory_health *health, bool quick)
{
    const enum directory_state trouble = health_trouble(health);

    if (trouble != DIRECTORY_HEALTHY) {
        if (health->state == DIRECTORY_HEALTHY) {
            health->hold_ms = health->working_ms < HOLD_MEMORY_MS ? int64_min(3 * health->hold_ms, HOLD_MAX_MS) : 0;
        }
        health->hold_ms = int64_max(health->hold_ms, HOLD_MS);
        health->working_ms = 0;
        health->state = trouble;
        return;
    }
    if (quick && !health->low_on_space) {
        health->working_ms += DIRECTORY_SAMPLE_MS;
    }
    health->state = health->working_ms > health->hold_ms ? DIRECTORY_HEALTHY : DIRECTORY_RECOVERING;
}

bool directory_health_sample(struct directory_health *health, struct directory_activity activity)
{
    health->probe_age_ms += DIRECTORY_SAMPLE_MS;
    health_note_activity(health, activity);
    health_advance(health, health_note_latency(health));
    const bool idle = health->state == DIRECTORY_HEALTHY && health->idle_ms > PROBE_IDLE_INTERVAL_MS;

    if (health->probing || health->probe_age_ms < (idle ? PROBE_IDLE_INTERVAL_MS : PROBE_INTERVAL_MS)) {
        return false;
    }
    health->probing = true;
    health->probe_age_ms = 0;
    return true;
}

void directory_health_probed(struct directory_health *health, int64_t took_us, struct disk_space space)
{
    ASSERT(health->probing && took_us >= 0);
    health->probing = false;
    health->probe_us = int64_min(took_us, (health->probe_age_ms + DIRECTORY_SAMPLE_MS) * 1000);
    health->space = space;
    health->low_on_space = space.lacks_inodes || health_lacks_space(health, RECOVERED_BYTES((int64_t)space.total));
    /* A disk that is quick right after a hang has not been slow. */
    if (health->state == DIRECTORY_HUNG && health->probe_us < DIRECTORY_SLOW_US) {
        health->slow_ms = 0;
    }
}
