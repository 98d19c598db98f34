/* Part `old_checkpoint`: nodes write their checkpoints as rarely as by default, and lose power briefly. So a replica
 * that stays in sync recovers a log that retention has moved far beyond what its checkpoints say. */
#include "tests/sim/scene.h"

#define FIRST_CUT_NS (4 * NS_PER_SECOND)
#define GAP_LEAST_NS (2 * NS_PER_SECOND)
#define GAP_MOST_NS (6 * NS_PER_SECOND)

struct old_checkpoint {
    struct scene *scene;
    bool resting;
};

static bool old_checkpoint_configure(struct scene *scene, void *state)
{
    struct old_checkpoint *part = state;

    if (scene->replicas < 2) {
        return false;
    }
    part->scene = scene;
    scene_set(&scene->node_settings, "log.flush.offset.checkpoint.interval.ms=60000");
    return true;
}

static void old_checkpoint_cut(void *context)
{
    const struct old_checkpoint *part = context;
    struct scene *scene = part->scene;
    const unsigned node = (unsigned)prng_below(sim_prng(scene->world), cluster_node_count(scene->cluster));

    if (!part->resting) {
        (void)nemesis_hold(scene->nemesis, cluster_node(scene->cluster, node), NEMESIS_POWER_CUT, 0);
        sim_at(scene->world, sim_between(scene->world, GAP_LEAST_NS, GAP_MOST_NS), old_checkpoint_cut, context);
    }
}

static void old_checkpoint_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    /* Nothing is committed, and so nothing expires, while a dead replica is in sync. */
    faults->duration_most_ns = NS_PER_SECOND;
    sim_at(scene->world, FIRST_CUT_NS, old_checkpoint_cut, state);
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
                                               .configure = old_checkpoint_configure,
                                               .storm = old_checkpoint_storm,
                                               .rest = old_checkpoint_rest};
