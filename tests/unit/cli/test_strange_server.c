/* Whole commands against a small server that may offer little and tell odd things: whatever it does, they end by an
 * error and not by an assertion. The server has a loop and a thread of its own. */
#include "cli/client/session.h"
#include "cli/commands.h"
#include "common/batch/batch_builder.h"
#include "common/config/cluster/feature_support.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/server.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"
#include "tests/support/route.h"
#include "tests/unit/cli/tests.h"
#include "wire/fetch.h"
#include "wire/find_coordinator.h"
#include "wire/join_group.h"
#include "wire/list_offsets.h"
#include "wire/metadata.h"
#include "wire/produce.h"
#include "wire/sync_group.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define SERVER_ID 5
/* What Fetch finds: records that no pipe takes at once. */
#define LOG_END 3
#define VALUE_SIZE 200000
/* What ListOffsets calls the beginning. */
#define TIMESTAMP_BEGINNING (-2)
/* Longer than the --timeout of the command whose output is read. */
#define READER_DELAY_SECONDS 180

struct strange {
    struct runtime_workers *workers;
    struct runtime_loop *loop;
    struct rpc_server *server;
    struct listener *listener;
    struct env_message stop;
    char address[32];
    int32_t node_id;   /* as Metadata tells it */
    int32_t leader_id; /* of the only partition */
    atomic_int stored; /* records */
    bool interrupts;   /* the command, once it has sent something */
    int64_t log_start; /* below it Fetch finds nothing, and does not say where the log begins, as Apache Kafka */
    atomic_int starts_told; /* by ListOffsets; the first time it is 0 */
    atomic_int joins;
    atomic_int commits;
    struct rpc_feature feature; /* the only one, unless it has no name */
};

static void handle_metadata(struct rpc_request *request)
{
    const struct strange *strange = request->service;
    const struct metadata_request *body = request->body;
    struct metadata_response *response = request->response;

    response->brokers = arena_need(&request->arena, 1, sizeof(*response->brokers));
    response->brokers_count = 1;
    metadata_response_brokers_init(response->brokers);
    response->brokers->node_id = strange->node_id;
    response->brokers->host = STRING("127.0.0.1");
    response->brokers->port = listener_port(strange->listener);
    response->topics = arena_need(&request->arena, 1, sizeof(*response->topics));
    response->topics_count = 1;
    metadata_response_topics_init(response->topics);
    response->topics->name = body->topics_count > 0 ? body->topics[0].name : STRING("t");
    response->topics->partitions = arena_need(&request->arena, 1, sizeof(*response->topics->partitions));
    response->topics->partitions_count = 1;
    metadata_response_topics_partitions_init(response->topics->partitions);
    response->topics->partitions->leader_id = strange->leader_id;
    rpc_request_complete(request);
}

static void handle_produce(struct rpc_request *request)
{
    struct strange *strange = request->service;
    const struct produce_request *body = request->body;
    const struct records *records = &body->topic_data->partition_data->records;
    struct produce_response *response = request->response;
    struct batch_header header;

    response->responses = arena_need(&request->arena, 1, sizeof(*response->responses));
    response->responses_count = 1;
    produce_response_responses_init(response->responses);
    response->responses->name = body->topic_data->name;
    response->responses->partition_responses =
        arena_need(&request->arena, 1, sizeof(*response->responses->partition_responses));
    response->responses->partition_responses_count = 1;
    produce_response_responses_partition_responses_init(response->responses->partition_responses);
    if (batch_header_read(bytes_of(records->data, records->size), &header) == STATUS_OK) {
        atomic_fetch_add(&strange->stored, header.record_count);
    }
    if (strange->interrupts) {
        strange->interrupts = false;
        (void)kill(getpid(), SIGINT);
    }
    rpc_request_complete(request);
}

