/* Administration that clients send to a node, with a controller that takes its time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/version.h"
#include "common/rpc/server/apis/shared_apis.h"
#include "common/rpc/server/envelope.h"
#include "common/base/memory.h"
#include "common/config/node_config.h"
#include "common/metadata/features.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/auth/access.h"
#include "common/wire/error.h"
#include "tests/support/route.h"
#include "tests/unit/server/box.h"
#include "wire/allocate_producer_ids.h"
#include "wire/api_versions.h"
#include "wire/create_topics.h"
#include "wire/describe_cluster.h"
#include "wire/init_producer_id.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

#define CLIENTS 10
#define ASKED (2 * CLIENTS)
#define FETCHES_MAX 16
#define IDLE_NS (5 * NS_PER_SECOND)

struct fixture {
    struct box box;
    struct rpc_server *controller;
    struct fake_stream *link; /* the node's first connection to it */
    struct fake_stream *clients[CLIENTS];
    struct rpc_request *held[ASKED];
    size_t held_count;
    struct rpc_request *fetches[FETCHES_MAX];
    size_t fetch_count;
    bool stopped;
};

static void hold_creation(struct rpc_request *request)
{
    struct fixture *fixture = request->service;

    assert_true(fixture->held_count < ASKED);
    fixture->held[fixture->held_count++] = request;
}

/* The metadata, of which there is none. */
static void hold_fetch(struct rpc_request *request)
{
    struct fixture *fixture = request->service;

    assert_true(fixture->fetch_count < FETCHES_MAX);
    fixture->fetches[fixture->fetch_count++] = request;
}

/* Hands out the ids that follow those in the metadata. */
static void allocate_producer_ids(struct rpc_request *request)
{
    const struct fixture *fixture = request->service;
    struct allocate_producer_ids_response *response = request->response;

    response->producer_id_start = image_next_producer_id(fixture->box.maker.image);
    response->producer_id_len = 1000;
    rpc_request_complete(request);
}

static void tell_release(struct rpc_request *request)
{
    static struct describe_cluster_response_self self;
    struct describe_cluster_response *response = request->response;

    self.version = STRING(MILLRACE_VERSION);
    response->self = &self;
    response->self_count = 1;
    rpc_request_complete(request);
}

static void tell_versions(struct rpc_request *request);

static const struct rpc_route CONTROLLER_ROUTES[] = {
    TEST_ROUTE(API_FETCH, 4, 17, hold_fetch, rpc_for_clients),
    TEST_ROUTE(API_API_VERSIONS, 0, 4, tell_versions, rpc_for_anybody),
    TEST_ROUTE(API_CREATE_TOPICS, 2, 7, hold_creation, rpc_for_clients),
    {RPC_SHARED_API(API_ENVELOPE), rpc_handle_envelope},
    TEST_ROUTE(API_DESCRIBE_CLUSTER, 0, 2, tell_release, rpc_for_clients),
    TEST_ROUTE(API_BROKER_REGISTRATION, 0, 4, rpc_request_complete, rpc_for_clients),
    TEST_ROUTE(API_BROKER_HEARTBEAT, 0, 1, rpc_request_complete, rpc_for_clients),
    TEST_ROUTE(API_ALLOCATE_PRODUCER_IDS, 0, 0, allocate_producer_ids, rpc_for_clients),
};

static void tell_versions(struct rpc_request *request)
{
    rpc_answer_api_versions(request, CONTROLLER_ROUTES, ARRAY_COUNT(CONTROLLER_ROUTES), NULL, 0, -1,
                            STRING("the-cluster"), 3);
    rpc_request_complete(request);
}

