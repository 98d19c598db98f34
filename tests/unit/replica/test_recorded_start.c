/* A log start offset that reaches a leader through the metadata. */
#include "tests/unit/fixtures/replicas.h"

static void a_start_above_the_high_watermark_wakes_fetches(void **state)
{
    static const int32_t NODES[] = {0, 1};
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct partition_role role = partition->role;
    struct watch fetch;
    struct wait wait;

    role.partition_epoch++;
    role.replica_count = role.isr_count = 2;
    role.replicas = role.isr = NODES;
    partition_set_role(partition, &role);
    append(fixture, partition, &wait, 0, false, NULL);
    watch(fixture, partition, &fetch, 0);
    world_run(&fixture->world);
    assert_false(fetch.woken);

    role.log_start = (struct log_start){.offset = 2, .leader_epoch = role.leader_epoch};
    partition_set_role(partition, &role);
    assert_int_equal(partition->high_watermark, 2);
    assert_true(fetch.woken);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_start_above_the_high_watermark_wakes_fetches, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