/* One record, at the offset that was asked for. */
static void handle_fetch(struct rpc_request *request)
{
    static const uint8_t value[VALUE_SIZE];
    const struct fetch_request *body = request->body;
    struct fetch_response *response = request->response;
    struct batch_options options = batch_options_default();
    const struct record_draft draft = {.timestamp = 1, .value = bytes_of(value, sizeof(value))};
    struct fetch_response_responses_partitions *partition = arena_need(&request->arena, 1, sizeof(*partition));
    struct batch_builder builder;

    const struct strange *strange = request->service;

    options.base_offset = body->topics->partitions->fetch_offset;
    response->responses = arena_need(&request->arena, 1, sizeof(*response->responses));
    response->responses_count = 1;
    fetch_response_responses_init(response->responses);
    response->responses->topic = body->topics->topic;
    response->responses->partitions = partition;
    response->responses->partitions_count = 1;
    fetch_response_responses_partitions_init(partition);
    partition->high_watermark = LOG_END;
    if (options.base_offset < strange->log_start) {
        partition->error_code = ERROR_OFFSET_OUT_OF_RANGE;
        partition->log_start_offset = -1;
        rpc_request_complete(request);
        return;
    }
    batch_builder_init(&builder, &options);
    if (options.base_offset < LOG_END && batch_builder_append(&builder, &draft) == STATUS_OK) {
        const struct space batch = batch_builder_finish(&builder);
        uint8_t *copy = arena_need(&request->arena, batch.size, 1);

        memcpy(copy, batch.data, batch.size);
        partition->records = (struct records){.data = copy, .size = batch.size};
    }
    batch_builder_deinit(&builder);
    rpc_request_complete(request);
}

static void handle_list_offsets(struct rpc_request *request)
{
    struct strange *strange = request->service;
    const struct list_offsets_request *body = request->body;
    struct list_offsets_response *response = request->response;
    struct list_offsets_response_topics_partitions *partition = arena_need(&request->arena, 1, sizeof(*partition));

    response->topics = arena_need(&request->arena, 1, sizeof(*response->topics));
    response->topics_count = 1;
    list_offsets_response_topics_init(response->topics);
    response->topics->name = body->topics->name;
    response->topics->partitions = partition;
    response->topics->partitions_count = 1;
    list_offsets_response_topics_partitions_init(partition);
    partition->offset = LOG_END;
    if (body->topics->partitions->timestamp == TIMESTAMP_BEGINNING) {
        partition->offset = atomic_fetch_add(&strange->starts_told, 1) > 0 ? strange->log_start : 0;
    }
    rpc_request_complete(request);
}

static void handle_find_coordinator(struct rpc_request *request)
{
    const struct strange *strange = request->service;
    struct find_coordinator_response *response = request->response;

    response->host = STRING("127.0.0.1");
    response->port = listener_port(strange->listener);
    rpc_request_complete(request);
}

static void handle_join_group(struct rpc_request *request)
{
    struct strange *strange = request->service;
    struct join_group_response *response = request->response;

    response->member_id = STRING("member");
    response->leader = STRING("another");
    response->protocol_name = STRING("range");
    atomic_fetch_add(&strange->joins, 1);
    rpc_request_complete(request);
}

/* Assigns partition 0 of topic "t". */
static void handle_sync_group(struct rpc_request *request)
{
    static const uint8_t assignment[] = {0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 0};
    struct sync_group_response *response = request->response;

    response->assignment = bytes_of(assignment, sizeof(assignment));
    rpc_request_complete(request);
}

static void handle_offset_commit(struct rpc_request *request)
{
    struct strange *strange = request->service;

    atomic_fetch_add(&strange->commits, 1);
    rpc_request_complete(request);
}

static void handle_api_versions(struct rpc_request *request);

static const struct rpc_route all_routes[] = {
    TEST_ROUTE(API_PRODUCE, 3, 9, handle_produce, rpc_for_clients),
    TEST_ROUTE(API_FETCH, 4, 12, handle_fetch, rpc_for_clients),
    TEST_ROUTE(API_LIST_OFFSETS, 1, 7, handle_list_offsets, rpc_for_clients),
    TEST_ROUTE(API_METADATA, 0, 12, handle_metadata, rpc_for_clients),
    TEST_ROUTE(API_OFFSET_COMMIT, 2, 7, handle_offset_commit, rpc_for_clients),
    TEST_ROUTE(API_FIND_COORDINATOR, 0, 3, handle_find_coordinator, rpc_for_clients),
    TEST_ROUTE(API_JOIN_GROUP, 2, 5, handle_join_group, rpc_for_clients),
    TEST_ROUTE(API_SYNC_GROUP, 0, 3, handle_sync_group, rpc_for_clients),
    TEST_ROUTE(API_API_VERSIONS, 0, 4, handle_api_versions, rpc_for_anybody),
};

