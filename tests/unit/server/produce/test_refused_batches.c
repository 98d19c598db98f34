/* The batches that are in flight behind a refused one get a retriable error too, and a real gap is still reported. */
#include "tests/unit/server/fetch/follower_fixture.h"

#include "storage-node/server/produce/refused_batches.h"

#define PRODUCER 5
#define HOLD_NS (10 * NS_PER_SECOND)

static void send_sequence(struct fixture *fixture, int32_t partition, int16_t acks, int32_t sequence)
{
    produce_batch(fixture, partition, acks,
                  &(struct batch_recipe){.records = 1, .timestamp = 1, .producer_id = PRODUCER, .sequence = sequence});
}

static void expect_response(struct fixture *fixture, int16_t expected)
{
    int16_t error;

    if (!produced(fixture, &error)) {
        world_sleep(&fixture->box.world, 200 * NS_PER_MS); /* it was parked */
        assert_true(produced(fixture, &error));
    }
    assert_int_equal(error, expected);
}

static void expect(struct fixture *fixture, int32_t sequence, int16_t expected)
{
    send_sequence(fixture, 0, 1, sequence);
    expect_response(fixture, expected);
}

/* `first` was refused. The two batches behind it get `error`, and then all three are stored in order. */
static void expect_recovery(struct fixture *fixture, int32_t first, int16_t error)
{
    const int64_t end = partition_log_end_offset(events(fixture, 0)->log);

    expect(fixture, sequence_add(first, 1), error);
    expect(fixture, sequence_add(first, 2), error);
    for (int32_t i = 0; i < 3; i++) {
        expect(fixture, sequence_add(first, i), ERROR_NONE);
    }
    assert_int_equal(partition_log_end_offset(events(fixture, 0)->log), end + 3);
}

static void refuse_on_full_disk(struct fixture *fixture, int32_t sequence)
{
    fixture->box.disk.fail_at = fixture->box.disk.operations + 1;
    fixture->box.disk.fail_status = STATUS_NO_SPACE;
    expect(fixture, sequence, ERROR_KAFKA_STORAGE_ERROR);
    fixture->box.disk.fail_at = 0;
}

static void refuse_for_lack_of_replicas(struct fixture *fixture, int32_t sequence)
{
    events(fixture, 0)->topic->config.min_insync_replicas = 2;
    lead(fixture, 0, events(fixture, 0)->role.leader_epoch, 1);
    send_sequence(fixture, 0, -1, sequence);
    expect_response(fixture, ERROR_NOT_ENOUGH_REPLICAS);
}

static void a_full_disk_leaves_no_gap(void **state)
{
    struct fixture *fixture = *state;

    events(fixture, 0)->topic->log.segment_bytes = 1; /* the append fails at its roll */
    partition_log_configure(events(fixture, 0)->log, &events(fixture, 0)->topic->log);
    expect(fixture, 0, ERROR_NONE);
    refuse_on_full_disk(fixture, 1);
    expect_recovery(fixture, 1, ERROR_KAFKA_STORAGE_ERROR);
    expect(fixture, 5, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

static void a_refusal_outlives_the_reopening_of_the_log(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);

    store(fixture, 0);
    refuse_for_lack_of_replicas(fixture, 0);
    assert_true(replica_set_cut(partition->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING}));
    world_run(&fixture->box.world);
    expect_recovery(fixture, 0, ERROR_NOT_ENOUGH_REPLICAS);
}

static void a_log_that_is_not_open_leaves_no_gap(void **state)
{
    struct fixture *fixture = *state;

    expect(fixture, 0, ERROR_NONE);
    events(fixture, 0)->state = PARTITION_LOADING;
    expect(fixture, 1, ERROR_NOT_LEADER_OR_FOLLOWER);
    events(fixture, 0)->state = PARTITION_ONLINE;
    expect_recovery(fixture, 1, ERROR_LEADER_NOT_AVAILABLE);
}

static void a_first_batch_is_awaited_across_the_largest_sequence(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    refuse_for_lack_of_replicas(fixture, INT32_MAX);
    expect_recovery(fixture, INT32_MAX, ERROR_NOT_ENOUGH_REPLICAS);
}

