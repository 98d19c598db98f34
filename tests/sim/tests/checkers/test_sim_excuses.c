/* A block that is zeroed under a read excuses its own batches and no others (checkers/excuses.h). */
#include "tests/sim/tests/test_world.h"

#include "common/batch/batch_builder.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/clients/cursor.h"

/* Batch n has the offsets 10n to 10n + 4, so an offset gap follows each. */
#define BATCHES 8
#define OFFSET_STEP 10
#define LAST_OFFSET_DELTA 4
#define VALUE_SIZE 100
#define SEGMENT_BYTES_MAX 4096
#define PARTITION 1
/* The zeroed block begins inside the first of these batches and ends inside the last. */
#define FIRST_DAMAGED 3
#define LAST_DAMAGED 5

struct rig {
    struct sim_world *world;
    struct ledger ledger;
    struct ledger_topic *topic;
    struct ledger_topic *other_topic;
    struct sim_inode segment;
    size_t batch_size;
    uint8_t served[SEGMENT_BYTES_MAX]; /* the segment as a read returns it */
};

static int64_t base_offset(size_t batch)
{
    return (int64_t)batch * OFFSET_STEP;
}

static void append_batch(struct rig *rig, size_t index)
{
    uint8_t value[VALUE_SIZE];
    struct batch_options options = batch_options_default();
    struct batch_builder builder;

    memset(value, 'v', sizeof(value));
    options.base_offset = base_offset(index);
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append(&builder, &(struct record_draft){.value = bytes_of(value, sizeof(value))}),
                     STATUS_OK);
    batch_builder_extend(&builder, base_offset(index) + LAST_OFFSET_DELTA, 0);
    const struct space batch = batch_builder_finish(&builder);

    rig->batch_size = batch.size;
    content_write(&rig->segment.cached, index * batch.size, batch.data, batch.size);
    batch_builder_deinit(&builder);
}

static struct ledger_topic *add_topic(struct rig *rig, const char *name)
{
    struct uuid id;

    memset(&id, name[0], sizeof(id));
    return ledger_topic(&rig->ledger, string_of(name), id);
}

/* Zeroes the bytes [from, to) under a read. */
static void zero_block(struct rig *rig, size_t from, size_t to)
{
    rig->segment.flaw = (struct sim_flaw){.kind = FLAW_ZEROS, .from = from, .to = to};
    ledger_record_damage(&rig->ledger, rig->topic->id, PARTITION, &rig->segment);
    assert_int_equal(flaw_read(&rig->segment.flaw, 0, rig->served, sizeof(rig->served), true), STATUS_OK);
}

/* Undoes all damage to the bytes that are served. The ledger keeps what it has recorded. */
static void serve_intact(struct rig *rig)
{
    assert_int_equal(content_read(&rig->segment.cached, 0, rig->served, sizeof(rig->served)),
                     BATCHES * rig->batch_size);
}

static int rig_create(void **state)
{
    struct rig *rig = sim_alloc(sizeof(*rig));

    rig->world = sim_world_create(&(struct sim_options){.seed = 1});
    ledger_init(&rig->ledger, rig->world);
    rig->topic = add_topic(rig, "damaged");
    rig->other_topic = add_topic(rig, "other");
    for (size_t i = 0; i < BATCHES; i++) {
        append_batch(rig, i);
    }
    serve_intact(rig);
    sim_run_for(rig->world, NS_PER_SECOND);
    zero_block(rig, (FIRST_DAMAGED * rig->batch_size) + VALUE_SIZE, (LAST_DAMAGED * rig->batch_size) + VALUE_SIZE);
    *state = rig;
    return 0;
}

static int rig_destroy(void **state)
{
    struct rig *rig = *state;

    content_deinit(&rig->segment.cached);
    ledger_deinit(&rig->ledger);
    sim_world_destroy(rig->world);
    sim_free(rig);
    return 0;
}

static void spoil_checksum(struct rig *rig, size_t batch)
{
    rig->served[(batch * rig->batch_size) + VALUE_SIZE] ^= 1;
}

/* A response with the batches `first` to `last`, for a request that began at the first. */
static struct received_records response_of(const struct rig *rig, size_t first, size_t last)
{
    return (struct received_records){
        .topic_id = rig->topic->id,
        .partition = PARTITION,
        .offset = base_offset(first),
        .batches = bytes_of(rig->served + (first * rig->batch_size), (last + 1 - first) * rig->batch_size)};
}

static bool is_excused(const struct rig *rig, size_t first, size_t last)
{
    const struct received_records received = response_of(rig, first, last);

    return ledger_excuses(&rig->ledger, &received);
}

/* Gives a damaged batch to a consumer, and returns whether its checker reports the checksum. */
static bool consumer_reports(struct rig *rig, struct ledger_topic *topic, int32_t partition, size_t batch)
{
    struct cursor cursor = {
        .ledger = &rig->ledger, .topic = topic, .partition = partition, .offset = base_offset(batch), .epoch = -1};

    cursor_note(&cursor);
    assert_false(cursor_take(&cursor, response_of(rig, batch, batch).batches, -1));
    const char *failure = sim_failure(rig->world);

    assert_true(failure == NULL || strstr(failure, batch_error_text(BATCH_ERROR_CRC)) != NULL);
    return failure != NULL;
}