static void handle_api_versions(struct rpc_request *request)
{
    const struct strange *strange = request->service;
    size_t count;
    const struct rpc_route *routes = rpc_server_routes(strange->server, &count);

    rpc_answer_api_versions(request, routes, count, &strange->feature, strange->feature.name != NULL,
                            strange->feature.name != NULL ? 1 : -1, STRING("cluster"), SERVER_ID);
    rpc_request_complete(request);
}

static void accepted(void *context, struct net_accepted *connection)
{
    const struct strange *strange = context;

    rpc_server_adopt(strange->server, connection, 0, NULL);
}

static void stopped(void *context)
{
    const struct strange *strange = context;

    env_stop(runtime_loop_env(strange->loop));
}

static void stop(struct env_message *message)
{
    struct strange *strange = CONTAINER_OF(message, struct strange, stop);

    listener_close(strange->listener);
    rpc_server_stop(strange->server, stopped, strange);
}

static int setup_with(void **state, size_t routes_missing)
{
    static struct strange strange;
    const struct rpc_server_options options = {.routes = all_routes + routes_missing,
                                               .route_count = ARRAY_COUNT(all_routes) - routes_missing,
                                               .service = &strange,
                                               .frame_size_max = 1000000,
                                               .requests_in_flight_max = 16,
                                               .receive_bytes_max = 600000};

    strange = (struct strange){.stop.deliver = stop, .node_id = SERVER_ID, .leader_id = SERVER_ID};
    strange.workers = runtime_workers_create(NULL);
    strange.loop = runtime_loop_create(&(struct runtime_options){.workers = strange.workers});
    struct env *env = runtime_loop_env(strange.loop);

    strange.server = rpc_server_create(env, &options);
    if (net_listen(env->net, "127.0.0.1", 0, accepted, &strange, &strange.listener) != STATUS_OK) {
        return 1;
    }
    snprintf(strange.address, sizeof(strange.address), "127.0.0.1:%u", listener_port(strange.listener));
    *state = &strange;
    return 0;
}

static int setup(void **state)
{
    return setup_with(state, 0);
}

static int setup_without_records(void **state)
{
    return setup_with(state, 3);
}

static int teardown(void **state)
{
    struct strange *strange = *state;

    env_post(runtime_loop_env(strange->loop), &strange->stop);
    runtime_thread_join(strange->loop);
    runtime_loop_drain(strange->loop);
    rpc_server_destroy(strange->server);
    runtime_loop_destroy(strange->loop);
    runtime_workers_destroy(strange->workers);
    return 0;
}

/* The exit code of `millrace --bootstrap SERVER WORDS...`; at most 8 words, ended by NULL. */
static int run(struct strange *strange, const char *const *words)
{
    char texts[11][64] = {"millrace", "--bootstrap"};
    char *argv[12] = {texts[0], texts[1], texts[2]};
    int argc = 3;

    snprintf(texts[2], sizeof(texts[2]), "%s", strange->address);
    for (; *words != NULL; words++, argc++) {
        assert_true(argc < 11);
        snprintf(texts[argc], sizeof(texts[argc]), "%s", *words);
        argv[argc] = texts[argc];
    }
    assert_int_equal(runtime_thread_start(strange->loop), STATUS_OK);
    return cli_main(command_table, argc, argv);
}

/* The same with `input` as standard input, which it closes. */
static int run_from(struct strange *strange, const char *const *words, int input)
{
    const int before = dup(STDIN_FILENO);

    assert_true(before >= 0);
    assert_int_equal(dup2(input, STDIN_FILENO), STDIN_FILENO);
    assert_int_equal(close(input), 0);
    const int code = run(strange, words);

    assert_int_equal(dup2(before, STDIN_FILENO), STDIN_FILENO);
    assert_int_equal(close(before), 0);
    return code;
}

static int produce_from(struct strange *strange, int input)
{
    static const char *const words[] = {"produce", "t", "-X", "enable.idempotence=false", NULL};

    return run_from(strange, words, input);
}

static void the_end_of_the_input_ends_its_last_record(void **state)
{
    struct strange *strange = *state;
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "one\ntwo", 7), 7);
    assert_int_equal(close(ends[1]), 0);
    assert_int_equal(produce_from(strange, ends[0]), EXIT_DONE);
    assert_int_equal(strange->stored, 2);
}

