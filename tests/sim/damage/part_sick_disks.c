/* Disks that are full, hang or are slow while their servers keep running.
 *
 * Part `sick_disks` makes disks of nodes and controllers hang or crawl during the storm, beside any other parts and
 * under the ledger's promises. Afterwards no directory may stay impaired.
 *
 * Part `hand_over` adds trials in the calm spell, while a producer writes to every partition (promise 6):
 *
 *     H1 the replicas of one sick disk lead nothing and are in no ISR after 5 s (full), 15 s (hung) or 40 s (slow),
 *        also if the active controller's disk has the same trouble; the metadata names the trouble
 *     H2 they stay out while the trouble lasts, despite preferred elections, and writes commit without them
 *     H3 they return by themselves
 *     H4 a single stall, slow disks everywhere and a sick controller change no leader and no ISR
 *     H5 with all disks full, every partition keeps a leader and the elections end */
#include "common/base/ids.h"
#include "common/metadata/directory_states.h"
#include "controller/controller.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/bulk_producer.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

SITUATIONS("log_directory_impaired", "impaired_replicas_resigned", "log_directory_recovered", "node_blocked",
           "full disk handed over", "hung disk handed over", "slow disk handed over",
           "disks ailing without an election", "leaders settled on full disks");

#define SECONDS(count) ((uint64_t)(count) * NS_PER_SECOND)
#define SLOW_SYNC_NS SECONDS(2)
#define OBSERVE_NS SECONDS(6)
/* A node catches up, and a directory that has relapsed twice is held for 90 s. */
#define RETURN_NS SECONDS(150)

struct seen_partition {
    int32_t leader_epoch;
    int32_t partition_epoch;
    int64_t end; /* of the leader's log */
};

struct sick_disks {
    struct scene *scene;
    uint64_t sick_until_ns; /* the end of the last sickness */
    struct bulk_producer producer;
    int32_t victim_id;
    struct seen_partition seen[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX];
};

/* One partition of the ledger. */
struct visit {
    const struct sick_disks *part;
    struct partition_image row;
    const struct partition *leader; /* NULL: none is online */
    struct seen_partition *seen;
};

static bool draw(const struct sick_disks *part, uint64_t one_in)
{
    return prng_below(sim_prng(part->scene->world), one_in) == 0;
}

static unsigned draw_node(const struct sick_disks *part)
{
    return (unsigned)prng_below(sim_prng(part->scene->world), part->scene->shape.nodes);
}

static void sicken(struct sick_disks *part, struct sim_process *server, enum directory_state trouble, uint64_t for_ns)
{
    const uint64_t until_ns = sim_now_ns(part->scene->world) + for_ns;

    sim_say(part->scene->world, "the disk of %s is %s", sim_process_name(server), directory_state_name(trouble));
    if (trouble == DIRECTORY_FULL) {
        sim_disk_faults_set(server, &(struct sim_disk_faults){.capacity = 1});
        return;
    }
    sim_disk_stall(server, (struct sim_disk_stall){.until_ns = until_ns,
                                                   .call_ns = trouble == DIRECTORY_HUNG ? for_ns : SLOW_SYNC_NS,
                                                   .writes = trouble == DIRECTORY_HUNG && draw(part, 2)});
    part->sick_until_ns = until_ns > part->sick_until_ns ? until_ns : part->sick_until_ns;
}

static void sicken_active_controller(struct sick_disks *part, enum directory_state trouble, uint64_t for_ns)
{
    const struct scene *scene = part->scene;

    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        const struct controller *controller = cluster_controller_running(scene->cluster, i);

        if (controller != NULL && controller_is_active(controller)) {
            sicken(part, cluster_controller(scene->cluster, i), trouble, for_ns);
        }
    }
}

static bool all_are_well(void *context)
{
    const struct sick_disks *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return sim_now_ns(part->scene->world) > part->sick_until_ns && image != NULL && image_impaired_count(image) == 0;
}

/* --- the storm --- */

static void sick_disks_shape(struct scene *scene, void *state)
{
    ((struct sick_disks *)state)->scene = scene;
    scene->shape.watch_loop = true;
}

static void sick_disks_strike(void *context)
{
    struct sick_disks *part = context;
    const enum directory_state trouble = draw(part, 4) ? DIRECTORY_SLOW : DIRECTORY_HUNG;
    const uint64_t for_ns = sim_between(part->scene->world, SECONDS(5), SECONDS(14));

    sicken(part, cluster_node(part->scene->cluster, draw_node(part)), trouble, for_ns);
    if (draw(part, 4)) {
        sicken_active_controller(part, trouble, for_ns);
    }
}

