/* Part `old_checkpoint`: nodes write their checkpoints as rarely as by default, and lose power briefly. So a replica
 * recovers a log that retention or DeleteRecords has moved far beyond what its checkpoints say. It must not discard
 * that log while it may still be elected (copies.h).
 *
 * A node that registers again leaves the ISR, and stays eligible for long only below the minimum ISR size. So the
 * minimum is two, and all followers of a partition lose power together, once they have trimmed their logs. */
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

#define TOPIC "trim"
#define LOOK_NS (200 * NS_PER_MS)
#define GAP_LEAST_NS (2 * NS_PER_SECOND)
#define GAP_MOST_NS (6 * NS_PER_SECOND)
#define LEADER_TOO_ONE_IN 4

SITUATIONS("power cut behind an old checkpoint", "trimmed follower eligible after a power cut");

struct old_checkpoint {
    struct scene *scene;
    bool resting;
    uint64_t next_cut_ns;
    int32_t cut; /* the partition whose followers lost power last; -1: none, or one has become eligible since */
};

static void old_checkpoint_shape(struct scene *scene, void *state)
{
    (void)state;
    if (scene->replicas > 2) {
        scene->replicas_min = 2;
    }
}

static bool old_checkpoint_configure(struct scene *scene, void *state)
{
    if (scene->replicas < 2) {
        return false;
    }
    *(struct old_checkpoint *)state = (struct old_checkpoint){.scene = scene, .cut = -1};
    scene_set(&scene->node_settings, "log.flush.offset.checkpoint.interval.ms=60000");
    return true;
}

static bool isr_has_trimmed(const struct scene *scene, struct uuid topic_id, int32_t partition,
                            const struct partition_image *row)
{
    bool trimmed = row->isr_count > 1;

    for (int16_t i = 0; trimmed && i < row->isr_count; i++) {
        const struct partition *replica = peek_replica(scene->cluster, row->isr[i], topic_id, partition);

        trimmed = replica != NULL && partition_log_start_offset(replica->log) > 0;
    }
    return trimmed;
}

/* False if no node could lose power now. */
static bool old_checkpoint_cut(struct scene *scene, const struct partition_image *row)
{
    const bool leader_too = prng_below(sim_prng(scene->world), LEADER_TOO_ONE_IN) == 0;
    bool cut = false;

    for (int16_t i = 0; i < row->isr_count; i++) {
        const struct sim_process *node = cluster_node(scene->cluster, (unsigned)(row->isr[i] - CLUSTER_NODE_ID_FIRST));

        if (leader_too || row->isr[i] != row->leader) {
            cut |= nemesis_hold(scene->nemesis, node, NEMESIS_POWER_CUT, 0);
        }
    }
    return cut;
}

static void old_checkpoint_look(void *context)
{
    struct old_checkpoint *part = context;
    struct scene *scene = part->scene;
    const struct ledger_topic *topic = ledger_find_name(&scene->ledger, TOPIC);
    const uint64_t now_ns = sim_now_ns(scene->world);
    struct partition_image row;

    if (part->resting) {
        return;
    }
    for (int32_t i = 0; topic != NULL && peek_row(scene->cluster, topic->id, i, &row); i++) {
        if (i == part->cut && row.leader >= 0 && row.elr_count > 0) {
            sim_reached(scene->world, "trimmed follower eligible after a power cut");
            part->cut = -1;
        }
        if (now_ns >= part->next_cut_ns && isr_has_trimmed(scene, topic->id, i, &row) &&
            old_checkpoint_cut(scene, &row)) {
            sim_reached(scene->world, "power cut behind an old checkpoint");
            part->next_cut_ns = now_ns + sim_between(scene->world, GAP_LEAST_NS, GAP_MOST_NS);
            part->cut = i;
        }
    }
    sim_at(scene->world, LOOK_NS, old_checkpoint_look, part);
}

static void old_checkpoint_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    /* Nothing is committed, and so nothing expires, while a dead replica is in sync. */
    faults->duration_most_ns = NS_PER_SECOND;
    faults->gap_most_ns *= 2;
    faults->may[NEMESIS_POWER_CUT] = true;
    sim_at(scene->world, LOOK_NS, old_checkpoint_look, state);
}

static void old_checkpoint_rest(struct scene *scene, void *state)
{
    struct old_checkpoint *part = state;

    (void)scene;
    part->resting = true;
}

const struct scene_part part_old_checkpoint = {.name = "old_checkpoint",
                                               .percent = 15,
                                               .size = sizeof(struct old_checkpoint),
                                               .shape = old_checkpoint_shape,
                                               .configure = old_checkpoint_configure,
                                               .storm = old_checkpoint_storm,
                                               .rest = old_checkpoint_rest};
