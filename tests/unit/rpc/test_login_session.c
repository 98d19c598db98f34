/* Sessions that end with their credential or delegation token. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/migration.h"
#include "common/rpc/server/quota/throttling.h"
#include "common/sasl/token.h"
#include "common/wire/error.h"
#include "tests/support/route.h"
#include "tests/unit/fixtures/images.h"
#include "tests/unit/rpc/frames.h"
#include "tests/unit/rpc/world.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#define KEY STRING("the cluster's key")
#define MECHANISM SASL_SCRAM_SHA_256
#define HOUR_MS INT64_C(3600000)

/* The one connection of a test. */
struct fixture {
    struct world world;
    struct rpc_server *server;
    struct rpc_server *second; /* on the other loop */
    bool migrates;             /* the next ordinary request goes there */
    struct image_maker maker;
    struct sasl_rules rules;
    const struct sasl_rules *logins[1];
    struct fake_stream *stream;
    size_t read; /* of the stream's output */
    bool gone;
    struct sasl_identity identity;
    struct sasl_client client;
    struct bytes challenge;
    enum caller_role role; /* of the last ordinary request */
    bool by_token;
    struct quota_ledger *ledger;
    int produced;
    struct arena arena;
};

static const uint8_t secret[SASL_SECRET_SIZE] = "of the test";
static const enum security_protocol PROTOCOLS[] = {SECURITY_SASL_PLAINTEXT};
static const struct membership MEMBERS[] = {{.user = {"node", 4}}};

static void handle_ordinary(struct rpc_request *request)
{
    struct fixture *fixture = request->service;

    assert_true(string_is(request->principal, "User:node"));
    if (fixture->migrates) {
        fixture->migrates = false;
        assert_true(rpc_request_migrate(request, fixture->second));
        return;
    }
    fixture->role = request->role;
    fixture->by_token = request->by_token;
    rpc_request_complete(request);
}

static void handle_produce(struct rpc_request *request)
{
    ((struct fixture *)request->service)->produced++;
    rpc_request_complete_silently(request);
}

static const struct rpc_route ROUTES[] = {
    TEST_ROUTE(API_PRODUCE, 3, 8, handle_produce, rpc_for_clients),
    TEST_ROUTE(API_SASL_HANDSHAKE, 0, 1, rpc_handle_sasl_handshake, rpc_for_anybody),
    TEST_ROUTE(API_INIT_PRODUCER_ID, 0, 4, handle_ordinary, rpc_for_clients),
    TEST_ROUTE(API_SASL_AUTHENTICATE, 0, 2, rpc_handle_sasl_authenticate, rpc_for_anybody),
};

static const struct image *image_of(void *service)
{
    return ((struct fixture *)service)->maker.image;
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    const struct rpc_server_options options = {.routes = ROUTES,
                                               .route_count = ARRAY_COUNT(ROUTES),
                                               .service = fixture,
                                               .protocols = PROTOCOLS,
                                               .protocol_count = 1,
                                               .members = MEMBERS,
                                               .logins = fixture->logins,
                                               .image = image_of,
                                               .token_key = KEY,
                                               .quotas = quota_ledger_create(),
                                               .throttles_traffic = true,
                                               .frame_size_max = 100000,
                                               .requests_in_flight_max = 10,
                                               .receive_bytes_max = 1000000};

    world_init(&fixture->world);
    image_maker_init(&fixture->maker);
    arena_init(&fixture->arena, 1 << 20);
    fixture->rules = (struct sasl_rules){.offered = {true, true}, .secret = secret, .message_size_max = 1000};
    fixture->logins[0] = &fixture->rules;
    fixture->ledger = options.quotas;
    fixture->server = rpc_server_create(world_env(&fixture->world, 0), &options);
    fixture->second = rpc_server_create(world_env(&fixture->world, 1), &options);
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
    rpc_server_stop(fixture->second, ignore, NULL);
    world_run(&fixture->world);
    rpc_server_destroy(fixture->server);
    rpc_server_destroy(fixture->second);
    quota_ledger_destroy(fixture->ledger);
    image_maker_deinit(&fixture->maker);
    arena_deinit(&fixture->arena);
    world_deinit(&fixture->world);
    memory_free(fixture);
    return 0;
}

