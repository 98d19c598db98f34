/* Part `restore`, an ending of a seed: all controllers are lost, and one is restored from a backup that was taken in
 * the storm, or from its own disk. Leaders, ISRs, reassignments and partitions may all have changed since.
 *
 *     1. one replica of some partitions is behind when the controllers are lost, because its node was down
 *     2. after the nodes' restart, every partition of a known topic has a leader with all committed batches
 *     3. or the backup lacks a node, which comes after the elections: what the leader lacks, that node has set aside
 *     4. the old controllers come back, and a restarted node does not follow them */
#include "common/base/hash.h"
#include "common/metadata/records.h"
#include "common/metadata/restore.h"
#include "controller/controller.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/parts/part_admin.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/gaps.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>

#define PARTITIONS_MAX 256
#define BACKUP_MOST_NS (10 * NS_PER_SECOND)
#define BACKUP_SIZE_MAX (256 * 1024)
#define SETTLE_NS (5 * NS_PER_SECOND)

SITUATIONS("met: restore, damage",
           "restored from a backup", "recovered from one controller", "restored partition has other replicas",
           "late node keeps what the leader lacks");

/* What a partition had committed. */
struct committed {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch;
    int16_t replica_count;
    int64_t end;
    bool whole;    /* nothing is deleted from it, so `hash` stays */
    uint64_t hash; /* of the batches below `end` */
};

struct restore_part {
    struct scene *scene;
    uint8_t backup[BACKUP_SIZE_MAX];
    size_t backup_size; /* 0: there is none */
    struct committed partitions[PARTITIONS_MAX];
    unsigned count;
    int64_t next_producer_id;
    int32_t late_id; /* of the node that the backup lacks; 0: there is none */
};

/* Takes the reference `*image` and replaces it. */
static void forget_node(struct sim_world *world, struct image **image, const struct broker_image *node)
{
    struct unregister_broker_record *record;
    struct record_list records;
    struct buffer batch = {0};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    record_list_init(&records, &arena);
    record = record_list_add(&records, METADATA_UNREGISTER_BROKER_RECORD);
    record->broker_id = node->id;
    record->broker_epoch = node->epoch;
    record_list_encode(&records, 0, &batch);
    batch_assign((struct space){batch.data, batch.size}, image_offset(*image) + 1, image_epoch(*image));
    if (image_apply_batch(image, buffer_bytes(&batch)) != STATUS_OK) {
        sim_fail(world, "a node cannot be removed from a backup");
    }
    buffer_deinit(&batch);
    arena_deinit(&arena);
}

static void store_backup(struct restore_part *part, const struct backup *backup)
{
    struct buffer file = {0};

    backup_encode(backup, &file);
    if (file.size <= sizeof(part->backup)) {
        memcpy(part->backup, file.data, file.size);
        part->backup_size = file.size;
    }
    buffer_deinit(&file);
}

static void omit_a_node(struct restore_part *part)
{
    struct sim_world *world = part->scene->world;
    struct backup backup;

    if (backup_decode(bytes_of(part->backup, part->backup_size), &backup) != STATUS_OK) {
        sim_fail(world, "a backup cannot be read");
        return;
    }
    if (image_broker_count(backup.image) > 1) {
        const struct broker_image *node =
            image_broker_at(backup.image, prng_below(sim_prng(world), image_broker_count(backup.image)));

        part->late_id = node->id;
        forget_node(world, &backup.image, node);
        store_backup(part, &backup);
    }
    image_unref(backup.image);
}

static void take_backup(void *context)
{
    struct restore_part *part = context;
    struct backup backup = {.image = (struct image *)(uintptr_t)peek_image(part->scene->cluster)};

    if (backup.image == NULL || uuid_parse(STRING(CLUSTER_ID), &backup.cluster_id) != STATUS_OK) {
        return;
    }
    backup.taken_ms = INT64_C(1) << 59; /* no time is lost, so the epochs make their smallest jump */
    store_backup(part, &backup);
}

static void hash_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct committed *committed = context;

    (void)records;
    if (header->base_offset < committed->end) {
        committed->hash = hash_u64(committed->hash + (uint64_t)header->base_offset) ^ header->crc;
    }
}

/* Measures the leader's log up to committed->end. False: it has no leader. */
static bool measure(const struct cluster *cluster, struct committed *committed)
{
    struct partition_image row;
    const struct partition *leader = peek_row(cluster, committed->topic_id, committed->index, &row)
                                         ? peek_replica(cluster, row.leader, committed->topic_id, committed->index)
                                         : NULL;

    committed->hash = 0;
    if (leader != NULL) {
        committed->leader_epoch = row.leader_epoch;
        committed->replica_count = row.replica_count;
        stored_log_walk(cluster, row.leader, leader, false, hash_batch, committed);
    }
    return leader != NULL;
}

