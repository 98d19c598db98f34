/* Which end of a connection counts as the end of a node, and when silence ends a session early. */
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

#define NODE(id) (1U << (id))

/* The nodes in a mask of NODE bits. */
struct beats {
    unsigned sending;
    unsigned reporting; /* find every other node silent */
    unsigned earlier;   /* run an earlier release */
    unsigned stalled;   /* report a stalled loop */
    int32_t reconnect_ms;
};

/* Lets time pass in steps of 100 ms, with a heartbeat of each sending node. Returns a node to fence, or -1. */
static int32_t beat_for(struct fixture *fixture, unsigned duration_ms, struct beats beats)
{
    int32_t all[] = {1, 2, 3, 4};

    for (unsigned passed_ms = 0; passed_ms < duration_ms; passed_ms += 100) {
        fixture->now_ns += 100 * NS_PER_MS;
        for (int32_t id = 1; id <= 4; id++) {
            const struct broker_heartbeat_request request = {
                .broker_id = id,
                .reconnect_ms = beats.reconnect_ms,
                .probes = (beats.earlier & NODE(id)) == 0,
                .silent_nodes = all,
                .silent_nodes_count = (beats.reporting & NODE(id)) != 0 ? (int32_t)ARRAY_COUNT(all) : 0};

            if ((beats.stalled & NODE(id)) != 0) {
                heartbeat_table_note_stall(&fixture->heartbeats, id, image_broker(fixture->image, id)->epoch,
                                           fixture->now_ns);
            }
            if ((beats.sending & NODE(id)) != 0) {
                struct broker_heartbeat_response response = heartbeat(fixture, id, false, false);

                (void)heartbeat_table_witness(&fixture->heartbeats, fixture->image, &request, &fixture->arena,
                                              &response);
                assert_true(request.probes == (response.pace_ms > 0));
            }
        }
    }
    return heartbeat_table_expired(&fixture->heartbeats, fixture->image, fixture->now_ns);
}

static struct fixture *beating_nodes(void **state, int32_t count, unsigned earlier)
{
    start_nodes(*state, count);
    assert_int_equal(beat_for(*state, 100, (struct beats){.sending = NODE(count + 1) - 1, .earlier = earlier}), -1);
    return *state;
}

static const struct beats WITHOUT_3 = {.sending = NODE(1) | NODE(2), .reporting = NODE(1) | NODE(2)};

static void a_node_that_everybody_has_lost_is_fenced_early(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, 0);

    assert_int_equal(beat_for(fixture, 1900, WITHOUT_3), -1);
    assert_int_equal(beat_for(fixture, 100, WITHOUT_3), 3);
    assert_int_equal(beat_for(fixture, 100, (struct beats){.sending = NODE(3)}), -1);
}

static int32_t suspects_for(struct fixture *fixture, const struct broker_heartbeat_request *request)
{
    struct broker_heartbeat_response response = heartbeat(fixture, request->broker_id, false, false);

    (void)heartbeat_table_witness(&fixture->heartbeats, fixture->image, request, &fixture->arena, &response);
    return response.suspects_count;
}

static void a_node_is_named_all_suspects(void **state)
{
    struct fixture *fixture = *state;
    struct broker_heartbeat_request request;

    start_nodes(fixture, 50);
    broker_heartbeat_request_init(&request);
    request.probes = true;
    for (int round = 0; round < 3; round++) {
        fixture->now_ns += HEARTBEAT_PACE_MS * NS_PER_MS;
        for (request.broker_id = 1; request.broker_id <= (round == 0 ? 50 : 30); request.broker_id++) {
            (void)suspects_for(fixture, &request);
        }
    }
    request.broker_id = 1;
    assert_int_equal(suspects_for(fixture, &request), 20);
}

static void a_distant_node_can_be_the_only_witness(void **state)
{
    struct fixture *fixture = beating_nodes(state, 2, 0);
    const struct beats distant = {.sending = NODE(1), .reporting = NODE(1), .reconnect_ms = 1800};

    for (int i = 0; i < 3; i++) {
        assert_int_equal(beat_for(fixture, 100, distant), -1);
        assert_int_equal(beat_for(fixture, 700, (struct beats){0}), -1);
    }
    assert_int_equal(beat_for(fixture, 100, distant), 2);
}

static void one_witness_that_reaches_the_node_keeps_it(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, 0);
    const struct beats beats = {.sending = NODE(1) | NODE(2), .reporting = NODE(1)};

    assert_int_equal(beat_for(fixture, 8900, beats), -1);
    assert_int_equal(beat_for(fixture, 100, beats), 3); /* the session timeout */
}

static void a_node_of_an_earlier_release_is_no_suspect_and_confirms_nothing(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, NODE(3));
    const struct beats without_2 = {.sending = NODE(1) | NODE(3), .reporting = NODE(1), .earlier = NODE(3)};

    assert_int_equal(beat_for(fixture, 4000, WITHOUT_3), -1);
    assert_int_equal(beat_for(fixture, 4000, without_2), -1);
}

static void a_pause_of_the_controller_is_not_a_silence_of_the_node(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, 0);

    assert_int_equal(beat_for(fixture, 1500, WITHOUT_3), -1);
    assert_int_equal(beat_for(fixture, 1000, (struct beats){.sending = 0}), -1);
    assert_int_equal(beat_for(fixture, 2000, WITHOUT_3), -1);
    assert_int_equal(beat_for(fixture, 100, WITHOUT_3), 3);
}

static void a_stalled_node_is_not_silent_but_its_session_ends(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, 0);
    struct beats stalled = WITHOUT_3;

    stalled.stalled = NODE(3);
    assert_int_equal(beat_for(fixture, 8900, stalled), -1);
    assert_int_equal(beat_for(fixture, 100, stalled), 3);
}

static void a_silence_begins_with_the_last_report_of_a_stall(void **state)
{
    struct fixture *fixture = beating_nodes(state, 3, 0);
    struct beats stalled = WITHOUT_3;

    stalled.stalled = NODE(3);
    assert_int_equal(beat_for(fixture, 3000, stalled), -1);
    assert_int_equal(beat_for(fixture, 1900, WITHOUT_3), -1);
    heartbeat_table_note_stall(&fixture->heartbeats, 3, -1, fixture->now_ns); /* of another registration */
    assert_int_equal(beat_for(fixture, 100, WITHOUT_3), 3);
}

static void a_minority_fences_nobody_early(void **state)
{
    struct fixture *fixture = beating_nodes(state, 4, 0);

    assert_int_equal(beat_for(fixture, 4000, (struct beats){.sending = NODE(1), .reporting = NODE(1)}), -1);
    assert_int_equal(beat_for(fixture, 200, WITHOUT_3), 3); /* half of the nodes are enough */
}

int run_session_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_late_heartbeat_does_not_bind_the_node_to_its_old_connection, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_end_after_an_overdue_heartbeat_leaves_the_session_to_decide, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_everybody_has_lost_is_fenced_early, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_is_named_all_suspects, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_distant_node_can_be_the_only_witness, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(one_witness_that_reaches_the_node_keeps_it, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_of_an_earlier_release_is_no_suspect_and_confirms_nothing, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_pause_of_the_controller_is_not_a_silence_of_the_node, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_stalled_node_is_not_silent_but_its_session_ends, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_silence_begins_with_the_last_report_of_a_stall, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_minority_fences_nobody_early, fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("sessions", tests, NULL, NULL);
}
