/* What the leader makes of a follower's position: durable_offset, durable_only, and the start of a tiered log. */
#include "tests/unit/server/fetch/follower_fixture.h"

#include "storage-node/replica/remote_log.h"

/* Sends the listed partitions, and returns the bytes of records for `partition` in all responses that are due. */
static size_t exchange(struct fixture *fixture, int32_t partition)
{
    size_t size = 0;

    send_fetch(fixture);
    world_sleep(&fixture->box.world, 600 * NS_PER_MS);
    while (answered(fixture)) {
        assert_int_equal(fixture->answer.error_code, ERROR_NONE);
        assert_true(fixture->answer.pipelined);
        size += records_of(fixture, partition);
    }
    return size;
}

static size_t fetch(struct fixture *fixture, int32_t partition, int64_t offset, int64_t durable_offset)
{
    name(fixture, partition, offset)->durable_offset = durable_offset;
    return exchange(fixture, partition);
}

/* As from a follower, the entry has only the two offsets. */
static size_t report(struct fixture *fixture, int32_t partition, int64_t offset, int64_t durable_offset)
{
    struct fetch_request_topics_partitions *row = name(fixture, partition, offset);

    fetch_request_topics_partitions_init(row);
    row->partition = partition;
    row->fetch_offset = offset;
    row->durable_offset = durable_offset;
    row->durable_only = true;
    return exchange(fixture, partition);
}

/* Stores three records and sends them to the follower. Returns the size of one. */
static size_t send_three(struct fixture *fixture, int32_t partition)
{
    for (int i = 0; i < 3; i++) {
        store(fixture, partition);
    }
    return fetch(fixture, partition, 0, -1) / 3;
}

static void the_high_watermark_follows_the_durable_offset(void **state)
{
    struct fixture *fixture = *state;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_true(send_three(fixture, i) > 0);
        assert_int_equal(fetch(fixture, i, 3, 0), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 0);
        assert_int_equal(fetch(fixture, i, 3, 1), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 1);
        assert_int_equal(report(fixture, i, 3, 2), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 2);
        assert_int_equal(report(fixture, i, 3, -1), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 3);
    }
}

static void a_producer_waits_for_the_report(void **state)
{
    struct fixture *fixture = *state;
    int16_t error;

    produce(fixture, 1, -1);
    assert_true(fetch(fixture, 1, 0, -1) > 0);
    assert_int_equal(fetch(fixture, 1, 1, 0), 0);
    assert_false(produced(fixture, &error));
    assert_int_equal(report(fixture, 1, 1, -1), 0);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
}

static void a_report_that_crosses_a_response_has_no_records_sent_twice(void **state)
{
    struct fixture *fixture = *state;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        const size_t size = send_three(fixture, i);

        store(fixture, i);
        assert_int_equal(fetch(fixture, i, 3, 0), size);
        assert_int_equal(report(fixture, i, 3, 2), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 2);
        store(fixture, i);
        assert_int_equal(report(fixture, i, 3, -1), 0);
        assert_int_equal(events(fixture, i)->high_watermark, 3);
        assert_int_equal(fetch(fixture, i, 4, 3), size);
    }
}

static void a_report_leaves_a_waiting_fetch_position_waiting(void **state)
{
    struct fixture *fixture = *state;
    const size_t size = send_three(fixture, 0);

    assert_int_equal(fetch(fixture, 0, 3, 0), 0);
    assert_int_equal(report(fixture, 0, 3, 0), 0);
    store(fixture, 0);
    assert_int_equal(exchange(fixture, 0), size);
}

static void a_report_for_another_position_is_ignored(void **state)
{
    struct fixture *fixture = *state;

    (void)send_three(fixture, 0);
    assert_true(fetch(fixture, 0, 2, 1) > 0);
    assert_int_equal(report(fixture, 0, 3, -1), 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 1);
    /* The session has no position for this partition. */
    store(fixture, 1);
    assert_int_equal(report(fixture, 1, 0, -1), 0);
    assert_int_equal(report(fixture, 1, 1, -1), 0);
    assert_int_equal(events(fixture, 1)->high_watermark, 0);
}

