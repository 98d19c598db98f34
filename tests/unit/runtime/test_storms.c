/* Many streams that want the same thing at once: a TLS handshake, or to send much. */
#include "common/runtime/stream.h"
#include "common/tls/session.h"
#include "tests/unit/runtime/ends.h"

#include <fcntl.h>
#include <poll.h>
#include <semaphore.h>
#include <unistd.h>

#define CLIENTS 12
#define LONG_WAIT_NS (300 * NS_PER_MS)

struct storm {
    struct world *world;
    struct listener *listener;
    struct end servers[CLIENTS];
    struct tls_session *clients[CLIENTS];
    int sockets[CLIENTS];
    size_t accepted;
};

/* The server's handshake steps wait for a permit each, and are counted. */
static sem_t permits;
static atomic_uint steps;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names for --wrap */
enum tls_progress __real_tls_session_handshake(struct tls_session *session);
enum tls_progress __wrap_tls_session_handshake(struct tls_session *session);

enum tls_progress __wrap_tls_session_handshake(struct tls_session *session)
{
    (void)sem_wait(&permits);
    atomic_fetch_add(&steps, 1);
    return __real_tls_session_handshake(session);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void accept_next(void *context, struct net_accepted *accepted)
{
    struct storm *storm = context;

    end_init(&storm->servers[storm->accepted], storm->world, 10);
    accept_end(&storm->servers[storm->accepted++], accepted);
}

static void run_until_pending(const struct storm *storm, size_t count)
{
    const uint64_t deadline_ns = env_clock_ns(storm->world->env) + WORLD_PATIENCE_NS;

    while (storm->world->loop->shake_steps != count) {
        assert_true(env_clock_ns(storm->world->env) < deadline_ns);
        world_run_for(storm->world, NS_PER_MS);
    }
}

static void permit(const struct storm *storm, size_t count, size_t left_pending)
{
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(sem_post(&permits), 0);
    }
    run_until_pending(storm, left_pending);
}

/* All clients have sent their hello, in order and long ago. At most two are with the only worker. */
static void storm_begin(struct storm *storm, struct world *world)
{
    *storm = (struct storm){.world = world};
    assert_int_equal(sem_init(&permits, 0, 0), 0);
    atomic_store(&steps, 0);
    runtime_workers_limit(world->workers, ENV_LANE_HANDSHAKE, 1);
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_next, storm, &storm->listener), STATUS_OK);
    listener_tune(storm->listener, &(struct listener_options){CLIENTS, -1, -1, world->tls});
    for (size_t i = 0; i < CLIENTS; i++) {
        storm->sockets[i] = raw_connect(listener_port(storm->listener));
        assert_int_equal(fcntl(storm->sockets[i], F_SETFL, O_NONBLOCK), 0);
        storm->clients[i] = tls_session_connect(world->tls, storm->sockets[i], "127.0.0.1");
        assert_int_equal(__real_tls_session_handshake(storm->clients[i]), TLS_WANTS_READ);
        run_until_pending(storm, i + 1);
    }
    world_run_for(world, LONG_WAIT_NS);
}

static void storm_end(struct storm *storm)
{
    permit(storm, CLIENTS, 0);
    runtime_loop_drain(storm->world->loop);
    for (size_t i = 0; i < CLIENTS; i++) {
        tls_session_free(storm->clients[i]);
        close(storm->sockets[i]);
        end_deinit(&storm->servers[i]);
    }
    sem_destroy(&permits);
}

static bool has_reply(const struct storm *storm, size_t client, int wait_ms)
{
    return poll(&(struct pollfd){.fd = storm->sockets[client], .events = POLLIN}, 1, wait_ms) > 0;
}

