/* Route classes, and the principal of a request that two servers forward: client -> node -> follower -> active. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/config/cluster/reported_settings.h"
#include "common/metadata/image.h"
#include "common/metadata/records.h"
#include "common/rpc/client/forward.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/apis/shared_apis.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/envelope.h"
#include "common/rpc/server/error_response.h"
#include "common/wire/error.h"
#include "tests/support/route.h"
#include "tests/unit/rpc/world.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/broker_heartbeat.h"
#include "wire/delete_groups.h"
#include "wire/envelope.h"
#include "wire/produce.h"

enum { NODE, FOLLOWER, ACTIVE, SERVERS };
#define CLIENTS_MAX 8
#define DENIED ERROR_CLUSTER_AUTHORIZATION_FAILED

struct server {
    struct fixture *fixture;
    struct rpc_server *rpc;
    struct rpc_client *next; /* NULL: it handles requests itself */
    struct membership members;
};

struct fixture {
    struct world world;
    struct server servers[SERVERS];
    struct image *image;
    struct jaas_user users[3];
    struct jaas plain;
    struct sasl_rules rules;
    const struct sasl_rules *logins[1];
    struct sasl_identity identities[CLIENTS_MAX];
    struct rpc_client *clients[CLIENTS_MAX];
    size_t client_count;
    struct rpc_call call;
    char principal[64]; /* of the last request that was handled */
    enum caller_role role;
    bool restricted;
    int handled;
};

static const uint8_t secret[SASL_SECRET_SIZE] = "of the test";
static const enum security_protocol PROTOCOLS[] = {SECURITY_SASL_PLAINTEXT};

static void not_forwarded(struct rpc_request *request, enum status why)
{
    (void)why;
    rpc_request_complete_by_closing(request);
}

static void handle(struct rpc_request *request)
{
    const struct server *server = request->service;
    struct fixture *fixture = server->fixture;

    if (server->next != NULL) {
        rpc_forward(request, server->next, 1000, not_forwarded, NULL, NULL);
        return;
    }
    snprintf(fixture->principal, sizeof(fixture->principal), "%.*s", STRING_ARGS(request->principal));
    fixture->role = request->role;
    fixture->restricted = rpc_is_restricted(request);
    fixture->handled++;
    if (request->api->key == API_PRODUCE) {
        const struct produce_request *body = request->body;
        const struct records *records = &body->topic_data[0].partition_data[0].records;

        ((struct produce_response *)request->response)->throttle_time_ms = records->data[records->size - 1];
    }
    rpc_request_complete(request);
}

static void handle_api_versions(struct rpc_request *request);

static const struct rpc_route ROUTES[] = {
    TEST_ROUTE(API_PRODUCE, 3, 9, handle, rpc_for_clients),
    TEST_ROUTE(API_SASL_HANDSHAKE, 0, 1, rpc_handle_sasl_handshake, rpc_for_anybody),
    TEST_ROUTE(API_API_VERSIONS, 0, 4, handle_api_versions, rpc_for_anybody),
    TEST_ROUTE(API_SASL_AUTHENTICATE, 0, 2, rpc_handle_sasl_authenticate, rpc_for_anybody),
    TEST_ROUTE(API_DELETE_GROUPS, 0, 2, handle, rpc_for_clients),
    {RPC_SHARED_API(API_ALTER_USER_SCRAM_CREDENTIALS), handle},
    {RPC_SHARED_API(API_ENVELOPE), rpc_handle_envelope},
    {RPC_API(API_BROKER_HEARTBEAT, 0, 0, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED), handle},
};

static void handle_api_versions(struct rpc_request *request)
{
    rpc_answer_api_versions(request, ROUTES, ARRAY_COUNT(ROUTES), NULL, 0, -1, STRING("c"), 1);
    rpc_request_complete(request);
}

static const struct image *image_of(void *service)
{
    return ((struct server *)service)->fixture->image;
}

static void on_connect(struct world *world, struct fake_stream *stream)
{
    struct fixture *fixture = world->context;

    rpc_server_adopt(fixture->servers[stream->port].rpc, world_accept(world), 0, NULL);
    stream_join(stream, world->adopted);
}

static void on_opened(void *context, struct rpc_client *client)
{
    *(struct rpc_client **)context = client;
}