static void sick_disks_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    (void)faults;
    for (int strikes = draw(state, 4) ? 2 : 1; strikes > 0; strikes--) {
        sim_at(scene->world, sim_between(scene->world, 1, SECONDS(6)), sick_disks_strike, state);
    }
}

static bool sick_disks_recover(struct scene *scene, void *state)
{
    return scene_wait_within(scene, RETURN_NS, all_are_well, state, "no log directory stays impaired");
}

const struct scene_part part_sick_disks = {.name = "sick_disks",
                                           .percent = 20,
                                           .size = sizeof(struct sick_disks),
                                           .shape = sick_disks_shape,
                                           .storm = sick_disks_storm,
                                           .recover = sick_disks_recover};

/* --- the checks of the trials --- */

static void require(struct sick_disks *part, bool (*holds)(const struct visit *visit), const char *otherwise)
{
    const struct scene *scene = part->scene;

    for (int i = 0; i < scene->ledger.topic_count; i++) {
        const struct ledger_topic *topic = &scene->ledger.topics[i];
        struct visit visit = {.part = part};

        for (int32_t j = 0; j < LEDGER_PARTITIONS_MAX && peek_row(scene->cluster, topic->id, j, &visit.row); j++) {
            visit.leader = visit.row.leader >= 0 ? peek_replica(scene->cluster, visit.row.leader, topic->id, j) : NULL;
            visit.seen = &part->seen[i][j];
            if (!holds(&visit)) {
                sim_fail(scene->world, "%s-%d, led by %d, %s", topic->name, j, visit.row.leader, otherwise);
            }
        }
    }
}

static bool note_partition(const struct visit *visit)
{
    *visit->seen = (struct seen_partition){visit->row.leader_epoch, visit->row.partition_epoch,
                                           visit->leader != NULL ? partition_log_end_offset(visit->leader->log) : 0};
    return visit->row.leader >= 0;
}

static bool is_unchanged(const struct visit *visit)
{
    return visit->row.partition_epoch == visit->seen->partition_epoch;
}

static bool has_same_leader(const struct visit *visit)
{
    return visit->row.leader_epoch == visit->seen->leader_epoch;
}

static bool is_without_victim(const struct visit *visit)
{
    return !ids_have(visit->row.isr, visit->row.isr_count, visit->part->victim_id);
}

static bool has_committed(const struct visit *visit)
{
    return visit->leader != NULL && !partition_lacks_replicas(visit->leader) &&
           visit->leader->high_watermark >= visit->seen->end;
}

/* --- the trials --- */

static void trial_one_disk(struct sick_disks *part)
{
    static const struct {
        enum directory_state state;
        uint64_t bound_ns;
        const char *situation;
    } TROUBLES[] = {{DIRECTORY_FULL, SECONDS(5), "full disk handed over"},
                    {DIRECTORY_HUNG, SECONDS(15), "hung disk handed over"},
                    {DIRECTORY_SLOW, SECONDS(40), "slow disk handed over"}};
    struct sim_world *world = part->scene->world;
    const uint64_t kind = prng_below(sim_prng(world), ARRAY_COUNT(TROUBLES));
    const enum directory_state trouble = TROUBLES[kind].state;
    const uint64_t bound_ns = sim_bound_ns(world, TROUBLES[kind].bound_ns);
    const uint64_t observe_ns = sim_bound_ns(world, OBSERVE_NS);
    const unsigned victim = draw_node(part);

    part->victim_id = CLUSTER_NODE_ID_FIRST + (int32_t)victim;
    sicken(part, cluster_node(part->scene->cluster, victim), trouble, bound_ns + observe_ns);
    if (trouble != DIRECTORY_FULL && draw(part, 2)) {
        sicken_active_controller(part, trouble, bound_ns + observe_ns);
    }
    sim_run_for(world, bound_ns);
    const struct image *image = peek_image(part->scene->cluster);

    if (image == NULL || image_node_state(image, part->victim_id) != trouble) {
        sim_fail(world, "the disk of node %d is not recorded as %s", part->victim_id, directory_state_name(trouble));
    }
    require(part, note_partition, "has no leader beside a sick disk");
    for (uint64_t passed_ns = 0; passed_ns < observe_ns; passed_ns += 100 * NS_PER_MS) {
        require(part, is_without_victim, "has the sick disk in its ISR");
        sim_run_for(world, 100 * NS_PER_MS);
    }
    require(part, has_committed, "does not commit without the sick disk");
    sim_reached(world, TROUBLES[kind].situation);
}

