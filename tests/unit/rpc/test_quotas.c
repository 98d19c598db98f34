/* Client quotas and fair connection slots on two loops that share a ledger and a gate, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/metadata/records.h"
#include "common/metrics/exposition.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/quota/throttling.h"
#include "tests/support/route.h"
#include "tests/unit/rpc/frames.h"
#include "tests/unit/rpc/world.h"

#include "wire/create_topics.h"
#include "wire/fetch.h"
#include "wire/produce.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"

#include <stdio.h>

#define RATE 100000
#define RECORDS 1000
#define CONNECTIONS_MAX 50
#define JOBS 100
#define LOCK_MS 15000
#define SESSION_NS (60 * NS_PER_SECOND)
#define SLOTS 20

enum { PLAIN_LISTENER, SASL_LISTENER };

struct fixture {
    struct world world;
    struct image *image;
    struct quota_ledger *ledger;
    struct rpc_server *servers[WORLD_LOOPS];
    const char *unthrottled[2];
    bool silent;
    size_t served_bytes;
    int32_t fetch_bytes_max;
    int deliveries;       /* of JOBS records each */
    int acknowledgements;
    int produced;
    int mutations;
    struct rpc_gate gate;
    struct jaas_user users[2];
    struct jaas plain;
    struct sasl_rules rules;
    const struct sasl_rules *logins[2];
    bool gone[4 * SLOTS]; /* by the number of the connection that came through the gate */
    size_t arrivals;
};

static void handle_share(struct rpc_request *request)
{
    static const uint8_t records[JOBS * RECORDS];
    static struct share_fetch_response_responses_partitions_acquired_records range = {.last_offset = JOBS - 1};
    static struct share_fetch_response_responses_partitions partition = {
        .records = {.data = records, .size = sizeof(records)}, .acquired_records = &range, .acquired_records_count = 1};
    static struct share_fetch_response_responses topic = {.partitions_count = 1, .partitions = &partition};
    struct fixture *fixture = request->service;

    if (request->api->key == API_SHARE_ACKNOWLEDGE) {
        fixture->acknowledgements++;
    } else if (((const struct share_fetch_request *)request->body)->max_records > 0) {
        struct share_fetch_response *response = request->response;

        response->acquisition_lock_timeout_ms = LOCK_MS;
        response->responses_count = 1;
        response->responses = &topic;
        fixture->deliveries++;
    }
    rpc_request_complete(request);
}

/* As if the controller had told of a debt. */
static void handle_mutation(struct rpc_request *request)
{
    ((struct fixture *)request->service)->mutations++;
    ((struct create_topics_response *)request->response)->throttle_time_ms = 10000;
    rpc_request_complete(request);
}

static void handle(struct rpc_request *request)
{
    static const uint8_t records[RECORDS];
    static struct fetch_response_responses_partitions partition;
    static struct fetch_response_responses topic = {.partitions_count = 1, .partitions = &partition};
    struct fixture *fixture = request->service;

    if (request->api->key == API_FETCH && rpc_throttle_withholds(request)) {
        rpc_request_complete(request);
        return;
    }
    fixture->produced += request->api->key == API_PRODUCE;
    if (request->api->key == API_FETCH) {
        struct fetch_response *response = request->response;

        fetch_response_responses_partitions_init(&partition);
        partition.records = (struct records){.data = records, .size = RECORDS};
        topic.topic = STRING("t");
        response->responses_count = 1;
        response->responses = &topic;
        fixture->fetch_bytes_max = ((const struct fetch_request *)request->body)->max_bytes;
    }
    fixture->served_bytes += request->api->key == API_FETCH ? RECORDS : request->frame_size;
    (fixture->silent ? rpc_request_complete_silently : rpc_request_complete)(request);
}

static const struct image *image_of(void *service)
{
    return ((struct fixture *)service)->image;
}