static void list_committed(struct restore_part *part, const struct image *image)
{
    const struct cluster *cluster = part->scene->cluster;

    part->next_producer_id = image_next_producer_id(image);
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        for (int32_t j = 0; j < topic_image_partition_count(topic) && part->count < PARTITIONS_MAX; j++) {
            struct committed *committed = &part->partitions[part->count];

            *committed = (struct committed){.topic_id = topic_image_id(topic),
                                            .index = j,
                                            .end = peek_high_watermark(cluster, topic_image_id(topic), j),
                                            .whole = string_is(topic_image_name(topic), "storm")};
            part->count += committed->end > 0 && measure(cluster, committed);
        }
    }
}

static bool restore_is_done(void *cluster)
{
    const struct image *image = peek_image(cluster);

    return image != NULL && image_restored_offset(image) >= 0 && !image_restore_is_pending(image) &&
           cluster_is_ready(cluster);
}

/* Whether the late node accounts for committed batches that the partition's leader lacks. */
static bool late_node_has(const struct restore_part *part, const struct committed *before)
{
    const struct cluster *cluster = part->scene->cluster;
    struct committed aside = *before;
    struct partition_image row;

    /* What a node sets aside of a tiered partition is only its local part. */
    if (part->late_id == 0 || !before->whole || cluster_archive(cluster) != NULL) {
        return part->late_id != 0;
    }
    aside.hash = 0;
    if (peek_row(cluster, before->topic_id, before->index, &row)) {
        stored_strays_walk(cluster, part->late_id, peek_replica(cluster, row.leader, before->topic_id, before->index),
                           hash_batch, &aside);
    }
    if (aside.hash == before->hash) {
        sim_reached(part->scene->world, "late node keeps what the leader lacks");
    }
    return aside.hash == before->hash;
}

/* A backup may bring back a throttle that keeps the ISR below min.insync.replicas, where the high watermark stands
 * still. The leader must have the records all the same. */
static int64_t restored_end(const struct cluster *cluster, const struct topic_image *topic, int32_t index)
{
    const struct string minimum =
        image_config(peek_image(cluster), CONFIG_TOPIC, topic_image_name(topic), STRING("min.insync.replicas"));
    struct partition_image row;

    if (topic_image_partition(topic, index, &row) && row.isr_count < row.replica_count && minimum.size == 1 &&
        row.isr_count < minimum.data[0] - '0') {
        return partition_log_end_offset(peek_replica(cluster, row.leader, topic_image_id(topic), index)->log);
    }
    return peek_high_watermark(cluster, topic_image_id(topic), index);
}

static bool check_committed(const struct restore_part *part)
{
    const struct scene *scene = part->scene;
    const struct image *image = peek_image(scene->cluster);

    if (image == NULL || image_next_producer_id(image) < part->next_producer_id) {
        sim_fail(scene->world, "the restored controller is not active, or would hand out producer ids again");
    }
    for (unsigned i = 0; i < part->count && sim_failure(scene->world) == NULL; i++) {
        const struct committed *before = &part->partitions[i];
        const struct topic_image *topic = image_topic_by_id(image, before->topic_id);
        struct committed after = *before;
        struct partition_image row;

        /* Only the late node may have had a partition that was added after the backup. */
        if (topic == NULL || (part->late_id != 0 && !topic_image_partition(topic, before->index, &row))) {
            continue;
        }
        const bool led = measure(scene->cluster, &after) && after.leader_epoch > before->leader_epoch;
        const bool complete = led && restored_end(scene->cluster, topic, before->index) >= before->end &&
                              (!before->whole || after.hash == before->hash);

        if (!led || (!complete && !late_node_has(part, before))) {
            sim_fail(scene->world, "%.*s-%d had committed %" PRId64 " records before the restore, and has no leader of "
                                   "a later epoch with all of them",
                     STRING_ARGS(topic_image_name(topic)), before->index, before->end);
        }
        if (after.replica_count > before->replica_count) {
            sim_reached(scene->world, "restored partition has other replicas");
        }
    }
    return sim_failure(scene->world) == NULL;
}

static void restart_node(struct scene *scene, unsigned index)
{
    sim_process_crash(cluster_node(scene->cluster, index), SIM_KILL);
    sim_process_start(cluster_node(scene->cluster, index));
}

