/* Names that are looked up while no name server answers, and one that has two addresses. */
#include "tests/unit/runtime/world.h"

#include "common/runtime/stream.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#define ATTEMPTS 50
/* Of the lane for look-ups. */
#define THREADS 2

static atomic_int lookups;
/* Lookups of slow.example: how many have begun, how many may end, and the error that they end with. */
static atomic_int slow_begun;
static atomic_int slow_allowed;
static atomic_int slow_error;

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found);
int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found);

/* Takes its time, and then says no, except of one name. */
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    if (strcmp(host, "two.example") == 0) {
        assert_int_equal(__real_getaddrinfo("127.0.0.2", service, hints, found), 0);
        return __real_getaddrinfo("127.0.0.1", service, hints, &(*found)->ai_next);
    }
    if (strcmp(host, "slow.example") == 0) {
        const int number = atomic_fetch_add(&slow_begun, 1);

        while (number >= atomic_load(&slow_allowed)) {
            usleep(1000);
        }
        return slow_error != 0 ? slow_error : __real_getaddrinfo("127.0.0.1", service, hints, found);
    }
    atomic_fetch_add(&lookups, 1);
    usleep(100000);
    return EAI_AGAIN;
}

static struct space no_space(void *context)
{
    (void)context;
    return (struct space){NULL, 0};
}

static void count_closed(void *context, enum status why)
{
    (void)why;
    ++*(int *)context;
}

static const struct stream_handler handler = {.space = no_space, .closed = count_closed};

/* Who tries again and again leaves nothing behind that the next attempt, or the end of the process, has to wait for. */
static void names_that_nobody_waits_for_are_not_looked_up(void **state)
{
    struct world *world = *state;
    int closed = 0;

    runtime_workers_limit(world->workers, ENV_LANE_LOOKUP, THREADS);
    for (int i = 0; i < ATTEMPTS; i++) {
        stream_close(net_connect(world->env->net, "controller.example", 1, &handler, &closed));
    }
    runtime_loop_drain(world->loop);
    assert_int_equal(closed, ATTEMPTS);
    assert_in_range(atomic_load(&lookups), 0, THREADS);
}

/* Connects to 127.0.0.2, and does not wait. */
static int raw_connect(uint16_t port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    const int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

    (void)connect(descriptor, (const struct sockaddr *)&address, sizeof(address));
    return descriptor;
}

/* A listener whose queue is full: it answers nobody any more. */
static void open_silent(uint16_t port, int descriptors[4])
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};

    descriptors[0] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(descriptors[0], (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(descriptors[0], 0), 0);
    for (int i = 1; i < 4; i++) {
        descriptors[i] = raw_connect(port);
    }
}

static void stop_when_open(void *context)
{
    env_stop(((struct world *)context)->env);
}

static void ignore_closed(void *context, enum status why)
{
    (void)context;
    (void)why;
}

static void refuse(void *context, struct net_accepted *accepted)
{
    net_refuse(((struct world *)context)->env->net, accepted);
}

static void an_address_that_says_nothing_does_not_hide_the_next(void **state)
{
    static const struct stream_handler client = {
        .opened = stop_when_open, .space = no_space, .closed = ignore_closed};
    struct world *world = *state;
    struct listener *listener;
    struct stream *stream;
    int silent[4];

    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, refuse, world, &listener), STATUS_OK);
    open_silent(listener_port(listener), silent);
    stream = net_connect(world->env->net, "two.example", listener_port(listener), &client, world);
    world_run(world);
    assert_memory_equal(stream_peer(stream), "127.0.0.1:", 10);
    stream_close(stream);
    listener_close(listener);
    runtime_loop_drain(world->loop);
    for (int i = 0; i < 4; i++) {
        close(silent[i]);
    }
}

struct attempt {
    struct world *world;
    enum status result;
};

static void attempt_opened(void *context)
{
    env_stop(((struct attempt *)context)->world->env);
}

static void attempt_closed(void *context, enum status why)
{
    struct attempt *attempt = context;

    attempt->result = why;
    env_stop(attempt->world->env);
}

/* Returns STATUS_OK if the connection was established. */
static enum status connect_to_slow_name(struct world *world, uint16_t port)
{
    static const struct stream_handler client = {.opened = attempt_opened, .space = no_space, .closed = attempt_closed};
    struct attempt attempt = {world, STATUS_OK};
    struct stream *stream = net_connect(world->env->net, "slow.example", port, &client, &attempt);

    world_run(world);
    if (attempt.result != STATUS_OK) {
        return attempt.result;
    }
    stream_close(stream);
    world_run(world);
    return STATUS_OK;
}

