/* Client quotas on two loops that share a ledger, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/metadata/records.h"
#include "common/metrics/exposition.h"
#include "common/rpc/server/access.h"
#include "common/rpc/server/throttling.h"
#include "tests/unit/rpc/frames.h"
#include "tests/unit/rpc/world.h"

#include "wire/fetch.h"
#include "wire/produce.h"

#include <stdio.h>

#define RATE 100000
#define RECORDS 1000
#define CONNECTIONS_MAX 50

struct fixture {
    struct world world;
    struct image *image;
    struct quota_ledger *ledger;
    struct rpc_server *servers[WORLD_LOOPS];
    const char *unthrottled[2];
    bool silent;
    size_t served_bytes;
    int32_t fetch_bytes_max;
};

static void handle(struct rpc_request *request)
{
    static const uint8_t records[RECORDS];
    static struct fetch_response_responses_partitions partition;
    static struct fetch_response_responses topic = {.partitions_count = 1, .partitions = &partition};
    struct fixture *fixture = request->service;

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

static int setup(void **state)
{
    static const struct rpc_route routes[] = {{API_PRODUCE, 3, 8, handle, rpc_for_clients, NULL},
                                              {API_FETCH, 4, 4, handle, rpc_for_clients, NULL}};
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    struct rpc_server_options options = {.routes = routes,
                                         .route_count = ARRAY_COUNT(routes),
                                         .service = fixture,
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
        (void)flood(fixture, (size_t)i % WORLD_LOOPS, key, 60 * RATE / RECORDS / connections, RECORDS);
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
    };

    return cmocka_run_group_tests_name("quotas", tests, NULL, NULL);
}