static void on_closed(void *context, struct rpc_client *client, enum status why)
{
    (void)client;
    (void)why;
    *(struct rpc_client **)context = NULL;
}

static struct rpc_client *connect_as(struct fixture *fixture, int server, const char *user, const char *client_id)
{
    static const struct rpc_client_handler handler = {.opened = on_opened, .closed = on_closed};
    const size_t at = fixture->client_count++;
    const struct rpc_client_options options = {.host = "here",
                                               .port = (uint16_t)server,
                                               .identity = &fixture->identities[at],
                                               .client_id = client_id,
                                               .connect_timeout_ms = 3000,
                                               .response_size_max = 1000000};

    fixture->identities[at] =
        (struct sasl_identity){SASL_PLAIN, string_of(user), STRING("p"), secret, NULL, false, NULL, {0}};
    (void)rpc_client_open(world_env(&fixture->world, 0), &options, &handler, &fixture->clients[at]);
    world_run(&fixture->world);
    assert_non_null(fixture->clients[at]);
    return fixture->clients[at];
}

/* The users are "member", "root" (a member on the active controller only) and "alice". */
static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    world_init(&fixture->world);
    fixture->world.on_connect = on_connect;
    fixture->world.context = fixture;
    fixture->image = image_create();
    fixture->users[0] = (struct jaas_user){STRING("member"), STRING("p")};
    fixture->users[1] = (struct jaas_user){STRING("root"), STRING("p")};
    fixture->users[2] = (struct jaas_user){STRING("alice"), STRING("p")};
    fixture->plain = (struct jaas){.users = fixture->users, .user_count = 3};
    fixture->rules =
        (struct sasl_rules){.offered = {true}, .plain = &fixture->plain, .secret = secret, .message_size_max = 1000};
    fixture->logins[0] = &fixture->rules;
    for (int i = 0; i < SERVERS; i++) {
        struct server *server = &fixture->servers[i];
        const struct rpc_server_options options = {.routes = ROUTES,
                                                   .route_count = ARRAY_COUNT(ROUTES),
                                                   .service = server,
                                                   .protocols = PROTOCOLS,
                                                   .protocol_count = 1,
                                                   .members = &server->members,
                                                   .logins = fixture->logins,
                                                   .image = image_of,
                                                   .frame_size_max = 1000000,
                                                   .requests_in_flight_max = 10,
                                                   .receive_bytes_max = 8000000};

        *server = (struct server){.fixture = fixture, .members = {.user = STRING("member")}};
        server->rpc = rpc_server_create(world_env(&fixture->world, 0), &options);
    }
    fixture->servers[ACTIVE].members.super_users = STRING("User:root");
    rpc_call_init(&fixture->call, NULL, NULL);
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

    for (int i = 0; i < SERVERS; i++) {
        rpc_server_stop(fixture->servers[i].rpc, ignore, NULL);
    }
    world_run(&fixture->world);
    for (int i = 0; i < SERVERS; i++) {
        rpc_server_destroy(fixture->servers[i].rpc);
    }
    rpc_call_deinit(&fixture->call);
    image_unref(fixture->image);
    world_deinit(&fixture->world);
    memory_free(fixture);
    return 0;
}

static void chain(struct fixture *fixture)
{
    fixture->servers[FOLLOWER].next = connect_as(fixture, ACTIVE, "member", RPC_FORWARD_CONTROLLER_CLIENT_ID "2");
    fixture->servers[NODE].next = connect_as(fixture, FOLLOWER, "member", RPC_FORWARD_NODE_CLIENT_ID);
}

static void on_done(struct rpc_call *call)
{
    (void)call;
}

static void *ask(struct fixture *fixture, struct rpc_client *client, int16_t key, int16_t version, const void *body)
{
    rpc_call_deinit(&fixture->call);
    rpc_call_init(&fixture->call, on_done, fixture);
    rpc_client_call(client, &fixture->call, key, version, body, 5000);
    world_run(&fixture->world);
    assert_non_null(fixture->call.response);
    return fixture->call.response;
}

