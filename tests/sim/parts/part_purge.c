/* Part `purge`: tombstones and transaction markers of all compacted topics expire within about a second.
 *
 * In most of these seeds a node is away for much longer than that, and than the retention of the trimmed topic. When it
 * is back and in sync, it is made the leader of its partitions.
 *
 * In the calm spell every replica of the compacted topic must have removed all replaced records and all tombstones
 * within COMPACTION_BOUND_NS, except a tombstone that ends the log. A reader whose position moves only over records and
 * markers, as librdkafka's does, must then still reach the end offset of every compacted partition. */
#include "tests/sim/checkers/log_view.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <stdio.h>

SITUATIONS("every tombstone purged", "long absent replica leads", "end of a compacted log reached");

/* 15 s for the roll, two passes and the followers to settle; and 30 s, which is the pause after two compactions in a
 * row have failed on a bad disk. */
#define COMPACTION_BOUND_NS (45 * NS_PER_SECOND)
#define COMPACTION_POLL_NS (500 * NS_PER_MS)
/* For a new leader to append a marker to a log that a truncation has left without its last record. */
#define END_BOUND_NS (10 * NS_PER_SECOND)
#define STUCK_TOPIC_SIZE 64
#define RETENTION_LEAST_MS 500
#define RETENTION_SPREAD_MS 1000
/* Into the storm. */
#define LEAVE_LEAST_NS (2 * NS_PER_SECOND)
#define LEAVE_MOST_NS (6 * NS_PER_SECOND)
#define LEAVE_RETRY_NS (300 * NS_PER_MS)
#define AWAY_LEAST_NS (9 * NS_PER_SECOND)
#define AWAY_SPREAD_NS (6 * NS_PER_SECOND)
#define ELECTION_PACE_NS (100 * NS_PER_MS)

struct purge {
    struct scene *scene;
    unsigned node; /* that leaves */
    bool left;
    bool resting;
    struct mover *mover; /* makes it the leader; NULL until it returns */
};

static bool purge_configure(struct scene *scene, void *state)
{
    const unsigned retention_ms =
        RETENTION_LEAST_MS + (unsigned)prng_below(sim_prng(scene->world), RETENTION_SPREAD_MS);
    struct purge *purge = state;

    purge->scene = scene;
    scene->ledger.keyed = true;
    scene->ledger.tombstone_retention_ns = retention_ms * NS_PER_MS;
    scene_set(&scene->node_settings, "log.cleaner.delete.retention.ms=%u", retention_ms);
    scene_set(&scene->node_settings, "log.cleaner.max.compaction.lag.ms=2000");
    scene_set(&scene->node_settings, "log.cleaner.io.max.bytes.per.second=2000000");
    return true;
}

/* --- the absent node --- */

static int32_t purge_node_id(const struct purge *purge)
{
    return CLUSTER_NODE_ID_FIRST + (int32_t)purge->node;
}

static void purge_return(void *context)
{
    struct purge *purge = context;
    const struct mover_options options = {.pace_most_ns = ELECTION_PACE_NS, .favourite = purge_node_id(purge)};

    if (purge->mover == NULL) {
        purge->mover = mover_create(purge->scene->world, purge->scene->cluster, &options);
    }
}

static void purge_leave(void *context)
{
    static const enum disturbance ways[] = {NEMESIS_STOP, NEMESIS_STOP, NEMESIS_KILL, NEMESIS_CUT_OFF};
    struct purge *purge = context;
    struct scene *scene = purge->scene;
    struct prng *prng = sim_prng(scene->world);
    const uint64_t away_ns = AWAY_LEAST_NS + prng_below(prng, AWAY_SPREAD_NS);

    if (purge->resting) {
        return;
    }
    purge->node = (unsigned)prng_below(prng, cluster_node_count(scene->cluster));
    purge->left = nemesis_hold(scene->nemesis, cluster_node(scene->cluster, purge->node),
                               ways[prng_below(prng, ARRAY_COUNT(ways))], away_ns);
    sim_at(scene->world, purge->left ? away_ns : LEAVE_RETRY_NS, purge->left ? purge_return : purge_leave, purge);
}

static void purge_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct prng *prng = sim_prng(scene->world);

    /* Retention goes by wall clocks, so the bound can be checked only where they do not jump. */
    if (prng_below(prng, 2) == 0) {
        faults->may[NEMESIS_JUMP] = false;
    }
    if (scene->replicas > scene->replicas_min && prng_below(prng, 4) > 0) {
        sim_at(scene->world, sim_between(scene->world, LEAVE_LEAST_NS, LEAVE_MOST_NS), purge_leave, state);
    }
}

static void purge_rest(struct scene *scene, void *state)
{
    struct purge *purge = state;

    purge->resting = true;
    if (scene->ledger.rot && purge->mover != NULL) {
        mover_rest(purge->mover);
    }
}

/* Of every partition of the compacted topic that has a replica there. */
static bool purge_node_leads(void *context)
{
    const struct purge *purge = context;
    const struct ledger_topic *topic = ledger_find_name(&purge->scene->ledger, KEYED_TOPIC);

    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct partition_image row;

        if (!peek_row(purge->scene->cluster, topic->id, i, &row)) {
            return false;
        }
        for (int16_t j = 0; j < row.replica_count; j++) {
            if (row.replicas[j] == purge_node_id(purge) && row.leader != row.replicas[j]) {
                return false;
            }
        }
    }
    return true;
}