static void set_password(struct fixture *fixture, const char *name, const char *password)
{
    struct user_scram_credential_record *record =
        record_list_add(&fixture->maker.records, METADATA_USER_SCRAM_CREDENTIAL_RECORD);
    struct scram_credential credential;
    struct scram_key salted;

    record->name = string_of(name);
    record->mechanism = MECHANISM;
    record->salt = bytes_of("salt", 4);
    record->iterations = SCRAM_ITERATIONS_MIN;
    scram_salt_password(MECHANISM, bytes_of_string(string_of(password)), record->salt, record->iterations, &salted);
    scram_make_keys(MECHANISM, &salted, &credential);
    record->stored_key = bytes_of(credential.stored_key.data, scram_key_size(MECHANISM));
    record->server_key = bytes_of(credential.server_key.data, scram_key_size(MECHANISM));
    maker_apply(&fixture->maker);
}

static void delete_user(struct fixture *fixture, const char *name)
{
    struct remove_user_scram_credential_record *record =
        record_list_add(&fixture->maker.records, METADATA_REMOVE_USER_SCRAM_CREDENTIAL_RECORD);

    record->name = string_of(name);
    record->mechanism = MECHANISM;
    maker_apply(&fixture->maker);
}

/* Creates or renews the token "id", whose owner has a member's name. */
static void put_token(struct fixture *fixture, int64_t life_ms)
{
    struct delegation_token_record *record = record_list_add(&fixture->maker.records, METADATA_DELEGATION_TOKEN_RECORD);

    record->token_id = STRING("id");
    record->owner = record->requester = STRING("User:node");
    record->expiration_timestamp = env_wall_ms(world_env(&fixture->world, 0)) + life_ms;
    maker_apply(&fixture->maker);
}

static bool survives_review(struct fixture *fixture)
{
    rpc_login_sessions_review(fixture->server);
    world_run(&fixture->world);
    return !fixture->gone;
}

/* False if the server has closed the connection. */
static bool ask(struct fixture *fixture, int16_t key, const void *request, void *response)
{
    struct buffer frames;
    struct bytes frame;

    buffer_init(&frames);
    frame_request(&frames, key, 1, 7, request);
    stream_push(fixture->stream, frames.data, frames.size);
    buffer_deinit(&frames);
    world_sleep(&fixture->world, 1);
    return !fixture->gone && frame_next(&fixture->stream->out, &fixture->read, &frame) &&
           frame_decode(frame, key, 1, &fixture->arena, response);
}

static void connect_with(struct fixture *fixture, enum sasl_mechanism mechanism)
{
    const struct sasl_handshake_request request = {.mechanism = string_of(sasl_mechanism_name(mechanism))};
    struct sasl_handshake_response response;

    rpc_server_adopt(fixture->server, world_accept(&fixture->world), 0, NULL);
    fixture->stream = fixture->world.adopted;
    fixture->stream->gone = &fixture->gone;
    fixture->gone = false;
    fixture->read = 0;
    assert_true(ask(fixture, API_SASL_HANDSHAKE, &request, &response));
}

static bool send_message(struct fixture *fixture, struct bytes message)
{
    struct sasl_authenticate_response response;

    if (!ask(fixture, API_SASL_AUTHENTICATE, &(struct sasl_authenticate_request){.auth_bytes = message}, &response)) {
        return false;
    }
    fixture->challenge = response.auth_bytes;
    return response.error_code == ERROR_NONE;
}

static void begin_scram(struct fixture *fixture, struct string name, struct string password, const char *extensions)
{
    struct sasl_client *client = &fixture->client;
    struct bytes message;

    connect_with(fixture, MECHANISM);
    fixture->identity = (struct sasl_identity){MECHANISM, name, password, secret, NULL, false, NULL, {0}};
    sasl_client_init(client, &fixture->identity, (uint64_t[2]){1, 2});
    assert_int_equal(sasl_client_step(client, BYTES_NULL, &message), STATUS_OK);
    client->first_bare = arena_format(&fixture->arena, "%.*s%s", STRING_ARGS(client->first_bare), extensions);
    message = bytes_of_string(arena_format(&fixture->arena, "n,,%.*s", STRING_ARGS(client->first_bare)));
    assert_true(send_message(fixture, message));
}

static bool finish_scram(struct fixture *fixture)
{
    struct bytes message;
    bool accepted;

    assert_int_equal(sasl_client_step(&fixture->client, fixture->challenge, &message), STATUS_OK);
    accepted = send_message(fixture, message);
    sasl_client_deinit(&fixture->client);
    return accepted;
}

static bool use_token(struct fixture *fixture, struct string key, struct string id, const char *extensions)
{
    begin_scram(fixture, id, scram_base64(token_hmac(key, id, &fixture->arena), &fixture->arena), extensions);
    return finish_scram(fixture);
}