static const struct rpc_route ROUTES[] = {
    TEST_ROUTE(API_PRODUCE, 3, 8, handle, rpc_for_clients),
    TEST_ROUTE(API_FETCH, 4, 4, handle, rpc_for_clients),
    TEST_ROUTE(API_SASL_HANDSHAKE, 1, 1, rpc_handle_sasl_handshake, rpc_for_anybody),
    {RPC_API(API_CREATE_TOPICS, 5, 5, rpc_for_clients, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED,
             .mutation_errors_since = 6),
     handle_mutation},
    TEST_ROUTE(API_SASL_AUTHENTICATE, 1, 1, rpc_handle_sasl_authenticate, rpc_for_anybody),
    TEST_ROUTE(API_SHARE_FETCH, 1, 1, handle_share, rpc_for_clients),
    TEST_ROUTE(API_SHARE_ACKNOWLEDGE, 1, 1, handle_share, rpc_for_clients)};

static int setup(void **state)
{
    static const enum security_protocol protocols[] = {SECURITY_PLAINTEXT, SECURITY_SASL_PLAINTEXT};
    static const struct membership members[2] = {{.presumes = PRESUME_EVERYBODY}};
    static const uint8_t secret[SASL_SECRET_SIZE];
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    struct rpc_server_options options = {.routes = ROUTES,
                                         .route_count = ARRAY_COUNT(ROUTES),
                                         .service = fixture,
                                         .protocols = protocols,
                                         .protocol_count = ARRAY_COUNT(protocols),
                                         .members = members,
                                         .logins = fixture->logins,
                                         .image = image_of,
                                         .quotas = quota_ledger_create(),
                                         .throttles_traffic = true,
                                         .unthrottled_client_ids = fixture->unthrottled,
                                         .frame_size_max = 1 << 24,
                                         .requests_in_flight_max = 100,
                                         .receive_bytes_max = 1 << 26};

    world_init(&fixture->world);
    fixture->image = image_create();
    fixture->ledger = options.quotas;
    fixture->users[0] = (struct jaas_user){STRING("bob"), STRING("secret")};
    fixture->users[1] = (struct jaas_user){STRING("eve"), STRING("secret")};
    fixture->plain = (struct jaas){.users = fixture->users, .user_count = ARRAY_COUNT(fixture->users)};
    fixture->rules = (struct sasl_rules){.offered[SASL_PLAIN] = true,
                                         .plain = &fixture->plain,
                                         .secret = secret,
                                         .message_size_max = 1000,
                                         .session_ns = SESSION_NS};
    fixture->logins[SASL_LISTENER] = &fixture->rules;
    rpc_gate_init(&fixture->gate, world_env(&fixture->world, 0), SLOTS, UINT32_MAX);
    for (size_t i = 0; i < WORLD_LOOPS; i++) {
        fixture->servers[i] = rpc_server_create(world_env(&fixture->world, i), &options);
    }
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    for (size_t i = 0; i < WORLD_LOOPS; i++) {
        rpc_server_stop(fixture->servers[i], NULL, NULL);
        world_run(&fixture->world);
        rpc_server_destroy(fixture->servers[i]);
    }
    rpc_gate_deinit(&fixture->gate);
    world_deinit(&fixture->world);
    quota_ledger_destroy(fixture->ledger);
    image_unref(fixture->image);
    memory_free(fixture);
    return 0;
}

/* A name is NULL for no such component, and "" for the default. */
static void set_quota(struct fixture *fixture, const char *const names[QUOTA_ENTITY_TYPES], enum quota_kind kind,
                      double value)
{
    struct quota_entity entity = {0};
    struct record_list records;
    struct arena arena;
    struct buffer batch;

    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        if (names[i] != NULL) {
            entity.components[i].match = names[i][0] != '\0' ? QUOTA_NAMED : QUOTA_DEFAULT;
            entity.components[i].name = string_of(names[i]);
        }
    }
    arena_init(&arena, SIZE_MAX / 2);
    buffer_init(&batch);
    record_list_init(&records, &arena);
    quota_record_add(&records, &entity, kind, value);
    record_list_encode(&records, 0, &batch);
    batch_assign((struct space){batch.data, batch.size}, image_offset(fixture->image) + 1, 1);
    assert_int_equal(image_apply_batch(&fixture->image, buffer_bytes(&batch)), STATUS_OK);
    buffer_deinit(&batch);
    arena_deinit(&arena);
}

