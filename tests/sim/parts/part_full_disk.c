/* Part `full_disk`: a node loses power on a full disk, which stays full through the restart.
 *
 * During the storm that happens at random, under the ledger's promises. In the calm spell it is staged once so that the
 * node returns first and leads everything, and promise 6 is checked:
 *
 *     F1 all replicas of the node open, unless its space reserve is used up, or they have to begin again empty
 *     F2 a partition has a leader that serves it, if another replica may lead
 *     F3 the reserve is complete again once there is space */
#include "common/base/ids.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/space_reserve.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/process.h"

#include <stdio.h>

#define GAP_MOST_NS (8 * NS_PER_SECOND)
#define FULL_NS (12 * NS_PER_SECOND)
#define FULL_BEFORE_CUT_MOST_NS (2 * NS_PER_SECOND)
#define SERVES_NS (30 * NS_PER_SECOND)
/* For the node to register again and to be elected while the others are away. */
#define ALONE_NS (20 * NS_PER_SECOND)

SITUATIONS("power cut on a full disk", "space_reserve_restored", "replica_resigns", "leader without an open log");

struct full_disk {
    struct scene *scene;
    bool resting;
    unsigned node; /* the index of the one with the full disk */
};

static struct sim_process *full_node(const struct full_disk *part)
{
    return cluster_node(part->scene->cluster, part->node);
}

static void full_disk_shape(struct scene *scene, void *state)
{
    (void)state;
    if (scene->replicas > 2) {
        scene->replicas_min = 2; /* so that there are eligible leader replicas */
    }
}

static void full_disk_cut(void *context)
{
    const struct full_disk *part = context;

    if (!part->resting && sim_process_running(full_node(part))) {
        sim_reached(part->scene->world, "power cut on a full disk");
        sim_process_crash(full_node(part), SIM_POWER_CUT); /* the nemesis starts it again */
    }
}

static void full_disk_fill(void *context)
{
    struct full_disk *part = context;
    struct sim_world *world = part->scene->world;

    if (part->resting) {
        return;
    }
    part->node = (unsigned)prng_below(sim_prng(world), part->scene->shape.nodes);
    if (nemesis_hold(part->scene->nemesis, full_node(part), NEMESIS_FULL_DISK, FULL_NS)) {
        sim_at(world, sim_between(world, 0, FULL_BEFORE_CUT_MOST_NS), full_disk_cut, part);
    }
    sim_at(world, FULL_BEFORE_CUT_MOST_NS + sim_between(world, 1, GAP_MOST_NS), full_disk_fill, part);
}

static void full_disk_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct full_disk *part = state;

    part->scene = scene;
    faults->may[NEMESIS_FULL_DISK] = true;
    sim_at(scene->world, sim_between(scene->world, 1, GAP_MOST_NS), full_disk_fill, part);
}

static void full_disk_rest(struct scene *scene, void *state)
{
    (void)scene;
    ((struct full_disk *)state)->resting = true;
}

/* --- the checks --- */

static int count_pieces(const struct full_disk *part, const char *directory)
{
    char path[64];
    uint64_t size;
    int count = 0;

    for (int piece = 0; piece < SPACE_RESERVE_PIECES; piece++) {
        snprintf(path, sizeof(path), "%s/.millrace_reserve.%d", directory, piece);
        count += disk_file_size(sim_disk(full_node(part)), path, &size) == STATUS_OK ? 1 : 0;
    }
    return count;
}

static bool reserve_is_complete(void *part)
{
    return count_pieces(part, "/data") == SPACE_RESERVE_PIECES;
}

static bool others_may_lead(const struct partition_image *row, int32_t id)
{
    return row->isr_count + row->elr_count >
           (ids_have(row->isr, row->isr_count, id) || ids_have(row->elr, row->elr_count, id) ? 1 : 0);
}

/* The power cut has taken the file that names the directory's topic. The replica has nothing to serve, and its new log
 * waits for space like a producer. */
static bool begins_again(const struct full_disk *part, const struct topic_image *topic, int32_t index)
{
    static const char *const ROOTS[] = {"/data", "/data2"};
    struct disk *disk = sim_disk(full_node(part));
    struct partition_identity identity;
    char path[DISK_PATH_MAX];
    bool is_partition;

    for (size_t i = 0; i < ARRAY_COUNT(ROOTS); i++) {
        const size_t size =
            (size_t)snprintf(path, sizeof(path), "%s/%.*s-%d", ROOTS[i], STRING_ARGS(topic_image_name(topic)), index);

        if (log_directory_check_partition(disk, path, &is_partition) == STATUS_OK) {
            snprintf(path + size, sizeof(path) - size, "/" PARTITION_METADATA_NAME);
            return partition_metadata_read(disk, path, UUID_ZERO, &identity) == STATUS_OK &&
                   identity.owner == OWNER_NOBODY;
        }
    }
    return false;
}