/* The home shard refuses a batch for a partition that it does not know, and cannot tell which log it was meant for. */
static void a_refusal_by_the_home_shard_leaves_no_gap(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    send_sequence(fixture, PARTITIONS, 1, 0);
    expect_response(fixture, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    expect_recovery(fixture, 0, ERROR_LEADER_NOT_AVAILABLE);
}

static void a_refusal_by_the_former_leader_leaves_no_gap(void **state)
{
    struct fixture *fixture = *state;

    expect(fixture, 0, ERROR_NONE);
    follow(fixture, 0, 2);
    lead(fixture, 0, 3, 2);
    expect_recovery(fixture, 1, ERROR_LEADER_NOT_AVAILABLE);
}

/* The first batch may be in flight to a former leader that has gone silent. */
static void a_first_batch_is_awaited_long_after_an_election(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    follow(fixture, 0, 2);
    lead(fixture, 0, 3, 2);
    world_sleep(&fixture->box.world, 5 * NS_PER_SECOND);
    expect_recovery(fixture, 0, ERROR_LEADER_NOT_AVAILABLE);
}

/* Its topic was re-created, or was too new for the batches before. */
static void an_empty_log_takes_a_later_sequence_when_it_is_retried(void **state)
{
    struct fixture *fixture = *state;

    expect(fixture, 1234, ERROR_LEADER_NOT_AVAILABLE);
    expect_recovery(fixture, 1234, ERROR_LEADER_NOT_AVAILABLE);
}

static void a_batch_that_was_given_up_leaves_a_real_gap(void **state)
{
    struct fixture *fixture = *state;

    expect(fixture, 0, ERROR_NONE);
    refuse_for_lack_of_replicas(fixture, 1);
    world_sleep(&fixture->box.world, HOLD_NS);
    for (int i = 0; i < PRODUCER_WINDOW; i++) {
        expect(fixture, 2, ERROR_NOT_ENOUGH_REPLICAS);
    }
    expect(fixture, 2, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

static void a_new_epoch_is_awaited_at_sequence_zero(void **state)
{
    struct producer_batch_id batch = {.producer_id = PRODUCER, .base_sequence = 70};
    struct refused_batches refused;

    (void)state;
    refused_batches_init(&refused);
    refused_batches_note(&refused, &batch, ERROR_KAFKA_STORAGE_ERROR, 1);
    batch = (struct producer_batch_id){.producer_id = PRODUCER, .producer_epoch = 1};
    refused_batches_note(&refused, &batch, ERROR_KAFKA_STORAGE_ERROR, 1);
    for (batch.base_sequence = 1; batch.base_sequence < 20; batch.base_sequence++) {
        assert_int_equal(refused_batches_check(&refused, &batch, 0, false, 2), ERROR_KAFKA_STORAGE_ERROR);
    }
    batch.producer_epoch = 2;
    assert_int_equal(refused_batches_check(&refused, &batch, 0, false, 2), ERROR_NONE);
    refused_batches_deinit(&refused);
}

static void the_retry_of_a_stored_batch_ends_its_refusal(void **state)
{
    struct producer_batch_id batch = {.producer_id = PRODUCER};
    struct refused_batches refused;

    (void)state;
    refused_batches_init(&refused);
    refused_batches_note(&refused, &batch, ERROR_REQUEST_TIMED_OUT, 1);
    assert_int_equal(refused_batches_check(&refused, &batch, 7, false, 2), ERROR_NONE);
    batch.base_sequence = 7;
    assert_int_equal(refused_batches_check(&refused, &batch, -1, false, 3), ERROR_NONE); /* the producer has expired */
    refused_batches_deinit(&refused);
}

/* The refused batch went to another cluster, and the producer returns after a failover with several in flight. */
static void an_outdated_refusal_lets_no_batch_overtake(void **state)
{
    (void)state;
    for (int32_t window = 1; window <= PRODUCER_WINDOW; window++) {
        for (uint64_t now_ns = HOLD_NS - 20; now_ns <= HOLD_NS; now_ns++) {
            struct producer_batch_id batch = {.producer_id = PRODUCER};
            struct refused_batches refused;
            int32_t sent = 0;

            refused_batches_init(&refused);
            refused_batches_note(&refused, &batch, ERROR_NOT_ENOUGH_REPLICAS, 0);
            do {
                assert_true(sent < 30);
                batch.base_sequence = 100 + (sent++ % window);
            } while (refused_batches_check(&refused, &batch, -1, false, now_ns + (uint64_t)sent) != ERROR_NONE);
            assert_int_equal(batch.base_sequence, 100);
            refused_batches_deinit(&refused);
        }
    }
}

static void a_full_table_forgets_no_refusal_in_silence(void **state)
{
    struct producer_batch_id batch = {.base_sequence = 1};
    struct refused_batches refused;

    (void)state;
    refused_batches_init(&refused);
    for (batch.producer_id = 0; batch.producer_id < REFUSED_BATCHES_MAX + 10; batch.producer_id++) {
        refused_batches_note(&refused, &batch, ERROR_KAFKA_STORAGE_ERROR, 1);
    }
    assert_int_equal(refused.entries.count, REFUSED_BATCHES_MAX);
    batch = (struct producer_batch_id){.producer_id = 0, .base_sequence = 2};
    assert_int_equal(refused_batches_check(&refused, &batch, 1, false, 2), ERROR_LEADER_NOT_AVAILABLE);
    for (int i = 0; i < REFUSED_BATCHES_MAX; i++) {
        assert_int_equal(refused_batches_check(&refused, &batch, 2, false, 100 * HOLD_NS), ERROR_NONE);
    }
    assert_true(refused_batches_empty(&refused, 100 * HOLD_NS));
    refused_batches_deinit(&refused);
}

static void an_unrouted_refusal_outlasts_a_long_pause(void **state)
{
    struct refused_batches refused;

    (void)state;
    refused_batches_init(&refused);
    refused_batches_note_producer(&refused, 7, 0);
    for (int i = 0; i <= PRODUCER_WINDOW; i++) {
        assert_int_equal(refused_batches_have_producer(&refused, 7, 60 * NS_PER_SECOND), i < PRODUCER_WINDOW);
    }
    refused_batches_deinit(&refused);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_full_disk_leaves_no_gap),
        TEST(a_refusal_outlives_the_reopening_of_the_log),
        TEST(a_log_that_is_not_open_leaves_no_gap),
        TEST(a_first_batch_is_awaited_across_the_largest_sequence),
        TEST(a_refusal_by_the_home_shard_leaves_no_gap),
        TEST(a_refusal_by_the_former_leader_leaves_no_gap),
        TEST(a_first_batch_is_awaited_long_after_an_election),
        TEST(an_empty_log_takes_a_later_sequence_when_it_is_retried),
        TEST(a_batch_that_was_given_up_leaves_a_real_gap),
        cmocka_unit_test(a_new_epoch_is_awaited_at_sequence_zero),
        cmocka_unit_test(the_retry_of_a_stored_batch_ends_its_refusal),
        cmocka_unit_test(an_outdated_refusal_lets_no_batch_overtake),
        cmocka_unit_test(a_full_table_forgets_no_refusal_in_silence),
        cmocka_unit_test(an_unrouted_refusal_outlasts_a_long_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
