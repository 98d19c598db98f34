/* The rows and routes of node and controller, and what a client gets for the forms that are for members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/metadata/features.h"
#include "common/rpc/server/apis/shared_apis.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/error_response.h"
#include "common/wire/error.h"
#include "controller/api/api.h"
#include "storage-node/server/routes.h"
#include "tests/unit/server/box.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_offsets.h"
#include "wire/offset_for_leader_epoch.h"
#include "wire/produce.h"
#include "wire/write_txn_markers.h"

#define DENIED ERROR_CLUSTER_AUTHORIZATION_FAILED
#define UNKNOWN ERROR_UNKNOWN_TOPIC_OR_PARTITION

struct fixture {
    struct box box;
    struct rpc_server *server; /* the node's routes on a listener where nobody is a member */
    struct fake_stream *client;
    struct arena arena;
};

static int setup(void **state)
{
    static const enum security_protocol protocols[] = {SECURITY_PLAINTEXT};
    static const struct membership members[] = {{.presumes = PRESUME_NOBODY}};
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    struct rpc_server_options options = {.service = &fixture->box.shards[0],
                                         .protocols = protocols,
                                         .protocol_count = 1,
                                         .members = members,
                                         .frame_size_max = 100000,
                                         .requests_in_flight_max = 8,
                                         .receive_bytes_max = 1000000};

    box_init(&fixture->box);
    arena_init(&fixture->arena, 1 << 20);
    options.routes = node_routes(&options.route_count);
    fixture->server = rpc_server_create(world_env(&fixture->box.world, 0), &options);
    rpc_server_adopt(fixture->server, world_accept(&fixture->box.world), 0, NULL);
    fixture->client = fixture->box.world.adopted;
    *state = fixture;
    return 0;
}

static void ignore(void *context)
{
    (void)context;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    rpc_server_stop(fixture->server, ignore, NULL);
    world_run(&fixture->box.world);
    rpc_server_destroy(fixture->server);
    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static void ask(struct fixture *fixture, int16_t key, int16_t version, const void *request, void *response)
{
    box_ask(&fixture->box, fixture->client, key, version, request, &fixture->arena, response);
}

static void check_routes(const struct rpc_route *routes, size_t count, const int16_t *for_members, size_t member_count)
{
    for (size_t i = 0; i < count; i++) {
        const int16_t key = routes[i].api->key;
        struct rpc_rule (*const access)(const struct rpc_request *) =
            routes[i].access != NULL ? routes[i].access : routes[i].api->access;
        bool listed = false;

        for (size_t j = 0; j < member_count; j++) {
            listed = listed || for_members[j] == key;
        }
        assert_int_equal(access == rpc_for_members, listed);
        assert_int_equal(access == rpc_for_anybody,
                         key == API_API_VERSIONS || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE);
        assert_int_equal(access == rpc_credentials_access, key == API_ALTER_USER_SCRAM_CREDENTIALS);
    }
}

static void every_route_has_its_class(void **state)
{
    static const int16_t of_node[] = {
        API_ENVELOPE,                API_INITIALIZE_SHARE_GROUP_STATE, API_READ_SHARE_GROUP_STATE,
        API_WRITE_SHARE_GROUP_STATE, API_DELETE_SHARE_GROUP_STATE,     API_READ_SHARE_GROUP_STATE_SUMMARY};
    static const int16_t of_controller[] = {
        API_FETCH,            API_FETCH_SNAPSHOT,  API_ENVELOPE,              API_BROKER_REGISTRATION,
        API_BROKER_HEARTBEAT, API_ALTER_PARTITION, API_ALLOCATE_PRODUCER_IDS, API_ASSIGN_REPLICAS_TO_DIRS};
    size_t count;
    const struct rpc_route *routes = node_routes(&count);

    (void)state;
    check_routes(routes, count, of_node, ARRAY_COUNT(of_node));
    routes = api_routes(&count);
    check_routes(routes, count, of_controller, ARRAY_COUNT(of_controller));
}

/* An audit kind of another API would read the wrong types, and a change that no server records would go unnoticed. */
static void check_rows(const struct rpc_route *routes, size_t count, bool on_controller)
{
    for (size_t i = 0; i < count; i++) {
        const struct rpc_api *api = routes[i].api;
        const bool only_handler_denies = api->access == rpc_per_resource && routes[i].access == NULL && !on_controller;

        assert_true(rpc_api_is_complete(api));
        assert_true(api->fail != rpc_fail_by_closing || api->access == rpc_for_anybody || only_handler_denies);
        assert_true(api->fail != rpc_fail_whole || api_find(api->key)->error_offset >= 0);
        assert_false(on_controller && api->audit->by_node);
        assert_true(api->audit == &NOT_AUDITED || api->audit->by_node || api == &RPC_SHARED_APIS[api->key]);
        for (size_t j = 0; j < i; j++) {
            assert_true(api->audit == &NOT_AUDITED || api->audit != routes[j].api->audit);
        }
    }
}

static void rows_are_consistent_and_both_servers_share_them(void **state)
{
    size_t node_count;
    size_t controller_count;
    const struct rpc_route *node = node_routes(&node_count);
    const struct rpc_route *controller = api_routes(&controller_count);

    (void)state;
    check_rows(node, node_count, false);
    check_rows(controller, controller_count, true);
    for (size_t i = 0; i < controller_count; i++) {
        assert_true(controller[i].handle != api_write_handle || controller[i].detail != NULL);
        for (size_t j = 0; j < node_count; j++) {
            assert_int_equal(node[j].api == controller[i].api, node[j].api->key == controller[i].api->key);
        }
    }
}

/* Creates a server with this one row in a child process. */
static bool server_starts_with(struct fixture *fixture, const struct rpc_api *api)
{
    const struct rpc_route route = {.api = api, .handle = rpc_request_complete};
    const pid_t child = fork();
    int status = 0;

    assert_true(child >= 0);
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)signal(SIGABRT, SIG_DFL);
        (void)rpc_server_create(
            world_env(&fixture->box.world, 0),
            &(struct rpc_server_options){
                .routes = &route, .route_count = 1, .requests_in_flight_max = 1, .receive_bytes_max = 1000000});
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT));
    return status == 0;
}

