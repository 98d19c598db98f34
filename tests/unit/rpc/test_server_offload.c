/* Requests that name thousands of things, and large answers: a worker decodes and encodes them, and whoever goes away
 * meanwhile leaves nothing behind. */
#include "tests/unit/rpc/server_fixture.h"

#include "common/rpc/server/connection.h"
#include "common/rpc/server/image_request.h"
#include "wire/metadata.h"
#include "wire/produce.h"

#define LONG_MIN (300 * 1024)

static void assert_many(const struct rpc_request *request, int32_t correlation_id)
{
    const struct produce_request *body = request->body;

    assert_int_equal(request->correlation_id, correlation_id);
    assert_true(request->named > MANY);
    assert_int_equal(body->topic_data_count, 1);
    assert_int_equal(body->topic_data[0].partition_data_count, MANY);
    for (int32_t i = 0; i < MANY; i++) {
        const struct produce_request_topic_data_partition_data *partition = &body->topic_data[0].partition_data[i];

        assert_int_equal(partition->index, i);
        assert_int_equal(partition->records.size, 7);
        assert_memory_equal(partition->records.data, "records", 7);
    }
}

/* Metadata: a large answer whose memory is the request's own. */
static void handle_long(struct rpc_request *request)
{
    struct fixture *fixture = request->service;
    struct metadata_response *response = request->response;

    fixture->handled++;
    response->topics_count = 11;
    response->topics = arena_need(&request->arena, 11, sizeof(*response->topics));
    for (int i = 0; i < 11; i++) {
        metadata_response_topics_init(&response->topics[i]);
        response->topics[i].name =
            arena_copy_string(&request->arena, (struct string){fixture->big_name, BIG_NAME});
    }
    rpc_request_complete(request);
}

static void start_long(struct fixture *fixture)
{
    routes[1].handle = handle_long;
    start(fixture);
}

/* The next job of the first loop, for a test that is the worker. */
static struct env_job *take_job(struct fixture *fixture)
{
    struct list *link = list_take_first(&fixture->world.loops[0].jobs);

    assert_non_null(link);
    return LIST_ENTRY(link, struct env_job, link);
}

static void do_job(struct fixture *fixture)
{
    struct env_job *job = take_job(fixture);
    const bool owned = job->done != NULL;

    job->work(job);
    if (owned) {
        job->done(job);
    }
    world_run(&fixture->world);
}

static void end_jobs(struct fixture *fixture)
{
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
}

static void complete_all(struct fixture *fixture)
{
    for (size_t i = 0; i < fixture->held_count; i++) {
        if (!fixture->held[i]->completed) {
            rpc_request_complete(fixture->held[i]);
        }
    }
    world_run(&fixture->world);
}

static void who_names_much_is_decoded_while_others_are_served(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    struct fake_stream *modest;
    size_t at = 0;

    start(fixture);
    stream = connect_to(fixture);
    modest = connect_to(fixture);
    push_many(stream, 1, 0);
    push_number(modest, 2, 2);
    world_turn(&fixture->world, 0);
    assert_int_equal(fixture->held_count, 0);
    assert_number(modest, &at, 2, 2);
    world_run(&fixture->world);
    assert_int_equal(fixture->held_count, 1);
    assert_many(fixture->held[0], 1);
    complete_all(fixture);
    at = 0;
    assert_answers(stream, &at, 1, 1);
    assert_no_more(stream, at);
}

static void what_comes_behind_it_waits(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    fixture->world.hold_jobs = true;
    start(fixture);
    stream = connect_to(fixture);
    push_number(stream, 1, 1);
    push_many(stream, 2, 0);
    push_produce(stream, 3, 10);
    push_number(stream, 4, 4);
    world_run(&fixture->world);
    assert_number(stream, &at, 1, 1);
    assert_int_equal(fixture->handled, 1);
    end_jobs(fixture);
    assert_int_equal(fixture->held_count, 2);
    assert_many(fixture->held[0], 2);
    assert_int_equal(fixture->held[1]->correlation_id, 3);
    complete_all(fixture);
    assert_answers(stream, &at, 2, 4);
}