/* Counts over all partitions. */
struct survey {
    unsigned closed;    /* replicas of the full node that are not online, and that F1 covers */
    unsigned led;       /* those that are not online and lead */
    unsigned unserved;  /* partitions that break F2 */
    unsigned other_isr; /* partitions that have another node in their ISR */
};

static struct survey survey_take(const struct full_disk *part, const struct image *image)
{
    const struct cluster *cluster = part->scene->cluster;
    const int32_t id = CLUSTER_NODE_ID_FIRST + (int32_t)part->node;
    struct survey survey = {0};
    struct partition_image row;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct uuid topic_id = topic_image_id(topic);

        for (int32_t index = 0; topic_image_partition(topic, index, &row); index++) {
            const bool closed =
                ids_have(row.replicas, row.replica_count, id) && peek_replica(cluster, id, topic_id, index) == NULL;

            survey.closed += closed && !begins_again(part, topic, index);
            survey.led += closed && row.leader == id;
            survey.unserved += others_may_lead(&row, id) && peek_high_watermark(cluster, topic_id, index) < 0;
            survey.other_isr += row.isr_count > (ids_have(row.isr, row.isr_count, id) ? 1 : 0);
        }
    }
    return survey;
}

static bool others_have_left(void *context)
{
    const struct full_disk *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return image != NULL && survey_take(part, image).other_isr == 0;
}

/* Each log directory has a reserve of its own. Other parts may add the second directory. */
static bool a_reserve_is_used_up(const struct full_disk *part)
{
    uint64_t size;

    return count_pieces(part, "/data") == 0 ||
           (disk_file_size(sim_disk(full_node(part)), "/data2/meta.properties", &size) == STATUS_OK &&
            count_pieces(part, "/data2") == 0);
}

static bool opens_or_has_no_reserve(void *context)
{
    const struct full_disk *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return image != NULL && (survey_take(part, image).closed == 0 || a_reserve_is_used_up(part));
}

static bool all_are_served(void *context)
{
    const struct full_disk *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return image != NULL && survey_take(part, image).unserved == 0;
}

static void isolate_others(const struct full_disk *part, bool blocked)
{
    for (unsigned i = 0; i < part->scene->shape.nodes; i++) {
        if (i != part->node) {
            sim_isolate(cluster_node(part->scene->cluster, i), blocked);
        }
    }
}

static bool full_disk_quiet(struct scene *scene, void *state)
{
    struct full_disk *part = state;
    struct sim_process *node = full_node(part);
    const struct image *image;
    uint64_t capacity;

    if (!scene_wait(scene, reserve_is_complete, part, "the space reserve is complete")) {
        return false;
    }
    isolate_others(part, true);
    (void)!sim_run_until(scene->world, others_have_left, part, ALONE_NS);
    sim_process_crash(node, SIM_POWER_CUT);
    /* With a capacity of one byte, another program takes even what the reserve releases. */
    capacity = prng_below(sim_prng(scene->world), 3) == 0 ? disk_used_bytes(node->disk) : 1;
    sim_disk_faults_set(node, &(struct sim_disk_faults){.capacity = capacity});
    sim_run_for(scene->world, ALONE_NS);
    image = peek_image(scene->cluster);
    if (image != NULL && survey_take(part, image).led > 0) {
        sim_reached(scene->world, "leader without an open log");
    }
    isolate_others(part, false);
    if (!scene_wait_within(scene, SERVES_NS, opens_or_has_no_reserve, part, "logs open on a full disk") ||
        !scene_wait_within(scene, SERVES_NS, all_are_served, part, "a replica with an open log leads")) {
        return false;
    }
    sim_disk_faults_set(node, &(struct sim_disk_faults){0});
    return scene_wait(scene, cluster_ready, scene->cluster, "the node with the full disk is ready") &&
           scene_wait(scene, copies_whole, scene->copies, "every replica is in sync after the full disk") &&
           scene_wait(scene, reserve_is_complete, part, "the space reserve is restored");
}

const struct scene_part part_full_disk = {.name = "full_disk",
                                          .percent = 8,
                                          .alone = true,
                                          .size = sizeof(struct full_disk),
                                          .shape = full_disk_shape,
                                          .storm = full_disk_storm,
                                          .rest = full_disk_rest,
                                          .quiet = full_disk_quiet};