static void a_server_does_not_start_with_an_incomplete_row(void **state)
{
    const struct rpc_api whole = RPC_SHARED_APIS[API_CREATE_TOPICS];
    struct rpc_api rows[] = {whole, whole, whole, whole, RPC_SHARED_APIS[API_PRODUCE]};

    rows[0].access = NULL;
    rows[1].fail = NULL;
    rows[2].order = NULL;
    rows[3].audit = NULL;
    assert_true(server_starts_with(*state, &whole));
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_false(server_starts_with(*state, &rows[i]));
    }
}

static void a_client_cannot_fetch_as_a_replica(void **state)
{
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic = {.topic = STRING("t"), .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    struct fetch_response response;

    fetch_request_topics_partitions_init(&partition);
    partition.partition = 3;
    fetch_request_init(&request);
    request.topics = &topic;
    request.topics_count = 1;
    ask(*state, API_FETCH, 4, &request, &response);
    assert_int_equal(response.responses[0].partitions[0].error_code, UNKNOWN);
    request.replica_id = BOX_NODE;
    ask(*state, API_FETCH, 4, &request, &response);
    assert_int_equal(response.responses_count, 1);
    assert_int_equal(response.responses[0].partitions[0].error_code, DENIED);
    request.replica_id = -1;
    request.replica_state.replica_id = BOX_NODE;
    request.replica_state.replica_epoch = INT64_MAX;
    ask(*state, API_FETCH, 17, &request, &response);
    assert_int_equal(response.error_code, DENIED);
    assert_int_equal(response.responses[0].partitions[0].partition_index, 3);
}

static void a_client_may_look_up_offsets_with_any_replica_id(void **state)
{
    struct list_offsets_request_topics_partitions partition = {0};
    struct list_offsets_request_topics topic = {.name = STRING("t"), .partitions = &partition, .partitions_count = 1};
    struct offset_for_leader_epoch_request_topics_partitions epoch = {0};
    struct offset_for_leader_epoch_request_topics epochs = {
        .topic = STRING("t"), .partitions = &epoch, .partitions_count = 1};
    struct list_offsets_response offsets;
    struct offset_for_leader_epoch_response ends;

    for (int32_t id = -2; id <= 0; id++) {
        ask(*state, API_LIST_OFFSETS, 7,
            &(struct list_offsets_request){.replica_id = id, .topics = &topic, .topics_count = 1}, &offsets);
        assert_int_equal(offsets.topics[0].partitions[0].error_code, UNKNOWN);
        ask(*state, API_OFFSET_FOR_LEADER_EPOCH, 4,
            &(struct offset_for_leader_epoch_request){.replica_id = id, .topics = &epochs, .topics_count = 1}, &ends);
        assert_int_equal(ends.topics[0].partitions[0].error_code, UNKNOWN);
    }
}

static void a_client_may_abort_but_not_commit_or_speak_for_a_leader(void **state)
{
    int32_t index = 0;
    struct write_txn_markers_request_markers_topics topic = {
        .name = STRING("t"), .partition_indexes = &index, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers markers[2];
    const struct write_txn_markers_request request = {.markers = markers, .markers_count = 2};
    struct write_txn_markers_response response;
    struct add_partitions_to_txn_request add;
    struct add_partitions_to_txn_response added;

    for (size_t i = 0; i < ARRAY_COUNT(markers); i++) {
        write_txn_markers_request_markers_init(&markers[i]);
        markers[i].topics = &topic;
        markers[i].topics_count = 1;
    }
    ask(*state, API_WRITE_TXN_MARKERS, 1, &request, &response);
    assert_int_equal(response.markers[0].topics[0].partitions[0].error_code, UNKNOWN);
    markers[1].transaction_result = true;
    ask(*state, API_WRITE_TXN_MARKERS, 1, &request, &response);
    assert_int_equal(response.markers[0].topics[0].partitions[0].error_code, DENIED);
    assert_int_equal(response.markers[1].topics[0].partitions[0].error_code, DENIED);
    add_partitions_to_txn_request_init(&add);
    ask(*state, API_ADD_PARTITIONS_TO_TXN, 4, &add, &added);
    assert_int_equal(added.error_code, DENIED);
}

/* Aborts in partition 0 of the topic "events"; the error. */
static int16_t send_abort(struct fixture *fixture, struct fake_stream *stream, int16_t epoch, int32_t coordinator_epoch,
                          int64_t decision_offset)
{
    int32_t index = 0;
    struct write_txn_markers_request_markers_topics topic = {
        .name = STRING("events"), .partition_indexes = &index, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker;
    struct write_txn_markers_response response;

    write_txn_markers_request_markers_init(&marker);
    marker.producer_id = 700;
    marker.producer_epoch = epoch;
    marker.coordinator_epoch = coordinator_epoch;
    marker.decision_offset = decision_offset;
    marker.topics = &topic;
    marker.topics_count = 1;
    box_ask(&fixture->box, stream, API_WRITE_TXN_MARKERS, 1,
            &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1}, &fixture->arena, &response);
    return response.markers[0].topics[0].partitions[0].error_code;
}

static void a_client_cannot_fence_the_coordinator_with_an_abort(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *coordinator;

    maker_add_topic(&fixture->box.maker, "events", 1, 1, BOX_NODE);
    box_apply(&fixture->box);
    coordinator = box_connect(&fixture->box, 0);
    assert_int_equal(send_abort(fixture, fixture->client, 99, 99, -1), ERROR_NONE); /* an unknown producer: ignored */
    assert_int_equal(send_abort(fixture, coordinator, 5, 3, 10), ERROR_NONE);
    assert_int_equal(send_abort(fixture, fixture->client, 6, 3, -1), ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(send_abort(fixture, fixture->client, 5, 4, -1), ERROR_TRANSACTION_COORDINATOR_FENCED);
    assert_int_equal(send_abort(fixture, fixture->client, 5, 3, -1), ERROR_NONE);
    assert_int_equal(send_abort(fixture, coordinator, 5, 3, 11), ERROR_NONE);
}

/* Produces no records to an internal topic, with the client id that Kafka lets do so; the error. */
static int16_t produce_as_admin_client(struct fixture *fixture, struct fake_stream *stream)
{
    const struct request_header header = {
        .key = API_PRODUCE, .version = 9, .correlation_id = 42, .client_id = STRING("__admin_client")};
    struct produce_request_topic_data_partition_data partition = {.records = RECORDS_EMPTY};
    struct produce_request_topic_data topic = {
        .name = STRING(TRANSACTION_TOPIC), .partition_data = &partition, .partition_data_count = 1};
    struct produce_response response;
    struct writer writer;

    writer_init(&writer);
    write_int32(&writer, 0);
    request_header_write(&header, &writer);
    produce_request_write(&(struct produce_request){.acks = 1, .topic_data = &topic, .topic_data_count = 1}, &writer,
                          header.version);
    store_i32(writer.buffer.data, (int32_t)writer.buffer.size - 4);
    stream_push(stream, writer.buffer.data, writer.buffer.size);
    writer_deinit(&writer);
    world_run(&fixture->box.world);
    assert_true(box_take(stream, API_PRODUCE, header.version, &fixture->arena, &response));
    return response.responses[0].partition_responses[0].error_code;
}

static void a_client_id_does_not_open_internal_topics(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->box.maker, TRANSACTION_TOPIC, 1, 1, BOX_NODE);
    box_tell(&fixture->box);
    assert_int_equal(produce_as_admin_client(fixture, fixture->client), ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(produce_as_admin_client(fixture, box_connect(&fixture->box, 0)), ERROR_INVALID_RECORD);
}

static struct rpc_rule node_rule(struct fixture *fixture, int16_t key, void *body)
{
    size_t count;
    const struct rpc_route *route = node_routes(&count);

    while (route->api->key != key) {
        route++;
    }
    return rpc_request_rule(&(struct rpc_request){.route = route, .body = body, .service = &fixture->box.shards[0]});
}

/* Other requests of this API are left to the controller, which never sees a task. */
static void a_mirror_task_needs_alter_on_the_cluster(void **state)
{
    struct fixture *fixture = *state;
    struct incremental_alter_configs_request request = {.mirror_task_count = 0};

    assert_int_equal(node_rule(fixture, API_INCREMENTAL_ALTER_CONFIGS, &request).needs[0].operation, 0);
    request.mirror_task_count = 1;
    assert_int_equal(node_rule(fixture, API_INCREMENTAL_ALTER_CONFIGS, &request).needs[0].operation, ACL_ALTER);
    assert_int_equal(node_rule(fixture, API_INCREMENTAL_ALTER_CONFIGS, &request).needs[0].type, ACL_CLUSTER);
}

static void a_client_cannot_pass_offsets_off_as_copies(void **state)
{
    struct offset_commit_request commit = {.copied = true};
    struct alter_share_group_offsets_request seek = {.copied = true};

    assert_int_equal(node_rule(*state, API_OFFSET_COMMIT, &commit).callers, RPC_CLASS_MEMBERS);
    assert_int_equal(node_rule(*state, API_ALTER_SHARE_GROUP_OFFSETS, &seek).callers, RPC_CLASS_MEMBERS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_route_has_its_class),
        cmocka_unit_test(rows_are_consistent_and_both_servers_share_them),
        TEST(a_server_does_not_start_with_an_incomplete_row),
        TEST(a_client_cannot_fetch_as_a_replica),
        TEST(a_client_may_look_up_offsets_with_any_replica_id),
        TEST(a_client_may_abort_but_not_commit_or_speak_for_a_leader),
        TEST(a_client_cannot_fence_the_coordinator_with_an_abort),
        TEST(a_client_id_does_not_open_internal_topics),
        TEST(a_mirror_task_needs_alter_on_the_cluster),
        TEST(a_client_cannot_pass_offsets_off_as_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
