/* The bytes of batches that their producers lose are counted for their topic. */
#include "tests/unit/server/talk.h"

#include "common/wire/error.h"

#define VERSION 9

/* Sums the counters of all loops and topics. */
static uint64_t rejected_bytes(const struct fixture *fixture, size_t *topics)
{
    uint64_t sum = 0;

    *topics = 0;
    for (uint32_t loop = 0; loop < fixture->box.shards[0].count; loop++) {
        const struct traffic *traffic = &fixture->box.shards[loop].traffic;

        *topics += traffic->count;
        for (size_t i = 0; i < traffic->count; i++) {
            sum += traffic->each[i]->bytes_rejected;
        }
    }
    return sum;
}

static size_t add_batch(struct fixture *fixture, int32_t partition, struct batch_recipe recipe)
{
    return add_produce(fixture, partition, &recipe)->records.size;
}

static void only_batches_that_are_refused_for_good_count(void **state)
{
    struct fixture *fixture = *state;
    size_t topics;

    maker_add_topic(&fixture->box.maker, "strict", 3, PARTITIONS, BOX_NODE);
    maker_add_config(&fixture->box.maker, CONFIG_TOPIC, "strict", "cleanup.policy", "compact");
    maker_add_config(&fixture->box.maker, CONFIG_TOPIC, "strict", "max.message.bytes", "1000");
    box_apply(&fixture->box);
    begin_produce(fixture, -1);
    fixture->produce_topic.name = STRING("strict");
    (void)add_batch(fixture, 0, (struct batch_recipe){.records = 1});
    (void)add_batch(fixture, PARTITIONS, (struct batch_recipe){.records = 2});
    size_t lost = add_batch(fixture, 1, (struct batch_recipe){.records = 1000});

    lost += add_batch(fixture, 2, (struct batch_recipe){.records = 3, .no_key = true});
    lost += add_batch(fixture, 3, (struct batch_recipe){.records = 4});
    ((uint8_t *)(uintptr_t)fixture->produce_rows[4].records.data)[fixture->produce_rows[4].records.size - 1] ^= 1;
    ask_produce(fixture, VERSION);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NONE);
    assert_int_equal(produced(fixture, 1)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(produced(fixture, 2)->error_code, ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(produced(fixture, 3)->error_code, ERROR_INVALID_RECORD);
    assert_int_equal(produced(fixture, 4)->error_code, ERROR_CORRUPT_MESSAGE);
    assert_int_equal(rejected_bytes(fixture, &topics), lost);
}

static void without_acknowledgements_every_error_loses_its_batch(void **state)
{
    struct fixture *fixture = *state;
    size_t topics;

    begin_produce(fixture, 0);
    const size_t lost = add_batch(fixture, PARTITIONS, (struct batch_recipe){.records = 2});

    box_send(&fixture->box, fixture->stream, API_PRODUCE, VERSION, &fixture->produce);
    world_run(&fixture->box.world);
    assert_int_equal(rejected_bytes(fixture, &topics), lost);
}

static void an_unknown_topic_gets_no_counter(void **state)
{
    struct fixture *fixture = *state;
    size_t topics;

    begin_produce(fixture, 5); /* an invalid value, which no retry mends */
    fixture->produce_topic.name = STRING("unknown");
    (void)add_batch(fixture, 0, (struct batch_recipe){.records = 1});
    ask_produce(fixture, VERSION);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_INVALID_REQUIRED_ACKS);
    assert_int_equal(rejected_bytes(fixture, &topics), 0);
    assert_int_equal(topics, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(only_batches_that_are_refused_for_good_count),
        TEST(without_acknowledgements_every_error_loses_its_batch),
        TEST(an_unknown_topic_gets_no_counter),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
