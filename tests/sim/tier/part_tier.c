/* Part `tier`: the servers have an object store with faults (bucket.h), and the topics of the other clients are tiered
 * (curator.h), with little local retention. So the ledger, the transactions and the queues check old records that have
 * left the disks, while archive.h checks what is uploaded and deleted. Only workload `tier` has this part. */
#include "common/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/endings.h"

#define CUT_OFF_FIRST_NS (3 * NS_PER_SECOND)
#define CUT_OFF_NS (11 * NS_PER_SECOND)

/* All but the first are counted by part `queues` and by the seeds with a mirror. */
WORKLOAD_SITUATIONS("tier", "tier: leader cut off",
                    "queue: delivered from the store", "met: transactions, tiering", "met: ACLs, tiering",
                    "met: quotas, tiering", "met: moves, tiering", "met: full disk, tiering",
                    "met: mirroring, tiering", "tier: reversal refused for uploaded records");

static bool tier_configure(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    bucket_configure(&part->bucket, scene);
    scene_set(&scene->node_settings, "log.roll.ms=700");
    scene->ledger.tiered = true;
    scene->ledger.churn_trims = true;
    return true;
}

static void tier_open(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    bucket_open(&part->bucket, &scene->ledger);
    curator_add(&part->curator, scene);
    historian_add(&part->historian, scene, part->bucket.archive);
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

static void tier_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct prng *prng = sim_prng(scene->world);

    (void)faults;
    if (scene->replicas > scene->replicas_min && prng_below(prng, 3) == 0) {
        sim_at(scene->world, CUT_OFF_FIRST_NS + prng_below(prng, CUT_OFF_FIRST_NS), leader_cut_off, scene);
    }
    bucket_storm(&((struct tier_part *)state)->bucket, true);
}

static void tier_rest(struct scene *scene, void *state)
{
    struct tier_part *part = state;

    (void)scene;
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
           bucket_settles(&part->bucket) && historian_sweep(&part->historian);
}

static bool tier_end(struct scene *scene, void *state)
{
    if (scene_is_restored(scene)) {
        return ending_after_restore(scene, state);
    }
    switch (prng_below(sim_prng(scene->world), 5)) {
    case 0:
        return ending_undelete(scene, state);
    case 1:
        return ending_lose_all_disks(scene, state);
    case 2:
        return ending_retry_lossy(scene, state) && ending_undelete_copied(scene, state);
    default:
        return ending_retry_lossy(scene, state);
    }
}

static void tier_close(void *state)
{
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
