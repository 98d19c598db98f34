/* Part `damage`, in all workloads with replicas: see damage.h. */
#include "tests/sim/damage/damage.h"
#include "tests/sim/situations.h"

WORKLOAD_SITUATIONS("tier", "damage: tiered topic", "damaged: .producers");

static bool part_configure(struct scene *scene, void *state)
{
    (void)state;
    return scene->replicas > 1;
}

static void part_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    (void)state;
    damage_storm(scene->damage, faults);
}

static void part_rest(struct scene *scene, void *state)
{
    (void)state;
    damage_rest(scene->damage);
}

const struct scene_part part_damage = {.name = "damage",
                                       .percent = 40,
                                       .everywhere = true,
                                       .configure = part_configure,
                                       .storm = part_storm,
                                       .rest = part_rest};
