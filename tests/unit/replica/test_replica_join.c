/* A follower that has caught up asks to be in sync until it is. */
#include "tests/unit/fixtures/replicas.h"

static const int32_t NODES[] = {0, 1};
static int wishes;

static void on_wished(void *context, struct partition *partition, const struct isr_member *isr, size_t count)
{
    (void)context;
    (void)partition;
    assert_int_equal(count, 1);
    assert_int_equal(isr[0].id, 1);
    wishes++;
}

/* A partition that node 0 leads, alone in sync. */
static struct partition *lead(struct fixture *fixture)
{
    const struct partition_role role = {
        .leader = true, .leader_epoch = 6, .replica_count = 2, .isr_count = 1, .replicas = NODES, .isr = NODES};
    struct partition *partition = open_leader(fixture);

    fixture->set.host.isr_proposed = on_wished;
    wishes = 0;
    partition_set_role(partition, &role);
    world_run(&fixture->world);
    return partition;
}

/* Nothing is appended meanwhile: with too few in sync nobody may. */
static void who_was_refused_asks_again_also_after_it_was_gone(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = lead(fixture);
    const struct follower_state first = {.id = 1, .source = "a session"};
    const struct follower_state second = {.id = 1, .source = "another"};

    replica_set_activate(partition); /* to be looked at in a second */
    world_sleep(&fixture->world, 900 * NS_PER_MS);
    assert_true(partition_heard(partition, &first));
    assert_int_equal(wishes, 1);
    partition_isr_answered(partition, partition->role.partition_epoch, ISR_REFUSED);
    partition_follower_gone(partition, 1, first.source);
    world_sleep(&fixture->world, 150 * NS_PER_MS);
    assert_true(partition_heard(partition, &second));
    assert_int_equal(wishes, 1); /* too soon */
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(wishes, 2);
}

static void who_goes_while_a_worker_has_the_log_is_looked_at_later(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = lead(fixture);
    const struct follower_state first = {.id = 1, .source = "a session"};

    assert_true(partition_heard(partition, &first));
    fixture->world.hold_jobs = true;
    assert_true(replica_set_cut(&fixture->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING}));
    assert_int_equal(partition->state, PARTITION_LOADING);
    partition_follower_gone(partition, 1, first.source);
    world_sleep(&fixture->world, NS_PER_SECOND);
    fixture->world.hold_jobs = false;
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_ONLINE);
}

/* The high watermark waits for a follower that has nearly caught up, and that follower never fetches again. */
static void the_wait_for_a_joining_follower_ends_by_itself(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = lead(fixture);
    static struct wait waits[2]; /* outlive a failed assertion */

    append(fixture, partition, &waits[0], 0, true, NULL);
    world_run(&fixture->world);
    assert_true(partition_heard(partition, &(struct follower_state){.id = 1, .source = "a session"}));
    append(fixture, partition, &waits[1], 1, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    world_sleep(&fixture->world, 30 * NS_PER_MS);
    assert_int_equal(fixture->wait_count, 2);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_wait_for_a_joining_follower_ends_by_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(who_was_refused_asks_again_also_after_it_was_gone, setup, teardown),
        cmocka_unit_test_setup_teardown(who_goes_while_a_worker_has_the_log_is_looked_at_later, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