static const char *const DEFAULT_CLIENT[QUOTA_ENTITY_TYPES] = {NULL, "", NULL};

/* A connection that has sent `count` requests without waiting. */
static struct fake_stream *flood(struct fixture *fixture, size_t loop, int16_t key, int32_t count, size_t size)
{
    struct fetch_request fetch;
    struct buffer frames;

    fetch_request_init(&fetch);
    buffer_init(&frames);
    for (int32_t i = 0; i < count; i++) {
        if (key == API_FETCH) {
            frame_request(&frames, API_FETCH, 4, i, &fetch);
        } else {
            frame_produce(&frames, i, size);
        }
    }
    rpc_server_adopt(fixture->servers[loop], world_accept(&fixture->world), 0, NULL);
    stream_push(fixture->world.adopted, frames.data, frames.size);
    buffer_deinit(&frames);
    return fixture->world.adopted;
}

static void assert_rate_holds(struct fixture *fixture, int16_t key, int32_t connections)
{
    set_quota(fixture, DEFAULT_CLIENT, key == API_FETCH ? QUOTA_FETCH : QUOTA_PRODUCE, RATE);
    for (int32_t i = 0; i < connections; i++) {
        /* Most fetches of many consumers come back empty. */
        const int32_t count = key == API_FETCH ? 5000 : 60 * RATE / RECORDS / connections;

        (void)flood(fixture, (size_t)i % WORLD_LOOPS, key, count, RECORDS);
    }
    world_sleep(&fixture->world, 30 * NS_PER_SECOND);
    assert_in_range(fixture->served_bytes, 30 * RATE, 32 * RATE);
}

static void one_producer_keeps_its_rate(void **state)
{
    assert_rate_holds(*state, API_PRODUCE, 1);
}

static void producers_on_all_loops_share_a_rate_also_without_responses(void **state)
{
    ((struct fixture *)*state)->silent = true;
    assert_rate_holds(*state, API_PRODUCE, CONNECTIONS_MAX);
}

static void consumers_share_a_rate_in_small_fetches(void **state)
{
    assert_rate_holds(*state, API_FETCH, CONNECTIONS_MAX);
    assert_in_range(((struct fixture *)*state)->fetch_bytes_max, 1, RATE / 10);
}

static void a_response_tells_the_delay_and_a_new_quota_ends_it(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream;
    struct produce_response response;
    struct arena arena;
    struct bytes frame;
    size_t at = 0;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, 1000);
    stream = flood(fixture, 0, API_PRODUCE, 2, 101000);
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    arena_init(&arena, SIZE_MAX / 2);
    assert_true(frame_next(&stream->out, &at, &frame) && frame_decode(frame, API_PRODUCE, 3, &arena, &response));
    assert_in_range(response.throttle_time_ms, 100000, 100200);
    assert_false(frame_next(&stream->out, &at, &frame));
    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, 0);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(frame_next(&stream->out, &at, &frame) && frame_decode(frame, API_PRODUCE, 3, &arena, &response));
    assert_int_equal(response.throttle_time_ms, 0);
    arena_deinit(&arena);
}

static void request_time_is_limited_and_members_are_exempt(void **state)
{
    struct fixture *fixture = *state;

    /* A millisecond per second, and a request takes at least 10 microseconds. */
    set_quota(fixture, DEFAULT_CLIENT, QUOTA_REQUEST, 0.1);
    (void)flood(fixture, 0, API_FETCH, 1000, 0);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_in_range(fixture->served_bytes / RECORDS, 150, 301);
    fixture->unthrottled[0] = "test";
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    assert_int_equal(fixture->served_bytes / RECORDS, 1000);
}