static void reach_controller(struct world *world, struct fake_stream *stream)
{
    struct fixture *fixture = world->context;

    rpc_server_adopt(fixture->controller, world_accept(world), 0, NULL);
    stream_join(stream, world->adopted);
    if (fixture->link == NULL) {
        fixture->link = stream;
    }
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    const struct rpc_server_options options = {.routes = CONTROLLER_ROUTES,
                                               .route_count = ARRAY_COUNT(CONTROLLER_ROUTES),
                                               .service = fixture,
                                               .frame_size_max = 1000000,
                                               .requests_in_flight_max = 64,
                                               .receive_bytes_max = 1000000,
                                               .idle_ns_max = IDLE_NS};

    box_init(&fixture->box);
    fixture->controller = rpc_server_create(world_env(&fixture->box.world, 0), &options);
    fixture->box.world.context = fixture;
    fixture->box.world.on_connect = reach_controller;
    world_run(&fixture->box.world);
    assert_non_null(controller_link_client(fixture->box.service.link));
    *state = fixture;
    return 0;
}

static void on_stopped(void *context)
{
    ((struct fixture *)context)->stopped = true;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    fixture->box.world.on_connect = NULL;
    rpc_server_stop(fixture->controller, on_stopped, fixture);
    world_run(&fixture->box.world);
    for (size_t i = 0; i < fixture->fetch_count; i++) {
        rpc_request_complete(fixture->fetches[i]);
    }
    world_run(&fixture->box.world);
    assert_true(fixture->stopped);
    rpc_server_destroy(fixture->controller);
    box_deinit(&fixture->box);
    memory_free(fixture);
    return 0;
}

/* Each client asks twice. */
static void ask_for_topics(struct fixture *fixture)
{
    struct create_topics_request_topics topic;
    struct create_topics_request request;

    create_topics_request_init(&request);
    create_topics_request_topics_init(&topic);
    topic.name = STRING("new");
    request.topics = &topic;
    request.topics_count = 1;
    for (size_t i = 0; i < CLIENTS; i++) {
        fixture->clients[i] = box_connect(&fixture->box, 0);
        box_send(&fixture->box, fixture->clients[i], API_CREATE_TOPICS, 5, &request);
        box_send(&fixture->box, fixture->clients[i], API_CREATE_TOPICS, 5, &request);
    }
    world_run(&fixture->box.world);
}

/* Each client has two answers, which say `error` of `count` topics. */
static void assert_answered(struct fixture *fixture, int32_t count, int16_t error)
{
    struct create_topics_response response;
    struct arena arena;

    arena_init(&arena, 1 << 20);
    for (size_t i = 0; i < ASKED; i++) {
        assert_true(box_take(fixture->clients[i / 2], API_CREATE_TOPICS, 5, &arena, &response));
        assert_int_equal(response.topics_count, count);
        assert_true(count == 0 || response.topics[0].error_code == error);
    }
    arena_deinit(&arena);
}

/* One client cannot keep the way to the controllers from others. */
static void a_client_has_one_request_at_the_controller(void **state)
{
    struct create_topics_request request;
    struct fixture *fixture = *state;
    struct fake_stream *stream = box_connect(&fixture->box, 0);

    create_topics_request_init(&request);
    for (size_t i = 0; i < ASKED; i++) {
        box_send(&fixture->box, stream, API_CREATE_TOPICS, 5, &request);
    }
    world_run(&fixture->box.world);
    for (size_t i = 0; i < ASKED; i++) {
        assert_int_equal(fixture->held_count, i + 1);
        rpc_request_complete(fixture->held[i]);
        world_run(&fixture->box.world);
    }
}

/* The node's heartbeats queue up behind what is at the controller: with too much of it the node is taken for dead. */
static void few_requests_are_at_the_controller_at_once(void **state)
{
    struct fixture *fixture = *state;

    ask_for_topics(fixture);
    for (size_t done = 0; done < ASKED; done++) {
        assert_in_range(fixture->held_count - done, 1, 4);
        rpc_request_complete(fixture->held[done]);
        world_run(&fixture->box.world);
    }
    assert_answered(fixture, 0, ERROR_NONE);
}

static void those_that_wait_are_answered_when_the_controller_goes(void **state)
{
    struct fixture *fixture = *state;

    ask_for_topics(fixture);
    fixture->box.world.on_connect = NULL;
    stream_end(fixture->link);
    world_sleep(&fixture->box.world, 16 * NS_PER_SECOND);
    assert_answered(fixture, 1, ERROR_NOT_CONTROLLER);
    for (size_t i = 0; i < fixture->held_count; i++) {
        rpc_request_complete(fixture->held[i]);
    }
}