static void a_consumer_may_receive_the_damaged_batch(void **state)
{
    struct rig *rig = *state;

    assert_false(consumer_reports(rig, rig->topic, PARTITION, FIRST_DAMAGED));
}

static void a_consumer_reports_another_partition(void **state)
{
    struct rig *rig = *state;

    assert_true(consumer_reports(rig, rig->topic, PARTITION + 1, FIRST_DAMAGED));
}

static void a_consumer_reports_another_topic(void **state)
{
    struct rig *rig = *state;

    assert_true(consumer_reports(rig, rig->other_topic, PARTITION, FIRST_DAMAGED));
}

static void a_consumer_reports_the_batch_before(void **state)
{
    struct rig *rig = *state;

    spoil_checksum(rig, FIRST_DAMAGED - 1);
    assert_true(consumer_reports(rig, rig->topic, PARTITION, FIRST_DAMAGED - 1));
}

static void a_consumer_reports_the_batch_after(void **state)
{
    struct rig *rig = *state;

    spoil_checksum(rig, LAST_DAMAGED + 1);
    assert_true(consumer_reports(rig, rig->topic, PARTITION, LAST_DAMAGED + 1));
}

static void only_responses_with_a_damaged_batch_are_excused(void **state)
{
    const struct rig *rig = *state;

    for (size_t first = 0; first < BATCHES; first++) {
        for (size_t last = first; last < BATCHES; last++) {
            assert_int_equal(is_excused(rig, first, last), first <= LAST_DAMAGED && last >= FIRST_DAMAGED);
        }
    }
}

static void earlier_damage_in_the_same_response_is_not_excused(void **state)
{
    spoil_checksum(*state, FIRST_DAMAGED - 1);
    assert_false(is_excused(*state, 0, BATCHES - 1));
}

/* A share consumer receives batches without a header, which only their neighbours or the acquired offsets locate. */
static void a_zeroed_header_is_excused_only_at_the_damaged_offsets(void **state)
{
    struct rig *rig = *state;

    for (size_t i = 1; i < BATCHES - 1; i++) {
        const bool damaged = i >= FIRST_DAMAGED && i <= LAST_DAMAGED;
        struct received_records acquired_later = response_of(rig, i, i + 1);

        serve_intact(rig);
        memset(rig->served + (i * rig->batch_size), 0, RECORD_BATCH_HEADER_SIZE);
        acquired_later.offset = base_offset(i + 1);
        assert_int_equal(is_excused(rig, i, i), damaged);
        assert_int_equal(is_excused(rig, i - 1, i), damaged);
        assert_int_equal(ledger_excuses(&rig->ledger, &acquired_later), damaged);
    }
}

static void a_block_does_not_damage_bytes_that_were_zero(void **state)
{
    struct rig *rig = *state;

    /* The block ends in the high bytes of the base offset of batch 1. */
    zero_block(rig, 0, rig->batch_size + sizeof(int32_t));
    spoil_checksum(rig, 1);
    assert_true(is_excused(rig, 0, 0));
    assert_false(is_excused(rig, 1, 1));
    assert_true(is_excused(rig, FIRST_DAMAGED, FIRST_DAMAGED));
}

static void the_excuse_ends_when_the_node_verifies_its_cache_again(void **state)
{
    struct rig *rig = *state;
    struct received_records received = response_of(rig, FIRST_DAMAGED, LAST_DAMAGED);

    received.sent_ns = sim_now_ns(rig->world) + (60 * NS_PER_SECOND);
    assert_true(ledger_excuses(&rig->ledger, &received));
    sim_run_for(rig->world, NS_PER_SECOND);
    zero_block(rig, 0, rig->batch_size); /* later damage elsewhere does not extend the excuse */
    received.sent_ns++;
    assert_false(ledger_excuses(&rig->ledger, &received));
}

#define RIG_TEST(test) cmocka_unit_test_setup_teardown(test, rig_create, rig_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_consumer_may_receive_the_damaged_batch),
        RIG_TEST(a_consumer_reports_another_partition),
        RIG_TEST(a_consumer_reports_another_topic),
        RIG_TEST(a_consumer_reports_the_batch_before),
        RIG_TEST(a_consumer_reports_the_batch_after),
        RIG_TEST(only_responses_with_a_damaged_batch_are_excused),
        RIG_TEST(earlier_damage_in_the_same_response_is_not_excused),
        RIG_TEST(a_zeroed_header_is_excused_only_at_the_damaged_offsets),
        RIG_TEST(a_block_does_not_damage_bytes_that_were_zero),
        RIG_TEST(the_excuse_ends_when_the_node_verifies_its_cache_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