static void the_most_specific_quota_applies(void **state)
{
    static const char *const entities[][QUOTA_ENTITY_TYPES] = {{NULL, ""}, {NULL, "c"}, {"", NULL}, {"", ""},
                                                               {"", "c"},  {"u", NULL}, {"u", ""},  {"u", "c"}};
    const struct quota_client client = {.user = STRING("u"), .client_id = STRING("c")};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(entities); i++) {
        set_quota(fixture, entities[i], QUOTA_PRODUCE, (double)i + 1);
        assert_int_equal((size_t)quota_limit_find(fixture->image, QUOTA_PRODUCE, &client).rate, i + 1);
    }
    /* Each kind is looked up by itself. */
    assert_int_equal(quota_limit_find(fixture->image, QUOTA_FETCH, &client).key, 0);
    set_quota(fixture, entities[2], QUOTA_FETCH, 9);
    assert_int_equal((size_t)quota_limit_find(fixture->image, QUOTA_FETCH, &client).rate, 9);
}

static uint64_t key_of(const struct fixture *fixture, const char *user, const char *client_id)
{
    const struct quota_client client = {.user = string_of(user), .client_id = string_of(client_id)};

    return quota_limit_find(fixture->image, QUOTA_PRODUCE, &client).key;
}

static void a_quota_is_shared_by_what_its_entity_leaves_out(void **state)
{
    struct fixture *fixture = *state;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, 1);
    assert_true(key_of(fixture, "u", "c") == key_of(fixture, "v", "c"));
    assert_true(key_of(fixture, "u", "c") != key_of(fixture, "u", "d"));
    set_quota(fixture, (const char *[]){"", NULL, NULL}, QUOTA_PRODUCE, 1);
    assert_true(key_of(fixture, "u", "c") != key_of(fixture, "v", "c"));
    assert_true(key_of(fixture, "u", "c") == key_of(fixture, "u", "d"));
}

static void invented_client_ids_neither_clear_a_debt_nor_grow_the_metrics(void **state)
{
    struct fixture *fixture = *state;
    const struct quota_limit debtor = quota_limit_for_all(QUOTA_PRODUCE, 1000);
    struct exposition page;
    size_t lines = 0;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, 1000);
    assert_int_equal(quota_ledger_charge(fixture->ledger, &debtor, 9000, 1), 8 * NS_PER_SECOND);
    for (int i = 0; i < 3 * QUOTA_LEDGER_BUCKETS; i++) {
        char name[16];
        const struct quota_client client = {.client_id = {name, (size_t)snprintf(name, sizeof(name), "c%d", i)}};
        const struct quota_limit limit = quota_limit_find(fixture->image, QUOTA_PRODUCE, &client);

        assert_int_equal(quota_ledger_charge(fixture->ledger, &limit, 2000, 1), NS_PER_SECOND);
        if (i < 1000) {
            quota_ledger_note(fixture->ledger, &limit, &client, NS_PER_SECOND, 1);
        }
    }
    assert_int_equal(quota_ledger_charge(fixture->ledger, &debtor, 0, 1), 8 * NS_PER_SECOND);
    exposition_init(&page, false);
    quota_ledger_write_metrics(fixture->ledger, &page);
    for (size_t i = 0; i < page.text.size; i++) {
        lines += page.text.data[i] == '\n' ? 1 : 0;
    }
    assert_int_equal(lines, 2 * (2 + QUOTA_LEDGER_NAMED + 1));
    buffer_append(&page.text, "", 1);
    assert_non_null(strstr((const char *)page.text.data, "{quota=\"other\",user=\"\",client_id=\"\",ip=\"\"} 872\n"));
    exposition_deinit(&page);
}

/* The delay of a new connection in milliseconds; -1: it is refused. */
static int64_t enter(struct fixture *fixture, struct rpc_gate *gate, const char *peer, bool expected)
{
    struct net_accepted *accepted = world_accept_from(&fixture->world, peer);
    struct rpc_place *place = rpc_gate_enter(gate, accepted, expected);
    const int64_t delay_ms = place != NULL ? (int64_t)(rpc_place_delay_ns(place) / NS_PER_MS) : -1;

    net_refuse(gate->env->net, accepted); /* nobody adopts it */
    rpc_place_leave(place, gate->env);
    return delay_ms;
}