static void an_interrupt_sends_no_half_a_line(void **state)
{
    struct strange *strange = *state;
    int ends[2];

    strange->interrupts = true;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "whole\nhal", 9), 9);
    assert_int_equal(produce_from(strange, ends[0]), EXIT_INTERRUPTED);
    assert_int_equal(strange->stored, 1);
    assert_int_equal(close(ends[1]), 0);
}

/* Ctrl-C reaches a whole pipeline: whoever writes to us ends too, and we may hear of that first. */
static void an_interrupt_behind_the_end_of_the_input_loses_nothing(void **state)
{
    struct strange *strange = *state;
    int ends[2];

    strange->interrupts = true;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "one\ntwo\n", 8), 8);
    assert_int_equal(close(ends[1]), 0);
    const int code = produce_from(strange, ends[0]);

    assert_true(code == EXIT_INTERRUPTED || code == EXIT_DONE); /* it may all be over when the signal comes */
    assert_int_equal(strange->stored, 2);
}

static void files_are_cut_as_standard_input_is(void **state)
{
    struct strange *strange = *state;
    char path[] = "/tmp/millrace-test-XXXXXX";
    const char *const words[] = {"produce", "t", path, "-", path, "-X", "enable.idempotence=false", NULL};
    const int file = mkstemp(path);
    int ends[2];

    assert_int_equal(write(file, "one\r\n\r\ntwo", 10), 10);
    assert_int_equal(close(file), 0);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "three", 5), 5);
    assert_int_equal(close(ends[1]), 0);
    const int code = run_from(strange, words, ends[0]);

    assert_int_equal(unlink(path), 0);
    assert_int_equal(code, EXIT_DONE);
    assert_int_equal(strange->stored, 5);
}

/* Redirects standard error to a temporary file until capture_end, which fills `text`. */
struct capture {
    FILE *file;
    int saved;
    char text[4096];
};

static void capture_begin(struct capture *capture)
{
    capture->file = tmpfile();
    assert_non_null(capture->file);
    capture->saved = dup(STDERR_FILENO);
    assert_int_equal(dup2(fileno(capture->file), STDERR_FILENO), STDERR_FILENO);
}

static void capture_end(struct capture *capture)
{
    assert_int_equal(dup2(capture->saved, STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(close(capture->saved), 0);
    rewind(capture->file);
    capture->text[fread(capture->text, 1, sizeof(capture->text) - 1, capture->file)] = '\0';
    assert_int_equal(fclose(capture->file), 0);
}

/* Runs the command with `input` as standard input and its standard error in `errors`; returns the exit code. */
static int run_captured(struct strange *strange, const char *const *words, struct string input, struct capture *errors)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], input.data, input.size), input.size);
    assert_int_equal(close(ends[1]), 0);
    capture_begin(errors);
    const int code = run_from(strange, words, ends[0]);

    capture_end(errors);
    return code;
}

/* The value alone is below the limit. The record adds 9 bytes and the batch header 61. */
static void the_size_of_a_rejected_record_includes_its_overhead(void **state)
{
    static const char *const words[] = {"produce", "t", "-X", "enable.idempotence=false", "-X", "max.request.size=1024",
                                        NULL};
    char value[955];
    struct capture errors;

    memset(value, 'v', sizeof(value));
    assert_int_equal(run_captured(*state, words, (struct string){value, sizeof(value)}, &errors), EXIT_FAILED);
    assert_non_null(strstr(errors.text, "a record of 1025 bytes"));
    assert_non_null(strstr(errors.text, "max.request.size (1024)"));
}