/* Deletes a credential of `count` users, the last of which is `user`; the error. */
static int16_t delete_users(struct fixture *fixture, struct rpc_client *client, const char *user, int32_t count)
{
    struct alter_user_scram_credentials_request body = {.deletions_count = count};
    const struct alter_user_scram_credentials_response *response;

    body.deletions = memory_alloc_zero((size_t)count, sizeof(*body.deletions));
    for (int32_t i = 0; i < count; i++) {
        body.deletions[i].name = string_of(i == count - 1 ? user : "somebody");
    }
    response = ask(fixture, client, API_ALTER_USER_SCRAM_CREDENTIALS, 0, &body);
    memory_free(body.deletions);
    return response->results_count > 0 ? response->results[0].error_code : (int16_t)ERROR_NONE;
}

static void member_routes_are_denied_to_clients(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_client *alice = connect_as(fixture, ACTIVE, "alice", RPC_FORWARD_NODE_CLIENT_ID);
    struct broker_heartbeat_request body;
    const struct broker_heartbeat_response *response;

    broker_heartbeat_request_init(&body);
    response = ask(fixture, alice, API_BROKER_HEARTBEAT, 0, &body);
    assert_int_equal(response->error_code, DENIED);
    assert_int_equal(fixture->handled, 0);
    response = ask(fixture, connect_as(fixture, ACTIVE, "root", "any"), API_BROKER_HEARTBEAT, 0, &body);
    assert_int_equal(response->error_code, ERROR_NONE);
    assert_int_equal(fixture->handled, 1);
}

static void only_members_send_envelopes(void **state)
{
    struct fixture *fixture = *state;
    const struct envelope_request body = {.request_data = bytes_of("", 0),
                                          .request_principal = bytes_of("\0\0\5User\5root\0\0", 14),
                                          .client_host_address = bytes_of("", 0)};
    struct envelope_request truncated = body;
    const struct envelope_response *response =
        ask(fixture, connect_as(fixture, ACTIVE, "alice", "any"), API_ENVELOPE, 0, &body);

    assert_int_equal(response->error_code, DENIED);
    truncated.request_principal.size = 9;
    response = ask(fixture, connect_as(fixture, ACTIVE, "member", "any"), API_ENVELOPE, 0, &truncated);
    assert_int_equal(response->error_code, ERROR_PRINCIPAL_DESERIALIZATION_FAILURE);
}

static void the_principal_survives_both_hops(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_client *alice = connect_as(fixture, NODE, "alice", "any");

    chain(fixture);
    assert_int_equal(delete_users(fixture, alice, "bob", 1), ERROR_NONE);
    assert_string_equal(fixture->principal, "User:alice");
    assert_int_equal(fixture->role, CALLER_CLIENT);
    assert_int_equal(delete_users(fixture, alice, "member", 1), DENIED);
    assert_int_equal(delete_users(fixture, alice, "root", 1), DENIED);
    assert_int_equal(delete_users(fixture, alice, "root", 900), DENIED); /* decoded on a worker */
    assert_int_equal(fixture->handled, 1);
    assert_int_equal(delete_users(fixture, connect_as(fixture, NODE, "member", "any"), "root", 900), ERROR_NONE);
    assert_string_equal(fixture->principal, "User:member");
    assert_int_equal(fixture->role, CALLER_MEMBER);
}

static void a_sender_is_a_member_only_if_every_server_agrees(void **state)
{
    struct fixture *fixture = *state;

    fixture->servers[NODE].members.super_users = STRING("User:alice");
    chain(fixture);
    assert_int_equal(delete_users(fixture, connect_as(fixture, NODE, "root", "any"), "root", 1), DENIED);
    assert_int_equal(delete_users(fixture, connect_as(fixture, NODE, "alice", "any"), "root", 1), DENIED);
}