static void trial_harmless(struct sick_disks *part)
{
    struct scene *scene = part->scene;

    require(part, note_partition, "has no leader");
    if (draw(part, 3)) {
        for (unsigned i = 0; i < scene->shape.nodes; i++) {
            part->sick_until_ns = sim_now_ns(scene->world) + SECONDS(30);
            sim_disk_stall(cluster_node(scene->cluster, i),
                           (struct sim_disk_stall){.until_ns = part->sick_until_ns, .call_ns = 300 * NS_PER_MS});
        }
    } else if (draw(part, 2)) {
        sicken(part, cluster_node(scene->cluster, draw_node(part)), DIRECTORY_HUNG, SECONDS(3));
    } else {
        sicken_active_controller(part, draw(part, 2) ? DIRECTORY_HUNG : DIRECTORY_SLOW, SECONDS(15));
    }
    sim_run_for(scene->world, part->sick_until_ns - sim_now_ns(scene->world) + OBSERVE_NS);
    require(part, is_unchanged, "has needlessly changed its leader or ISR");
    sim_reached(scene->world, "disks ailing without an election");
}

static void trial_all_full(struct sick_disks *part)
{
    struct scene *scene = part->scene;
    const uint64_t gap_ns = draw(part, 2) ? SECONDS(4) : 0;

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sicken(part, cluster_node(scene->cluster, i), DIRECTORY_FULL, 0);
        sim_run_for(scene->world, sim_between(scene->world, 0, gap_ns));
    }
    sim_run_for(scene->world, sim_bound_ns(scene->world, OBSERVE_NS));
    require(part, note_partition, "has no leader on full disks");
    sim_run_for(scene->world, OBSERVE_NS);
    require(part, has_same_leader, "keeps changing its leader on full disks");
    sim_reached(scene->world, "leaders settled on full disks");
}

static bool await_calm(struct sick_disks *part)
{
    struct scene *scene = part->scene;

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sim_disk_faults_set(cluster_node(scene->cluster, i), &(struct sim_disk_faults){0});
    }
    if (!sick_disks_recover(scene, part) ||
        !scene_wait(scene, copies_whole, scene->copies, "a disk that has recovered returns to every ISR")) {
        return false;
    }
    sim_run_for(scene->world, sim_bound_ns(scene->world, OBSERVE_NS)); /* for the preferred elections */
    return sim_failure(scene->world) == NULL;
}

static void hand_over_shape(struct scene *scene, void *state)
{
    sick_disks_shape(scene, state);
    scene->shape.controllers = 3;
    scene->shape.nodes = draw(state, 4) ? 4 : 3;
    scene->replicas = 3;
    scene->replicas_min = draw(state, 3) ? 1 : 2;
    scene->ledger.replicated = true;
}

static bool hand_over_configure(struct scene *scene, void *state)
{
    (void)state;
    scene_set(&scene->controller_settings, "leader.imbalance.check.interval.seconds=2");
    scene_set(&scene->node_settings, "broker.silence.timeout.ms=%d", sim_bound_ms(scene->world, 1000));
    scene_set(&scene->node_settings, "replica.lag.time.max.ms=30000");
    return true;
}

static bool hand_over_quiet(struct scene *scene, void *state)
{
    static void (*const TRIALS[])(struct sick_disks *part) = {trial_one_disk, trial_one_disk, trial_one_disk,
                                                              trial_harmless, trial_all_full};
    const struct bulk_producer_options options = {.ledger = &scene->ledger,
                                                  .hosts = scene->hosts,
                                                  .port = CLUSTER_NODE_PORT,
                                                  .acks = ACKS_ALL,
                                                  .pace_most_ns = NS_PER_SECOND};
    struct sick_disks *part = state;

    bulk_producer_init(&part->producer, &options);
    sim_process_start(sim_process_add(scene->world, "hand-over-producer", 1, &part->producer.program));
    if (!await_calm(part)) {
        return false;
    }
    TRIALS[prng_below(sim_prng(scene->world), ARRAY_COUNT(TRIALS))](part);
    part->producer.finishing = true;
    return await_calm(part) &&
           scene_wait(scene, bulk_producer_is_idle, &part->producer, "writes complete after a sick disk");
}

const struct scene_part part_hand_over = {.name = "hand_over",
                                          .percent = 6,
                                          .alone = true,
                                          .size = sizeof(struct sick_disks),
                                          .shape = hand_over_shape,
                                          .configure = hand_over_configure,
                                          .storm = sick_disks_storm,
                                          .recover = sick_disks_recover,
                                          .quiet = hand_over_quiet};