static void side_by_side_it_is_passed(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    start(fixture);
    stream = connect_to(fixture);
    push_many(stream, 1, 0);
    push_produce(stream, 2, 10);
    push_number(stream, 3, 3);
    world_run(&fixture->world);
    assert_int_equal(fixture->handled, 2);
    assert_int_equal(fixture->held[0]->correlation_id, 2);
    end_jobs(fixture);
    assert_many(fixture->held[1], 1);
    complete_all(fixture);
    assert_answers(stream, &at, 1, 3);
}

static void undecodable_ones_close_their_connection_once(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    bool gone = false;

    start(fixture);
    stream = connect_to(fixture);
    stream->gone = &gone;
    push_many(stream, 1, 1);
    push_many(stream, 2, 1);
    push_number(stream, 3, 3);
    world_run(&fixture->world);
    assert_true(gone);
    assert_int_equal(fixture->handled, 0);
    assert_int_equal(stats_of(fixture).bad_frames_total, 1);
    assert_int_equal(stats_of(fixture).connections, 0);
}

/* Its own request is at the worker, or waits behind somebody else's. */
static void client_goes_before_the_worker_begins(struct fixture *fixture, bool behind_another)
{
    struct fake_stream *stream;

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true; /* else its end would not be read */
    start(fixture);
    if (behind_another) {
        push_many(connect_to(fixture), 1, 0);
        world_run(&fixture->world);
    }
    stream = connect_to(fixture);
    push_many(stream, 2, 0);
    push_many(stream, 3, 0);
    world_run(&fixture->world);
    stream_end(stream);
    world_run(&fixture->world);
    end_jobs(fixture);
    assert_int_equal(fixture->handled, behind_another ? 1 : 0);
    assert_int_equal(stats_of(fixture).connections, behind_another ? 1 : 0);
    complete_all(fixture);
    assert_int_equal(fixture->server->held_bytes, 0);
}

static void a_client_may_go_while_its_request_is_at_the_worker(void **state)
{
    client_goes_before_the_worker_begins(*state, false);
}

static void a_client_may_go_while_its_request_waits_for_the_worker(void **state)
{
    client_goes_before_the_worker_begins(*state, true);
}

static void a_client_may_go_while_the_worker_decodes(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    struct env_job *job;

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    start(fixture);
    stream = connect_to(fixture);
    push_many(stream, 1, 0);
    world_run(&fixture->world);
    job = take_job(fixture);
    job->work(job);
    stream_end(stream);
    world_run(&fixture->world);
    assert_int_equal(stats_of(fixture).connections, 1);
    job->done(job);
    end_jobs(fixture);
    assert_int_equal(fixture->handled, 0);
    assert_int_equal(stats_of(fixture).connections, 0);
    assert_int_equal(fixture->server->held_bytes, 0);
}

static void the_server_stops_with_requests_at_the_worker(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    start_long(fixture);
    for (int32_t i = 0; i < 3; i++) {
        push_many(connect_to(fixture), i, 0);
        push_big(connect_to(fixture), i);
    }
    world_run(&fixture->world);
    rpc_server_stop(fixture->server, on_stopped, fixture);
    world_run(&fixture->world);
    assert_false(fixture->stopped);
    end_jobs(fixture);
    assert_true(fixture->stopped);
    assert_int_equal(fixture->held_count, 0);
}

static void large_answers_leave_in_order(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    struct fake_stream *modest;
    size_t at = 0;

    start_long(fixture);
    stream = connect_to(fixture);
    modest = connect_to(fixture);
    push_number(stream, 1, 1);
    push_big(stream, 2);
    push_number(stream, 3, 3);
    push_big(stream, 4);
    push_number(stream, 5, 5);
    push_number(modest, 6, 6);
    world_turn(&fixture->world, 0);
    assert_number(stream, &at, 1, 1);
    assert_no_more(stream, at);
    at = 0;
    assert_number(modest, &at, 6, 6);
    world_run(&fixture->world);
    at = 0;
    assert_answers(stream, &at, 1, 5);
    assert_no_more(stream, at);
    assert_true(at > 2 * LONG_MIN);
    assert_int_equal(fixture->server->answer_bytes, 0);
}

