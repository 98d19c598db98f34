/* Look-ups of offsets by time in partitions that do not begin where a batch does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/fixtures/batches.h"
#include "tests/unit/server/box.h"
#include "wire/list_offsets.h"
#include "wire/produce.h"

#define TIME_MAX (-3)

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, 1, "one", false);
    maker_add_topic(&fixture->box.maker, "events", 1, 1, 1);
    box_apply(&fixture->box);
    fixture->stream = box_connect(&fixture->box, 0);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static void produce(struct fixture *fixture, const struct batch_recipe *recipe)
{
    struct produce_request_topic_data_partition_data row;
    struct produce_request_topic_data topic;
    struct produce_request request;
    struct produce_response response;
    const struct space batch = batch_make(recipe);

    produce_request_init(&request);
    produce_request_topic_data_init(&topic);
    produce_request_topic_data_partition_data_init(&row);
    request.acks = -1;
    request.timeout_ms = 5000;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    topic.name = STRING("events");
    topic.partition_data = &row;
    topic.partition_data_count = 1;
    row.records.data = batch.data;
    row.records.size = batch.size;
    box_ask(&fixture->box, fixture->stream, API_PRODUCE, 9, &request, &fixture->arena, &response);
    assert_int_equal(response.responses[0].partition_responses[0].error_code, ERROR_NONE);
    memory_free(batch.data);
}

static void delete_before(struct fixture *fixture, int64_t offset)
{
    struct partition *partition = box_partition(&fixture->box, 1, 0);

    assert_int_equal(partition_log_delete_before(partition->log, offset, partition->high_watermark), STATUS_OK);
}

/* The answer for the partition; with `times` when the records at these offsets were written. */
static const struct list_offsets_response_topics_partitions *ask(struct fixture *fixture, int64_t time, int64_t *times,
                                                                 int32_t count)
{
    struct list_offsets_request_topics_partitions row;
    struct list_offsets_request_topics topic;
    struct list_offsets_request request;
    struct list_offsets_response response;

    list_offsets_request_init(&request);
    list_offsets_request_topics_init(&topic);
    list_offsets_request_topics_partitions_init(&row);
    request.replica_id = -1;
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = STRING("events");
    topic.partitions = &row;
    topic.partitions_count = 1;
    row.timestamp = time;
    row.read_from = times;
    row.read_from_count = count;
    box_ask(&fixture->box, fixture->stream, API_LIST_OFFSETS, 7, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
    return &response.topics[0].partitions[0];
}

static void check_offset(struct fixture *fixture, int64_t time, int64_t offset, int64_t timestamp)
{
    const struct list_offsets_response_topics_partitions *answer = ask(fixture, time, NULL, 0);

    assert_int_equal(answer->offset, offset);
    assert_int_equal(answer->timestamp, timestamp);
    assert_int_equal(answer->read_times_count, 0);
}

/* Their reader would be told that its offset is out of range, and begin anew at the end perhaps. */
static void records_that_were_deleted_are_not_found(void **state)
{
    struct fixture *fixture = *state;

    produce(fixture, &(struct batch_recipe){.records = 10, .timestamp = 1000, .step = 10});
    check_offset(fixture, 0, 0, 1000);
    delete_before(fixture, 5);
    check_offset(fixture, 0, 5, 1050);
    check_offset(fixture, 1050, 5, 1050);
    check_offset(fixture, 1051, 6, 1060);
    check_offset(fixture, TIME_MAX, 9, 1090);
    check_offset(fixture, 1091, -1, -1);
}

static void what_a_deleted_record_promised_is_looked_for_behind_it(void **state)
{
    struct fixture *fixture = *state;

    produce(fixture, &(struct batch_recipe){.records = 10, .timestamp = 2000, .step = -10});
    produce(fixture, &(struct batch_recipe){.records = 2, .timestamp = 1800});
    produce(fixture, &(struct batch_recipe){.records = 2, .timestamp = 2000});
    delete_before(fixture, 5);
    check_offset(fixture, 1990, 12, 2000);
    check_offset(fixture, 1950, 5, 1950);
    check_offset(fixture, 2001, -1, -1);
}

/* The header of the first batch still has the timestamp of a deleted record. */
static void the_largest_timestamp_is_that_of_the_remaining_records(void **state)
{
    struct fixture *fixture = *state;

    produce(fixture, &(struct batch_recipe){.records = 10, .timestamp = 2000, .step = -10});
    delete_before(fixture, 1);
    check_offset(fixture, TIME_MAX, 1, 1990);
    produce(fixture, &(struct batch_recipe){.records = 2, .timestamp = 1800});
    produce(fixture, &(struct batch_recipe){.records = 2, .timestamp = 1940, .step = 10});
    produce(fixture, &(struct batch_recipe){.records = 2, .timestamp = 1900});
    check_offset(fixture, TIME_MAX, 1, 1990);
    delete_before(fixture, 5);
    check_offset(fixture, TIME_MAX, 5, 1950); /* the first of two */
    delete_before(fixture, 6);
    check_offset(fixture, TIME_MAX, 13, 1950);
}

static void the_largest_remaining_timestamp_may_be_in_a_later_segment(void **state)
{
    struct fixture *fixture = *state;
    struct partition_log *log = box_partition(&fixture->box, 1, 0)->log;
    struct log_config config = *partition_log_config(log);

    config.segment_bytes = 15000;
    partition_log_configure(log, &config);
    produce(fixture, &(struct batch_recipe){.records = 10, .value_size = 1000, .timestamp = 2000, .step = -10});
    produce(fixture, &(struct batch_recipe){.records = 10, .value_size = 1000, .timestamp = 1960});
    assert_int_equal(partition_log_segment_count(log), 2);
    delete_before(fixture, 5);
    check_offset(fixture, TIME_MAX, 10, 1960);
}

static void a_batch_too_large_to_look_into_begins_where_the_partition_does(void **state)
{
    struct fixture *fixture = *state;

    produce(fixture, &(struct batch_recipe){
                         .records = 4, .timestamp = 1000, .value_size = 50000, .compression = COMPRESSION_ZSTD});
    delete_before(fixture, 2);
    box_partition(&fixture->box, 1, 0)->topic->config.max_decompressed_message_bytes = 100000;
    check_offset(fixture, 900, 2, 1000);
}

/* Wherever the look-up ends: in the records, in the largest of them, in a header alone. */
static void times_are_not_found_in_deleted_records(void **state)
{
    struct fixture *fixture = *state;

    produce(fixture, &(struct batch_recipe){.records = 4, .timestamp = 1000});
    produce(fixture, &(struct batch_recipe){.records = 4, .timestamp = 1000});
    check_offset(fixture, 500, 0, 1000);
    delete_before(fixture, 2);
    check_offset(fixture, 500, 2, 1000);
    check_offset(fixture, -3, 2, 1000);
    check_offset(fixture, 1001, -1, -1);
    box_partition(&fixture->box, 1, 0)->topic->config.max_decompressed_message_bytes = 1;
    check_offset(fixture, 500, 2, 1000);
}

/* What nodes ask each other for the lag of groups. */
static void readers_learn_when_the_next_record_was_written(void **state)
{
    struct fixture *fixture = *state;
    int64_t offsets[] = {0, 5, 10, 11, 12};
    const struct list_offsets_response_topics_partitions *answer;

    produce(fixture, &(struct batch_recipe){.records = 10, .timestamp = 1000, .step = 10});
    produce(fixture, &(struct batch_recipe){.records = 1, .timestamp = 5000});
    answer = ask(fixture, -1, offsets, ARRAY_COUNT(offsets));
    assert_int_equal(answer->offset, 11);
    assert_int_equal(answer->read_times_count, ARRAY_COUNT(offsets));
    assert_int_equal(answer->read_times[0], 1000);
    assert_int_equal(answer->read_times[1], 1050);
    assert_int_equal(answer->read_times[2], 5000);
    assert_int_equal(answer->read_times[3], -1); /* there is none yet */
    assert_int_equal(answer->read_times[4], -1);
    delete_before(fixture, 3);
    answer = ask(fixture, -1, offsets, 1);
    assert_int_equal(answer->read_times[0], 1030); /* the first that is left */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(records_that_were_deleted_are_not_found),
        TEST(what_a_deleted_record_promised_is_looked_for_behind_it),
        TEST(the_largest_timestamp_is_that_of_the_remaining_records),
        TEST(the_largest_remaining_timestamp_may_be_in_a_later_segment),
        TEST(times_are_not_found_in_deleted_records),
        TEST(readers_learn_when_the_next_record_was_written),
        TEST(a_batch_too_large_to_look_into_begins_where_the_partition_does),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
