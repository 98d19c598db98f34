/* A Produce response names the records for which their batch is refused (KIP-467). */
#include "tests/unit/server/talk.h"

#include "common/wire/error.h"
#include "storage-node/server/produce/convert.h"

#define COMPACTED 3
#define VERSION 9
#define DAY_MS INT64_C(86400000)

static int setup_compacted(void **state)
{
    struct fixture *fixture;

    (void)setup(state);
    fixture = *state;
    maker_add_topic(&fixture->box.maker, "latest", COMPACTED, PARTITIONS, BOX_NODE);
    maker_add_config(&fixture->box.maker, CONFIG_TOPIC, "latest", "cleanup.policy", "compact");
    box_apply(&fixture->box);
    begin_produce(fixture, -1);
    fixture->produce_topic.name = STRING("latest");
    return 0;
}

/* Adds a batch with a record for each letter: '.' is valid, 'k' has no key, 't' has a timestamp of tomorrow. */
static struct space add_records(struct fixture *fixture, const char *letters, enum compression compression)
{
    const int64_t now_ms = env_wall_ms(fixture->box.shards[0].env);
    struct produce_request_topic_data_partition_data *row = add_produce(fixture, 0, NULL);
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct space batch;

    options.compression = compression;
    options.compression_level = compression_level_default(compression);
    batch_builder_init(&builder, &options);
    for (const char *letter = letters; *letter != 0; letter++) {
        const struct record_draft draft = {.timestamp = *letter == 't' ? now_ms + DAY_MS : now_ms,
                                           .key = *letter == 'k' ? BYTES_NULL : bytes_of("key", 3)};

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    }
    batch = batch_builder_finish(&builder);
    batch.data = memcpy(arena_need(&fixture->arena, batch.size, 1), batch.data, batch.size);
    batch_builder_deinit(&builder);
    row->records.data = batch.data;
    row->records.size = batch.size;
    return batch;
}

/* The response to batch `number` names exactly the records that are not '.', each with its own reason. */
static void expect_errors(const struct fixture *fixture, int32_t number, int16_t error, const char *letters)
{
    const struct produce_response_responses_partition_responses *response = produced(fixture, number);
    int32_t count = 0;

    assert_int_equal(response->error_code, error);
    for (int32_t i = 0; letters[i] != 0; i++) {
        if (letters[i] != '.') {
            const char *text = batch_error_text(letters[i] == 'k' ? BATCH_ERROR_RECORD_KEY : BATCH_ERROR_TIMESTAMP);

            assert_true(count < response->record_errors_count);
            assert_int_equal(response->record_errors[count].batch_index, i);
            assert_true(string_is(response->record_errors[count].batch_index_error_message, text));
            count++;
        }
    }
    assert_int_equal(response->record_errors_count, count);
}

static void records_without_a_key_are_named(void **state)
{
    struct fixture *fixture = *state;

    (void)add_records(fixture, "..k.kk.", COMPRESSION_NONE);
    (void)add_records(fixture, "k..k", COMPRESSION_GZIP);
    (void)add_records(fixture, "...", COMPRESSION_NONE);
    ask_produce(fixture, VERSION);
    expect_errors(fixture, 0, ERROR_INVALID_RECORD, "..k.kk.");
    expect_errors(fixture, 1, ERROR_INVALID_RECORD, "k..k");
    expect_errors(fixture, 2, ERROR_NONE, "...");
    assert_int_equal(produced(fixture, 2)->base_offset, 0);
}

static void a_wrong_timestamp_decides_the_error_of_the_batch(void **state)
{
    struct fixture *fixture = *state;
    const int64_t now_ms = env_wall_ms(fixture->box.shards[0].env);

    (void)add_records(fixture, "t.t", COMPRESSION_LZ4);
    /* Here only the records tell of it, not the header. */
    batch_set_timestamp(add_records(fixture, ".kt.k", COMPRESSION_NONE), TIMESTAMP_CREATE_TIME, now_ms);
    /* And here only the header. */
    batch_set_timestamp(add_records(fixture, "..", COMPRESSION_NONE), TIMESTAMP_CREATE_TIME, now_ms + DAY_MS);
    batch_set_timestamp(add_records(fixture, "..", COMPRESSION_NONE), TIMESTAMP_LOG_APPEND_TIME, now_ms);
    ask_produce(fixture, VERSION);
    expect_errors(fixture, 0, ERROR_INVALID_TIMESTAMP, "t.t");
    expect_errors(fixture, 1, ERROR_INVALID_TIMESTAMP, ".kt.k");
    expect_errors(fixture, 2, ERROR_INVALID_TIMESTAMP, "..");
    assert_int_equal(produced(fixture, 3)->error_code, ERROR_INVALID_TIMESTAMP);
    assert_int_equal(produced(fixture, 3)->record_errors_count, 2);
}

static void a_response_names_a_bounded_number_of_records(void **state)
{
    const struct batch_recipe keyless = {
        .records = INVALID_RECORDS_MAX + 1, .compression = COMPRESSION_ZSTD, .no_key = true};
    struct fixture *fixture = *state;
    int32_t count = 0;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        (void)add_produce(fixture, i, &keyless);
    }
    ask_produce(fixture, VERSION);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(produced(fixture, i)->error_code, ERROR_INVALID_RECORD);
        count += produced(fixture, i)->record_errors_count;
    }
    assert_int_equal(count, INVALID_RECORDS_MAX);
}

static void an_old_client_gets_the_error_alone(void **state)
{
    struct fixture *fixture = *state;

    (void)add_records(fixture, ".k", COMPRESSION_NONE);
    ask_produce(fixture, 7);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_INVALID_RECORD);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_compacted, teardown)
    const struct CMUnitTest tests[] = {
        TEST(records_without_a_key_are_named),
        TEST(a_wrong_timestamp_decides_the_error_of_the_batch),
        TEST(a_response_names_a_bounded_number_of_records),
        TEST(an_old_client_gets_the_error_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