static void a_client_may_go_while_its_answer_is_encoded(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[3];

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    start_long(fixture);
    for (int32_t i = 0; i < 3; i++) {
        streams[i] = connect_to(fixture);
        push_big(streams[i], i);
    }
    world_run(&fixture->world);
    /* One at the worker, one that waits for it. */
    stream_end(streams[0]);
    stream_end(streams[1]);
    world_run(&fixture->world);
    end_jobs(fixture);
    assert_int_equal(stats_of(fixture).connections, 1);
    assert_int_equal(fixture->server->held_bytes, 0);
}

static void connections_take_turns_at_the_worker(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *greedy;
    static const int32_t ORDER[] = {1, 2, 10, 3};

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    start(fixture);
    greedy = connect_to(fixture);
    push_many(greedy, 1, 0);
    push_many(greedy, 2, 0);
    push_many(greedy, 3, 0);
    world_run(&fixture->world);
    push_many(connect_to(fixture), 10, 0);
    world_run(&fixture->world);
    /* The second of the greedy one was next when the other came. */
    for (size_t i = 0; i < 4; i++) {
        do_job(fixture);
        assert_int_equal(fixture->held_count, i + 1);
        assert_int_equal(fixture->held[i]->correlation_id, ORDER[i]);
    }
    complete_all(fixture);
}

/* There is no room to begin another large request before the first has gone, and that may wait for what comes behind
 * it. */
static void what_was_begun_passes_what_has_no_room(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    start(fixture);
    stream = connect_to(fixture);
    push_many(stream, 1, 0);
    push_produce(stream, 2, 10);
    push_many(stream, 3, 0);
    world_run(&fixture->world);
    fixture->server->options.held_bytes_max = 1000;
    end_jobs(fixture);
    assert_int_equal(fixture->held_count, 2);
    assert_int_equal(fixture->held[0]->correlation_id, 2);
    assert_int_equal(fixture->held[1]->correlation_id, 1);
    rpc_request_run_aside(fixture->held[0], rpc_request_complete);
    world_run(&fixture->world);
    assert_true(fixture->held[0]->completed);
    rpc_request_complete(fixture->held[1]);
    world_run(&fixture->world);
    assert_int_equal(fixture->held_count, 3);
    rpc_request_complete(fixture->held[2]);
    world_run(&fixture->world);
    assert_answers(stream, &at, 1, 3);
}

/* A response that another server gave lies in memory that is not the request's own. */
static void what_an_answer_borrows_counts_like_its_own(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    fixture->world.hold_jobs = true;
    start(fixture);
    stream = connect_to(fixture);
    push_produce(stream, 1, 10);
    world_run(&fixture->world);
    fixture->held[0]->borrowed = LONG_MIN;
    rpc_request_complete(fixture->held[0]);
    world_run(&fixture->world);
    assert_no_more(stream, at);
    assert_in_range(fixture->server->held_bytes, LONG_MIN, SIZE_MAX);
    assert_int_equal(fixture->released, 0);
    end_jobs(fixture);
    assert_answers(stream, &at, 1, 1);
    assert_int_equal(fixture->released, 1);
    assert_int_equal(fixture->server->held_bytes, 0);
}

/* Clients that take nothing; returns how many have an answer on its way. */
static size_t ask_much_and_take_nothing(struct fixture *fixture, struct fake_stream **streams, size_t count)
{
    size_t given = 0;

    for (size_t i = 0; i < count; i++) {
        streams[i] = connect_to(fixture);
        streams[i]->window = 0;
        push_big(streams[i], (int32_t)i);
        world_run(&fixture->world);
    }
    for (size_t i = 0; i < count; i++) {
        given += list_empty(&streams[i]->sends) ? 0 : 1;
    }
    return given;
}

static void large_answers_wait_while_others_are_not_taken(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[20];

    fixture->options.held_bytes_max = 4 * LONG_MIN;
    start_long(fixture);
    assert_in_range(ask_much_and_take_nothing(fixture, streams, 20), 3, 5);
    for (size_t i = 0; i < 20; i++) {
        streams[i]->window = SIZE_MAX;
    }
    world_run(&fixture->world);
    for (size_t i = 0; i < 20; i++) {
        size_t at = 0;

        assert_answers(streams[i], &at, (int32_t)i, (int32_t)i);
    }
    assert_int_equal(fixture->server->held_bytes, 0);
}

