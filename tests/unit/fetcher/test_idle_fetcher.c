/* What a replica fetcher sends while it has nothing to list. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "storage-node/fetcher/replica_fetcher_private.h"

static uint64_t session_left_ns = UINT64_MAX;

uint64_t scripted_session_left_ns(const struct rpc_client *client) __asm__("__wrap_rpc_client_session_left_ns");

uint64_t scripted_session_left_ns(const struct rpc_client *client UNUSED)
{
    return session_left_ns;
}

static void an_idle_fetch_waits_long_and_times_out_like_any_other(void **state)
{
    struct fixture *fixture = *state;
    bool gone = false;

    tell(&(struct told){0});
    assert_true(take());
    assert_int_equal(leader.request->max_wait_ms, 15000);
    leader.stream->gone = &gone;
    world_sleep(&fixture->world, 30 * NS_PER_SECOND);
    assert_false(gone);
    world_sleep(&fixture->world, 501 * NS_PER_MS);
    assert_true(gone);
}

static void a_configured_wait_holds_for_an_idle_fetch(void **state UNUSED)
{
    leader.fetchers->options.wait_fixed = true;
    tell(&(struct told){0});
    assert_true(take());
    assert_int_equal(leader.request->max_wait_ms, 500);
}

static void an_idle_fetch_ends_when_the_sasl_session_is_due(void **state UNUSED)
{
    session_left_ns = 4 * NS_PER_SECOND;
    tell(&(struct told){0});
    session_left_ns = UINT64_MAX;
    assert_true(take());
    assert_int_equal(leader.request->max_wait_ms, 4000);
}

static void an_empty_first_fetch_names_a_partition(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    tell_five();
    stream_end(leader.stream);
    world_sleep(&fixture->world, NS_PER_SECOND);
    agree();
    assert_true(take());
    assert_int_equal(leader.request->session_epoch, 0);
    assert_int_equal(leader.request->topics_count, 0);
    assert_int_equal(leader.request->forgotten_topics_data_count, 1);
    fixture->world.hold_jobs = false;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_follower, teardown_follower)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_idle_fetch_waits_long_and_times_out_like_any_other),
        TEST(a_configured_wait_holds_for_an_idle_fetch),
        TEST(an_idle_fetch_ends_when_the_sasl_session_is_due),
        TEST(an_empty_first_fetch_names_a_partition),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
