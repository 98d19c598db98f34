/* The migration of old metadata, while controllers are killed or lose their power at random moments.
 *
 *     M1 no controller ever has a part of the migration without the rest
 *     M2 in the end the levels are raised, and the cluster has all acknowledged records */
#include "common/metadata/features.h"
#include "common/mirror/mirror.h"
#include "controller/controller.h"
#include "controller/machine/machine.h"
#include "controller/state/feature_table.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"

#include <stdlib.h>

#define CONTROLLERS 3
#define SEEDS 40
#define CRASHES 4
#define STEP_NS UINT64_C(50000)
#define RECORDS 5
#define SETTLE_NS (15 * NS_PER_SECOND)

static struct rig rig;
static int64_t old_producer_id; /* the next one, when the cluster had the old levels; 0: it has not had them yet */
static unsigned interruptions;  /* while the migration was proposed and not yet committed */

static bool has_old_levels(const struct image *image)
{
    return image_feature(image, STRING(FEATURE_METADATA_VERSION)) == METADATA_VERSION_MIN;
}

static void check_controllers(void *context UNUSED, const struct sim_process *process UNUSED)
{
    for (unsigned i = 0; i < CONTROLLERS; i++) {
        const struct controller *controller = cluster_controller_running(rig.scene.cluster, i);
        const struct image *image = controller != NULL ? controller_image(controller) : NULL;

        if (image == NULL || image_feature_count(image) == 0) {
            continue;
        }
        const bool old = has_old_levels(image);
        const bool migrated = mirror_low_producer_ids_end(image) > 0;

        old_producer_id = old ? image_next_producer_id(image) : old_producer_id;
        if (old != (image_feature(image, STRING(FEATURE_STORE)) == 0) || (old && migrated) ||
            (migrated && image_next_producer_id(image) < old_producer_id + PRODUCER_ID_JUMP_UNIT)) {
            sim_fail(rig.scene.world, "controller %u has a part of the migration", i);
        }
    }
}

static void ignore_result(struct machine_write *write UNUSED, enum status status UNUSED)
{
}

/* No request can do this, so the records are proposed directly. Like an old release, this process migrates nothing. */
static void lower_levels(void *controller)
{
    static struct machine_write write;
    struct machine *machine = controller_machine(controller);
    struct record_list records;
    struct decision decision;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    feature_table_finalize(&decision, FEATURE_METADATA_VERSION, METADATA_VERSION_MIN);
    feature_table_finalize(&decision, FEATURE_STORE, 0);
    machine->upkeep.writing = true;
    write = (struct machine_write){.done = ignore_result};
    machine_propose(machine, &decision, &write);
    arena_deinit(&arena);
}

static unsigned await_active_controller(void)
{
    for (unsigned step = 0;; step++) {
        const struct controller *controller = cluster_controller_running(rig.scene.cluster, step % CONTROLLERS);

        if (controller != NULL && controller_is_active(controller)) {
            return step % CONTROLLERS;
        }
        assert_true(step < SETTLE_NS / STEP_NS);
        sim_run_for(rig.scene.world, STEP_NS);
    }
}

/* Crashes the next active controller, and perhaps all others, up to 30 ms after its election. */
static void interrupt(void)
{
    struct prng *prng = sim_prng(rig.scene.world);
    const unsigned active = await_active_controller();
    const bool all = prng_below(prng, 2) == 0;

    sim_run_for(rig.scene.world, prng_below(prng, UINT64_C(1) << (16 + prng_below(prng, 10))));
    const struct machine *machine = controller_machine(cluster_controller_running(rig.scene.cluster, active));

    interruptions += has_old_levels(machine->image) && !has_old_levels(machine_newest(machine));
    for (unsigned i = 0; i < CONTROLLERS; i++) {
        if (all || i == active) {
            sim_process_crash(cluster_controller(rig.scene.cluster, i), prng_below(prng, 2) ? SIM_KILL : SIM_POWER_CUT);
            sim_process_start(cluster_controller(rig.scene.cluster, i));
        }
    }
}

static void run_seed(uint64_t seed)
{
    struct create_topics_request_topics topic = {
        .name = STRING("orders"), .num_partitions = 1, .replication_factor = 3};

    old_producer_id = 0;
    rig = (struct rig){.topic = topic.name, .program = {.start = rig_start, .context = &rig}};
    rig.scene.world = sim_world_create(&(struct sim_options){.seed = seed, .narrate = getenv("SIM_NARRATE") != NULL});
    rig.scene.shape = (struct cluster_options){.controllers = CONTROLLERS, .nodes = 3, .loops = 1};
    rig.scene.cluster = cluster_create(rig.scene.world, &rig.scene.shape);
    rig.scene.hosts[0] = sim_process_name(cluster_node(rig.scene.cluster, 0));
    cluster_start(rig.scene.cluster);
    sim_run_for(rig.scene.world, SETTLE_NS);
    rig.process = test_process(rig.scene.world, "client", 1, &rig.program);
    ask(&rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7,
        &(struct create_topics_request){.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS},
        create_topics_error);
    produce(&rig, 0, RECORDS, 0);
    sim_observer_add(rig.scene.world, check_controllers, NULL);
    const unsigned active = await_active_controller();

    sim_process_run(cluster_controller(rig.scene.cluster, active), 0, lower_levels,
                    cluster_controller_running(rig.scene.cluster, active));
    sim_run_for(rig.scene.world, NS_PER_SECOND);
    for (int i = 0; i < CRASHES; i++) {
        interrupt();
    }
    sim_run_for(rig.scene.world, SETTLE_NS);
    produce(&rig, 0, RECORDS, 0);
    const struct image *image = peek_image(rig.scene.cluster);

    assert_false(has_old_levels(image));
    assert_true(old_producer_id > 0 && mirror_low_producer_ids_end(image) > 0);
    assert_int_equal(peek_high_watermark(rig.scene.cluster, topic_image_id(image_topic_by_name(image, topic.name)), 0),
                     2 * RECORDS);
    assert_string_equal(sim_failure(rig.scene.world) != NULL ? sim_failure(rig.scene.world) : "", "");
    sim_world_destroy(rig.scene.world);
    cluster_destroy(rig.scene.cluster);
}

static void an_interrupted_migration_is_done_wholly_or_again(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_seed(seed);
    }
    assert_true(interruptions > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_interrupted_migration_is_done_wholly_or_again)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