static void large_records_are_relayed_whole(void **state)
{
    static const uint8_t records[100000] = {[99999] = 42};
    struct fixture *fixture = *state;
    struct produce_request_topic_data_partition_data partition = {.records = {.data = records, .size = 100000}};
    struct produce_request_topic_data topic = {
        .name = STRING("t"), .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request body = {.acks = 1, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *response;

    chain(fixture);
    response = ask(fixture, connect_as(fixture, NODE, "alice", "any"), API_PRODUCE, 9, &body);
    assert_int_equal(response->throttle_time_ms, 42);
    assert_string_equal(fixture->principal, "User:alice");
}

static void turn_acls_on(struct fixture *fixture, int server, const char *super_users)
{
    fixture->servers[server].rpc->options.acls =
        (struct acl_settings){.enabled = true, .super_users = string_of(super_users)};
}

/* The test's servers do not check a request that they forward, like a node. */
static bool arrives_restricted(struct fixture *fixture, const char *user)
{
    const int before = fixture->handled;

    (void)ask(fixture, connect_as(fixture, NODE, user, "any"), API_DELETE_GROUPS, 2,
              &(struct delete_groups_request){0});
    assert_int_equal(fixture->handled, before + 1);
    return fixture->restricted;
}

/* The relaying node has checked it, and a leader without an authorizer may lack allow.everyone.if.no.acl.found. */
static void a_relayed_write_is_not_checked_again_without_an_authorizer(void **state)
{
    struct fixture *fixture = *state;
    struct produce_request_topic_data_partition_data partition = {.records = {.data = secret, .size = 1}};
    struct produce_request_topic_data topic = {
        .name = STRING("t"), .partition_data = &partition, .partition_data_count = 1};

    chain(fixture);
    turn_acls_on(fixture, NODE, NULL);
    (void)ask(fixture, connect_as(fixture, NODE, "alice", "any"), API_PRODUCE, 9,
              &(struct produce_request){.acks = 1, .topic_data = &topic, .topic_data_count = 1});
    assert_int_equal(fixture->handled, 1);
    assert_false(fixture->restricted);
}

static void acls_apply_if_any_server_on_the_path_has_an_authorizer(void **state)
{
    struct fixture *fixture = *state;

    chain(fixture);
    assert_false(arrives_restricted(fixture, "alice"));
    turn_acls_on(fixture, NODE, NULL);
    assert_true(arrives_restricted(fixture, "alice"));
    assert_false(arrives_restricted(fixture, "member"));
    turn_acls_on(fixture, NODE, "User:alice");
    assert_false(arrives_restricted(fixture, "alice"));
    turn_acls_on(fixture, ACTIVE, NULL);
    assert_true(arrives_restricted(fixture, "alice"));
    assert_false(arrives_restricted(fixture, "member"));
}

/* Records a setting of the cluster in a batch of its own; NULL removes it. */
static void record_setting(struct fixture *fixture, const char *key, const char *value)
{
    struct arena arena;
    struct record_list records;
    struct buffer batch;

    arena_init(&arena, SIZE_MAX / 2);
    record_list_init(&records, &arena);
    buffer_init(&batch);
    struct config_record *record = record_list_add(&records, METADATA_CONFIG_RECORD);

    record->resource_type = CONFIG_BROKER;
    record->resource_name = STRING(REPORTED_CLUSTER_RESOURCE);
    record->name = string_of(key);
    record->value = string_of(value);
    record_list_encode(&records, 0, &batch);
    batch_assign((struct space){batch.data, batch.size}, image_offset(fixture->image) + 1, 1);
    assert_int_equal(image_apply_batch(&fixture->image, buffer_bytes(&batch)), STATUS_OK);
    buffer_deinit(&batch);
    arena_deinit(&arena);
}

static bool is_restricted(struct fixture *fixture, struct rpc_client *client)
{
    (void)ask(fixture, client, API_DELETE_GROUPS, 2, &(struct delete_groups_request){0});
    return fixture->restricted;
}

static void an_open_connection_follows_the_settings_of_the_cluster(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_client *alice = connect_as(fixture, NODE, "alice", "any");

    assert_false(is_restricted(fixture, alice));
    record_setting(fixture, REPORTED_AUTHORIZER, "nodes");
    assert_true(is_restricted(fixture, alice));
    record_setting(fixture, REPORTED_SUPER_USERS, "User:alice");
    assert_false(is_restricted(fixture, alice));
    record_setting(fixture, REPORTED_SUPER_USERS, NULL);
    assert_true(is_restricted(fixture, alice));
    record_setting(fixture, REPORTED_AUTHORIZER, NULL);
    assert_false(is_restricted(fixture, alice));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(member_routes_are_denied_to_clients),
        TEST(only_members_send_envelopes),
        TEST(the_principal_survives_both_hops),
        TEST(a_sender_is_a_member_only_if_every_server_agrees),
        TEST(acls_apply_if_any_server_on_the_path_has_an_authorizer),
        TEST(an_open_connection_follows_the_settings_of_the_cluster),
        TEST(a_relayed_write_is_not_checked_again_without_an_authorizer),
        TEST(large_records_are_relayed_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
