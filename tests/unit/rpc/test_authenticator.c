/* A listener that wants to know who comes: our client signs in, and frames by hand do what clients should not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "common/base/memory.h"
#include "common/metadata/image.h"
#include "common/rpc/client/client.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/wire/error.h"
#include "tests/support/route.h"
#include "tests/unit/rpc/frames.h"
#include "tests/unit/rpc/world.h"
#include "wire/api_versions.h"
#include "wire/init_producer_id.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#define DELAY_NS (100 * NS_PER_MS)
#define SESSION_NS (60 * NS_PER_SECOND)

struct fixture {
    struct world world;
    struct rpc_server *server;
    struct image *image;
    struct jaas_user user;
    struct jaas plain;
    struct sasl_member member;
    struct sasl_rules rules;
    const struct sasl_rules *logins[1];
    struct sasl_identity identity;
    struct rpc_client *client; /* NULL once closed */
    bool opened;
    enum status why;
    struct rpc_call call;
    char principal[64]; /* of the last request */
    bool holds_next;    /* the next request is not completed, but kept in `held` */
    struct rpc_request *held;
    int answered;
    int failed;
    struct buffer upgraded;
    bool gone; /* the server has closed the last connection */
    bool stopped;
    struct arena arena;
};

static const uint8_t secret[SASL_SECRET_SIZE] = "of the test";
static const enum security_protocol PROTOCOLS[] = {SECURITY_SASL_PLAINTEXT};
static const struct membership MEMBERS[] = {{.user = {"node", 4}}};

static void handle_number(struct rpc_request *request)
{
    struct fixture *fixture = request->service;

    snprintf(fixture->principal, sizeof(fixture->principal), "%.*s", STRING_ARGS(request->principal));
    if (fixture->holds_next) {
        fixture->holds_next = false;
        fixture->held = request;
        return;
    }
    rpc_request_complete(request);
}

static void handle_api_versions(struct rpc_request *request);

static const struct rpc_route ROUTES[] = {
    TEST_ROUTE(API_SASL_HANDSHAKE, 0, 1, rpc_handle_sasl_handshake, rpc_for_anybody),
    TEST_ROUTE(API_API_VERSIONS, 0, 4, handle_api_versions, rpc_for_anybody),
    TEST_ROUTE(API_INIT_PRODUCER_ID, 0, 4, handle_number, rpc_for_clients),
    TEST_ROUTE(API_SASL_AUTHENTICATE, 0, 2, rpc_handle_sasl_authenticate, rpc_for_anybody),
};

static void handle_api_versions(struct rpc_request *request)
{
    rpc_answer_api_versions(request, ROUTES, 4, NULL, 0, -1, STRING("cluster"), 3);
    rpc_request_complete(request);
}

static const struct image *image_of(void *service)
{
    return ((struct fixture *)service)->image;
}

static void *upgrade_open(void *service, struct string principal, void (*close)(void *connection), void *connection)
{
    (void)principal;
    (void)close;
    (void)connection;
    return service;
}

static bool upgrade_bytes(void *upgraded, struct bytes data)
{
    buffer_append(&((struct fixture *)upgraded)->upgraded, data.data, data.size);
    return true;
}

static void upgrade_closed(void *upgraded)
{
    (void)upgraded;
}

#define PREFACE "\xffraft/1\n"
static const struct rpc_upgrade UPGRADE = {
    .preface = {(const uint8_t *)PREFACE, 8}, .open = upgrade_open, .bytes = upgrade_bytes, .closed = upgrade_closed};

static void on_opened(void *context, struct rpc_client *client)
{
    (void)client;
    ((struct fixture *)context)->opened = true;
}

static void on_closed(void *context, struct rpc_client *client, enum status why)
{
    struct fixture *fixture = context;

    (void)client;
    fixture->client = NULL;
    fixture->why = why;
}

static const struct rpc_client_handler HANDLER = {.opened = on_opened, .closed = on_closed};