static void clients_that_take_nothing_make_room_for_others(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[4];
    struct fake_stream *modest;
    size_t at = 0;

    fixture->options.held_bytes_max = 3 * LONG_MIN;
    start_long(fixture);
    assert_in_range(ask_much_and_take_nothing(fixture, streams, 4), 1, 3);
    modest = connect_to(fixture);
    push_big(modest, 9);
    world_run(&fixture->world);
    assert_no_more(modest, 0);
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    assert_answers(modest, &at, 9, 9);
}

/* While it is encoded an answer takes twice its room; when it is on its way nothing may happen for long. */
static void a_large_answer_on_its_way_lets_the_next_one_begin(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *deaf;
    struct fake_stream *modest;
    size_t at = 0;

    fixture->options.held_bytes_max = 2 * LONG_MIN;
    fixture->world.hold_jobs = true;
    start_long(fixture);
    deaf = connect_to(fixture);
    deaf->window = 0;
    push_big(deaf, 1);
    modest = connect_to(fixture);
    push_big(modest, 2);
    world_run(&fixture->world);
    end_jobs(fixture);
    assert_answers(modest, &at, 2, 2);
}

/* Nobody can take an answer that waits for one before it. */
static void a_large_answer_goes_before_those_that_wait_for_it(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    fixture->options.held_bytes_max = LONG_MIN;
    fixture->options.side_by_side = true;
    start(fixture);
    stream = connect_to(fixture);
    push_produce(stream, 1, 10);
    push_many(stream, 2, 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->held_count, 2);
    (void)!arena_need(&fixture->held[0]->arena, 2, LONG_MIN);
    (void)!arena_need(&fixture->held[1]->arena, 2, LONG_MIN);
    rpc_request_run_aside(fixture->held[1], rpc_request_complete);
    world_run(&fixture->world);
    assert_no_more(stream, at);
    rpc_request_complete(fixture->held[0]);
    world_run(&fixture->world);
    assert_answers(stream, &at, 1, 2);
}

/* Produce that was cancelled, and ends with something that a worker does for it. */
static void completed_at_last(struct rpc_request *request)
{
    ((struct fixture *)request->service)->handled++;
    rpc_request_complete(request);
}

static void work_at_last(struct rpc_request *request)
{
    rpc_request_run_on(request, request->env, completed_at_last);
}

static void cancel_aside(struct rpc_request *request)
{
    rpc_request_run_aside(request, work_at_last);
}

static void a_request_that_was_cancelled_comes_to_its_end(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;

    start(fixture);
    stream = connect_to(fixture);
    push_produce(stream, 1, 10);
    push_produce(stream, 2, 10);
    world_run(&fixture->world);
    fixture->held[0]->cancel = cancel_aside;
    fixture->held[1]->cancel = cancel_aside;
    stream_end(stream);
    world_run(&fixture->world);
    assert_int_equal(fixture->handled, 4);
    assert_int_equal(fixture->released, 2);
    assert_int_equal(stats_of(fixture).connections, 0);
}

/* A request that waits for the worker is the one that others wait for, and goes with its client; another one stays. */
static void nothing_waits_for_a_request_that_is_gone(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;

    fixture->world.hold_jobs = true;
    start(fixture);
    push_many(connect_to(fixture), 9, 0);
    stream = connect_to(fixture);
    push_produce(stream, 1, 10);
    push_produce(stream, 2, 10);
    world_run(&fixture->world);
    assert_int_equal(fixture->held_count, 2);
    (void)!arena_need(&fixture->held[0]->arena, 1, LONG_MIN);
    rpc_request_complete(fixture->held[0]);
    assert_ptr_equal(fixture->held[1]->connection->ahead, fixture->held[0]);
    stream_end(stream);
    world_run(&fixture->world);
    assert_int_equal(fixture->released, 1);
    assert_null(fixture->held[1]->connection->ahead);
    rpc_request_complete(fixture->held[1]);
    end_jobs(fixture);
    rpc_request_complete(fixture->held[2]);
}

