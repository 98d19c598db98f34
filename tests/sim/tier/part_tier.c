/* Part `tier`: the servers have an object store with faults (bucket.h), and the topics of the other clients are tiered
 * (curator.h), with little local retention. So the ledger, the transactions and the queues check old records that have
 * left the disks, while archive.h checks what is uploaded and deleted. Only workload `tier` has this part. */
#include "common/base/endian.h"
#include "common/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/endings.h"
#include "tests/sim/transactions/transfers.h"

#include <inttypes.h>

#define CUT_OFF_FIRST_NS (3 * NS_PER_SECOND)
#define CUT_OFF_NS (11 * NS_PER_SECOND)
#define STALE_FIRST_MOST_NS (6 * NS_PER_SECOND)
#define STALE_NS (18 * NS_PER_SECOND) /* twice the session timeout */
#define RETENTION_MS "2500"

/* All but the first line are counted by part `queues` and by the seeds with a mirror. */
WORKLOAD_SITUATIONS("tier", "tier: leader cut off", "tier: restored transactions mirrored",
                    "queue: delivered from the store", "met: transactions, tiering", "met: ACLs, tiering",
                    "met: quotas, tiering", "met: moves, tiering", "met: full disk, tiering",
                    "met: mirroring, tiering", "tier: reversal discards uploaded records");

static bool tier_configure(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    bucket_configure(&part->bucket, scene);
    scene_set(&scene->node_settings, "log.roll.ms=700");
    scene_set(&scene->node_settings, "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector");
    if (prng_below(sim_prng(scene->world), 4) == 0) {
        scene_set(&scene->node_settings, "log.remote.backup.enable=true");
    }
    /* Only nodes that watch their disks give up removed records. They also keep leaders off a disk that was full, which
     * the administrator does not expect. */
    scene->shape.watch_loop |= part->bucket.backup_interval_ms % 2 == 0 && scene_state(scene, "admin") == NULL;
    scene->ledger.tiered = true;
    scene->ledger.churn_trims = true;
    return true;
}

static bool plan_retention(void *context, struct admin_order *order)
{
    const struct tier_part *part = context;
    const struct image *image = peek_image(part->bucket.scene->cluster);

    order->kind = ADMIN_SET;
    order->setting = (struct admin_setting){CONFIG_TOPIC, "trim", "retention.ms", RETENTION_MS};
    return !part->historian.resting && image != NULL && tier_is_enabled(image, STRING("trim")) &&
           !string_is(image_config(image, CONFIG_TOPIC, STRING("trim"), STRING("retention.ms")), RETENTION_MS);
}

static void retention_set(void *context, const struct admin_order *order)
{
    sim_say(((const struct tier_part *)context)->bucket.scene->world, "retention.ms of trim: error %d", order->error);
}

static void tier_open(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    bucket_open(&part->bucket, &scene->ledger);
    curator_add(&part->curator, scene);
    historian_add(&part->historian, scene, part->bucket.archive);
    if (prng_below(sim_prng(scene->world), 3) == 0) {
        admin_init(&part->admin, scene, &(struct admin_planner){plan_retention, retention_set, part}, NS_PER_SECOND);
        scene_add_client(scene, "retainer", 1, &part->admin.program);
    }
}

/* The node is deposed without knowing it, and still reaches the store, as its successors do. */
static void leader_cut_off(void *context)
{
    struct scene *scene = context;
    const struct ledger_topic *topic = ledger_find_name(&scene->ledger, CURATOR_TOPIC);
    struct partition_image row;

    if (topic != NULL && peek_row(scene->cluster, topic->id, 0, &row) && row.leader >= 0 &&
        nemesis_hold(scene->nemesis, cluster_node(scene->cluster, (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST)),
                     NEMESIS_CUT_OFF, CUT_OFF_NS)) {
        sim_reached(scene->world, "tier: leader cut off");
    }
}

static void stale_node_block(const struct tier_part *part, bool blocked)
{
    const struct cluster *cluster = part->bucket.scene->cluster;

    for (unsigned i = 0; part->historian.stale_node != 0 && i < cluster_controller_count(cluster); i++) {
        sim_partition(cluster_node(cluster, (unsigned)(part->historian.stale_node - CLUSTER_NODE_ID_FIRST)),
                      cluster_controller(cluster, i), blocked);
    }
}

static void staleness_end(struct tier_part *part)
{
    stale_node_block(part, false);
    part->historian.stale_node = 0;
}

/* A node gets no metadata. As a follower it still deletes what its leader has uploaded; as a leader it is deposed. */
static void staleness_begin(void *context)
{
    struct tier_part *part = context;
    const struct scene *scene = part->bucket.scene;

    part->historian.stale_node =
        CLUSTER_NODE_ID_FIRST + (int32_t)prng_below(sim_prng(scene->world), scene->shape.nodes);
    sim_say(scene->world, "the metadata of node %d is delayed", part->historian.stale_node);
    stale_node_block(part, true);
}