static struct fake_stream *arrive(struct fixture *fixture)
{
    rpc_server_adopt(fixture->server, world_accept(&fixture->world), 0, NULL);
    fixture->gone = false;
    fixture->world.adopted->gone = &fixture->gone;
    return fixture->world.adopted;
}

static void on_connect(struct world *world, struct fake_stream *stream)
{
    stream_join(stream, arrive(world->context));
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    const struct rpc_server_options options = {
        .routes = ROUTES,
        .route_count = 4,
        .service = fixture,
        .protocols = PROTOCOLS,
        .protocol_count = 1,
        .members = MEMBERS,
        .logins = fixture->logins,
        .image = image_of,
        .frame_size_max = 1000000,
        .requests_in_flight_max = 10,
        .receive_bytes_max = 1000000,
        .idle_ns_max = 600 * NS_PER_SECOND,
        .upgrade = &UPGRADE,
    };

    world_init(&fixture->world);
    fixture->world.on_connect = on_connect;
    fixture->world.context = fixture;
    fixture->image = image_create();
    fixture->user = (struct jaas_user){STRING("carol"), STRING("listed")};
    fixture->plain = (struct jaas){.users = &fixture->user, .user_count = 1};
    fixture->member = (struct sasl_member){.name = STRING("node"), .password = STRING("shared")};
    sasl_member_prepare(&fixture->member, secret);
    fixture->rules = (struct sasl_rules){.offered = {true, false, true},
                                         .plain = &fixture->plain,
                                         .member = &fixture->member,
                                         .secret = secret,
                                         .message_size_max = 1000,
                                         .failure_delay_ns = DELAY_NS};
    fixture->logins[0] = &fixture->rules;
    fixture->server = rpc_server_create(world_env(&fixture->world, 1), &options);
    buffer_init(&fixture->upgraded);
    arena_init(&fixture->arena, 1 << 20);
    rpc_call_init(&fixture->call, NULL, NULL);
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

    if (fixture->client != NULL) {
        rpc_client_close(fixture->client);
    }
    rpc_server_stop(fixture->server, on_stopped, fixture);
    world_run(&fixture->world);
    assert_true(fixture->stopped);
    assert_null(fixture->client);
    rpc_server_destroy(fixture->server);
    rpc_call_deinit(&fixture->call);
    image_unref(fixture->image);
    buffer_deinit(&fixture->upgraded);
    arena_deinit(&fixture->arena);
    world_deinit(&fixture->world);
    memory_free(fixture);
    return 0;
}

/* Our client comes as somebody; what became of it. */
static enum status sign_in(struct fixture *fixture, enum sasl_mechanism mechanism, const char *name,
                           const char *password)
{
    const struct rpc_client_options options = {.host = "here",
                                               .port = 9,
                                               .identity = &fixture->identity,
                                               .client_id = "tester",
                                               .connect_timeout_ms = 3000,
                                               .response_size_max = 100000};

    if (fixture->client != NULL) {
        rpc_client_close(fixture->client);
        world_run(&fixture->world);
    }
    fixture->identity =
        (struct sasl_identity){mechanism, string_of(name), string_of(password), secret, NULL, false, NULL, {0}};
    fixture->opened = false;
    fixture->why = STATUS_OK;
    fixture->client = rpc_client_open(world_env(&fixture->world, 0), &options, &HANDLER, fixture);
    world_sleep(&fixture->world, DELAY_NS);
    return fixture->why;
}

static void on_answered(struct rpc_call *call)
{
    assert_int_equal(call->status, STATUS_OK);
}

static void clients_sign_in(void **state)
{
    struct fixture *fixture = *state;
    struct init_producer_id_request request;

    assert_int_equal(sign_in(fixture, SASL_PLAIN, "carol", "listed"), STATUS_OK);
    assert_int_equal(sign_in(fixture, SASL_PLAIN, "carol", "wrong"), STATUS_LOGIN_REFUSED);
    assert_int_equal(sign_in(fixture, SASL_SCRAM_SHA_512, "nobody", "listed"), STATUS_LOGIN_REFUSED);
    assert_int_equal(sign_in(fixture, SASL_SCRAM_SHA_256, "node", "shared"), STATUS_LOGIN_UNKNOWN);
    assert_int_equal(sign_in(fixture, SASL_SCRAM_SHA_512, "node", "shared"), STATUS_OK);
    init_producer_id_request_init(&request);
    rpc_call_init(&fixture->call, on_answered, fixture);
    rpc_client_call(fixture->client, &fixture->call, API_INIT_PRODUCER_ID, 0, &request, 1000);
    world_run(&fixture->world);
    assert_string_equal(fixture->principal, "User:node");
}