static void new_connections_wait_and_then_are_refused(void **state)
{
    static const int64_t delays_ms[] = {0, 0, 500, 1000, -1};
    struct fixture *fixture = *state;
    struct rpc_gate gate;

    rpc_gate_init(&gate, world_env(&fixture->world, 0), 10, UINT32_MAX);
    gate.quotas = fixture->ledger;
    gate.image = &fixture->image;
    set_quota(fixture, (const char *[]){NULL, NULL, "10.0.0.1"}, QUOTA_CONNECTIONS, 2);
    for (size_t i = 0; i < ARRAY_COUNT(delays_ms); i++) {
        assert_int_equal(enter(fixture, &gate, "10.0.0.1:1", false), delays_ms[i]);
    }
    assert_int_equal(enter(fixture, &gate, "10.0.0.1:1", true), 0);
    gate.creation_rate = 1;
    for (int64_t i = 0; i <= 6; i++) {
        assert_int_equal(enter(fixture, &gate, "10.0.0.2:1", false), i < 6 ? i * 1000 : -1);
    }
    rpc_gate_deinit(&gate);
}

static void push(struct fake_stream *stream, int16_t key, int16_t version, const void *body)
{
    struct buffer frame;

    buffer_init(&frame);
    frame_request(&frame, key, version, 0, body);
    stream_push(stream, frame.data, frame.size);
    buffer_deinit(&frame);
}

static void push_records(struct fake_stream *stream, int16_t acks, size_t size)
{
    static const uint8_t zeros[RATE];
    struct produce_request_topic_data_partition_data partition = {.records = {.data = zeros, .size = size}};
    struct produce_request_topic_data topic = {
        .name = STRING("t"), .partition_data = &partition, .partition_data_count = 1};

    push(stream, API_PRODUCE, 3, &(struct produce_request){.acks = acks, .topic_data = &topic, .topic_data_count = 1});
}

static void push_share_fetch(struct fake_stream *stream)
{
    push(stream, API_SHARE_FETCH, 1, &(struct share_fetch_request){.max_records = JOBS, .max_bytes = INT32_MAX});
}

static void push_acknowledgement(struct fake_stream *stream)
{
    struct share_acknowledgement_batch batch = {0};
    struct share_acknowledge_request_topics_partitions partition = {.acknowledgement_batches = &batch,
                                                                    .acknowledgement_batches_count = 1};
    struct share_acknowledge_request_topics topic = {.partitions = &partition, .partitions_count = 1};

    push(stream, API_SHARE_ACKNOWLEDGE, 1, &(struct share_acknowledge_request){.topics = &topic, .topics_count = 1});
}

/* A connection through the gate, as an acceptor makes it; it authenticates unless `user` is NULL. */
static struct fake_stream *arrive(struct fixture *fixture, uint32_t listener, const char *user)
{
    struct net_accepted *accepted = world_accept(&fixture->world);
    struct rpc_place *place = rpc_gate_enter(&fixture->gate, accepted, false);
    struct fake_stream *stream;

    assert_non_null(place);
    if (rpc_place_is_on_trial(place) && rpc_gate_wants_room(&fixture->gate)) {
        for (size_t i = 0; i < WORLD_LOOPS; i++) {
            rpc_server_make_room(fixture->servers[i]);
        }
    }
    rpc_server_adopt(fixture->servers[fixture->arrivals % WORLD_LOOPS], accepted, listener, place);
    stream = fixture->world.adopted;
    stream->gone = &fixture->gone[fixture->arrivals++ % ARRAY_COUNT(fixture->gone)];
    if (user != NULL) {
        char text[32];
        const int size = snprintf(text, sizeof(text), "%c%s%csecret", 0, user, 0);

        push(stream, API_SASL_HANDSHAKE, 1, &(struct sasl_handshake_request){.mechanism = STRING("PLAIN")});
        push(stream, API_SASL_AUTHENTICATE, 1,
             &(struct sasl_authenticate_request){.auth_bytes = bytes_of(text, (size_t)size)});
    }
    world_run(&fixture->world);
    return stream;
}

