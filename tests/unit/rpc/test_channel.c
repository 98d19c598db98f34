/* The outgoing channel: its states, the address callback, the back-off and the stop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/rpc/client/channel.h"
#include "tests/unit/fixtures/peer.h"

struct fixture {
    struct world world;
    struct peer peer;
    struct rpc_channel channel;
    uint16_t port; /* 0: there is no address */
    size_t lookups;
    size_t opened;
    size_t closed;
    size_t due;
    size_t stopped;
    enum rpc_channel_state was;
    enum status why;
};

static bool on_address(void *context, struct rpc_client_options *client)
{
    struct fixture *fixture = context;

    fixture->lookups++;
    client->host = "peer";
    client->port = fixture->port;
    return fixture->port != 0;
}

static void on_opened(void *context)
{
    ((struct fixture *)context)->opened++;
}

static void on_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct fixture *fixture = context;

    assert_int_equal(fixture->channel.state, RPC_CHANNEL_DISCONNECTED);
    assert_null(fixture->channel.client);
    fixture->closed++;
    fixture->was = was;
    fixture->why = why;
}

static void on_due(void *context)
{
    ((struct fixture *)context)->due++;
}

static void on_stopped(void *context)
{
    ((struct fixture *)context)->stopped++;
}

static const struct rpc_channel_options OPTIONS = {.client_id = "tester",
                                                   .connect_timeout_ms = 3000,
                                                   .response_size_max = 100000,
                                                   .backoff_min_ns = 10 * NS_PER_MS,
                                                   .backoff_max_ns = 50 * NS_PER_MS,
                                                   .address = on_address,
                                                   .opened = on_opened,
                                                   .closed = on_closed};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    world_init(&fixture->world);
    peer_listen(&fixture->world);
    fixture->port = 9;
    rpc_channel_init(&fixture->channel, world_env(&fixture->world, 0), &OPTIONS, fixture);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    rpc_channel_stop(&fixture->channel, NULL, NULL);
    world_run(&fixture->world);
    peer_deinit(&fixture->peer);
    world_deinit(&fixture->world);
    memory_free(fixture);
    return 0;
}

static void open_channel(struct fixture *fixture)
{
    rpc_channel_connect(&fixture->channel);
    world_run(&fixture->world);
    peer_greet(&fixture->peer, &fixture->world, API_METADATA, 1);
    assert_true(rpc_channel_is_open(&fixture->channel));
}

/* Schedules a retry, which must look the address up within the last fifth of `delay_ms`. */
static void assert_retry_after(struct fixture *fixture, uint64_t delay_ms)
{
    const size_t lookups = fixture->lookups;

    rpc_channel_retry(&fixture->channel);
    world_sleep(&fixture->world, delay_ms > 0 ? delay_ms * NS_PER_MS / 5 * 4 - 1 : 0);
    rpc_channel_connect(&fixture->channel);
    assert_int_equal(fixture->lookups, lookups);
    world_sleep(&fixture->world, delay_ms * NS_PER_MS / 5 + 1);
    assert_int_equal(fixture->lookups, lookups + 1);
}

static void the_backoff_doubles_between_its_bounds(void **state)
{
    (void)state;
    assert_int_equal(backoff_next(0, 10, 50), 10);
    assert_int_equal(backoff_next(10, 10, 50), 20);
    assert_int_equal(backoff_next(40, 10, 50), 50);
    assert_int_equal(backoff_next(0, 10, 3), 3);
}

static void there_is_one_connection_at_a_time(void **state)
{
    struct fixture *fixture = *state;

    rpc_channel_connect(&fixture->channel);
    assert_int_equal(fixture->channel.state, RPC_CHANNEL_CONNECTING);
    open_channel(fixture);
    rpc_channel_connect(&fixture->channel);
    rpc_channel_close(&fixture->channel);
    rpc_channel_connect(&fixture->channel);
    assert_false(rpc_channel_is_open(&fixture->channel));
    assert_int_equal(fixture->lookups, 1);
    assert_int_equal(fixture->opened, 1);
    assert_int_equal(fixture->closed, 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->closed, 1);
    assert_int_equal(fixture->was, RPC_CHANNEL_CLOSING);
    assert_int_equal(fixture->why, STATUS_OK);
}

static void each_attempt_looks_the_address_up(void **state)
{
    struct fixture *fixture = *state;

    fixture->port = 0;
    rpc_channel_connect(&fixture->channel);
    world_run(&fixture->world);
    assert_int_equal(fixture->channel.state, RPC_CHANNEL_DISCONNECTED);
    assert_int_equal(fixture->closed, 0);
    fixture->port = 11;
    open_channel(fixture);
    assert_int_equal(fixture->peer.stream->port, 11);
}