static void a_session_ends_with_its_credential(void **state)
{
    struct fixture *fixture = *state;

    set_password(fixture, "bob", "other");
    set_password(fixture, "alice", "first");
    begin_scram(fixture, STRING("alice"), STRING("first"), "");
    assert_true(finish_scram(fixture));
    set_password(fixture, "alice", "second");
    delete_user(fixture, "bob");
    assert_true(survives_review(fixture));
    delete_user(fixture, "alice");
    assert_false(survives_review(fixture));
}

static void throttled_records_of_a_closed_connection_end_with_the_credential(void **state)
{
    static const uint8_t zeros[1000];
    struct fixture *fixture = *state;
    struct quota_entity everybody = {.components[0].match = QUOTA_DEFAULT};
    struct produce_request_topic_data_partition_data row = {.records = {.data = zeros, .size = sizeof(zeros)}};
    struct produce_request_topic_data topic = {.name = STRING("t"), .partition_data = &row, .partition_data_count = 1};
    const struct produce_request request = {.topic_data = &topic, .topic_data_count = 1};
    struct buffer frames;
    int produced;

    quota_record_add(&fixture->maker.records, &everybody, QUOTA_PRODUCE, 100);
    set_password(fixture, "alice", "first");
    connect_with(fixture, SASL_PLAIN);
    assert_true(send_message(fixture, bytes_of_string(STRING("\0alice\0first"))));
    buffer_init(&frames);
    for (int32_t i = 0; i < 6; i++) {
        frame_request(&frames, API_PRODUCE, 3, i, &request);
    }
    stream_push(fixture->stream, frames.data, frames.size);
    buffer_deinit(&frames);
    world_run(&fixture->world);
    stream_end(fixture->stream);
    world_sleep(&fixture->world, 25 * NS_PER_SECOND);
    produced = fixture->produced;
    assert_in_range(produced, 2, 5);
    delete_user(fixture, "alice");
    rpc_login_sessions_review(fixture->server);
    world_sleep(&fixture->world, 100 * NS_PER_SECOND);
    assert_int_equal(fixture->produced, produced);
}

static void a_deletion_counts_even_if_the_user_exists_again(void **state)
{
    struct fixture *fixture = *state;

    set_password(fixture, "alice", "first");
    connect_with(fixture, SASL_PLAIN);
    assert_true(send_message(fixture, bytes_of_string(STRING("\0alice\0first"))));
    delete_user(fixture, "alice");
    set_password(fixture, "alice", "first");
    assert_false(survives_review(fixture));
}

static void a_snapshot_ends_only_the_sessions_of_absent_users(void **state)
{
    struct fixture *fixture = *state;
    struct buffer snapshots[2];

    for (int i = 0; i < 2; i++) {
        set_password(fixture, i == 0 ? "bob" : "alice", "first");
        buffer_init(&snapshots[i]);
        image_write_snapshot(fixture->maker.image, 0, 4096, &snapshots[i]);
    }
    connect_with(fixture, SASL_PLAIN);
    assert_true(send_message(fixture, bytes_of_string(STRING("\0alice\0first"))));
    for (int i = 1; i >= 0; i--) {
        assert_int_equal(image_load_snapshot(&fixture->maker.image, buffer_bytes(&snapshots[i]), 10 - i, 3), STATUS_OK);
        buffer_deinit(&snapshots[i]);
        assert_int_equal(survives_review(fixture), i == 1);
    }
}

static void a_snapshot_ends_the_session_of_a_user_that_was_created_again(void **state)
{
    struct fixture *fixture = *state;
    struct buffer snapshot;

    set_password(fixture, "alice", "first");
    connect_with(fixture, SASL_PLAIN);
    assert_true(send_message(fixture, bytes_of_string(STRING("\0alice\0first"))));
    delete_user(fixture, "alice");
    set_password(fixture, "alice", "second");
    buffer_init(&snapshot);
    image_write_snapshot(fixture->maker.image, 0, 4096, &snapshot);
    assert_int_equal(image_load_snapshot(&fixture->maker.image, buffer_bytes(&snapshot), 10, 3), STATUS_OK);
    buffer_deinit(&snapshot);
    assert_false(survives_review(fixture));
}

static void an_exchange_does_not_outlast_its_credential(void **state)
{
    struct fixture *fixture = *state;

    set_password(fixture, "alice", "first");
    begin_scram(fixture, STRING("alice"), STRING("first"), "");
    delete_user(fixture, "alice");
    set_password(fixture, "alice", "second");
    assert_false(finish_scram(fixture));
}