/* A worker hashes the password, and nobody waits for that any more. */
static void a_client_may_go_while_it_signs_in(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    assert_int_equal(sign_in(fixture, SASL_SCRAM_SHA_512, "node", "shared"), STATUS_OK);
    assert_false(fixture->opened);
    rpc_client_close(fixture->client);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_null(fixture->client);
    assert_false(fixture->opened);
}

static void nothing_is_hashed_for_a_closed_connection(void **state)
{
    struct fixture *fixture = *state;
    const struct rpc_client_options options = {.host = "here", .port = 9, .identity = &fixture->identity,
                                               .client_id = "tester", .connect_timeout_ms = 3000,
                                               .response_size_max = 100000};
    static struct sasl_key_cache cache;

    fixture->identity =
        (struct sasl_identity){SASL_SCRAM_SHA_512, STRING("node"), STRING("shared"), secret, NULL, false, &cache, {0}};
    for (uint32_t turns = 0; cache.iterations == 0; turns++) {
        assert_true(turns < 100);
        fixture->client = rpc_client_open(world_env(&fixture->world, 0), &options, &HANDLER, fixture);
        for (uint32_t i = 0; i < turns; i++) {
            fixture->world.hold_jobs = i + 1 == turns;
            world_turn(&fixture->world, i % 2);
        }
        const int32_t before = cache.iterations;

        rpc_client_close(fixture->client);
        fixture->world.hold_jobs = false;
        world_run(&fixture->world);
        assert_int_equal(cache.iterations, before);
    }
}

static void each_message_of_a_login_has_its_own_timeout(void **state)
{
    struct fixture *fixture = *state;
    const struct rpc_client_options options = {.host = "here", .port = 9, .identity = &fixture->identity,
                                               .client_id = "tester", .connect_timeout_ms = 6,
                                               .response_size_max = 100000};
    uint32_t taken_ms = 0;

    fixture->identity =
        (struct sasl_identity){SASL_SCRAM_SHA_512, STRING("node"), STRING("shared"), secret, NULL, false, NULL, {0}};
    fixture->client = rpc_client_open(world_env(&fixture->world, 0), &options, &HANDLER, fixture);
    for (; !fixture->opened && fixture->client != NULL; taken_ms++) {
        fixture->world.now_ns += NS_PER_MS;
        world_turn(&fixture->world, 0);
        world_turn(&fixture->world, 1);
    }
    assert_true(fixture->opened);
    assert_true(taken_ms > options.connect_timeout_ms + 1);
}

static void on_counted(struct rpc_call *call)
{
    struct fixture *fixture = call->context;

    fixture->answered += call->status == STATUS_OK ? 1 : 0;
    fixture->failed += call->status == STATUS_OK ? 0 : 1;
    rpc_call_deinit(call);
}

static void call_counted(struct fixture *fixture, struct rpc_call *call)
{
    struct init_producer_id_request request;

    init_producer_id_request_init(&request);
    rpc_call_init(call, on_counted, fixture);
    rpc_client_call(fixture->client, call, API_INIT_PRODUCER_ID, 0, &request, 1000000);
}

/* KIP-368, on a busy connection and on one that was idle for longer than its session. */
static void the_client_reauthenticates_before_its_session_expires(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_call calls[2];

    fixture->rules.session_ns = SESSION_NS;
    assert_int_equal(sign_in(fixture, SASL_PLAIN, "carol", "listed"), STATUS_OK);
    for (int i = 0; i < 10; i++) {
        call_counted(fixture, &calls[0]);
        call_counted(fixture, &calls[1]);
        world_sleep(&fixture->world, i == 8 ? 3 * SESSION_NS : SESSION_NS / 3);
    }
    assert_int_equal(fixture->answered, 20);
    assert_non_null(fixture->client);
}