static void begun_handshakes_go_first_and_then_the_newest(void **state)
{
    struct storm storm;

    storm_begin(&storm, *state);
    permit(&storm, 3, CLIENTS - 3);
    const bool newest_served = has_reply(&storm, CLIENTS - 1, 5000);

    assert_true(has_reply(&storm, 0, 5000));
    assert_int_equal(__real_tls_session_handshake(storm.clients[0]), TLS_DONE);
    run_until_pending(&storm, CLIENTS - 2);
    permit(&storm, 3, CLIENTS - 5);
    const bool first_open = tcp_stream_of(storm.servers[0].stream)->state == STREAM_OPEN;

    storm_end(&storm);
    assert_true(newest_served);
    assert_true(first_open);
    assert_int_equal(atomic_load(&steps), CLIENTS + 1);
}

static void clients_that_have_left_cost_no_handshake(void **state)
{
    struct storm storm;

    storm_begin(&storm, *state);
    for (size_t i = 0; i < CLIENTS; i++) {
        struct pollfd server = {.fd = tcp_stream_of(storm.servers[i].stream)->descriptor, .events = POLLRDHUP};

        assert_int_equal(shutdown(storm.sockets[i], SHUT_WR), 0);
        assert_int_equal(poll(&server, 1, -1), 1);
    }
    storm_end(&storm);
    assert_in_range(atomic_load(&steps), 1, 2);
}

static void stop_loop(void *context)
{
    env_stop(context);
}

static void streams_that_send_much_take_turns(void **state)
{
    const size_t size = (size_t)8 << 20;
    struct world *world = *state;
    uint8_t *data = memory_alloc_zero(size, 1);
    struct pair pairs[64];
    struct env_hook stop;
    size_t begun = 0;

    env_hook_init(&stop, stop_loop, world->env);
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        pair_open(&pairs[i], world, 1);
    }
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        struct message *message = message_create(&pairs[i].server, 1);

        message->parts[0] = (struct send_part){.data = data, .size = size};
        stream_send(pairs[i].server.stream, &message->send);
    }
    for (size_t turn = 1; begun < ARRAY_COUNT(pairs); turn++) {
        const size_t begun_before = begun;
        size_t sent = 0;

        env_at_turn_end(world->env, &stop);
        world_run(world);
        begun = 0;
        for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
            sent += size - stream_unsent(pairs[i].server.stream);
            begun += stream_unsent(pairs[i].server.stream) < size ? 1 : 0;
        }
        assert_true(begun > begun_before);
        assert_true(sent <= turn * size);
    }
    runtime_loop_drain(world->loop);
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        end_deinit(&pairs[i].server);
        end_deinit(&pairs[i].client);
    }
    memory_free(data);
}

static void worker_pools_grow_with_the_processors(void **state)
{
    static const enum env_lane growing[] = {ENV_LANE_READ,     ENV_LANE_WRITE,     ENV_LANE_COMPUTE,
                                            ENV_LANE_REQUESTS, ENV_LANE_HANDSHAKE, ENV_LANE_COMPACTION};
    unsigned small[ENV_LANE_COUNT];
    unsigned large[ENV_LANE_COUNT];

    (void)state;
    workers_default_threads(1, small);
    workers_default_threads(64, large);
    for (size_t i = 0; i < ARRAY_COUNT(growing); i++) {
        assert_true(small[growing[i]] > 0 && large[growing[i]] >= 8 * small[growing[i]]);
    }
    assert_int_equal(small[ENV_LANE_SYNC], 64);
    assert_true(small[ENV_LANE_REQUESTS] > 1 && large[ENV_LANE_REQUESTS] > 64);
    workers_default_threads(1024, large);
    runtime_workers_destroy(runtime_workers_create(large)); /* aborts if a lane cannot have that many */
}

int main(void)
{
#define SECURED(name) cmocka_unit_test_setup_teardown(name, world_open_secured, world_close_secured)
    const struct CMUnitTest tests[] = {
        SECURED(begun_handshakes_go_first_and_then_the_newest),
        SECURED(clients_that_have_left_cost_no_handshake),
        cmocka_unit_test_setup_teardown(streams_that_send_much_take_turns, world_open, world_close),
        cmocka_unit_test(worker_pools_grow_with_the_processors),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
