/* Plans for moves. */
#include "cli/reassignment/plan.h"
#include "tests/unit/cli/tests.h"

#define NODES 4
#define PARTITIONS 12

/* Four nodes in two racks; a topic of 12 partitions, whose replicas lie on the first nodes alone. */
struct world {
    struct describe_cluster_response_brokers nodes[NODES];
    struct describe_cluster_response cluster;
    struct metadata_response_topics_partitions partitions[PARTITIONS];
    struct metadata_response_topics topic;
    struct metadata_response topics;
    struct reassignment_plan plan;
    int32_t replicas[2];
};

static void prepare(struct world *world, int32_t replica_count)
{
    *world = (struct world){.replicas = {1, 2}};
    for (int32_t i = 0; i < NODES; i++) {
        world->nodes[i].broker_id = i + 1;
        world->nodes[i].rack = i % 2 == 0 ? STRING("a") : STRING("b");
    }
    for (int32_t i = 0; i < PARTITIONS; i++) {
        world->partitions[i].partition_index = i;
        world->partitions[i].replica_nodes = world->replicas;
        world->partitions[i].replica_nodes_count = replica_count;
    }
    world->cluster.brokers = world->nodes;
    world->cluster.brokers_count = NODES;
    world->topic.name = STRING("a");
    world->topic.partitions = world->partitions;
    world->topic.partitions_count = PARTITIONS;
    world->topics.topics = &world->topic;
    world->topics.topics_count = 1;
    reassignment_plan_init(&world->plan, &world->cluster, &world->topics);
}

static bool in_rack_a(int32_t id)
{
    return id % 2 == 1;
}

/* No partition has a node twice, or two replicas in one rack. */
static void check_rows(const struct reassignment_plan *plan, int32_t count)
{
    for (size_t i = 0; i < plan->row_count; i++) {
        const struct reassignment_row *row = &plan->rows[i];

        assert_int_equal(row->count, count);
        assert_true(count != 2 || in_rack_a(row->replicas[0]) != in_rack_a(row->replicas[1]));
    }
}

static void a_node_is_emptied_and_the_others_share(void **state)
{
    struct world world;

    (void)state;
    prepare(&world, 2);
    assert_true(reassignment_plan_empty(&world.plan, 1));
    assert_int_equal(reassignment_plan_changes(&world.plan), PARTITIONS);
    check_rows(&world.plan, 2);
    assert_int_equal(world.plan.nodes[0].replicas, 0);
    assert_int_equal(world.plan.nodes[1].replicas, PARTITIONS);
    assert_int_equal(world.plan.nodes[2].replicas, PARTITIONS); /* the only other one of the rack */
    reassignment_plan_deinit(&world.plan);
}

static void nodes_come_to_hold_equally_much(void **state)
{
    struct world world;

    (void)state;
    prepare(&world, 2);
    reassignment_plan_balance(&world.plan);
    check_rows(&world.plan, 2);
    for (int32_t i = 0; i < NODES; i++) {
        assert_int_equal(world.plan.nodes[i].replicas, 2 * PARTITIONS / NODES);
    }
    reassignment_plan_deinit(&world.plan);
}

static void a_partition_gets_more_replicas_or_fewer(void **state)
{
    struct world world;

    (void)state;
    prepare(&world, 1);
    assert_true(reassignment_plan_replicas(&world.plan, 2));
    check_rows(&world.plan, 2);
    assert_int_equal(world.plan.rows[0].replicas[0], 1);
    assert_int_equal(world.plan.nodes[1].replicas, PARTITIONS / 2);
    assert_true(reassignment_plan_replicas(&world.plan, 1));
    check_rows(&world.plan, 1);
    assert_int_equal(world.plan.rows[0].replicas[0], 1);
    assert_false(reassignment_plan_replicas(&world.plan, NODES + 1));
    reassignment_plan_deinit(&world.plan);
}

static void a_fenced_node_gets_nothing(void **state)
{
    struct world world;

    (void)state;
    prepare(&world, 2);
    reassignment_plan_deinit(&world.plan);
    world.nodes[2].is_fenced = true;
    world.nodes[3].is_fenced = true;
    reassignment_plan_init(&world.plan, &world.cluster, &world.topics);
    reassignment_plan_balance(&world.plan);
    assert_int_equal(reassignment_plan_changes(&world.plan), 0);
    assert_false(reassignment_plan_empty(&world.plan, 1));
    assert_int_equal(reassignment_plan_changes(&world.plan), 0);
    reassignment_plan_deinit(&world.plan);
}

static void a_plan_starts_from_the_targets_of_running_moves(void **state)
{
    int32_t leaving = 1;
    struct list_partition_reassignments_response_topics_partitions move = {
        .partition_index = 3, .removing_replicas = &leaving, .removing_replicas_count = 1};
    struct list_partition_reassignments_response_topics topics[] = {
        {.name = STRING("other"), .partitions = &move, .partitions_count = 1},
        {.name = STRING("a"), .partitions = &move, .partitions_count = 1}};
    struct list_partition_reassignments_response moves = {.topics = topics, .topics_count = 1};
    struct world world;

    (void)state;
    prepare(&world, 2);
    reassignment_plan_assume_finished(&world.plan, &moves);
    check_rows(&world.plan, 2);
    moves.topics_count = 2;
    reassignment_plan_assume_finished(&world.plan, &moves);
    assert_int_equal(reassignment_plan_changes(&world.plan), 0);
    assert_int_equal(world.plan.nodes[0].replicas, PARTITIONS - 1);
    assert_true(reassignment_plan_empty(&world.plan, 1));
    assert_false(world.plan.rows[3].changed);
    assert_int_equal(world.plan.rows[3].count, 1);
    assert_int_equal(world.plan.rows[3].replicas[0], 2);
    reassignment_plan_deinit(&world.plan);
}

int test_move_plan(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_is_emptied_and_the_others_share),
        cmocka_unit_test(nodes_come_to_hold_equally_much),
        cmocka_unit_test(a_partition_gets_more_replicas_or_fewer),
        cmocka_unit_test(a_fenced_node_gets_nothing),
        cmocka_unit_test(a_plan_starts_from_the_targets_of_running_moves),
    };

    return cmocka_run_group_tests_name("move plan", tests, NULL, NULL);
}