static void leave(struct fixture *fixture, struct fake_stream *stream)
{
    world_run(&fixture->world);
    stream_end(stream);
    world_run(&fixture->world);
}

/* The worker produces a result and acknowledges for each job, at a tiny quota of one kind. */
static void assert_worker_is_slowed_but_acknowledges(struct fixture *fixture, enum quota_kind kind, double rate)
{
    struct fake_stream *worker = arrive(fixture, PLAIN_LISTENER, NULL);
    struct share_fetch_response response;
    struct arena arena;
    struct bytes frame;
    size_t at = 0;

    set_quota(fixture, DEFAULT_CLIENT, kind, rate);
    push_share_fetch(worker);
    for (int i = 0; i < JOBS; i++) {
        push_records(worker, 1, RECORDS);
        push_acknowledgement(worker);
    }
    push_share_fetch(worker);
    world_run(&fixture->world);
    assert_int_equal(fixture->acknowledgements, JOBS);
    assert_int_equal(fixture->deliveries, 1);
    arena_init(&arena, SIZE_MAX / 2);
    assert_true(frame_next(&worker->out, &at, &frame) && frame_decode(frame, API_SHARE_FETCH, 1, &arena, &response));
    assert_int_equal(response.throttle_time_ms, 0);
    assert_false(response.withheld);
    for (struct bytes next; frame_next(&worker->out, &at, &next);) {
        frame = next;
    }
    assert_true(frame_decode(frame, API_SHARE_FETCH, 1, &arena, &response) && response.withheld);
    arena_deinit(&arena);
    world_sleep(&fixture->world, 120 * NS_PER_SECOND);
    push_share_fetch(worker);
    world_run(&fixture->world);
    assert_int_equal(fixture->deliveries, 2);
}

static void a_fetch_quota_spares_acknowledgements(void **state)
{
    assert_worker_is_slowed_but_acknowledges(*state, QUOTA_FETCH, 1000);
}

static void a_produce_quota_spares_acknowledgements(void **state)
{
    assert_worker_is_slowed_but_acknowledges(*state, QUOTA_PRODUCE, 1000);
}

static void a_request_quota_spares_acknowledgements(void **state)
{
    assert_worker_is_slowed_but_acknowledges(*state, QUOTA_REQUEST, 0.001);
}

static void holding_a_lock_gives_only_a_bounded_credit(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *worker = arrive(fixture, PLAIN_LISTENER, NULL);

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, 1000);
    push_share_fetch(worker);
    for (int i = 0; i < 10; i++) {
        push_records(worker, 1, RATE);
    }
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    assert_int_equal(fixture->produced, 4);
}

static void a_new_connection_gets_no_records_in_debt(void **state)
{
    struct fixture *fixture = *state;
    struct fetch_request fetch;

    fetch_request_init(&fetch);
    set_quota(fixture, DEFAULT_CLIENT, QUOTA_FETCH, 100);
    for (int i = 0; i < 10; i++) {
        struct fake_stream *stream = arrive(fixture, PLAIN_LISTENER, NULL);

        if (i % 2 == 0) {
            push(stream, API_FETCH, 4, &fetch);
        } else {
            push_share_fetch(stream);
        }
        leave(fixture, stream);
        assert_int_equal(fixture->gate.places, 0);
    }
    assert_int_equal(fixture->served_bytes, RECORDS);
    assert_int_equal(fixture->deliveries, 0);
}

static void every_consumer_in_debt_gets_its_turn(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[3];

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_FETCH, RECORDS);
    for (size_t i = 0; i < ARRAY_COUNT(streams); i++) {
        streams[i] = flood(fixture, 0, API_FETCH, 100, 0);
    }
    world_sleep(&fixture->world, 30 * NS_PER_SECOND);
    for (size_t i = 0; i < ARRAY_COUNT(streams); i++) {
        assert_in_range(streams[i]->out.size / RECORDS, 5, 20);
    }
}