static void a_lookup_that_outlasts_its_attempt_serves_the_next_attempt(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int server = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof(address);
    struct world *world = *state;
    struct stream *abandoned;
    int closed = 0;

    assert_int_equal(bind(server, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(server, 16), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&address, &size), 0);
    const uint16_t port = ntohs(address.sin_port);

    abandoned = net_connect(world->env->net, "slow.example", port, &handler, &closed);
    while (atomic_load(&slow_begun) == 0) {
        usleep(1000);
    }
    stream_close(abandoned);
    atomic_store(&slow_allowed, 1);
    /* The second lookup does not end. */
    assert_int_equal(connect_to_slow_name(world, port), STATUS_OK);

    /* The addresses outlast a failure of all name servers, but not the removal of the name. */
    atomic_store(&slow_error, EAI_AGAIN);
    atomic_store(&slow_allowed, INT32_MAX);
    assert_int_equal(connect_to_slow_name(world, port), STATUS_OK);
    atomic_store(&slow_error, EAI_NONAME);
    while (connect_to_slow_name(world, port) == STATUS_OK) {
        /* On a busy machine the cache can be used once more before the lookup has ended. */
    }
    assert_int_equal(connect_to_slow_name(world, port), STATUS_UNKNOWN_HOST);
    runtime_loop_drain(world->loop);
    close(server);
}

static struct space some_space(void *context)
{
    static uint8_t byte;

    (void)context;
    return (struct space){&byte, 1};
}

struct reconnection {
    struct world *world;
    uint16_t port;
    struct stream *stream;
    struct env_timer check;
    bool resolving;
};

static void check_reconnection(void *context)
{
    struct reconnection *again = context;

    again->resolving = tcp_stream_of(again->stream)->state == STREAM_UNBOUND;
    env_stop(again->world->env);
}

/* Both timers start in one turn, so their order does not depend on the machine's speed. */
static void reconnect(void *context, enum status why)
{
    static const struct stream_handler idle = {.space = no_space, .closed = ignore_closed};
    struct reconnection *again = context;

    (void)why;
    atomic_store(&slow_allowed, 0);
    again->stream = net_connect(again->world->env->net, "slow.example", again->port, &idle, NULL);
    env_timer_start(again->world->env, &again->check, 10 * NS_PER_MS);
}

static void a_reconnection_does_not_wait_for_a_slow_name_server(void **state)
{
    static const struct stream_handler first = {.space = some_space, .closed = reconnect};
    struct world *world = *state;
    struct reconnection again = {.world = world};
    struct listener *listener;

    atomic_store(&slow_error, 0);
    atomic_store(&slow_allowed, INT32_MAX);
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, refuse, world, &listener), STATUS_OK);
    again.port = listener_port(listener);
    env_timer_init(&again.check, check_reconnection, &again);
    (void)net_connect(world->env->net, "slow.example", again.port, &first, &again);
    world_run(world);
    atomic_store(&slow_allowed, INT32_MAX);
    listener_close(listener);
    runtime_loop_drain(world->loop);
    assert_false(again.resolving);
}

static void slow_names_do_not_delay_another(void **state)
{
    static const struct stream_handler client = {.opened = stop_when_open, .space = no_space, .closed = ignore_closed};
    struct world *world = *state;
    struct stream *streams[ATTEMPTS + 1];
    struct listener *listener;

    atomic_store(&slow_allowed, 0);
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, refuse, world, &listener), STATUS_OK);
    for (int i = 0; i <= ATTEMPTS; i++) {
        streams[i] = net_connect(world->env->net, i < ATTEMPTS ? "slow.example" : "two.example",
                                 listener_port(listener), &client, world);
    }
    world_run(world);
    assert_memory_equal(stream_peer(streams[ATTEMPTS]), "127.0.0.1:", 10);
    for (int i = 0; i <= ATTEMPTS; i++) {
        stream_close(streams[i]);
    }
    atomic_store(&slow_allowed, INT32_MAX);
    listener_close(listener);
    runtime_loop_drain(world->loop);
}

static void assert_kept_alive(int descriptor)
{
    int value = 0;
    socklen_t size = sizeof(value);

    assert_int_equal(getsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &value, &size), 0);
    assert_int_equal(value, 1);
    assert_int_equal(getsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &value, &size), 0);
    assert_in_range(value, 1, 60);
}

static void check_accepted(void *context, struct net_accepted *accepted)
{
    assert_kept_alive(accepted->descriptor);
    refuse(context, accepted);
    stop_when_open(context);
}

static void both_ends_probe_an_idle_connection_within_a_minute(void **state)
{
    struct world *world = *state;
    struct listener *listener;
    int closed = 0;

    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, check_accepted, world, &listener), STATUS_OK);
    struct stream *stream = net_connect(world->env->net, "127.0.0.1", listener_port(listener), &handler, &closed);

    assert_kept_alive(tcp_stream_of(stream)->descriptor);
    world_run(world);
    listener_close(listener);
    runtime_loop_drain(world->loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(names_that_nobody_waits_for_are_not_looked_up, world_open, world_close),
        cmocka_unit_test_setup_teardown(an_address_that_says_nothing_does_not_hide_the_next, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_lookup_that_outlasts_its_attempt_serves_the_next_attempt, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(a_reconnection_does_not_wait_for_a_slow_name_server, world_open, world_close),
        cmocka_unit_test_setup_teardown(slow_names_do_not_delay_another, world_open, world_close),
        cmocka_unit_test_setup_teardown(both_ends_probe_an_idle_connection_within_a_minute, world_open, world_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