static struct image *looked_at;

static void look(struct rpc_request *request, const struct image *image)
{
    assert_ptr_equal(image, looked_at);
    assert_ptr_equal(request->handler_state, looked_at);
    ((struct fixture *)request->service)->handled++;
    rpc_request_complete(request);
}

/* InitProducerId: looks at as many things as it says. */
static void handle_look(struct rpc_request *request)
{
    request->handler_state = looked_at;
    rpc_request_look(request, looked_at, (size_t)request->correlation_id, look);
}

static void start_look(struct fixture *fixture)
{
    looked_at = image_create();
    fixture->world.hold_jobs = true;
    fixture->options.side_by_side = true;
    routes[ROUTE_NUMBER].handle = handle_look;
    start(fixture);
}

static void little_is_looked_up_at_once_and_much_aside(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    size_t at = 0;

    start_look(fixture);
    stream = connect_to(fixture);
    push_number(stream, RPC_LOOK_AT_ONCE, 0);
    push_number(stream, RPC_LOOK_AT_ONCE + 1, 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->handled, 1);
    /* A new image takes its place meanwhile. */
    image_unref(looked_at);
    end_jobs(fixture);
    assert_int_equal(fixture->handled, 2);
    assert_answers(stream, &at, RPC_LOOK_AT_ONCE, RPC_LOOK_AT_ONCE + 1);
}

/* The sanitizer tells of an image that nobody gives back. */
static void a_client_that_goes_leaves_the_image(void **state)
{
    struct fixture *fixture = *state;

    start_look(fixture);
    for (int i = 0; i < 3; i++) {
        struct fake_stream *stream = connect_to(fixture);

        push_number(stream, 1000, 0);
        world_run(&fixture->world);
        stream_end(stream);
        world_run(&fixture->world);
    }
    image_unref(looked_at);
    looked_at = NULL;
    end_jobs(fixture);
    assert_int_equal(fixture->handled, 0);
    assert_int_equal(stats_of(fixture).connections, 0);
}

static void records_do_not_wait_for_listings(void **state)
{
    struct fixture *fixture = *state;
    struct env_job *listing;

    start_look(fixture);
    for (int i = 0; i < 10; i++) {
        push_number(connect_to(fixture), 1000, 0);
    }
    world_run(&fixture->world);
    listing = take_job(fixture);
    push_many(connect_to(fixture), 1, 0);
    end_jobs(fixture);
    assert_int_equal(fixture->held_count, 1);
    assert_int_equal(fixture->handled, 1);
    listing->work(listing);
    listing->done(listing);
    complete_all(fixture);
    assert_int_equal(fixture->handled, 11);
    image_unref(looked_at);
}

int run_aside_tests(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(who_names_much_is_decoded_while_others_are_served),
        TEST(what_comes_behind_it_waits),
        TEST(side_by_side_it_is_passed),
        TEST(undecodable_ones_close_their_connection_once),
        TEST(a_client_may_go_while_its_request_is_at_the_worker),
        TEST(a_client_may_go_while_its_request_waits_for_the_worker),
        TEST(a_client_may_go_while_the_worker_decodes),
        TEST(the_server_stops_with_requests_at_the_worker),
        TEST(large_answers_leave_in_order),
        TEST(a_client_may_go_while_its_answer_is_encoded),
        TEST(connections_take_turns_at_the_worker),
        TEST(what_was_begun_passes_what_has_no_room),
        TEST(what_an_answer_borrows_counts_like_its_own),
        TEST(large_answers_wait_while_others_are_not_taken),
        TEST(clients_that_take_nothing_make_room_for_others),
        TEST(a_large_answer_on_its_way_lets_the_next_one_begin),
        TEST(a_large_answer_goes_before_those_that_wait_for_it),
        TEST(a_request_that_was_cancelled_comes_to_its_end),
        TEST(nothing_waits_for_a_request_that_is_gone),
        TEST(little_is_looked_up_at_once_and_much_aside),
        TEST(a_client_that_goes_leaves_the_image),
        TEST(records_do_not_wait_for_listings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