/* Ten connections in a row send one Produce each. */
static void reconnect_and_produce(struct fixture *fixture, int16_t acks)
{
    fixture->silent = acks == 0;
    for (int i = 0; i < 10; i++) {
        struct fake_stream *stream = arrive(fixture, PLAIN_LISTENER, NULL);

        push_records(stream, acks, 10 * RECORDS);
        leave(fixture, stream);
    }
    assert_int_equal(fixture->produced, 1);
    assert_int_equal(fixture->gate.places, 0);
}

static void closed_connections_free_their_slots_and_store_at_their_quota(void **state)
{
    struct fixture *fixture = *state;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, RECORDS);
    reconnect_and_produce(fixture, 0);
    world_sleep(&fixture->world, 30 * NS_PER_SECOND);
    assert_in_range(fixture->produced, 3, 7);
    world_sleep(&fixture->world, 70 * NS_PER_SECOND);
    assert_int_equal(fixture->produced, 10);
}

static void a_server_stops_while_closed_connections_linger(void **state)
{
    set_quota(*state, DEFAULT_CLIENT, QUOTA_PRODUCE, RECORDS);
    reconnect_and_produce(*state, 0);
}

static void reconnecting_skips_no_request_delay(void **state)
{
    struct fixture *fixture = *state;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_REQUEST, 0.001);
    reconnect_and_produce(fixture, 1);
    world_sleep(&fixture->world, 20 * NS_PER_SECOND);
    assert_int_equal(fixture->produced, 1); /* a client that wants a response repeats its request */
}

static void reconnecting_skips_no_mutation_delay(void **state)
{
    struct fixture *fixture = *state;

    set_quota(fixture, DEFAULT_CLIENT, QUOTA_MUTATIONS, 1);
    for (int i = 0; i < 2; i++) {
        push(arrive(fixture, PLAIN_LISTENER, NULL), API_CREATE_TOPICS, 5, &(struct create_topics_request){0});
        world_sleep(&fixture->world, 4 * NS_PER_SECOND);
    }
    assert_int_equal(fixture->mutations, 1);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(fixture->mutations, 2);
}

/* Five requests fit into the spare block; most of five hundred wait in the socket. */
static void a_session_that_expires_while_muted_loses_nothing(void **state)
{
    struct fixture *fixture = *state;

    fixture->silent = true;
    for (int count = 5; count <= 500; count *= 100) {
        struct fake_stream *stream = arrive(fixture, SASL_LISTENER, "bob");
        const bool *gone = stream->gone;

        fixture->produced = 0;
        set_quota(fixture, DEFAULT_CLIENT, QUOTA_PRODUCE, count * 5);
        for (int i = 0; i < count; i++) {
            push_records(stream, 0, RECORDS);
        }
        world_sleep(&fixture->world, 4 * SESSION_NS);
        assert_int_equal(fixture->produced, count);
        /* What is sent after the expiry is refused. */
        push_records(stream, 0, RECORDS);
        world_run(&fixture->world);
        assert_int_equal(fixture->produced, count);
        assert_true(*gone);
    }
}

static size_t open_among(const struct fixture *fixture, size_t first, size_t count)
{
    size_t open = 0;

    for (size_t i = first; i < first + count; i++) {
        open += !fixture->gone[i];
    }
    return open;
}

static void arrive_many(struct fixture *fixture, const char *user, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        (void)arrive(fixture, SASL_LISTENER, user);
        world_sleep(&fixture->world, RPC_ROOM_PAUSE_NS);
    }
}

static void one_user_takes_all_slots_and_gives_half_to_another(void **state)
{
    struct fixture *fixture = *state;

    arrive_many(fixture, "bob", SLOTS + 5);
    assert_int_equal(open_among(fixture, 0, SLOTS), SLOTS);
    assert_int_equal(fixture->gate.places, SLOTS);
    arrive_many(fixture, "eve", SLOTS);
    arrive_many(fixture, "bob", 5);
    assert_int_equal(open_among(fixture, 0, SLOTS), SLOTS / 2);
    assert_int_equal(open_among(fixture, SLOTS + 5, SLOTS), SLOTS / 2);
    assert_int_equal(fixture->gate.places, SLOTS);
}