static void listing_reassignments_fails_within_its_timeout(void **state)
{
    const struct list_partition_reassignments_request request = {.timeout_ms = 1000, .topics_count = -1};
    struct list_partition_reassignments_response response;
    struct fixture *fixture = *state;
    struct fake_stream *client = box_connect(&fixture->box, 0);
    struct arena arena;

    arena_init(&arena, 1 << 20);
    fixture->box.world.on_connect = NULL;
    stream_end(fixture->link);
    world_run(&fixture->box.world);
    box_send(&fixture->box, client, API_LIST_PARTITION_REASSIGNMENTS, 0, &request);
    world_sleep(&fixture->box.world, 200 * NS_PER_MS);
    assert_false(box_take(client, API_LIST_PARTITION_REASSIGNMENTS, 0, &arena, &response));
    world_sleep(&fixture->box.world, 700 * NS_PER_MS);
    assert_true(box_take(client, API_LIST_PARTITION_REASSIGNMENTS, 0, &arena, &response));
    assert_int_equal(response.error_code, ERROR_NOT_CONTROLLER);
    arena_deinit(&arena);
}

/* Responds to the latest attempt, which must be the `count`th, and leaves time for the next. */
static void respond_to_attempt(struct fixture *fixture, size_t count, int16_t error)
{
    assert_int_equal(fixture->held_count, count);
    struct rpc_request *request = fixture->held[count - 1];
    struct create_topics_response *response = request->response;

    response->topics = arena_need(&request->arena, 1, sizeof(*response->topics));
    response->topics_count = 1;
    *response->topics = (struct create_topics_response_topics){.name = STRING("new"), .error_code = error};
    rpc_request_complete(request);
    world_sleep(&fixture->box.world, 500 * NS_PER_MS);
}

static struct fake_stream *ask_for_one_topic(struct fixture *fixture)
{
    struct create_topics_request_topics topic = {.name = STRING("new")};
    struct fake_stream *client = box_connect(&fixture->box, 1);

    box_send(&fixture->box, client, API_CREATE_TOPICS, 5,
             &(struct create_topics_request){.topics = &topic, .topics_count = 1});
    world_run(&fixture->box.world);
    return client;
}

static void assert_topic_error(struct fake_stream *client, int16_t error)
{
    struct create_topics_response response;
    struct arena arena;

    arena_init(&arena, 1 << 20);
    assert_true(box_take(client, API_CREATE_TOPICS, 5, &arena, &response));
    assert_int_equal(response.topics[0].error_code, error);
    arena_deinit(&arena);
}

static void a_request_is_retried_through_a_failover(void **state)
{
    struct fixture *fixture = *state;
    struct world *world = &fixture->box.world;

    world->on_connect = NULL;
    stream_end(fixture->link);
    world_run(world);
    struct fake_stream *client = ask_for_one_topic(fixture);

    world->on_connect = reach_controller;
    world_sleep(world, NS_PER_SECOND);
    respond_to_attempt(fixture, 1, ERROR_NOT_CONTROLLER);
    respond_to_attempt(fixture, 2, ERROR_NONE);
    assert_topic_error(client, ERROR_NONE);
}

static void a_request_that_may_still_be_applied_is_not_retried(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *client = ask_for_one_topic(fixture);

    stream_end(fixture->link);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    respond_to_attempt(fixture, 1, ERROR_NONE);
    struct create_topics_response response;
    struct arena arena;

    arena_init(&arena, 1 << 20);
    assert_true(box_take(client, API_CREATE_TOPICS, 5, &arena, &response));
    assert_int_equal(response.topics[0].error_code, ERROR_NOT_CONTROLLER);
    assert_true(
        string_is(response.topics[0].error_message, "The controller did not respond; a change may have been applied."));
    arena_deinit(&arena);
}