static void reauthentication_waits_for_outstanding_responses(void **state)
{
    struct fixture *fixture = *state;
    struct rpc_call calls[2];

    fixture->rules.session_ns = SESSION_NS;
    assert_int_equal(sign_in(fixture, SASL_PLAIN, "carol", "listed"), STATUS_OK);
    fixture->holds_next = true;
    call_counted(fixture, &calls[0]);
    world_sleep(&fixture->world, 2 * SESSION_NS);
    call_counted(fixture, &calls[1]);
    world_run(&fixture->world);
    assert_int_equal(fixture->answered, 0);
    rpc_request_complete(fixture->held);
    world_run(&fixture->world);
    assert_int_equal(fixture->answered, 2);
}

static void a_failed_reauthentication_fails_the_held_calls(void **state)
{
    struct fixture *fixture = *state;
    struct init_producer_id_request request;
    struct rpc_call calls[2];

    fixture->rules.session_ns = SESSION_NS;
    assert_int_equal(sign_in(fixture, SASL_PLAIN, "carol", "listed"), STATUS_OK);
    fixture->user.password = STRING("changed");
    world_sleep(&fixture->world, SESSION_NS);
    call_counted(fixture, &calls[0]);
    init_producer_id_request_init(&request);
    rpc_call_init(&calls[1], on_counted, fixture);
    calls[1].unanswered = true;
    rpc_client_call(fixture->client, &calls[1], API_INIT_PRODUCER_ID, 0, &request, 1000);
    world_sleep(&fixture->world, DELAY_NS);
    assert_int_equal(fixture->failed, 2);
    assert_null(fixture->client);
}

/* --- by hand --- */

static void push(struct fixture *fixture, struct fake_stream *stream, int16_t key, int16_t version, const void *body)
{
    struct buffer frames;

    buffer_init(&frames);
    frame_request(&frames, key, version, 7, body);
    stream_push(stream, frames.data, frames.size);
    buffer_deinit(&frames);
    world_run(&fixture->world);
}

static void push_number(struct fixture *fixture, struct fake_stream *stream)
{
    struct init_producer_id_request request;

    init_producer_id_request_init(&request);
    push(fixture, stream, API_INIT_PRODUCER_ID, 0, &request);
}

/* Error of the next answer; -1 if there is none. */
static int16_t handshake(struct fixture *fixture, struct fake_stream *stream, const char *mechanism, int16_t version,
                         size_t *at)
{
    const struct sasl_handshake_request request = {.mechanism = string_of(mechanism)};
    struct sasl_handshake_response response;
    struct bytes frame;

    push(fixture, stream, API_SASL_HANDSHAKE, version, &request);
    if (fixture->gone || !frame_next(&stream->out, at, &frame)) {
        return -1;
    }
    assert_true(frame_decode(frame, API_SASL_HANDSHAKE, version, &fixture->arena, &response));
    return response.error_code;
}

static int16_t authenticate(struct fixture *fixture, struct fake_stream *stream, struct string message, size_t *at,
                            struct sasl_authenticate_response *response)
{
    const struct sasl_authenticate_request request = {.auth_bytes = bytes_of_string(message)};
    struct bytes frame;

    push(fixture, stream, API_SASL_AUTHENTICATE, 1, &request);
    if (fixture->gone || !frame_next(&stream->out, at, &frame)) {
        return -1;
    }
    assert_true(frame_decode(frame, API_SASL_AUTHENTICATE, 1, &fixture->arena, response));
    return response->error_code;
}

#define CAROL STRING("\0carol\0listed")