static void a_token_authenticates_its_owner_as_a_client(void **state)
{
    struct fixture *fixture = *state;
    struct init_producer_id_request request;
    struct init_producer_id_response response;

    put_token(fixture, HOUR_MS);
    assert_false(use_token(fixture, STRING("another key"), STRING("id"), ",tokenauth=true"));
    assert_false(use_token(fixture, KEY, STRING("unknown"), ",tokenauth=true"));
    assert_false(use_token(fixture, KEY, STRING("id"), ",tokenauth=false,xtokenauth=true"));
    assert_true(use_token(fixture, KEY, STRING("id"), ",a=b,tokenauth=TRUE"));
    init_producer_id_request_init(&request);
    assert_true(ask(fixture, API_INIT_PRODUCER_ID, &request, &response));
    assert_true(fixture->by_token);
    assert_int_equal(fixture->role, CALLER_CLIENT);
}

static void a_session_follows_its_tokens_expiry(void **state)
{
    struct fixture *fixture = *state;

    put_token(fixture, 1000);
    assert_true(use_token(fixture, KEY, STRING("id"), ",tokenauth=true"));
    put_token(fixture, HOUR_MS);
    world_sleep(&fixture->world, (HOUR_MS - 10000) * NS_PER_MS);
    assert_true(survives_review(fixture));
    put_token(fixture, 100);
    assert_true(survives_review(fixture));
    world_sleep(&fixture->world, 99 * NS_PER_MS);
    assert_false(fixture->gone);
    world_sleep(&fixture->world, 3 * NS_PER_MS);
    assert_true(fixture->gone);
    assert_false(use_token(fixture, KEY, STRING("id"), ",tokenauth=true"));
}

/* Leaves a member's connection on its way to the second server. */
static void begin_migration(struct fixture *fixture)
{
    set_password(fixture, "node", "secret");
    begin_scram(fixture, STRING("node"), STRING("secret"), "");
    assert_true(finish_scram(fixture));
    fixture->migrates = fixture->world.releases = true;
    frame_request(&fixture->stream->in, API_INIT_PRODUCER_ID, 1, 7,
                  &(struct init_producer_id_request){.producer_id = -1, .producer_epoch = -1});
    world_turn(&fixture->world, 0);
    assert_false(fixture->migrates);
}

static uint64_t connections_of_second(struct fixture *fixture)
{
    struct rpc_server_stats stats;

    world_run(&fixture->world);
    rpc_server_stats_get(fixture->second, &stats);
    assert_int_equal(stats.connections_total, 0);
    return stats.connections;
}

static void a_session_moves_with_its_connection(void **state)
{
    struct fixture *fixture = *state;

    begin_migration(fixture);
    assert_int_equal(connections_of_second(fixture), 1);
    assert_int_equal(fixture->role, CALLER_MEMBER);
    assert_int_not_equal(fixture->world.adopted->out.size, 0);
    delete_user(fixture, "node");
    rpc_login_sessions_review(fixture->second);
    assert_int_equal(connections_of_second(fixture), 0);
}

static void a_move_does_not_escape_a_revocation(void **state)
{
    struct fixture *fixture = *state;

    begin_migration(fixture);
    delete_user(fixture, "node");
    rpc_login_sessions_review(fixture->second);
    assert_int_equal(connections_of_second(fixture), 0);
    assert_int_not_equal(fixture->role, CALLER_MEMBER);
}

static void a_stopped_server_closes_a_connection_that_moves_to_it(void **state)
{
    struct fixture *fixture = *state;

    begin_migration(fixture);
    rpc_server_stop(fixture->second, ignore, NULL);
    assert_int_equal(connections_of_second(fixture), 0);
    assert_int_equal(fixture->world.loops[0].refused, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_session_ends_with_its_credential),
        TEST(throttled_records_of_a_closed_connection_end_with_the_credential),
        TEST(a_deletion_counts_even_if_the_user_exists_again),
        TEST(a_snapshot_ends_only_the_sessions_of_absent_users),
        TEST(a_snapshot_ends_the_session_of_a_user_that_was_created_again),
        TEST(an_exchange_does_not_outlast_its_credential),
        TEST(a_token_authenticates_its_owner_as_a_client),
        TEST(a_session_follows_its_tokens_expiry),
        TEST(a_session_moves_with_its_connection),
        TEST(a_move_does_not_escape_a_revocation),
        TEST(a_stopped_server_closes_a_connection_that_moves_to_it),
    };

    return cmocka_run_group_tests_name("login sessions", tests, NULL, NULL);
}