static void a_request_whose_client_has_gone_is_not_retried(void **state)
{
    struct fixture *fixture = *state;

    stream_end(ask_for_one_topic(fixture));
    respond_to_attempt(fixture, 1, ERROR_NOT_CONTROLLER);
    assert_int_equal(fixture->held_count, 1);
}

/* It took this node for alive, and will not for long; the other one may be a machine that says nothing. */
static void a_controller_whose_connection_broke_is_tried_again_before_the_next(void **state)
{
    struct fixture *fixture = *state;
    struct world *world = &fixture->box.world;
    const uint16_t port = fixture->link->port;

    for (int i = 0; i < 3; i++) {
        struct fake_stream *link = fixture->link;

        fixture->link = NULL;
        stream_end(link);
        world_sleep(world, 100 * NS_PER_MS);
        assert_non_null(fixture->link);
        assert_int_equal(fixture->link->port, port);
    }
    /* Not for long: it may have gone. */
    world->on_connect = NULL;
    stream_end(fixture->link);
    world_sleep(world, 100 * NS_PER_MS);
    assert_int_equal(world->connected->port, port);
    world_sleep(world, 600 * NS_PER_MS);
    assert_int_equal(world->connected->port, 3 - port);
}

/* A client would meet a controller that "cannot be reached", once after each long silence. */
static void the_way_to_the_controller_is_open_after_a_silence(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_client *client = controller_link_client(fixture->box.service.link);

    for (uint64_t slept = 0; slept < 3 * IDLE_NS; slept += IDLE_NS / 10) {
        world_sleep(&fixture->box.world, IDLE_NS / 10);
        assert_ptr_equal(controller_link_client(fixture->box.service.link), client);
    }
}

static void a_topic_that_comes_into_being_has_as_many_partitions_as_the_node_says(void **state)
{
    static const char *const SETTINGS[] = {"node.id=1", "controller.quorum.voters=1@localhost:9093",
                                           "num.partitions=6"};
    struct fixture *fixture = *state;
    const struct create_topics_request *wish;
    struct metadata_request_topics topic;
    struct metadata_request request;
    struct config_problem problem;
    struct config *config;

    assert_int_equal(config_read(node_config_schema(), &(struct config_inputs){.settings = SETTINGS,
                                                                               .setting_count = 3},
                                 &config, &problem),
                     STATUS_OK);
    metadata_request_init(&request);
    metadata_request_topics_init(&topic);
    topic.name = STRING("wished-for");
    request.topics = &topic;
    request.topics_count = 1;
    fixture->box.service.auto_create = true;
    for (size_t i = 0; i < 2; i++) {
        box_send(&fixture->box, box_connect(&fixture->box, 0), API_METADATA, 9, &request);
        world_run(&fixture->box.world);
        assert_int_equal(fixture->held_count, i + 1);
        wish = fixture->held[i]->body;
        /* Where it says nothing, the controllers do. */
        assert_int_equal(wish->topics[0].num_partitions, i == 0 ? -1 : 6);
        assert_int_equal(wish->topics[0].replication_factor, -1);
        rpc_request_complete(fixture->held[i]);
        world_run(&fixture->box.world);
        world_sleep(&fixture->box.world, 300 * NS_PER_MS);
        fixture->box.service.config = config;
    }
    fixture->box.service.config = fixture->box.config;
    config_destroy(config);
}

/* Asks as librdkafka for the topics "first" and "second", and lets only the first come into being. */
static struct fake_stream *wait_for_second_topic(struct fixture *fixture, struct arena *arena)
{
    struct fake_stream *stream = box_connect(&fixture->box, 0);
    struct metadata_request_topics topics[2] = {{.name = STRING("first")}, {.name = STRING("second")}};
    struct api_versions_response versions;
    struct api_versions_request hello;
    struct metadata_request request;