static void a_worker_that_holds_locks_is_evicted_last(void **state)
{
    struct fixture *fixture = *state;

    arrive_many(fixture, "bob", SLOTS - 1);
    push_share_fetch(arrive(fixture, SASL_LISTENER, "bob"));
    arrive_many(fixture, "eve", 3);
    assert_int_equal(open_among(fixture, 0, SLOTS), SLOTS - 3);
    assert_false(fixture->gone[SLOTS - 1]);
}

static void a_worker_that_holds_locks_is_not_idle(void **state)
{
    struct fixture *fixture = *state;

    push_share_fetch(arrive(fixture, PLAIN_LISTENER, NULL));
    (void)arrive(fixture, PLAIN_LISTENER, NULL);
    world_sleep(&fixture->world, (LOCK_MS - 1) * NS_PER_MS);
    for (size_t i = 0; i < WORLD_LOOPS; i++) {
        rpc_server_make_room(fixture->servers[i]);
    }
    world_run(&fixture->world);
    assert_true(fixture->gone[1] && !fixture->gone[0]);
}

static void a_job_may_outlast_the_idle_time(void **state)
{
    struct fixture *fixture = *state;

    for (size_t i = 0; i < WORLD_LOOPS; i++) {
        fixture->servers[i]->options.idle_ns_max = NS_PER_SECOND;
    }
    push_share_fetch(arrive(fixture, PLAIN_LISTENER, NULL));
    (void)arrive(fixture, PLAIN_LISTENER, NULL);
    world_sleep(&fixture->world, (LOCK_MS - 1) * NS_PER_MS);
    assert_true(fixture->gone[1] && !fixture->gone[0]);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_true(fixture->gone[0]);
}

static void connections_that_never_authenticate_keep_nobody_out(void **state)
{
    struct fixture *fixture = *state;

    arrive_many(fixture, NULL, 2 * SLOTS);
    arrive_many(fixture, "bob", 5);
    world_sleep(&fixture->world, 6 * NS_PER_SECOND);
    assert_int_equal(open_among(fixture, 2 * SLOTS, 5), 5);
    assert_int_equal(fixture->gate.places, SLOTS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_producer_keeps_its_rate),
        TEST(producers_on_all_loops_share_a_rate_also_without_responses),
        TEST(consumers_share_a_rate_in_small_fetches),
        TEST(a_response_tells_the_delay_and_a_new_quota_ends_it),
        TEST(request_time_is_limited_and_members_are_exempt),
        TEST(the_most_specific_quota_applies),
        TEST(a_quota_is_shared_by_what_its_entity_leaves_out),
        TEST(invented_client_ids_neither_clear_a_debt_nor_grow_the_metrics),
        TEST(new_connections_wait_and_then_are_refused),
        TEST(a_fetch_quota_spares_acknowledgements),
        TEST(a_produce_quota_spares_acknowledgements),
        TEST(a_request_quota_spares_acknowledgements),
        TEST(holding_a_lock_gives_only_a_bounded_credit),
        TEST(a_new_connection_gets_no_records_in_debt),
        TEST(every_consumer_in_debt_gets_its_turn),
        TEST(closed_connections_free_their_slots_and_store_at_their_quota),
        TEST(a_server_stops_while_closed_connections_linger),
        TEST(reconnecting_skips_no_request_delay),
        TEST(reconnecting_skips_no_mutation_delay),
        TEST(a_session_that_expires_while_muted_loses_nothing),
        TEST(one_user_takes_all_slots_and_gives_half_to_another),
        TEST(a_worker_that_holds_locks_is_evicted_last),
        TEST(a_worker_that_holds_locks_is_not_idle),
        TEST(a_job_may_outlast_the_idle_time),
        TEST(connections_that_never_authenticate_keep_nobody_out),
    };

    return cmocka_run_group_tests_name("quotas", tests, NULL, NULL);
}
