/* Planning of reassignments. */
#include "common/balance/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NODES 4
#define PARTITIONS 12

/* Four nodes in two racks; a topic of 12 partitions, whose replicas are all on the first nodes. */
static void prepare(struct reassignment_plan *plan, int32_t replica_count, int32_t usable_nodes)
{
    static const int32_t replicas[] = {1, 2};

    reassignment_plan_init(plan, NODES, PARTITIONS);
    for (int32_t i = 0; i < NODES; i++) {
        reassignment_plan_add_node(plan, i + 1, i % 2 == 0 ? STRING("a") : STRING("b"), i < usable_nodes);
    }
    for (int32_t i = 0; i < PARTITIONS; i++) {
        reassignment_plan_add_partition(plan, STRING("a"), i, replicas, replica_count);
    }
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
    struct reassignment_plan plan;

    (void)state;
    prepare(&plan, 2, NODES);
    assert_true(reassignment_plan_empty(&plan, 1));
    assert_int_equal(reassignment_plan_changes(&plan), PARTITIONS);
    check_rows(&plan, 2);
    assert_int_equal(plan.nodes[0].replicas, 0);
    assert_int_equal(plan.nodes[1].replicas, PARTITIONS);
    assert_int_equal(plan.nodes[2].replicas, PARTITIONS); /* the only other one of the rack */
    reassignment_plan_deinit(&plan);
}

static void nodes_come_to_hold_equally_much(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    prepare(&plan, 2, NODES);
    reassignment_plan_balance(&plan);
    check_rows(&plan, 2);
    for (int32_t i = 0; i < NODES; i++) {
        assert_int_equal(plan.nodes[i].replicas, 2 * PARTITIONS / NODES);
    }
    reassignment_plan_deinit(&plan);
}

static void a_partition_gets_more_replicas_or_fewer(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    prepare(&plan, 1, NODES);
    assert_true(reassignment_plan_replicas(&plan, 2));
    check_rows(&plan, 2);
    assert_int_equal(plan.rows[0].replicas[0], 1);
    assert_int_equal(plan.nodes[1].replicas, PARTITIONS / 2);
    assert_true(reassignment_plan_replicas(&plan, 1));
    check_rows(&plan, 1);
    assert_int_equal(plan.rows[0].replicas[0], 1);
    assert_false(reassignment_plan_replicas(&plan, NODES + 1));
    reassignment_plan_deinit(&plan);
}

static void an_unusable_node_gets_nothing(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    prepare(&plan, 2, 2);
    reassignment_plan_balance(&plan);
    assert_false(reassignment_plan_empty(&plan, 1));
    assert_int_equal(plan.nodes[0].replicas + plan.nodes[1].replicas, 2 * PARTITIONS);
    assert_int_equal(plan.nodes[1].leaders, PARTITIONS / 2);
    reassignment_plan_deinit(&plan);
}

static void a_plan_starts_from_the_targets_of_running_moves(void **state)
{
    const int32_t leaving = 1;
    const struct reassignment_in_progress running[] = {{STRING("other"), 3, &leaving, 1, 2},
                                                       {STRING("a"), 3, &leaving, 1, 3}, /* began or ended since */
                                                       {STRING("a"), 3, &leaving, 1, 2}};
    struct reassignment_plan plan;

    (void)state;
    prepare(&plan, 2, NODES);
    reassignment_plan_assume_finished(&plan, running, 2);
    check_rows(&plan, 2);
    reassignment_plan_assume_finished(&plan, running, 3);
    assert_int_equal(reassignment_plan_changes(&plan), 0);
    assert_int_equal(plan.nodes[0].replicas, PARTITIONS - 1);
    assert_true(reassignment_plan_empty(&plan, 1));
    assert_false(plan.rows[3].changed);
    assert_int_equal(plan.rows[3].count, 1);
    assert_int_equal(plan.rows[3].replicas[0], 2);
    reassignment_plan_deinit(&plan);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_is_emptied_and_the_others_share),
        cmocka_unit_test(nodes_come_to_hold_equally_much),
        cmocka_unit_test(a_partition_gets_more_replicas_or_fewer),
        cmocka_unit_test(an_unusable_node_gets_nothing),
        cmocka_unit_test(a_plan_starts_from_the_targets_of_running_moves),
    };

    return cmocka_run_group_tests_name("reassignment plan", tests, NULL, NULL);
}