    api_versions_request_init(&hello);
    hello.client_software_name = STRING("librdkafka");
    hello.client_software_version = STRING("2.0.2");
    box_ask(&fixture->box, stream, API_API_VERSIONS, 3, &hello, arena, &versions);
    metadata_request_init(&request);
    request.topics = topics;
    request.topics_count = 2;
    fixture->box.service.auto_create = true;
    box_send(&fixture->box, stream, API_METADATA, 9, &request);
    world_run(&fixture->box.world);
    maker_add_broker(&fixture->box.maker, BOX_NODE, "one", false);
    maker_add_topic(&fixture->box.maker, "first", 1, 1, BOX_NODE);
    box_tell(&fixture->box);
    world_sleep(&fixture->box.world, 100 * NS_PER_MS);
    assert_int_equal(stream->out.size, 0);
    return stream;
}

static void finish_creations(struct fixture *fixture)
{
    for (size_t i = 0; i < fixture->held_count; i++) {
        rpc_request_complete(fixture->held[i]);
        world_run(&fixture->box.world);
    }
}

/* An earlier response on the connection may have described the first topic already. */
static void a_response_that_has_waited_in_vain_is_up_to_date(void **state)
{
    struct fixture *fixture = *state;
    struct metadata_response response;
    struct fake_stream *stream;
    struct arena arena;

    arena_init(&arena, 1 << 20);
    stream = wait_for_second_topic(fixture, &arena);
    world_sleep(&fixture->box.world, 200 * NS_PER_MS);
    finish_creations(fixture);
    assert_true(box_take(stream, API_METADATA, 9, &arena, &response));
    assert_int_equal(fixture->held_count, 2);
    assert_int_equal(response.topics[0].error_code, ERROR_NONE);
    assert_int_equal(response.topics[1].error_code, ERROR_LEADER_NOT_AVAILABLE);
    arena_deinit(&arena);
}

static void a_client_may_close_while_its_response_waits(void **state)
{
    struct fixture *fixture = *state;
    struct arena arena;

    arena_init(&arena, 1 << 20);
    stream_end(wait_for_second_topic(fixture, &arena));
    world_sleep(&fixture->box.world, 200 * NS_PER_MS);
    finish_creations(fixture);
    assert_int_equal(fixture->held_count, 2);
    arena_deinit(&arena);
}

/* Sets the controllers' counter, and asks the node for an id. */
static int64_t next_producer_id(struct fixture *fixture, int64_t counter)
{
    struct producer_ids_record *record = record_list_add(&fixture->box.maker.records, METADATA_PRODUCER_IDS_RECORD);
    struct init_producer_id_response response;
    struct init_producer_id_request request;
    struct arena arena;

    record->next_producer_id = counter;
    box_tell(&fixture->box);
    arena_init(&arena, SIZE_MAX / 2);
    init_producer_id_request_init(&request);
    request.transactional_id = STRING_NULL;
    box_ask(&fixture->box, box_connect(&fixture->box, 0), API_INIT_PRODUCER_ID, 4, &request, &arena, &response);
    arena_deinit(&arena);
    return response.producer_id;
}

static void a_block_of_producer_ids_is_dropped_when_the_counter_jumps(void **state)
{
    assert_int_equal(next_producer_id(*state, 5000), 5000);
    assert_int_equal(next_producer_id(*state, 9000), 5001);
    assert_int_equal(next_producer_id(*state, 2 * PRODUCER_ID_JUMP_UNIT), 2 * PRODUCER_ID_JUMP_UNIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_client_has_one_request_at_the_controller, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_whose_client_has_gone_is_not_retried, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_is_retried_through_a_failover, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_that_may_still_be_applied_is_not_retried, setup, teardown),
        cmocka_unit_test_setup_teardown(listing_reassignments_fails_within_its_timeout, setup, teardown),
        cmocka_unit_test_setup_teardown(few_requests_are_at_the_controller_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(those_that_wait_are_answered_when_the_controller_goes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_controller_whose_connection_broke_is_tried_again_before_the_next, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_way_to_the_controller_is_open_after_a_silence, setup, teardown),
        cmocka_unit_test_setup_teardown(a_topic_that_comes_into_being_has_as_many_partitions_as_the_node_says, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_response_that_has_waited_in_vain_is_up_to_date, setup, teardown),
        cmocka_unit_test_setup_teardown(a_client_may_close_while_its_response_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_block_of_producer_ids_is_dropped_when_the_counter_jumps, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
