/* The redrive and the reader of _schemas, against a runner that plays the leaders. */
#include "common/batch/dead_letter.h"
#include "common/client/redrive.h"
#include "common/client/schemas_log.h"
#include "common/wire/error.h"
#include "wire/delete_records.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define BATCHES_MAX 4
#define ABORTED_PRODUCER 7

struct leaders {
    struct batch_builder log[BATCHES_MAX]; /* of one record each; a fetch returns one */
    struct space batches[BATCHES_MAX];
    struct partition_offsets bounds;
    struct batch_header produced[BATCHES_MAX];
    int16_t produce_errors[BATCHES_MAX];
    size_t produce_count;
    int64_t deleted_before;
    int failures;
    struct schemas_log *restarted; /* once, during the fetch of offset 1 */
    struct fetch_response_responses_partitions_aborted_transactions aborted;
    struct fetch_response_responses_partitions row;
    struct fetch_response_responses topic;
    struct fetch_response fetched;
    struct init_producer_id_response identity;
};

static void append(struct leaders *leaders, struct record_draft draft, bool aborted)
{
    const int64_t offset = leaders->bounds.end++;
    struct batch_options options = batch_options_default();

    options.base_offset = offset;
    if (aborted) {
        options.transactional = true;
        options.producer_id = leaders->aborted.producer_id = ABORTED_PRODUCER;
        options.producer_epoch = 0;
        options.base_sequence = 0;
        leaders->aborted.first_offset = offset;
    }
    batch_builder_init(&leaders->log[offset], &options);
    assert_int_equal(batch_builder_append(&leaders->log[offset], &draft), STATUS_OK);
    leaders->batches[offset] = batch_builder_finish(&leaders->log[offset]);
}

static void free_log(struct leaders *leaders)
{
    for (int64_t i = 0; i < leaders->bounds.end; i++) {
        batch_builder_deinit(&leaders->log[i]);
    }
}

static const void *respond_to_fetch(struct leaders *leaders, const struct fetch_request *request)
{
    const int64_t offset = request->topics->partitions->fetch_offset;

    if (offset == 1 && leaders->restarted != NULL) {
        schemas_log_restart(leaders->restarted, UUID_ZERO);
        leaders->restarted = NULL;
    }
    leaders->row = (struct fetch_response_responses_partitions){
        .records = {.data = leaders->batches[offset].data, .size = leaders->batches[offset].size},
        .aborted_transactions = &leaders->aborted,
        .aborted_transactions_count = request->isolation_level == 1 ? 1 : -1};
    leaders->topic = (struct fetch_response_responses){.partitions = &leaders->row, .partitions_count = 1};
    leaders->fetched = (struct fetch_response){.responses = &leaders->topic, .responses_count = 1};
    return &leaders->fetched;
}

static void respond(void *context, struct kafka_call *call, size_t count UNUSED)
{
    struct leaders *leaders = context;

    if (call->key == API_FETCH) {
        call->response = respond_to_fetch(leaders, call->request);
    } else if (call->key == API_INIT_PRODUCER_ID) {
        leaders->identity.producer_id++;
        call->response = &leaders->identity;
    } else if (call->key == API_DELETE_RECORDS) {
        leaders->deleted_before = ((const struct delete_records_request *)call->request)->topics->partitions->offset;
    } else {
        const struct produce_request *request = call->request;
        const struct records records = request->topic_data->partition_data->records;
        const size_t index = leaders->produce_count++;

        assert_true(index < BATCHES_MAX && request->acks == -1 && call->retry == KAFKA_RETRY_RETRIABLE);
        assert_int_equal(batch_header_read(bytes_of(records.data, records.size), &leaders->produced[index]), STATUS_OK);
        call->error = leaders->produce_errors[index];
    }
}

static void check_obstacle(void *context UNUSED, const struct redrive_obstacle *obstacle)
{
    assert_true(string_is(obstacle->unnamed, "jobs"));
}

static void count_failure(void *context, const char *action UNUSED, const struct kafka_call *call UNUSED)
{
    ((struct leaders *)context)->failures++;
}

static int64_t fixed_time(void *context UNUSED)
{
    return 1;
}

