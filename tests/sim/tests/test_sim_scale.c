/* Clusters with more nodes or partitions than the workloads have. With SIM_SCALE=full in the environment, the first
 * test has 300 nodes and takes 15 s. */
#include "common/base/threshold.h"
#include "common/metadata/move_marks.h"
#include "storage-node/replica/partition.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"

#include <stdlib.h>

#define RACKS 3
#define TOPIC STRING("wide")

/* A running cluster with one topic of three replicas. */
static struct rig *rig_create(struct cluster_options shape, int32_t partitions)
{
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));
    struct scene *scene = &rig->scene;
    struct create_topics_request_topics topic = {.name = TOPIC, .num_partitions = partitions, .replication_factor = 3};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    scene->world = sim_world_create(&(struct sim_options){.seed = 1});
    scene->shape = shape;
    scene->cluster = cluster_create(scene->world, &scene->shape);
    scene->hosts[0] = sim_process_name(cluster_node(scene->cluster, 0));
    cluster_start(scene->cluster);
    for (int seconds = 0; !cluster_is_ready(scene->cluster); seconds++) {
        assert_true(seconds < 30);
        sim_run_for(scene->world, NS_PER_SECOND);
    }
    rig->program = (struct sim_program){.start = rig_start, .context = rig};
    rig->process = test_process(scene->world, "client", 1, &rig->program);
    ask(rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request, create_topics_error);
    sim_run_for(scene->world, 2 * NS_PER_SECOND);
    return rig;
}

static void rig_destroy(struct rig *rig)
{
    assert_null(sim_failure(rig->scene.world));
    sim_world_destroy(rig->scene.world);
    cluster_destroy(rig->scene.cluster);
    memory_free(rig);
}

/* Returns the simulated milliseconds until `reached`, which is too slow to be asked after every event. */
static int ms_until(const struct rig *rig, bool (*reached)(const struct cluster *cluster), int limit_ms)
{
    int ms = 0;

    for (; !reached(rig->scene.cluster); ms += 50) {
        assert_true(ms < limit_ms);
        sim_run_for(rig->scene.world, 50 * NS_PER_MS);
    }
    return ms;
}

/* Whether each partition has a running leader that knows of its role, and has stopped waiting for the lost rack. */
static bool all_are_led(const struct cluster *cluster)
{
    const struct topic_image *topic = image_topic_by_name(peek_image(cluster), TOPIC);
    struct partition_image row;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        const struct partition *replica =
            row.leader >= 0 ? peek_replica(cluster, row.leader, topic_image_id(topic), i) : NULL;

        if (replica == NULL || !replica->role.leader || replica->role.isr_count != RACKS - 1) {
            return false;
        }
    }
    return true;
}

static void a_silent_rack_is_fenced_at_once(void **state)
{
    const char *scale = getenv("SIM_SCALE");
    const unsigned nodes = scale != NULL && strcmp(scale, "full") == 0 ? 300 : 105;
    const struct cluster_options shape = {.controllers = 3, .nodes = nodes, .loops = 1, .shared_racks = RACKS};
    struct rig *rig = rig_create(shape, 3 * (int32_t)nodes);
    const struct cluster *cluster = rig->scene.cluster;

    (void)state;
    for (unsigned i = 0; i < cluster_node_count(cluster); i += RACKS) {
        sim_isolate(cluster_node(cluster, i), true);
        sim_process_crash(cluster_node(cluster, i), SIM_POWER_CUT);
    }
    /* The time of one round of probes. The sessions would end after 9 s. */
    print_message("every partition has a leader after %d ms\n", ms_until(rig, all_are_led, 3000));
    for (unsigned i = 0; i < cluster_node_count(cluster); i++) {
        assert_int_equal(image_broker_at(peek_image(cluster), i)->fenced, i % RACKS == 0);
    }
    rig_destroy(rig);
}

static bool healing_has_begun(const struct cluster *cluster)
{
    return move_mark_count(peek_image(cluster)) > 0;
}

static bool first_node_is_replaced(const struct cluster *cluster)
{
    return image_holdings(peek_image(cluster), CLUSTER_NODE_ID_FIRST)->replicas == 0;
}

static void small_replicas_are_healed_by_the_hundred(void **state)
{
    static const char *const settings[] = {"balance.heal.delay.ms=10s", NULL};
    struct rig *rig = rig_create(
        (struct cluster_options){.controllers = 1, .nodes = 4, .loops = 1, .controller_settings = settings}, 1200);

    (void)state;
    sim_process_crash(cluster_node(rig->scene.cluster, 0), SIM_KILL);
    (void)ms_until(rig, healing_has_begun, PATIENCE_MS);
    print_message("900 replicas are healed in %d ms\n", ms_until(rig, first_node_is_replaced, 3000));
    rig_destroy(rig);
}

static int64_t one_election_per_entry(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)most;
    return strcmp(name, "controller.elections_per_entry") == 0 ? least : usual;
}

static void a_registration_that_makes_progress_does_not_time_out(void **state)
{
    static const char *const settings[] = {"initial.broker.registration.timeout.ms=12s", "log.durability=memory",
                                           "controller.quorum.retry.backoff.ms=500", NULL};
    struct rig *rig =
        rig_create((struct cluster_options){.controllers = 1, .nodes = 3, .loops = 1, .node_settings = settings}, 150);

    (void)state;
    threshold_source = one_election_per_entry;
    for (unsigned i = 0; i < 3; i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, i), SIM_POWER_CUT);
    }
    sim_run_for(rig->scene.world, 15 * NS_PER_SECOND);
    for (unsigned i = 0; i < 3; i++) {
        sim_process_start(cluster_node(rig->scene.cluster, i));
    }
    assert_true(ms_until(rig, cluster_is_ready, 120000) > 20000);
    threshold_source = NULL;
    rig_destroy(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_rack_is_fenced_at_once),
        cmocka_unit_test(small_replicas_are_healed_by_the_hundred),
        cmocka_unit_test(a_registration_that_makes_progress_does_not_time_out),
    };

    return cmocka_run_group_tests_name("sim scale", tests, NULL, NULL);
}