static void a_durable_offset_counts_only_up_to_the_fetch_offset(void **state)
{
    struct fixture *fixture = *state;

    (void)send_three(fixture, 0);
    (void)fetch(fixture, 0, 1, 3);
    assert_int_equal(events(fixture, 0)->high_watermark, 1);
    assert_int_equal(report(fixture, 0, 1, INT64_MAX), 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 1);
}

static void a_report_for_an_earlier_leader_epoch_commits_nothing(void **state)
{
    struct fixture *fixture = *state;

    (void)send_three(fixture, 0);
    assert_int_equal(fetch(fixture, 0, 3, 0), 0);
    lead(fixture, 0, 2, 2);
    assert_int_equal(report(fixture, 0, 3, -1), 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 0);
}

static void a_report_for_a_diverged_position_commits_nothing(void **state)
{
    struct fixture *fixture = *state;
    struct fetch_request_topics_partitions *row;

    (void)send_three(fixture, 0);
    row = name(fixture, 0, 2);
    row->last_fetched_epoch = 0;
    row->durable_offset = 1;
    assert_int_equal(exchange(fixture, 0), 0);
    assert_int_equal(report(fixture, 0, 2, -1), 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 0);
}

/* Otherwise the follower could join the ISR, and lead, before it has stored the producers. */
static void a_request_for_the_producers_commits_nothing(void **state)
{
    struct fixture *fixture = *state;

    assert_true(send_three(fixture, 0) > 0);
    name(fixture, 0, 2)->producers_max_bytes = 1000;
    assert_int_equal(exchange(fixture, 0), 0);
    assert_true(told(fixture, 0)->producers.size > 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 0);
    assert_true(fetch(fixture, 0, 2, -1) > 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 2);
}

/* The follower's record at offset 2 may be another one, which the leader of epoch 0 never committed. */
static void a_tail_below_the_local_start_of_a_tiered_log_diverges(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);

    store(fixture, 0);
    store(fixture, 0);
    lead(fixture, 0, 1, 1);
    store(fixture, 0);
    store(fixture, 0);
    assert_int_equal(partition_log_delete_before(partition->log, 3, partition->high_watermark), STATUS_OK);
    partition->role.remote = remote_log_copy(&(struct remote_log){.enabled = true});
    struct fetch_request_topics_partitions *row = name(fixture, 0, 3);

    row->current_leader_epoch = 1;
    row->last_fetched_epoch = 0;
    row->log_start_offset = 0;
    assert_int_equal(exchange(fixture, 0), 0);
    assert_int_equal(told(fixture, 0)->diverging_epoch.end_offset, 3);
    assert_int_equal(told(fixture, 0)->log_start_offset, 3);
    row = name(fixture, 0, 3);
    row->current_leader_epoch = 1;
    row->last_fetched_epoch = 1;
    row->log_start_offset = 0;
    assert_true(exchange(fixture, 0) > 0);
}

static void a_tail_whose_epoch_the_store_confirms_does_not_diverge(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);

    store(fixture, 0);
    store(fixture, 0);
    lead(fixture, 0, 1, 1);
    store(fixture, 0);
    assert_int_equal(partition_log_delete_before(partition->log, 2, partition->high_watermark), STATUS_OK);
    partition->role.remote = remote_log_copy(
        &(struct remote_log){.pointer = {.end_offset = 2, .last_epoch = 0}, .manifest = {"manifest"}, .enabled = true});
    struct fetch_request_topics_partitions *row = name(fixture, 0, 2);

    row->current_leader_epoch = 1;
    row->last_fetched_epoch = 0;
    row->log_start_offset = 0;
    assert_true(exchange(fixture, 0) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_high_watermark_follows_the_durable_offset, setup, teardown),
        cmocka_unit_test_setup_teardown(a_producer_waits_for_the_report, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_that_crosses_a_response_has_no_records_sent_twice, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_leaves_a_waiting_fetch_position_waiting, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_for_another_position_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(a_durable_offset_counts_only_up_to_the_fetch_offset, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_for_an_earlier_leader_epoch_commits_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_for_a_diverged_position_commits_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_for_the_producers_commits_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_tail_whose_epoch_the_store_confirms_does_not_diverge, setup, teardown),
        cmocka_unit_test_setup_teardown(a_tail_below_the_local_start_of_a_tiered_log_diverges, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
