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
 * one eight times as distant, from 0.4 s to this many times: 205 s. A clear loss goes there at once. */
#define LOSSES_MAX THRESHOLD("write_path.losses", 3U, 0, 1)
/* Network disks have at least this latency, and seldom bandwidth to spare. With replicas, each node's lost turn would
 * also slow all others. So such a disk gives the write-ahead log turns only once its rounds carry this rate. */
#define NETWORK_LATENCY_NS THRESHOLD("write_path.network_ns", UINT64_C(500000), 1000000000, 2000000000)
#define NETWORK_RATE_MIN UINT64_C(250000000)
/* Checkpoints let the writeback of the segments lag by at most about so many bytes. */
#define LAG_BYTES_MAX THRESHOLD("write_path.lag_bytes", UINT64_C(128) << 20, 1, 20000)

/* Stalls and pauses only lower a period's rate, so a lower rate is believed slowly. */
static uint64_t rate_follow(uint64_t known, uint64_t rate)
{
    return rate >= known ? rate : known - ((known - rate) / 4);
}

/* Rates that differ by up to an eighth count as equal. */
static bool rate_exceeds(uint64_t rate, uint64_t other)
{
    return rate > other + (other / 8);
}

static void path_change(struct write_path *path, enum write_path_state state)
{
    path->state = state;
    path->periods = 0;
    path->turn_bytes = 0;
}

/* The rounds' first periods are slow, because their syncs also write what the write-ahead log has left dirty. */
static void path_note_rounds(struct write_path *path, uint64_t rate, uint64_t latency_ns, uint64_t now_ns)
{
    path->rounds_rate = path->periods > 1 ? rate_follow(path->rounds_rate, rate) : path->rounds_rate;
    /* A stall of the disk starts a flood too, and the higher latency of rounds would keep a steady load queued. The
     * calm rate is then forgotten, so that a load which has become too much returns only once. */
    if (!rate_exceeds(uint64_max(rate, path->last_rate), path->calm_rate)) {
        path->calm_rate = 0;
        path->calm_until_ns = now_ns + (WAL_PERIODS_MAX / 5 * PERIOD_NS);
        path_change(path, WRITE_PATH_CALM);
    } else if (path->periods > 2 && (latency_ns < NETWORK_LATENCY_NS || path->rounds_rate >= NETWORK_RATE_MIN) &&
               (rate_exceeds(path->wal_rate, path->rounds_rate) || ++path->waited >= 2U << (3 * path->losses))) {
        path->waited = 0;
        path_change(path, WRITE_PATH_WAL);
    }
}

/* A turn begins with a contest, in which the mean of the periods counts, and nothing from before the turn. Its files
 * must grow before their frames are cheap, so a close contest lasts for a tenth of the longest turn. */
static void path_note_wal(struct write_path *path, uint64_t rate)
{
    const uint32_t measured = path->periods - 1;
    const uint64_t rounds_rate = path->rounds_rate;

    path->wal_rate = measured == 1 || measured <= WAL_PERIODS_MAX / 10
                         ? ((path->wal_rate * (measured - 1)) + rate) / measured
                         : rate_follow(path->wal_rate, rate);
    const bool contests = measured < WAL_PERIODS_MAX / 10 && !rate_exceeds(rounds_rate, path->wal_rate);

    if (!rate_exceeds(path->wal_rate, rounds_rate) && !contests) {
        const bool lacks_bandwidth = path->wal_rate < rounds_rate - (rounds_rate / 4);

        path->losses = path->losses < LOSSES_MAX && !lacks_bandwidth ? path->losses + 1 : LOSSES_MAX;
        path_change(path, WRITE_PATH_ROUNDS);
    } else if (measured >= WAL_PERIODS_MAX) {
        path->losses = 0;
        path_change(path, WRITE_PATH_ROUNDS);
    }
}

static void path_end_period(struct write_path *path, uint64_t elapsed_ns, uint64_t latency_ns, uint64_t now_ns)
{
    const uint64_t queued = atomic_exchange(&path->queued_bytes, 0);
    const uint64_t bytes = atomic_exchange(&path->bytes, 0);
    const uint64_t written_back = uint64_min(atomic_exchange(&path->written_back_bytes, 0), bytes);
    const uint64_t elapsed_ms = elapsed_ns / NS_PER_MS;
    const uint64_t rate = bytes * 1000 / elapsed_ms;
    const enum write_path_state state = path->state;

    path->periods++;
    path->turn_bytes += bytes;
    if (elapsed_ns >= PAUSE_NS || queued <= bytes / FLOOD_PARTS / FLOOD_PARTS) {
        /* Rates count only if two periods have them, because one may include the start or the pause of a flood. */
        path->calm_rate = uint64_max(path->calm_rate, state == WRITE_PATH_CALM ? uint64_min(rate, path->last_rate) : 0);
        path_change(path, WRITE_PATH_CALM);
    } else if (state == WRITE_PATH_ROUNDS) {
        path_note_rounds(path, rate, latency_ns, now_ns);
    } else if (state == WRITE_PATH_WAL && path->periods > 1) {
        /* Bytes whose writeback is still to come have cost only half. */
        path_note_wal(path, path->turn_bytes < LAG_BYTES_MAX ? (bytes + written_back) * 500 / elapsed_ms : rate);
    } else if (state == WRITE_PATH_CALM && queued > bytes / FLOOD_PARTS && now_ns >= path->calm_until_ns) {
        path->rounds_rate = 0;
        path_change(path, WRITE_PATH_ROUNDS);
    }
    path->last_rate = rate;
}

void write_path_note(struct write_path *path, struct path_write write, uint64_t now_ns)
{
    uint64_t began_ns = path->began_ns;

    /* Another loop's clock may be ahead of the caller's. */
    if (now_ns >= began_ns + PERIOD_NS && atomic_compare_exchange_strong(&path->began_ns, &began_ns, now_ns)) {
        path_end_period(path, now_ns - began_ns, write.latency_ns, now_ns);
    }
    atomic_fetch_add_explicit(&path->bytes, write.size, memory_order_relaxed);
    if (write.queued) {
        atomic_fetch_add_explicit(&path->queued_bytes, write.size, memory_order_relaxed);
    }
}

void write_path_note_writeback(struct write_path *path, uint32_t size)
{
    atomic_fetch_add_explicit(&path->written_back_bytes, size, memory_order_relaxed);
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