static void nothing_is_answered_before(void **state)
{
    struct fixture *fixture = *state;
    struct api_versions_request versions;
    struct sasl_authenticate_response response;
    struct fake_stream *stream;
    size_t at = 0;

    api_versions_request_init(&versions);
    stream = arrive(fixture);
    push(fixture, stream, API_API_VERSIONS, 0, &versions);
    assert_false(fixture->gone);
    push_number(fixture, stream);
    assert_true(fixture->gone);
    assert_string_equal(fixture->principal, "");
    stream = arrive(fixture);
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), -1);
    assert_true(fixture->gone);
    /* Nor is a peer of the other protocol let in. */
    stream = arrive(fixture);
    stream_push(stream, PREFACE "hello", 13);
    world_run(&fixture->world);
    assert_true(fixture->gone);
    assert_int_equal(fixture->upgraded.size, 0);
}

static void failures_are_answered_late_and_end_the_connection(void **state)
{
    struct fixture *fixture = *state;
    struct sasl_authenticate_response response;
    struct fake_stream *stream = arrive(fixture);
    size_t at = 0;

    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, STRING("\0carol\0wrong"), &at, &response), -1);
    push_number(fixture, stream); /* what comes behind is not read */
    world_sleep(&fixture->world, DELAY_NS - 1);
    assert_false(fixture->gone);
    world_sleep(&fixture->world, 1);
    assert_true(fixture->gone);
    assert_string_equal(fixture->principal, "");
    stream = arrive(fixture);
    at = 0;
    assert_int_equal(handshake(fixture, stream, "GSSAPI", 1, &at), -1);
    stream_end(stream); /* its client does not wait */
    world_run(&fixture->world);
    assert_true(fixture->gone);
}

/* Clients of Kafka 0.10 send the mechanism's messages as they are. */
static void messages_may_come_without_headers(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *stream = arrive(fixture);
    struct bytes frame;
    size_t at = 0;

    assert_int_equal(handshake(fixture, stream, "PLAIN", 0, &at), ERROR_NONE);
    stream_push(stream, "\0\0\0\x0d\0carol\0listed", 17);
    world_run(&fixture->world);
    assert_true(frame_next(&stream->out, &at, &frame));
    assert_int_equal(frame.size, 0);
    push_number(fixture, stream);
    assert_string_equal(fixture->principal, "User:carol");
}

/* KIP-368. */
static void sessions_end_unless_somebody_signs_in_again(void **state)
{
    struct fixture *fixture = *state;
    struct sasl_authenticate_response response;
    struct fake_stream *stream = arrive(fixture);
    size_t at = 0;

    fixture->rules.session_ns = SESSION_NS;
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), ERROR_NONE);
    assert_int_equal(response.session_lifetime_ms, SESSION_NS / NS_PER_MS);
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_ILLEGAL_SASL_STATE); /* not all the time */
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), ERROR_ILLEGAL_SASL_STATE);
    world_sleep(&fixture->world, SESSION_NS - NS_PER_SECOND);
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), ERROR_NONE);
    world_sleep(&fixture->world, SESSION_NS - NS_PER_SECOND);
    push_number(fixture, stream);
    assert_string_equal(fixture->principal, "User:carol");
    assert_false(fixture->gone);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    push_number(fixture, stream);
    assert_true(fixture->gone);
    /* Nobody becomes somebody else. */
    stream = arrive(fixture);
    at = 0;
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), ERROR_NONE);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, STRING("\0node\0shared"), &at, &response), -1);
}

static void members_may_go_on_in_the_other_protocol(void **state)
{
    static const char whole[] = PREFACE "hello";
    struct fixture *fixture = *state;
    struct sasl_authenticate_response response;
    struct fake_stream *stream = arrive(fixture);
    size_t at = 0;

    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, STRING("\0node\0shared"), &at, &response), ERROR_NONE);
    stream_push(stream, whole, 3);
    world_run(&fixture->world);
    stream_push(stream, whole + 3, sizeof(whole) - 1 - 3);
    world_run(&fixture->world);
    assert_int_equal(fixture->upgraded.size, 5);
    stream = arrive(fixture);
    at = 0;
    assert_int_equal(handshake(fixture, stream, "PLAIN", 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, CAROL, &at, &response), ERROR_NONE);
    stream_push(stream, PREFACE "hello", 13);
    world_run(&fixture->world);
    assert_true(fixture->gone);
    assert_int_equal(fixture->upgraded.size, 5);
}