static void tier_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct prng *prng = sim_prng(scene->world);

    (void)faults;
    if (scene->replicas > scene->replicas_min && prng_below(prng, 3) == 0) {
        sim_at(scene->world, CUT_OFF_FIRST_NS + prng_below(prng, CUT_OFF_FIRST_NS), leader_cut_off, scene);
    }
    if (scene->replicas > 1 && prng_below(prng, 4) == 0) {
        sim_at(scene->world, prng_below(prng, STALE_FIRST_MOST_NS), staleness_begin, state);
    }
    bucket_storm(&((struct tier_part *)state)->bucket, true);
}

static void tier_rest(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    (void)scene;
    staleness_end(part);
    bucket_rest(&part->bucket);
    part->curator.task = CURATOR_RESTS;
    part->historian.resting = true;
}

static bool curated_topic_is_tiered(void *cluster)
{
    const struct image *image = peek_image(cluster);

    return image != NULL && tier_is_enabled(image, STRING(CURATOR_TOPIC));
}

static bool tier_audit(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    return scene_wait(scene, curated_topic_is_tiered, scene->cluster, "tiering is turned on") &&
           ownership_is_undisturbed(scene) && bucket_settles(&part->bucket) && historian_sweep(&part->historian);
}

static void check_outcome(void *context, const struct record *record, bool committed)
{
    const struct transfers *transfers = context;
    const uint64_t number = load_u64(record->value.data);
    const struct transfer *transfer = &transfers->rows[number];

    if (committed ? transfer->end == TRANSFER_ABORTED : transfer->end == TRANSFER_COMMITTED || transfer->seen != 0) {
        transfers_fail(transfers, "a mirror has transfer %" PRIu64 " as %s, and clients were told otherwise", number,
                       committed ? "committed" : "aborted");
    }
    sim_reached(transfers->ledger->world, "tier: restored transactions mirrored");
}

/* Transactions run until the disks are lost, so the restored leaders may have to write markers. */
static bool tier_restore_and_mirror(struct scene *scene, struct tier_part *part)
{
    const struct image *image = peek_image(scene->cluster);

    part->mirror.world = scene->world;
    part->mirror.source = scene->cluster;
    part->mirror.topic = TRANSFERS_TOPIC;
    part->mirror.visit = check_outcome;
    if (image != NULL && tier_is_enabled(image, STRING(TRANSFERS_TOPIC))) {
        part->mirror.context = transfers_resume(scene);
    }
    return ending_lose_all_disks(scene, part) && (part->mirror.context == NULL || late_mirror_read(&part->mirror));
}

/* In the storm, few uploads and reads succeed while the metadata is delayed. */
static bool tier_read_stale(struct scene *scene, struct tier_part *part)
{
    struct sim_process *node =
        cluster_node(scene->cluster, (unsigned)prng_below(sim_prng(scene->world), scene->shape.nodes));

    scene_write_again(scene);
    part->historian.resting = false;
    part->historian.log_index = 0;
    staleness_begin(part);
    sim_run_for(scene->world, STALE_NS / 3);
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_crash(scene->clients[i], SIM_KILL);
    }
    sim_process_start(part->historian.caller.process);
    sim_process_crash(node, SIM_KILL); /* for elections */
    sim_process_start(node);
    sim_run_for(scene->world, 2 * STALE_NS / 3);
    staleness_end(part);
    return scene_wait(scene, cluster_ready, scene->cluster, "the delayed node is ready") &&
           historian_sweep(&part->historian);
}

static bool tier_end(struct scene *scene, void *state)
{
    if (scene_is_restored(scene)) {
        return ending_after_restore(scene, state);
    }
    switch (prng_below(sim_prng(scene->world), 11)) {
    case 0:
        return ending_undelete(scene, state);
    case 1:
        return tier_restore_and_mirror(scene, state);
    case 2:
        return ending_retry_lossy(scene, state) && ending_undelete_copied(scene, state);
    case 3:
        return scene->replicas == 1 || tier_read_stale(scene, state);
    case 4:
        return ending_twin(scene, state);
    case 5:
        return ending_repair(scene, state);
    case 6:
        return ending_routine(scene, state);
    case 7:
        return ending_retry_lossy(scene, state);
    default:
        return ending_undo(scene, state);
    }
}

static void tier_close(void *state)
{
    late_mirror_deinit(&((struct tier_part *)state)->mirror);
    twin_destroy(&((struct tier_part *)state)->twin);
    bucket_close(&((struct tier_part *)state)->bucket);
}

const struct scene_part part_tier = {.name = "tier",
                                     .percent = 0,
                                     .size = sizeof(struct tier_part),
                                     .configure = tier_configure,
                                     .open = tier_open,
                                     .storm = tier_storm,
                                     .rest = tier_rest,
                                     .audit = tier_audit,
                                     .end = tier_end,
                                     .close = tier_close};