static void lose_controllers(struct restore_part *part, bool from_backup)
{
    struct scene *scene = part->scene;
    struct sim_process *first = cluster_controller(scene->cluster, 0);

    watch_stop(scene->watch);
    copies_stop(scene->copies);
    sim_reached(scene->world, from_backup ? "restored from a backup" : "recovered from one controller");
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        sim_process_crash(cluster_controller(scene->cluster, i), SIM_POWER_CUT);
    }
    if (from_backup) {
        sim_disk_replace(first);
    }
    if (part->late_id != 0) {
        sim_process_crash(cluster_node(scene->cluster, (unsigned)(part->late_id - CLUSTER_NODE_ID_FIRST)), SIM_KILL);
    }
    cluster_restore_at_start(scene->cluster, 0, from_backup ? bytes_of(part->backup, part->backup_size) : BYTES_NULL);
    sim_process_start(first);
}

static bool has_active_controller(void *cluster)
{
    return peek_image(cluster) != NULL;
}

static bool old_controllers_are_ignored(struct scene *scene)
{
    for (unsigned i = 1; i < scene->shape.controllers; i++) {
        sim_process_start(cluster_controller(scene->cluster, i));
    }
    sim_run_for(scene->world, SETTLE_NS);
    restart_node(scene, 0);
    if (!scene_wait(scene, cluster_ready, scene->cluster, "a node restarts beside the old controllers")) {
        return false;
    }
    if (image_restored_offset(cluster_node_running(scene->cluster, 0)->image) < 0) {
        sim_fail(scene->world, "a node follows the controllers that a restore has replaced");
    }
    return sim_failure(scene->world) == NULL;
}

/* If one replica is enough, the late node alone takes the last writes. */
static void leave_replicas_behind(const struct restore_part *part)
{
    const struct scene *scene = part->scene;
    const unsigned drawn = (unsigned)prng_below(sim_prng(scene->world), scene->shape.nodes);
    const bool alone = part->late_id != 0 && scene->replicas_min == 1;

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        if (alone ? CLUSTER_NODE_ID_FIRST + (int32_t)i != part->late_id : i == drawn) {
            sim_process_crash(cluster_node(scene->cluster, i), SIM_KILL);
        }
    }
}

static bool restore_end(struct scene *scene, void *state)
{
    struct restore_part *part = state;
    struct prng *prng = sim_prng(scene->world);
    const bool from_backup = part->backup_size > 0 && prng_below(prng, 4) != 0;

    if (from_backup && prng_below(prng, 2) == 0) {
        omit_a_node(part);
    }
    leave_replicas_behind(part);
    scene_write_again(scene);
    sim_run_for(scene->world, 2 * SETTLE_NS);
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_crash(scene->clients[i], SIM_KILL);
    }
    if (!scene_wait(scene, has_active_controller, scene->cluster, "a controller is active")) {
        return false;
    }
    list_committed(part, peek_image(scene->cluster));
    /* The restored metadata must have the node with the intact copy. */
    const bool damaged = scene_state(scene, "damage") != NULL && part->late_id == 0 && damage_once(scene->damage);

    lose_controllers(part, from_backup);
    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sim_run_for(scene->world, sim_between(scene->world, 0, SETTLE_NS));
        if (CLUSTER_NODE_ID_FIRST + (int32_t)i != part->late_id) {
            restart_node(scene, i);
        }
    }
    if (part->late_id != 0) {
        sim_run_for(scene->world, sim_between(scene->world, 0, 2 * SETTLE_NS));
        restart_node(scene, (unsigned)(part->late_id - CLUSTER_NODE_ID_FIRST));
    }
    if (!scene_wait(scene, restore_is_done, scene->cluster, "every restored partition has a leader") ||
        !operator_accepts_gaps(scene, &scene->ledger)) {
        return false;
    }
    sim_run_for(scene->world, 2 * SETTLE_NS);
    /* A replica under repair is outside the ISR, so a throttle from the backup applies to it. */
    if (damaged && admin_clean_up_again(scene) && damage_await_repairs(scene->damage)) {
        sim_reached(scene->world, "met: restore, damage");
    }
    return check_committed(part) && old_controllers_are_ignored(scene);
}

static bool restore_configure(struct scene *scene, void *state)
{
    ((struct restore_part *)state)->scene = scene;
    return scene_state(scene, "lost_metadata") == NULL;
}

static void restore_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    (void)faults;
    sim_at(scene->world, prng_below(sim_prng(scene->world), BACKUP_MOST_NS), take_backup, state);
}

const struct scene_part part_restore = {.name = "restore",
                                        .percent = 6,
                                        .size = sizeof(struct restore_part),
                                        .configure = restore_configure,
                                        .storm = restore_storm,
                                        .end = restore_end};