static void consume_follows_a_log_whose_start_has_moved(void **state)
{
    static const char *const words[] = {"consume", "t", "--exit", "--format", "%o", NULL};
    struct strange *strange = *state;
    FILE *output = tmpfile();
    char text[16] = "";

    strange->log_start = 1;
    (void)fflush(stdout);
    const int before = dup(STDOUT_FILENO);

    assert_int_equal(dup2(fileno(output), STDOUT_FILENO), STDOUT_FILENO);
    const int code = run(strange, words);

    assert_int_equal(dup2(before, STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(close(before), 0);
    rewind(output);
    assert_int_equal(fread(text, 1, sizeof(text) - 1, output), 2);
    assert_int_equal(fclose(output), 0);
    assert_int_equal(code, EXIT_DONE);
    assert_string_equal(text, "12");
}

static void without_a_leader_the_timeout_holds(void **state)
{
    static const char *const words[] = {"produce", "t", "/dev/null", "--whole", "-X", "enable.idempotence=false",
                                        "--timeout", "1", NULL};
    struct strange *strange = *state;

    strange->leader_id = -1;
    assert_int_equal(run(strange, words), EXIT_FAILED);
}

static void a_member_that_finds_no_leader_commits_nothing(void **state)
{
    static const char *const words[] = {"consume", "t", "--group", "g", "--timeout", "2", NULL};
    struct strange *strange = *state;

    strange->leader_id = -1;
    assert_int_equal(run(strange, words), EXIT_FAILED);
    assert_int_equal(strange->joins, 1);
    assert_int_equal(strange->commits, 0);
}

/* The server does not offer OffsetFetch. */
static void a_member_without_the_committed_offsets_commits_nothing(void **state)
{
    static const char *const words[] = {"consume", "t", "--group", "g", "--from", "end", NULL};
    struct strange *strange = *state;

    assert_int_equal(run(strange, words), EXIT_FAILED);
    assert_int_equal(strange->joins, 1);
    assert_int_equal(strange->commits, 0);
}

static void input_that_cannot_be_read_is_a_failure(void **state)
{
    struct strange *strange = *state;

    assert_int_equal(produce_from(strange, open(".", O_RDONLY | O_CLOEXEC)), EXIT_FAILED);
    assert_int_equal(strange->stored, 0);
}

/* The linker wraps clock_gettime, so that a test can outlast a timeout that no stall of the machine reaches. */
static atomic_int skipped_seconds;

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    const int result = __real_clock_gettime(clock, now);

    if (result == 0 && clock == CLOCK_MONOTONIC) {
        now->tv_sec += atomic_load(&skipped_seconds);
    }
    return result;
}

struct slow_reader {
    int input;
    int lines;
};

/* A record does not fit in the pipe, so from its first byte on the command is blocked in a write. */
static void *read_slowly(void *context)
{
    struct slow_reader *reader = context;
    struct pollfd readable = {.fd = reader->input, .events = POLLIN};
    char text[4096];

    if (poll(&readable, 1, -1) == 1) {
        atomic_fetch_add(&skipped_seconds, READER_DELAY_SECONDS);
    }
    for (ssize_t size; (size = read(reader->input, text, sizeof(text))) > 0;) {
        for (ssize_t i = 0; i < size; i++) {
            reader->lines += text[i] == '\n';
        }
    }
    return NULL;
}

static void a_slow_reader_is_not_the_servers_fault(void **state)
{
    static const char *const words[] = {"consume", "t", "--from", "0", "--exit", "--timeout", "120", NULL};
    pthread_t thread;
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_in_range(fcntl(ends[1], F_SETPIPE_SZ, 4096), 1, VALUE_SIZE - 1);
    struct slow_reader reader = {.input = ends[0]};

    assert_int_equal(pthread_create(&thread, NULL, read_slowly, &reader), 0);
    (void)fflush(stdout);
    const int before = dup(STDOUT_FILENO);

    assert_int_equal(dup2(ends[1], STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(close(ends[1]), 0);
    const int code = run(*state, words);

    assert_int_equal(dup2(before, STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(close(before), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(close(ends[0]), 0);
    assert_int_equal(code, EXIT_DONE);
    assert_int_equal(skipped_seconds, READER_DELAY_SECONDS);
    assert_int_equal(reader.lines, LOG_END);
}

static void a_leader_without_produce_is_told(void **state)
{
    static const char *const words[] = {"produce", "t", "/dev/null", "--whole", "-X", "enable.idempotence=false", NULL};

    assert_int_equal(run(*state, words), EXIT_FAILED);
}

static void a_leader_without_fetch_is_told(void **state)
{
    static const char *const words[] = {"consume", "t", "--from", "0", "--exit", NULL};

    assert_int_equal(run(*state, words), EXIT_FAILED);
}

static void a_node_with_the_number_of_nobody_leads_nothing(void **state)
{
    static const char *const words[] = {"produce", "t", "/dev/null", "--whole", "-X", "enable.idempotence=false",
                                        "-X", "delivery.timeout.ms=300", NULL};
    struct strange *strange = *state;

    strange->node_id = -1;
    strange->leader_id = -1;
    assert_int_equal(run(strange, words), EXIT_FAILED);
}

static void a_longer_timeout_is_advised_only_after_a_timeout(void **state)
{
    static const enum status causes[] = {STATUS_TIMEOUT, STATUS_REFUSED, STATUS_UNREACHABLE, STATUS_UNTRUSTED};
    struct session session = {0};
    const struct server server = {.session = &session, .name = "node:9092"};
    struct capture errors;

    (void)state;
    cli_messages_begin(NULL);
    for (size_t i = 0; i < ARRAY_COUNT(causes); i++) {
        capture_begin(&errors);
        server_complain(&server, "list topics", causes[i]);
        capture_end(&errors);
        assert_int_equal(strstr(errors.text, "--timeout") != NULL, causes[i] == STATUS_TIMEOUT);
    }
}

static void a_misspelt_property_of_the_connection_is_reported(void **state)
{
    static const char *const words[] = {"topic", "ls", "-X", "security.protcol=SSL", "-X", "ssl.keystore.type=x", NULL};
    struct capture errors;

    assert_int_equal(run_captured(*state, words, STRING(""), &errors), EXIT_DONE);
    assert_non_null(strstr(errors.text, "did you mean security.protocol?"));
    assert_null(strstr(errors.text, "keystore"));
}

/* The exit code of `upgrade --check` in a cluster that has finalized this level. */
static int check_level(const char *name, int level)
{
    void *state;

    assert_int_equal(setup(&state), 0);
    ((struct strange *)state)->feature = (struct rpc_feature){name, 0, INT16_MAX, (int16_t)level};
    const int code = run(state, (const char *const[]){"upgrade", "--check", NULL});

    assert_int_equal(teardown(&state), 0);
    return code;
}

static void a_release_knows_whether_it_can_read_a_cluster(void **state UNUSED)
{
    const int unreadable = 3;
    const struct feature_support *store = feature_support_find(STRING(FEATURE_STORE));

    assert_int_equal(check_level(FEATURE_STORE, store->level_max), EXIT_DONE);
    assert_int_equal(check_level(FEATURE_STORE, store->level_max + 1), unreadable);
    assert_int_equal(check_level(FEATURE_METADATA_VERSION, METADATA_VERSION_MIN - 1), unreadable);
    assert_int_equal(check_level("millrace.future.version", 1), unreadable);
    assert_int_equal(check_level(NULL, 0), EXIT_FAILED);
}

int test_strange_server(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_end_of_the_input_ends_its_last_record, setup, teardown),
        cmocka_unit_test_setup_teardown(an_interrupt_sends_no_half_a_line, setup, teardown),
        cmocka_unit_test_setup_teardown(an_interrupt_behind_the_end_of_the_input_loses_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(files_are_cut_as_standard_input_is, setup, teardown),
        cmocka_unit_test_setup_teardown(the_size_of_a_rejected_record_includes_its_overhead, setup, teardown),
        cmocka_unit_test_setup_teardown(consume_follows_a_log_whose_start_has_moved, setup, teardown),
        cmocka_unit_test_setup_teardown(without_a_leader_the_timeout_holds, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_that_finds_no_leader_commits_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_without_the_committed_offsets_commits_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(input_that_cannot_be_read_is_a_failure, setup, teardown),
        cmocka_unit_test_setup_teardown(a_slow_reader_is_not_the_servers_fault, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_without_produce_is_told, setup_without_records, teardown),
        cmocka_unit_test_setup_teardown(a_leader_without_fetch_is_told, setup_without_records, teardown),
        cmocka_unit_test_setup_teardown(a_node_with_the_number_of_nobody_leads_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_misspelt_property_of_the_connection_is_reported, setup, teardown),
        cmocka_unit_test(a_release_knows_whether_it_can_read_a_cluster),
        cmocka_unit_test(a_longer_timeout_is_advised_only_after_a_timeout),
    };

    return cmocka_run_group_tests_name("strange_server", tests, NULL, NULL);
}