static bool purge_recover(struct scene *scene, void *state)
{
    struct purge *purge = state;

    if (!purge->left) {
        return true;
    }
    purge_return(purge);
    if (!scene_wait(scene, purge_node_leads, purge, "a node that was away for long catches up and leads")) {
        return false;
    }
    mover_rest(purge->mover);
    sim_reached(scene->world, "long absent replica leads");
    return true;
}

/* --- compaction --- */

/* The id of a node whose replica still has something to remove, or -1. */
static int32_t partition_laggard(const struct scene *scene, const struct ledger_topic *topic, int32_t partition)
{
    struct partition_image row;

    if (!peek_row(scene->cluster, topic->id, partition, &row)) {
        return 0;
    }
    for (int16_t i = 0; i < row.isr_count; i++) {
        const struct partition *replica = peek_replica(scene->cluster, row.isr[i], topic->id, partition);
        struct log_view view = {0};

        if (replica == NULL) {
            return row.isr[i];
        }
        log_view_read(&view, scene->cluster, row.isr[i], replica, 0);
        log_view_deinit(&view);
        if (view.removable > 0) {
            return row.isr[i];
        }
    }
    return -1;
}

static bool tombstones_go(struct scene *scene)
{
    const struct ledger_topic *topic = ledger_find_name(&scene->ledger, KEYED_TOPIC);
    const uint64_t deadline_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, COMPACTION_BOUND_NS);

    if (topic == NULL || nemesis_counts(scene->nemesis)[NEMESIS_JUMP] > 0) {
        return true;
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        int32_t laggard;

        while ((laggard = partition_laggard(scene, topic, i)) >= 0 && sim_failure(scene->world) == NULL) {
            if (sim_now_ns(scene->world) >= deadline_ns) {
                sim_fail(scene->world, "%s-%d: replica %d has replaced records or tombstones after %u quiet seconds",
                         topic->name, i, laggard, (unsigned)(COMPACTION_BOUND_NS / NS_PER_SECOND));
            }
            sim_run_for(scene->world, COMPACTION_POLL_NS);
        }
    }
    sim_reached(scene->world, "every tombstone purged");
    return sim_failure(scene->world) == NULL;
}

/* --- the end of the log --- */

struct stuck_reader {
    char topic[STUCK_TOPIC_SIZE];
    int32_t partition;
    int64_t position;
    int64_t end;
};

/* False if the partition's leader has a compacted log in which the reader stays below the high watermark. */
static bool reader_reaches_end(const struct scene *scene, const struct topic_image *topic, int32_t partition,
                               struct stuck_reader *stuck)
{
    const struct partition *leader = NULL;
    struct partition_image row;
    struct log_view view = {0};

    if (topic_image_partition(topic, partition, &row) && row.leader >= 0) {
        leader = peek_replica(scene->cluster, row.leader, topic_image_id(topic), partition);
    }
    if (leader == NULL || leader->move != NULL || !leader->topic->log.compact ||
        partition_log_start_offset(leader->log) >= leader->high_watermark) {
        return true;
    }
    log_view_read(&view, scene->cluster, row.leader, leader, 0);
    log_view_deinit(&view);
    *stuck = (struct stuck_reader){.partition = partition, .position = view.position, .end = leader->high_watermark};
    (void)snprintf(stuck->topic, sizeof(stuck->topic), "%s", leader->topic->name);
    if (stuck->position >= stuck->end) {
        sim_reached(scene->world, "end of a compacted log reached");
    }
    return stuck->position >= stuck->end;
}

static bool readers_reach_ends(const struct scene *scene, struct stuck_reader *stuck)
{
    const struct image *image = peek_image(scene->cluster);

    for (size_t i = 0; image != NULL && i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        for (int32_t k = 0; k < topic_image_partition_count(topic); k++) {
            if (!reader_reaches_end(scene, topic, k, stuck)) {
                return false;
            }
        }
    }
    return true;
}

static bool purge_quiet(struct scene *scene, void *state)
{
    const uint64_t polls_max = END_BOUND_NS / COMPACTION_POLL_NS;
    struct stuck_reader stuck;

    (void)state;
    if (!tombstones_go(scene)) {
        return false;
    }
    for (uint64_t polls = 0; !readers_reach_ends(scene, &stuck) && sim_failure(scene->world) == NULL; polls++) {
        if (polls == polls_max) {
            sim_fail(scene->world, "%s-%d: a reader's position stays at %" PRId64 ", below the end offset %" PRId64,
                     stuck.topic, stuck.partition, stuck.position, stuck.end);
        }
        sim_run_for(scene->world, COMPACTION_POLL_NS);
    }
    return sim_failure(scene->world) == NULL;
}

static void purge_close(void *state)
{
    struct purge *purge = state;

    if (purge->mover != NULL) {
        mover_destroy(purge->mover);
    }
}

const struct scene_part part_purge = {.name = "purge",
                                      .percent = 20,
                                      .size = sizeof(struct purge),
                                      .configure = purge_configure,
                                      .storm = purge_storm,
                                      .rest = purge_rest,
                                      .recover = purge_recover,
                                      .quiet = purge_quiet,
                                      .close = purge_close};
