/* See write_path.h. */
#include "common/env/write_path.h"

#include "common/base/integers.h"
#include "common/base/threshold.h"
#include "common/env/env.h"

#include <stdatomic.h>

#define PERIOD_NS (THRESHOLD("write_path.period_ms", UINT64_C(200), 1, 20) * NS_PER_MS)
/* A period that lasts this long has had a pause, so it says nothing about the writes that follow. */
#define PAUSE_NS NS_PER_SECOND
/* A flood begins when more than this part of the bytes is queued, as three of a producer's five requests then are. It
 * ends at the square of this part. */
#define FLOOD_PARTS 4
/* The write-ahead log gives the rounds a turn after so many periods, because the load may have changed. */
#define WAL_PERIODS_MAX THRESHOLD("write_path.wal_periods", 50U, 2, 6)
/* A turn of the write-ahead log delays producers on a disk that lacks the bandwidth. So each lost turn makes the next
 * one eight times as distant, from 0.4 s to this many times, which is 205 s. A clear loss goes there at once. */
#define LOSSES_MAX THRESHOLD("write_path.losses", 3U, 0, 1)

/* Stalls and pauses only lower a period's rate, so a lower rate is believed slowly. */
static uint64_t rate_follow(uint64_t known, uint64_t rate)
{
    return rate >= known ? rate : known - ((known - rate) / 4);
}

/* The write-ahead log must lead clearly, because it leaves less of the disk to readers and other work. */
static bool wal_leads(const struct write_path *path)
{
    return path->wal_rate > path->rounds_rate + (path->rounds_rate / 8);
}

static void path_change(struct write_path *path, enum write_path_state state)
{
    path->state = state;
    path->settled = false;
}

/* A stall of the disk starts a flood too, and the higher latency of rounds then keeps a steady load queued. That load
 * returns because the write-ahead log has carried it with room to spare. */
static void path_note_calm(struct write_path *path, uint64_t rate)
{
    const uint64_t carried = path->state == WRITE_PATH_CALM ? uint64_min(rate, path->last_rate) : 0;

    path->wal_rate = uint64_max(path->wal_rate, carried + (carried / 2));
    path->last_rate = path->state == WRITE_PATH_CALM ? rate : 0;
    path->state = WRITE_PATH_CALM;
}

static void path_note_rounds(struct write_path *path, uint64_t rate)
{
    path->rounds_rate = rate_follow(path->rounds_rate, rate);
    if (wal_leads(path) || ++path->round_periods >= 2U << (3 * path->losses)) {
        path->wal_periods = path->round_periods = 0;
        path_change(path, WRITE_PATH_WAL);
    }
}

static void path_note_wal(struct write_path *path, uint64_t rate)
{
    const uint64_t rounds_rate = path->rounds_rate;
    const uint32_t before = path->wal_periods++;
    /* A turn begins with a contest. The log's first periods are too slow if its files must grow, and too fast if the
     * disk allows a burst or the segments' writeback lags. So their mean counts, and nothing from before the turn. */
    const bool early = before < WAL_PERIODS_MAX / 10 || before == 0;

    path->wal_rate = early ? ((path->wal_rate * before) + rate) / (before + 1) : rate_follow(path->wal_rate, rate);
    const bool contests = before + 1 < WAL_PERIODS_MAX / 10 && path->wal_rate > rounds_rate - (rounds_rate / 8);

    if (!wal_leads(path) && !contests) {
        const bool lacks_bandwidth = path->wal_rate < rounds_rate - (rounds_rate / 4);

        path->losses = path->losses < LOSSES_MAX && !lacks_bandwidth ? path->losses + 1 : LOSSES_MAX;
        path_change(path, WRITE_PATH_ROUNDS);
    } else if (path->wal_periods >= WAL_PERIODS_MAX) {
        path->losses = 0;
        path_change(path, WRITE_PATH_ROUNDS);
    }
}

static void path_end_period(struct write_path *path, uint64_t elapsed_ns)
{
    const uint64_t queued = atomic_exchange(&path->queued_bytes, 0);
    const uint64_t bytes = atomic_exchange(&path->bytes, 0);
    const uint64_t rate = bytes * 1000 / (elapsed_ns / NS_PER_MS);
    const enum write_path_state state = path->state;

    if (elapsed_ns >= PAUSE_NS || queued <= bytes / FLOOD_PARTS / (state == WRITE_PATH_CALM ? 1 : FLOOD_PARTS)) {
        path_note_calm(path, elapsed_ns < PAUSE_NS ? rate : 0);
    } else if (state == WRITE_PATH_CALM) {
        path->rounds_rate = path->last_rate = 0;
        path_change(path, WRITE_PATH_ROUNDS);
    } else if (!path->settled) {
        path->settled = true;
    } else if (state == WRITE_PATH_ROUNDS) {
        path_note_rounds(path, rate);
    } else {
        path_note_wal(path, rate);
    }
}

void write_path_note(struct write_path *path, uint32_t size, bool queued, uint64_t now_ns)
{
    uint64_t began_ns = path->began_ns;

    /* Another loop's clock may be ahead of the caller's. */
    if (now_ns >= began_ns + PERIOD_NS && atomic_compare_exchange_strong(&path->began_ns, &began_ns, now_ns)) {
        path_end_period(path, now_ns - began_ns);
    }
    atomic_fetch_add_explicit(&path->bytes, size, memory_order_relaxed);
    if (queued) {
        atomic_fetch_add_explicit(&path->queued_bytes, size, memory_order_relaxed);
    }
}

enum write_path_state write_path_state(const struct write_path *path, uint64_t now_ns)
{
    return now_ns < path->began_ns + PAUSE_NS + PERIOD_NS ? path->state : WRITE_PATH_CALM;
}

const char *write_path_state_name(enum write_path_state state)
{
    static const char *const NAMES[WRITE_PATH_STATES] = {"calm", "rounds", "write_ahead_log"};

    return NAMES[state];
}
