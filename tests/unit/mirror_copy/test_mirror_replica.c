/* A replica of a mirror: its epochs and retention, its promotion, and the cut of a reversal. */
#include "tests/unit/fixtures/replicas.h"

#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "storage-node/log/markers.h"
#include "tests/support/fault_disk.h"

#define MIRROR_EPOCH 1005
#define OWN_EPOCH 101005
#define LOW_ID 7
#define HIGH_ID (INT64_C(1) << 40)

static const int32_t REPLICAS[] = {0, 2};

static void lead(struct partition *partition, int32_t epoch, struct mirror_role mirror, int16_t replicas)
{
    const struct partition_role role = {.leader = true,
                                        .leader_epoch = epoch,
                                        .replica_count = replicas,
                                        .isr_count = replicas,
                                        .mirror = mirror,
                                        .replicas = REPLICAS,
                                        .isr = REPLICAS};

    partition_set_role(partition, &role);
}

static void promote(struct partition *partition, int32_t epoch)
{
    lead(partition, epoch, (struct mirror_role){.first_own_epoch = OWN_EPOCH, .producer_ids_end = 1000}, 1);
}

static struct partition *open_mirror(struct fixture *fixture, int16_t replicas)
{
    struct partition *partition = open_leader(fixture);

    lead(partition, MIRROR_EPOCH, (struct mirror_role){.active = true}, replicas);
    return partition;
}

/* Two records. */
static struct space make(int64_t producer_id, int32_t sequence, bool transactional)
{
    const struct space batch =
        batch_make(&(struct batch_recipe){.records = 2, .producer_id = producer_id, .sequence = sequence});
    struct batch_header header;

    assert_int_equal(batch_header_read(bytes_of(batch.data, batch.size), &header), STATUS_OK);
    header.attributes |= transactional ? BATCH_TRANSACTIONAL : 0;
    batch_header_write(&header, batch);
    batch_set_crc(batch);
    return batch;
}

static void copy(struct fixture *fixture, struct partition *partition, struct space batch, int32_t epoch)
{
    batch_assign(batch, partition_log_end_offset(partition->log), epoch);
    assert_int_equal(partition_append_copy(partition, bytes_of(batch.data, batch.size)), STATUS_OK);
    world_run(&fixture->world);
    memory_free(batch.data);
}

static enum append_verdict produce(struct fixture *fixture, struct partition *partition, struct space batch)
{
    struct append_result result;
    const enum append_verdict verdict = partition_append(partition, batch, NULL, &result);

    world_run(&fixture->world);
    memory_free(batch.data);
    return verdict;
}

static void hear(struct partition *partition, int64_t durable_end)
{
    const struct follower_state follower = {.id = 2, .durable_end = durable_end, .source = REPLICAS};

    assert_true(partition_heard(partition, &follower));
}

static void a_mirror_has_only_copied_epochs_and_takes_no_other_write(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);

    copy(fixture, partition, make(0, 0, false), 3);
    assert_int_equal(partition_log_latest_epoch(partition->log), 3);
    assert_int_equal(partition->high_watermark, 2);
    assert_int_equal(produce(fixture, partition, make(0, 0, false)), APPEND_FAILED);
    promote(partition, OWN_EPOCH);
    assert_int_equal(produce(fixture, partition, make(0, 0, false)), APPEND_OK);
    assert_int_equal(partition_copied_end(partition), 2);
}

static void retention_begins_at_the_promotion(void **state)
{
    struct fixture *fixture = *state;

    fixture->log.retention_bytes = 0;
    struct partition *partition = open_mirror(fixture, 1);

    copy(fixture, partition, make(0, 0, false), 3);
    world_sleep(&fixture->world, 2 * fixture->set.options.check_interval_ns);
    assert_int_equal(partition_start_offset(partition), 0);
    promote(partition, OWN_EPOCH);
    world_sleep(&fixture->world, 2 * fixture->set.options.check_interval_ns);
    assert_int_equal(partition_start_offset(partition), 2);
}

static void a_new_leader_knows_the_end_when_its_followers_have_what_it_had(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 2);

    copy(fixture, partition, make(0, 0, false), 3);
    lead(partition, MIRROR_EPOCH + 1, (struct mirror_role){.active = true}, 2);
    assert_false(partition_end_is_known(partition));
    copy(fixture, partition, make(0, 0, false), 3);
    lead(partition, MIRROR_EPOCH + 1, (struct mirror_role){.active = true}, 2); /* as for a change of the ISR */
    hear(partition, 2);
    assert_true(partition_end_is_known(partition));
}

static void copied_transactions_are_aborted_without_a_write(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);

    for (int64_t i = 0; i < 70; i++) {
        copy(fixture, partition, make(HIGH_ID + i, 0, true), 3);
    }
    assert_int_equal(partition_stable_end(partition), 0);
    promote(partition, OWN_EPOCH);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_stable_end(partition), 3 * 70);
}

