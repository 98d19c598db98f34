/* Which end of a connection counts as the end of a node. */
#include "tests/unit/state/fixture.h"

#include "common/env/env.h"

#define INTERVAL_MS 2000
#define EPOCH 5

static void hear(struct fixture *fixture, uint64_t after_ms, uint64_t connection)
{
    fixture->now_ns += after_ms * NS_PER_MS;
    heartbeat_table_touch(&fixture->heartbeats, 1, EPOCH, -1, fixture->now_ns);
    heartbeat_table_expect(&fixture->heartbeats, 1, INTERVAL_MS);
    heartbeat_table_bind(&fixture->heartbeats, 1, connection);
}

static bool survives_end_of(struct fixture *fixture, uint64_t connection)
{
    heartbeat_table_lose(&fixture->heartbeats, 1, connection, fixture->now_ns);
    return heartbeat_table_alive(&fixture->heartbeats, 1, EPOCH, fixture->now_ns + 2 * HEARTBEAT_GRACE_NS);
}

static void a_late_heartbeat_does_not_bind_the_node_to_its_old_connection(void **state)
{
    struct fixture *fixture = *state;

    hear(fixture, 0, 1);
    hear(fixture, INTERVAL_MS, 2);
    hear(fixture, 1, 1);
    assert_true(survives_end_of(fixture, 1));
    assert_false(survives_end_of(fixture, 2));
}

static void an_end_after_an_overdue_heartbeat_leaves_the_session_to_decide(void **state)
{
    struct fixture *fixture = *state;

    hear(fixture, 0, 1);
    hear(fixture, 3 * (uint64_t)INTERVAL_MS, 1);
    assert_true(survives_end_of(fixture, 1));
    assert_false(heartbeat_table_holds(&fixture->heartbeats, 1, EPOCH, fixture->now_ns));
    assert_false(heartbeat_table_alive(&fixture->heartbeats, 1, EPOCH, fixture->now_ns + SESSION_NS));
    hear(fixture, 100, 2);
    assert_false(survives_end_of(fixture, 2));
}

int run_session_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_late_heartbeat_does_not_bind_the_node_to_its_old_connection, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_end_after_an_overdue_heartbeat_leaves_the_session_to_decide, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests_name("sessions", tests, NULL, NULL);
}
