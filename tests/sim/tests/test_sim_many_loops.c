/* What further loops add to a node: work at rest, and connections. */
#include "storage-node/node/node_private.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/tests/test_world.h"

#define MINUTE_NS (60 * NS_PER_SECOND)
#define NODES 3
#define MANY (SIM_LOOPS_MAX - 1)

static void drop_line(void *context UNUSED, uint64_t ms UNUSED, const char *text UNUSED)
{
}

static struct stage *start_cluster(unsigned loops, const char *const *settings)
{
    struct stage *stage = stage_create(&(struct stage_options){.seed = 1, .controllers = 1, .nodes = NODES,
                                                               .loops = loops, .watch_loop = true,
                                                               .node_settings = settings, .tell = drop_line});

    cluster_start(stage_cluster(stage));
    assert_true(stage_run_until(stage, cluster_ready, stage_cluster(stage), MINUTE_NS));
    return stage;
}

static uint64_t turns_in_an_idle_minute(unsigned loops)
{
    struct stage *stage = start_cluster(loops, NULL);
    const struct sim_counters *counters = sim_counters_get(stage_world(stage));
    struct errand create = {.kind = ERRAND_CREATE_TOPIC, .topic = "idle", .partitions = 42, .replicas = NODES,
                            .settings = (const char *const[]){NULL}, .patience_ns = MINUTE_NS};

    stage_do(stage, &create);
    assert_true(create.good);
    stage_run_for(stage, MINUTE_NS / 4);
    const uint64_t before = counters->turns;

    stage_run_for(stage, MINUTE_NS);
    const uint64_t turns = counters->turns - before;

    assert_null(sim_failure(stage_world(stage)));
    stage_destroy(stage);
    return turns;
}

static void a_further_loop_runs_less_than_once_a_second(void **state UNUSED)
{
    assert_in_range(turns_in_an_idle_minute(MANY), 0, turns_in_an_idle_minute(2) + (UINT64_C(60) * NODES * (MANY - 2)));
}

static void a_full_node_admits_the_fetchers_of_large_peers(void **state UNUSED)
{
    static const char *const SETTINGS[] = {"max.connections=100", NULL};
    struct stage *stage = start_cluster(1, SETTINGS);

    stage_run_for(stage, NS_PER_SECOND);
    const struct node *node = cluster_node_running(stage_cluster(stage), 0);

    /* A fetcher and a probe for each loop, within the descriptors that segment files leave. */
    assert_in_range(node->gate.reserved_max, (NODES - 1) * NODE_LOOPS_MAX * 2,
                    (node->options.descriptor_limit * 60 / 100) - 100);
    stage_destroy(stage);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_further_loop_runs_less_than_once_a_second),
        cmocka_unit_test(a_full_node_admits_the_fetchers_of_large_peers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
