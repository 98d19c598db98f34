/* Part `controller_disk`: controllers get empty disks, one after the other, as in docs/controllers.md: the next
 * one only when the others are ready. No metadata is lost (watch.h), and in the calm spell all of them catch up. */
#include "controller/controller.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/process.h"

#define GAP_MOST_NS (8 * NS_PER_SECOND)
#define PROBE_NS (200 * NS_PER_MS)

SITUATIONS("controller's disk replaced", "second controller's disk replaced");

struct controller_disk_part {
    struct scene *scene;
    bool resting;
    int last; /* the index of the controller that got the last empty disk; -1: none did */
};

/* The readiness probe. */
struct probe {
    const struct controller *controller;
    bool ready;
};

static void probe_run(void *context)
{
    struct probe *probe = context;
    struct quorum_status status;

    controller_quorum_status(probe->controller, &status);
    probe->ready = status.leader_id >= 0 && status.caught_up;
}

static bool all_are_ready(const struct scene *scene)
{
    struct probe probe = {.ready = true};

    for (unsigned i = 0; i < scene->shape.controllers && probe.ready; i++) {
        struct sim_process *process = cluster_controller(scene->cluster, i);

        probe = (struct probe){.controller = cluster_controller_running(scene->cluster, i)};
        if (probe.controller != NULL && process->state == PROCESS_RUNNING && !process->paused) {
            sim_process_run(process, 0, probe_run, &probe);
        }
    }
    return probe.ready;
}

static void controller_disk_replace(void *context)
{
    struct controller_disk_part *part = context;
    struct scene *scene = part->scene;
    const unsigned index = (unsigned)prng_below(sim_prng(scene->world), scene->shape.controllers);
    struct sim_process *process = cluster_controller(scene->cluster, index);

    if (part->resting) {
        return;
    }
    if (all_are_ready(scene)) {
        sim_reached(scene->world, part->last >= 0 && part->last != (int)index ? "second controller's disk replaced"
                                                                              : "controller's disk replaced");
        part->last = (int)index;
        watch_disk_replaced(scene->watch, index);
        sim_process_crash(process, SIM_POWER_CUT); /* the nemesis starts it again */
        sim_say(scene->world, "%s gets another disk", sim_process_name(process));
        sim_disk_replace(process);
    }
    sim_at(scene->world, prng_below(sim_prng(scene->world), GAP_MOST_NS), controller_disk_replace, part);
}

static void controller_disk_shape(struct scene *scene, void *state)
{
    (void)state;
    scene->shape.controllers = prng_below(sim_prng(scene->world), 5) == 0 ? CLUSTER_CONTROLLERS_MAX : 3;
}

static void controller_disk_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct controller_disk_part *part = state;

    (void)faults;
    /* A disk that rots is already the one that may be lost. */
    *part = (struct controller_disk_part){.scene = scene, .resting = scene->ledger.rot, .last = -1};
    sim_at(scene->world, prng_below(sim_prng(scene->world), GAP_MOST_NS), controller_disk_replace, part);
}

static void controller_disk_rest(struct scene *scene, void *state)
{
    struct controller_disk_part *part = state;

    (void)scene;
    part->resting = true;
}

static bool controller_disk_recover(struct scene *scene, void *state)
{
    (void)state;
    for (uint64_t waited_ns = 0; !all_are_ready(scene) && sim_failure(scene->world) == NULL; waited_ns += PROBE_NS) {
        if (waited_ns > SCENE_PATIENCE_NS) {
            sim_fail(scene->world, "a controller does not become ready in the calm spell");
        }
        sim_run_for(scene->world, PROBE_NS);
    }
    return sim_failure(scene->world) == NULL;
}

const struct scene_part part_controller_disk = {.name = "controller_disk",
                                                .percent = 12,
                                                .size = sizeof(struct controller_disk_part),
                                                .shape = controller_disk_shape,
                                                .storm = controller_disk_storm,
                                                .rest = controller_disk_rest,
                                                .recover = controller_disk_recover};