static void a_later_leader_aborts_copied_transactions_but_not_those_of_this_cluster(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);

    copy(fixture, partition, make(HIGH_ID, 0, true), 3);
    promote(partition, OWN_EPOCH + 2);
    assert_int_equal(produce(fixture, partition, make(HIGH_ID + 1, 0, true)), APPEND_OK);
    assert_int_equal(partition_stable_end(partition), 3);
    assert_int_equal(produce(fixture, partition, make(HIGH_ID + 1, 2, true)), APPEND_OK);
    assert_int_equal(partition_log_delete_before(partition->log, 5, partition->high_watermark), STATUS_OK);
    promote(partition, OWN_EPOCH + 3);
    assert_true(partition_adopt_copy(partition));
    assert_int_equal(partition_log_end_offset(partition->log), 7);
}

static void no_write_overtakes_an_abort_that_a_full_disk_refuses(void **state)
{
    struct fixture *fixture = *state;
    static struct fault_disk faults; /* the teardown of a failed test uses it too */

    stop_set(fixture);
    fault_disk_init(&faults, &fixture->disk.disk);
    world_set_disk(&fixture->world, &faults.disk);
    start_set(fixture);
    struct partition *partition = open_mirror(fixture, 1);

    copy(fixture, partition, make(HIGH_ID, 0, true), 3);
    promote(partition, OWN_EPOCH);
    faults.fail_at = faults.calls + 1;
    faults.fail_with = STATUS_NO_SPACE;
    assert_int_equal(produce(fixture, partition, make(0, 0, false)), APPEND_FAILED);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_stable_end(partition), 3);
    stop_set(fixture);
    world_set_disk(&fixture->world, &fixture->disk.disk);
}

static void a_retry_across_the_promotion_is_recognized_unless_its_id_may_be_ours(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);

    copy(fixture, partition, make(HIGH_ID, 0, false), 3);
    copy(fixture, partition, make(LOW_ID, 0, false), 3);
    copy(fixture, partition, make(LOW_ID, 2, false), 3);
    promote(partition, OWN_EPOCH);
    assert_int_equal(produce(fixture, partition, make(HIGH_ID, 0, false)), APPEND_DUPLICATE);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 0, false)), APPEND_OK);
    /* Recovery rebuilds the window from the copied and the new batches alike. */
    assert_true(replica_set_cut(&fixture->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING}));
    world_run(&fixture->world);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 0, false)), APPEND_DUPLICATE);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 2, false)), APPEND_OK);
}

static void a_copied_coordinator_epoch_does_not_fence_ours(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);
    struct transaction_marker marker = {.producer_id = LOW_ID, .producer_epoch = 9, .coordinator_epoch = 50};
    const struct space batch = {memory_alloc(TRANSACTION_MARKER_SIZE), TRANSACTION_MARKER_SIZE};

    transaction_marker_write(&marker, batch.data);
    copy(fixture, partition, batch, 3);
    promote(partition, OWN_EPOCH);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 0, true)), APPEND_OK);
    marker = (struct transaction_marker){.producer_id = LOW_ID, .producer_epoch = 1, .coordinator_epoch = 1};
    assert_int_equal(partition_log_check_marker(partition->log, &marker, (struct marker_origin){.decision_offset = -1}),
                     MARKER_ACCEPTED);
}

static void what_a_follower_had_beyond_a_cut_commits_nothing(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 2);

    copy(fixture, partition, make(0, 0, false), 3);
    copy(fixture, partition, make(0, 0, false), 3);
    lead(partition, 2000, (struct mirror_role){.active = true, .cut_epoch = 1500, .cut_offset = 2}, 2);
    hear(partition, 4);
    assert_true(partition_has_doomed_tail(partition));
    assert_true(replica_set_cut(&fixture->set, partition,
                                &(struct replica_cut){.reason = DISCARD_REVERSED, .offset = 2}));
    world_run(&fixture->world);
    assert_false(partition_has_doomed_tail(partition));
    copy(fixture, partition, make(0, 0, false), 1500);
    assert_false(partition_has_doomed_tail(partition));
    assert_int_equal(partition->high_watermark, 2);
    hear(partition, 4);
    assert_int_equal(partition->high_watermark, 4);
}

static void an_undeleted_mirror_takes_no_new_record_for_a_retry(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_mirror(fixture, 1);
    const struct mirror_role undeleted = {.undeleted_end = 2, .producer_ids_end = 1000};

    copy(fixture, partition, make(LOW_ID, 0, false), 3);
    lead(partition, OWN_EPOCH, undeleted, 1);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 0, false)), APPEND_OK);
    lead(partition, OWN_EPOCH + 1, undeleted, 1);
    assert_int_equal(produce(fixture, partition, make(LOW_ID, 0, false)), APPEND_DUPLICATE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_mirror_has_only_copied_epochs_and_takes_no_other_write),
        TEST(retention_begins_at_the_promotion),
        TEST(a_new_leader_knows_the_end_when_its_followers_have_what_it_had),
        TEST(copied_transactions_are_aborted_without_a_write),
        TEST(a_later_leader_aborts_copied_transactions_but_not_those_of_this_cluster),
        TEST(no_write_overtakes_an_abort_that_a_full_disk_refuses),
        TEST(a_retry_across_the_promotion_is_recognized_unless_its_id_may_be_ours),
        TEST(a_copied_coordinator_epoch_does_not_fence_ours),
        TEST(what_a_follower_had_beyond_a_cut_commits_nothing),
        TEST(an_undeleted_mirror_takes_no_new_record_for_a_retry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