/* Redrives two letters from the topic "jobs", and returns how many were returned. */
static int64_t redrive_two(struct leaders *leaders, struct string group, struct string topics)
{
    static const struct redrive_ops OPS = {.obstacle = check_obstacle, .failed = count_failure, .now_ms = fixed_time};
    const struct lag_position position = {.topic = STRING("jobs")};
    const struct record_header headers[] = {{STRING(DEAD_LETTER_HEADER_GROUP), bytes_of_string(group)},
                                            {STRING(DEAD_LETTER_HEADER_TOPIC), bytes_of_string(position.topic)},
                                            {STRING(DEAD_LETTER_HEADER_PARTITION), bytes_of("0", 1)}};
    struct partition_offsets letters = {.topic = STRING("dlq.jobs"), .end = 2};
    struct redrive redrive = {.runner = {.call = respond, .context = leaders},
                              .producer = producer_options_default(),
                              .ops = &OPS,
                              .context = leaders,
                              .group = group,
                              .positions = &position,
                              .position_count = 1,
                              .topics = topics,
                              .letters = &letters,
                              .partition_count = 1,
                              .limit = INT64_MAX};

    for (int i = 0; i < 2; i++) {
        append(leaders, (struct record_draft){.value = bytes_of("x", 1), .headers = headers, .header_count = 3}, false);
    }
    const bool done = redrive_run(&redrive);

    assert_int_equal(leaders->failures, done ? 0 : 1);
    assert_int_equal(leaders->deleted_before, redrive.returned);
    free_log(leaders);
    return redrive.returned;
}

static void the_name_of_a_queue_is_no_list(void **state UNUSED)
{
    struct leaders leaders = {0};

    assert_int_equal(redrive_two(&leaders, STRING("mine,jobs"), STRING_NULL), 0);
    assert_int_equal(leaders.produce_count, 0);
    leaders = (struct leaders){0};
    assert_int_equal(redrive_two(&leaders, STRING("mine,jobs"), STRING("other,jobs")), 2);
}

static void returned_letters_have_sequences(void **state UNUSED)
{
    struct leaders leaders = {.produce_errors = {ERROR_DUPLICATE_SEQUENCE_NUMBER, ERROR_UNKNOWN_PRODUCER_ID}};
    const int expected[][2] = {{1, 0}, {1, 1}, {2, 0}};

    assert_int_equal(redrive_two(&leaders, STRING("jobs"), STRING_NULL), 2);
    assert_int_equal(leaders.produce_count, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(leaders.produced[i].producer_id, expected[i][0]);
        assert_int_equal(leaders.produced[i].base_sequence, expected[i][1]);
    }
}

static void a_letter_that_may_not_be_stored_is_kept(void **state UNUSED)
{
    const int16_t errors[] = {ERROR_REQUEST_TIMED_OUT, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, ERROR_UNKNOWN_PRODUCER_ID};

    for (size_t i = 0; i < 3; i++) {
        struct leaders leaders = {.produce_errors = {ERROR_NONE, errors[i], errors[i], errors[i]}};

        assert_int_equal(redrive_two(&leaders, STRING("jobs"), STRING_NULL), 1);
        assert_int_equal(leaders.failures, 1);
    }
}

/* Reads three registrations, and returns the number of schemas in the table. */
static size_t read_schemas(int aborted_id, bool restart)
{
    struct schemas_log log;
    struct leaders leaders = {.restarted = restart ? &log : NULL};
    const struct kafka_runner runner = {.call = respond, .context = &leaders};

    for (int id = 1; id <= 3; id++) {
        char key[100];
        char value[100];

        (void)snprintf(key, sizeof(key), "{\"keytype\":\"SCHEMA\",\"subject\":\"s%d\",\"version\":1,\"magic\":1}", id);
        (void)snprintf(value, sizeof(value), "{\"subject\":\"s%d\",\"version\":1,\"id\":%d,\"schema\":\"[]\"}", id, id);
        append(&leaders,
               (struct record_draft){.key = bytes_of(key, strlen(key)), .value = bytes_of(value, strlen(value))},
               id == aborted_id);
    }
    schemas_log_init(&log, SCHEMA_TABLE_TEXTS, 1 << 20);
    assert_int_equal(schemas_log_catch_up(&log, &runner, UUID_ZERO, &leaders.bounds, 1), ERROR_NONE);
    const size_t count = schema_table_count(log.table);

    schemas_log_deinit(&log);
    free_log(&leaders);
    return count;
}

static void an_aborted_registration_is_skipped(void **state UNUSED)
{
    assert_int_equal(read_schemas(2, false), 2);
}

static void a_restart_during_a_fetch_leaves_no_gap(void **state UNUSED)
{
    assert_int_equal(read_schemas(0, true), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_of_a_queue_is_no_list),
        cmocka_unit_test(returned_letters_have_sequences),
        cmocka_unit_test(a_letter_that_may_not_be_stored_is_kept),
        cmocka_unit_test(an_aborted_registration_is_skipped),
        cmocka_unit_test(a_restart_during_a_fetch_leaves_no_gap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
