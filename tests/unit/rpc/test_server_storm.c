/* Requests that go every way there is, on connections whose clients read slowly or leave: whatever the order of events,
 * each is handled in turn and answered in turn, and nothing is left in the end. */
#include "tests/unit/rpc/server_fixture.h"

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/rpc/server/connection.h"
#include "wire/produce.h"

#define STORMS 150
#define EVENTS 300
#define STREAMS 6
#define LARGE (300 * 1024)

struct storm;

/* A request whose handler has yet to complete it. */
struct pending {
    struct list link;
    struct storm *storm;
    struct rpc_request *request;
    int steps;
};

struct client {
    struct fake_stream *stream;
    int32_t asked;
    int32_t started;
    bool gone;
};

struct storm {
    struct fixture *fixture;
    struct prng prng;
    struct list pending;
    struct client clients[STREAMS];
    size_t handled;
    size_t ended;
};

static struct storm *storm;

static bool chance(uint32_t of)
{
    return prng_next(&storm->prng) % of == 0;
}

static void finish(struct rpc_request *request)
{
    struct pending *pending = request->handler_state;

    list_remove(&pending->link);
    memory_free(pending);
    storm->ended++;
    rpc_request_complete(request);
}

static void finish_aside(struct rpc_request *request)
{
    rpc_request_run_on(request, request->env, finish);
}

static void finish_large(struct rpc_request *request)
{
    (void)!arena_need(&request->arena, 1, LARGE);
    finish(request);
}

static void step(struct rpc_request *request)
{
    struct pending *pending = request->handler_state;

    if (pending->steps-- > 0) {
        rpc_request_run_later(request, step);
        return;
    }
    rpc_request_run_aside(request, finish_aside);
}

static void end_somehow(struct rpc_request *request)
{
    list_remove(&((struct pending *)request->handler_state)->link);
    switch (prng_next(&storm->prng) % 5) {
    case 0:
        rpc_request_run_aside(request, finish_aside);
        break;
    case 1:
        rpc_request_run_on(request, world_env(&storm->fixture->world, 1), finish);
        break;
    case 2:
        rpc_request_run_later(request, step);
        break;
    case 3:
        finish_large(request);
        break;
    default:
        finish(request);
        break;
    }
}

static void cancel(struct rpc_request *request)
{
    if (!list_empty(&((struct pending *)request->handler_state)->link)) {
        end_somehow(request);
    }
}

/* Produce. `listener` is the number of the client. */
static void handle(struct rpc_request *request)
{
    struct client *client = &storm->clients[request->listener];
    struct pending *pending;

    assert_true(request->correlation_id > client->started || storm->fixture->options.side_by_side);
    client->started = request->correlation_id;
    if (chance(4)) {
        rpc_request_run_aside(request, rpc_request_complete); /* or not, if its client leaves */
        return;
    }
    storm->handled++;
    pending = memory_alloc_zero(1, sizeof(*pending));
    pending->request = request;
    pending->steps = (int)(prng_next(&storm->prng) % 3);
    list_append(&storm->pending, &pending->link);
    /* Without it the request could end unseen while it waits for a worker. */
    request->cancel = cancel;
    request->handler_state = pending;
    if (!storm->fixture->options.side_by_side && chance(4)) {
        rpc_request_hold_back(request);
    }
    if (chance(2)) {
        end_somehow(request);
    }
}

static void connect_client(struct client *client)
{
    rpc_server_adopt(storm->fixture->server, world_accept(&storm->fixture->world),
                     (uint32_t)(client - storm->clients), NULL);
    *client = (struct client){.stream = storm->fixture->world.adopted};
    client->stream->gone = &client->gone;
}

static void ask(struct client *client)
{
    const int32_t id = ++client->asked;

    if (chance(3)) {
        push_number(client->stream, id, id);
    } else if (chance(2)) {
        push_produce(client->stream, id, 10);
    } else {
        push_many(client->stream, id, 0);
    }
}

static void do_one_job(void)
{
    struct list *link = list_take_first(&storm->fixture->world.loops[0].jobs);
    struct env_job *job;

    if (link != NULL) {
        job = LIST_ENTRY(link, struct env_job, link);
        if (job->done == NULL) {
            job->work(job);
            return;
        }
        job->work(job);
        if (chance(2)) {
            world_turn(&storm->fixture->world, 0); /* it comes back later */
        }
        job->done(job);
    }
}

static void happen(void)
{
    struct client *client = &storm->clients[prng_next(&storm->prng) % STREAMS];

    if (client->gone) {
        connect_client(client);
    }
    switch (prng_next(&storm->prng) % 10) {
    case 0:
        if (chance(4)) {
            stream_end(client->stream);
        }
        break;
    case 1:
        client->stream->window = chance(2) ? SIZE_MAX : 1000;
        break;
    case 2:
    case 3:
        if (!list_empty(&storm->pending)) {
            end_somehow(LIST_ENTRY(storm->pending.next, struct pending, link)->request);
        }
        break;
    case 4:
    case 5:
        do_one_job();
        break;
    case 6:
        world_turn(&storm->fixture->world, 0);
        world_turn(&storm->fixture->world, 1);
        break;
    default:
        if (!client->stream->ended) {
            ask(client);
        }
        break;
    }
}

/* Everybody reads, and all that waits is answered. */
static void calm_down(void)
{
    storm->fixture->world.hold_jobs = false;
    for (size_t i = 0; i < STREAMS; i++) {
        if (!storm->clients[i].gone) {
            storm->clients[i].stream->window = SIZE_MAX;
        }
    }
    world_sleep(&storm->fixture->world, NS_PER_SECOND);
    while (!list_empty(&storm->pending)) {
        end_somehow(LIST_ENTRY(storm->pending.next, struct pending, link)->request);
        world_sleep(&storm->fixture->world, NS_PER_SECOND);
    }
}

static void storm_once(struct fixture *fixture, uint64_t seed)
{
    static struct storm now; /* streams write into it until the server has stopped */

    now = (struct storm){.fixture = fixture};
    storm = &now;
    prng_init(&now.prng, seed);
    list_init(&now.pending);
    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = seed % 2 == 0;
    fixture->options.held_bytes_max = seed % 3 == 0 ? 2 * LARGE : 0;
    fixture->stopped = false;
    start(fixture);
    for (size_t i = 0; i < STREAMS; i++) {
        connect_client(&now.clients[i]);
    }
    for (int i = 0; i < EVENTS; i++) {
        happen();
    }
    if (chance(4)) {
        rpc_server_stop(fixture->server, on_stopped, fixture);
    }
    calm_down();
    assert_int_equal(now.handled, now.ended);
    assert_int_equal(fixture->server->held_bytes, 0);
    assert_int_equal(fixture->server->answer_bytes, 0);
    for (size_t i = 0; i < STREAMS; i++) {
        size_t at = 0;

        if (!now.clients[i].gone) {
            assert_answers(now.clients[i].stream, &at, 1, now.clients[i].asked);
            assert_no_more(now.clients[i].stream, at);
        }
    }
}

static void whatever_happens_all_are_answered_in_turn(void **state)
{
    struct fixture *fixture = *state;

    routes[0].handle = handle;
    for (uint64_t seed = 1; seed <= STORMS; seed++) {
        storm_once(fixture, seed);
        if (seed < STORMS) {
            rpc_server_stop(fixture->server, on_stopped, fixture);
            world_run(&fixture->world);
            assert_true(fixture->stopped);
            rpc_server_destroy(fixture->server);
        }
    }
}

int run_storm_tests(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(whatever_happens_all_are_answered_in_turn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