static void a_failed_attempt_and_a_lost_connection_differ(void **state)
{
    struct fixture *fixture = *state;

    rpc_channel_connect(&fixture->channel);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(fixture->was, RPC_CHANNEL_CONNECTING);
    assert_int_equal(fixture->why, STATUS_TIMEOUT);
    open_channel(fixture);
    stream_end(fixture->peer.stream);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_int_equal(fixture->was, RPC_CHANNEL_OPEN);
    assert_int_equal(fixture->why, STATUS_CLOSED);
    assert_int_equal(fixture->lookups, 2); /* no retry unless the owner asks for one */
}

static void retries_slow_down_until_the_backoff_is_reset(void **state)
{
    struct fixture *fixture = *state;

    fixture->port = 0;
    assert_retry_after(fixture, 10);
    assert_retry_after(fixture, 20);
    assert_retry_after(fixture, 40);
    assert_retry_after(fixture, 50);
    assert_retry_after(fixture, 50);
    rpc_channel_reset_backoff(&fixture->channel);
    assert_retry_after(fixture, 10);
}

static void opening_and_explicit_delays_leave_the_backoff(void **state)
{
    struct fixture *fixture = *state;

    (void)rpc_channel_take_backoff(&fixture->channel);
    rpc_channel_retry_in(&fixture->channel, NS_PER_MS);
    world_sleep(&fixture->world, NS_PER_MS);
    assert_int_equal(fixture->channel.state, RPC_CHANNEL_CONNECTING);
    open_channel(fixture);
    assert_int_equal(fixture->channel.backoff_ns, 20 * NS_PER_MS);
}

static void jitter_shortens_the_backoff(void **state)
{
    struct fixture *fixture = *state;

    assert_in_range(rpc_channel_take_backoff(&fixture->channel), 8 * NS_PER_MS, 10 * NS_PER_MS - 1);
}

static void the_first_retry_may_come_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_channel_options options = OPTIONS;

    options.first_retry_at_once = true;
    rpc_channel_init(&fixture->channel, world_env(&fixture->world, 0), &options, fixture);
    fixture->port = 0;
    assert_retry_after(fixture, 0);
    assert_retry_after(fixture, 10);
}

static void the_owner_may_decide_on_a_due_retry(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_channel_options options = OPTIONS;

    options.retry_due = on_due;
    rpc_channel_init(&fixture->channel, world_env(&fixture->world, 0), &options, fixture);
    rpc_channel_retry(&fixture->channel);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_int_equal(fixture->due, 1);
    assert_int_equal(fixture->lookups, 0);
}

static void a_reset_cancels_the_retry(void **state)
{
    struct fixture *fixture = *state;

    rpc_channel_retry(&fixture->channel);
    rpc_channel_reset(&fixture->channel);
    assert_int_equal(fixture->channel.backoff_ns, 10 * NS_PER_MS);
    open_channel(fixture);
}

static void a_stop_waits_for_the_connection(void **state)
{
    struct fixture *fixture = *state;

    open_channel(fixture);
    rpc_channel_stop(&fixture->channel, on_stopped, fixture);
    assert_int_equal(fixture->stopped, 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->stopped, 1);
    assert_int_equal(fixture->closed, 0);
}

static void a_stop_without_a_connection_is_immediate_and_final(void **state)
{
    struct fixture *fixture = *state;

    rpc_channel_retry(&fixture->channel);
    rpc_channel_stop(&fixture->channel, on_stopped, fixture);
    assert_int_equal(fixture->stopped, 1);
    assert_false(env_timer_active(&fixture->channel.retry));
    rpc_channel_connect(&fixture->channel);
    assert_int_equal(fixture->lookups, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_backoff_doubles_between_its_bounds),
        TEST(there_is_one_connection_at_a_time),
        TEST(each_attempt_looks_the_address_up),
        TEST(a_failed_attempt_and_a_lost_connection_differ),
        TEST(retries_slow_down_until_the_backoff_is_reset),
        TEST(opening_and_explicit_delays_leave_the_backoff),
        TEST(jitter_shortens_the_backoff),
        TEST(the_first_retry_may_come_at_once),
        TEST(the_owner_may_decide_on_a_due_retry),
        TEST(a_reset_cancels_the_retry),
        TEST(a_stop_waits_for_the_connection),
        TEST(a_stop_without_a_connection_is_immediate_and_final),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