#define SCRAM_FIRST STRING("n,,n=node,r=0123456789abcdef")

/* A client whose first message waits for the held workers. Its output is empty. */
static struct fake_stream *queue_login(struct fixture *fixture, const char *mechanism, struct string message)
{
    struct fake_stream *stream = arrive(fixture);
    struct sasl_authenticate_response response;
    size_t at = 0;

    fixture->world.hold_jobs = true;
    assert_int_equal(handshake(fixture, stream, mechanism, 1, &at), ERROR_NONE);
    assert_int_equal(authenticate(fixture, stream, message, &at, &response), -1);
    buffer_clear(&stream->out);
    return stream;
}

static void run_jobs(struct fixture *fixture, int count)
{
    for (int i = 0; i < count; i++) {
        assert_false(list_empty(&fixture->world.loops[1].jobs));
        struct env_job *job = LIST_ENTRY(list_take_first(&fixture->world.loops[1].jobs), struct env_job, link);

        job->work(job);
        job->done(job);
        world_run(&fixture->world);
    }
}

/* A real stream finds its end only by reading. */
static bool sees_disconnect(const struct fake_stream *stream)
{
    return stream->handler->space(stream->context).size > 0;
}

static void a_storm_of_logins_serves_the_newest_and_none_that_has_left(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[6];

    for (size_t i = 0; i < ARRAY_COUNT(streams); i++) {
        streams[i] = queue_login(fixture, "PLAIN", CAROL);
    }
    run_jobs(fixture, 1);
    assert_true(sees_disconnect(streams[5]));
    stream_end(streams[5]);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(fixture->gone);
    run_jobs(fixture, 2);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(streams[i]->out.size > 0, i < 2 || i == 4);
    }
    /* A request that follows the login at once is not lost when its client closes. */
    push_number(fixture, streams[2]);
    assert_false(sees_disconnect(streams[2]));
    run_jobs(fixture, 2);
    assert_string_equal(fixture->principal, "User:carol");
    assert_true(list_empty(&fixture->world.loops[1].jobs));
}

static void the_second_message_of_scram_passes_new_logins(void **state)
{
    const struct sasl_authenticate_request wrong_proof = {.auth_bytes = bytes_of("c=biws", 6)};
    struct fixture *fixture = *state;
    struct fake_stream *begun = queue_login(fixture, "SCRAM-SHA-512", SCRAM_FIRST);

    run_jobs(fixture, 1);
    assert_true(begun->out.size > 0);
    for (int i = 0; i < 6; i++) {
        if (i == 3) {
            push(fixture, begun, API_SASL_AUTHENTICATE, 1, &wrong_proof);
        }
        (void)queue_login(fixture, "SCRAM-SHA-512", SCRAM_FIRST);
    }
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_false(fixture->gone);
    run_jobs(fixture, 2);
    world_sleep(&fixture->world, DELAY_NS);
    fixture->world.hold_jobs = false;
    assert_true(fixture->gone);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(clients_sign_in),
        TEST(each_message_of_a_login_has_its_own_timeout),
        TEST(a_client_may_go_while_it_signs_in),
        TEST(nothing_is_hashed_for_a_closed_connection),
        TEST(a_storm_of_logins_serves_the_newest_and_none_that_has_left),
        TEST(the_second_message_of_scram_passes_new_logins),
        TEST(nothing_is_answered_before),
        TEST(failures_are_answered_late_and_end_the_connection),
        TEST(messages_may_come_without_headers),
        TEST(sessions_end_unless_somebody_signs_in_again),
        TEST(the_client_reauthenticates_before_its_session_expires),
        TEST(reauthentication_waits_for_outstanding_responses),
        TEST(a_failed_reauthentication_fails_the_held_calls),
        TEST(members_may_go_on_in_the_other_protocol),
    };

    return cmocka_run_group_tests_name("login", tests, NULL, NULL);
}
