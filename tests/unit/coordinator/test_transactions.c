/* The rules of transactions, and the table that their records give. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_table.h"
#include "tests/unit/coordinator/tests.h"

#define ID "payments"
#define TIMEOUT_MS 60000
#define LAST_EPOCH (INT16_MAX - 1)

struct fixture {
    struct transaction_table table;
    struct arena arena;
    struct transaction_step step;
    int64_t wall_ms;
    int64_t fresh_id; /* of the next steps */
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    transaction_table_init(&fixture->table, 1000);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    fixture->wall_ms = 1000;
    fixture->fresh_id = 70;
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    transaction_table_deinit(&fixture->table);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static struct transaction_step *step(struct fixture *fixture)
{
    fixture->step = (struct transaction_step){
        .wall_ms = fixture->wall_ms, .fresh_id = fixture->fresh_id, .arena = &fixture->arena};
    return &fixture->step;
}

static const struct transaction_view *view(const struct fixture *fixture)
{
    const struct transaction *transaction = transaction_table_find(&fixture->table, STRING(ID));

    return transaction != NULL ? &transaction->view : NULL;
}

static void replay(struct fixture *fixture, const struct transaction_log_value *value)
{
    struct record record = {0};
    struct writer key;
    struct writer body;

    writer_init(&key);
    writer_init(&body);
    if (value != NULL) {
        transaction_record(STRING(ID), value, &key, &body);
        record.value = buffer_bytes(&body.buffer);
    } else {
        transaction_record_key(STRING(ID), &key);
    }
    record.key = buffer_bytes(&key.buffer);
    transaction_table_replay(&fixture->table, &record);
    writer_deinit(&key);
    writer_deinit(&body);
}

/* What the last step decided comes to be in the log. */
static void settle(struct fixture *fixture)
{
    if (fixture->step.write) {
        replay(fixture, &fixture->step.next.value);
    }
}

static int16_t begin_as(struct fixture *fixture, int64_t id, int16_t epoch)
{
    const struct transaction_producer producer = {.id = id, .epoch = epoch};
    const int16_t error = transaction_begin_producer(view(fixture), producer, TIMEOUT_MS, step(fixture));

    settle(fixture);
    return error;
}

static int16_t begin(struct fixture *fixture)
{
    return begin_as(fixture, -1, -1);
}

static int16_t join(struct fixture *fixture, int64_t id, int16_t epoch, const char *topic, int32_t partition,
                    int16_t version)
{
    const struct transaction_producer producer = {.id = id, .epoch = epoch};
    const struct transaction_topic row = {
        .topic = string_of(topic), .partition_ids = &partition, .partition_ids_count = 1};
    const int16_t error = transaction_join(view(fixture), producer, &row, 1, version, step(fixture));

    settle(fixture);
    return error;
}

static int16_t end(struct fixture *fixture, int64_t id, int16_t epoch, bool commit, int16_t version)
{
    const struct transaction_producer producer = {.id = id, .epoch = epoch};
    const int16_t error = transaction_end(view(fixture), producer, commit, version, step(fixture));

    settle(fixture);
    return error;
}

static void complete(struct fixture *fixture)
{
    assert_true(transaction_is_ending(&view(fixture)->value));
    transaction_complete(view(fixture), step(fixture));
    settle(fixture);
}

static void expect_state(const struct fixture *fixture, int64_t id, int16_t epoch, int8_t state)
{
    const struct transaction_log_value *value = &view(fixture)->value;

    assert_int_equal(value->producer_id, id);
    assert_int_equal(value->producer_epoch, epoch);
    assert_int_equal(value->transaction_status, state);
}

static void a_transaction_goes_its_way(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    expect_state(fixture, 70, 0, TRANSACTION_EMPTY);
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_INVALID_TXN_STATE);
    assert_int_equal(join(fixture, 70, 0, "b", 1, 1), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 4, 1), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "b", 0, 1), ERROR_NONE);
    assert_true(fixture->step.write);
    assert_int_equal(join(fixture, 70, 0, "b", 1, 1), ERROR_NONE);
    assert_false(fixture->step.write); /* it is in */
    assert_int_equal(view(fixture)->value.transaction_partitions_count, 2);
    assert_true(string_is(view(fixture)->value.transaction_partitions[0].topic, "a"));
    assert_int_equal(view(fixture)->value.transaction_partitions[1].partition_ids_count, 2);
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_NONE);
    expect_state(fixture, 70, 0, TRANSACTION_PREPARE_COMMIT);
    assert_int_equal(join(fixture, 70, 0, "b", 1, 1), ERROR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    expect_state(fixture, 70, 0, TRANSACTION_COMPLETE_COMMIT);
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_NONE); /* whose answer was lost */
    assert_int_equal(end(fixture, 70, 0, false, 1), ERROR_INVALID_TXN_STATE);
    assert_int_equal(join(fixture, 70, 0, "c", 1, 1), ERROR_NONE);
    assert_int_equal(view(fixture)->value.transaction_partitions_count, 1);
}

static void who_begins_fences_who_was_there(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_NONE);
    assert_int_equal(begin(fixture), ERROR_CONCURRENT_TRANSACTIONS);
    expect_state(fixture, 70, 1, TRANSACTION_PREPARE_ABORT);
    assert_int_equal(begin(fixture), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_PRODUCER_FENCED);
    assert_int_equal(begin(fixture), ERROR_NONE);
    expect_state(fixture, 70, 2, TRANSACTION_EMPTY);
    assert_int_equal(end(fixture, 70, 1, true, 1), ERROR_PRODUCER_FENCED);
    assert_int_equal(join(fixture, 71, 2, "a", 0, 1), ERROR_INVALID_PRODUCER_ID_MAPPING);
}

static void a_producer_goes_on_after_an_error(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(begin_as(fixture, 70, 0), ERROR_NONE);
    expect_state(fixture, 70, 1, TRANSACTION_EMPTY);
    assert_int_equal(begin_as(fixture, 70, 0), ERROR_NONE); /* again: the answer was lost */
    assert_false(fixture->step.write);
    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(begin_as(fixture, 70, 0), ERROR_PRODUCER_FENCED);
    assert_int_equal(begin_as(fixture, 70, 1), ERROR_PRODUCER_FENCED);
    assert_int_equal(begin_as(fixture, 9, 2), ERROR_PRODUCER_FENCED);
}

/* All state is replayed from the log, so each step also stands for one after a change of the coordinator. */
static void a_producer_goes_on_after_its_timeout(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    for (int16_t version = 1, epoch = 0; version <= 2; version++, epoch += 2) {
        assert_int_equal(join(fixture, 70, epoch, "a", 0, version), ERROR_NONE);
        transaction_fence(view(fixture), false, step(fixture));
        settle(fixture);
        assert_int_equal(begin_as(fixture, 70, epoch), ERROR_CONCURRENT_TRANSACTIONS);
        complete(fixture);
        assert_int_equal(join(fixture, 70, epoch, "a", 0, version), ERROR_PRODUCER_FENCED);
        assert_int_equal(end(fixture, 70, epoch, true, version), ERROR_PRODUCER_FENCED);
        for (int attempt = 0; attempt < 2; attempt++) {
            assert_int_equal(begin_as(fixture, 70, epoch), ERROR_NONE);
            expect_state(fixture, 70, (int16_t)(epoch + 2), TRANSACTION_EMPTY);
        }
    }
    assert_int_equal(join(fixture, 70, 4, "a", 0, 1), ERROR_NONE);
    assert_int_equal(end(fixture, 70, 4, true, 1), ERROR_NONE);
    complete(fixture);
    assert_int_equal(begin_as(fixture, 70, 2), ERROR_PRODUCER_FENCED); /* a delayed request changes nothing */
    expect_state(fixture, 70, 4, TRANSACTION_COMPLETE_COMMIT);
}

static void a_producer_aborts_its_own_transaction_by_asking_for_an_epoch(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_NONE);
    assert_int_equal(begin_as(fixture, 70, 0), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    assert_int_equal(begin_as(fixture, 70, 0), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 2, "a", 0, 1), ERROR_NONE);
    assert_int_equal(begin(fixture), ERROR_CONCURRENT_TRANSACTIONS); /* another producer */
    complete(fixture);
    assert_int_equal(begin_as(fixture, 70, 2), ERROR_PRODUCER_FENCED);
}

static void each_end_of_version_2_gives_the_next_epoch(void **state)
{
    struct fixture *fixture = *state;
    struct transaction_producer next;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 2), ERROR_NONE);
    assert_int_equal(end(fixture, 70, 0, true, 2), ERROR_NONE);
    next = transaction_next_producer(&view(fixture)->value);
    assert_int_equal(next.epoch, 1);
    assert_int_equal(join(fixture, 70, 1, "a", 0, 2), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    assert_int_equal(end(fixture, 70, 0, true, 2), ERROR_NONE); /* sent again */
    assert_false(fixture->step.write);
    assert_int_equal(end(fixture, 70, 0, false, 2), ERROR_INVALID_TXN_STATE);
    assert_int_equal(join(fixture, 70, 1, "a", 0, 2), ERROR_NONE);
    assert_int_equal(end(fixture, 70, 0, true, 2), ERROR_PRODUCER_FENCED); /* late: it must not end this one */
    assert_int_equal(end(fixture, 70, 1, false, 2), ERROR_NONE);
    complete(fixture);
    expect_state(fixture, 70, 2, TRANSACTION_COMPLETE_ABORT);
    /* An abort of what was never begun. */
    assert_int_equal(end(fixture, 70, 2, true, 2), ERROR_INVALID_TXN_STATE);
    assert_int_equal(end(fixture, 70, 2, false, 2), ERROR_NONE);
    complete(fixture);
    expect_state(fixture, 70, 3, TRANSACTION_COMPLETE_ABORT);
}

static void an_end_that_keeps_the_epoch_has_markers_of_version_1(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 2), ERROR_NONE);
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_NONE);
    expect_state(fixture, 70, 0, TRANSACTION_PREPARE_COMMIT);
    assert_int_equal(view(fixture)->value.client_transaction_version, 1);
}

static void who_has_used_up_his_epochs_gets_another_id(void **state)
{
    struct fixture *fixture = *state;
    struct transaction_producer next;

    assert_int_equal(begin(fixture), ERROR_NONE);
    for (int16_t epoch = 0; epoch < LAST_EPOCH; epoch++) {
        assert_int_equal(begin(fixture), ERROR_NONE);
    }
    expect_state(fixture, 70, LAST_EPOCH, TRANSACTION_EMPTY);
    assert_int_equal(join(fixture, 70, LAST_EPOCH, "a", 0, 2), ERROR_NONE);
    fixture->fresh_id = -1;
    assert_int_equal(end(fixture, 70, LAST_EPOCH, true, 2), ERROR_NONE);
    assert_true(fixture->step.lacks_id);
    fixture->fresh_id = 71;
    assert_int_equal(end(fixture, 70, LAST_EPOCH, true, 2), ERROR_NONE);
    expect_state(fixture, 70, INT16_MAX, TRANSACTION_PREPARE_COMMIT);
    next = transaction_next_producer(&view(fixture)->value);
    assert_int_equal(next.id, 71);
    assert_int_equal(next.epoch, 0);
    assert_int_equal(join(fixture, 71, 0, "a", 0, 2), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    expect_state(fixture, 71, 0, TRANSACTION_COMPLETE_COMMIT);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, true, 2), ERROR_NONE); /* sent again */
    assert_int_equal(join(fixture, 71, 0, "a", 0, 2), ERROR_NONE);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, true, 2), ERROR_INVALID_PRODUCER_ID_MAPPING);
}

/* Producer 70 has a transaction open at its last epoch, and the next fresh id is 71. */
static void open_at_last_epoch(struct fixture *fixture, int16_t version)
{
    struct transaction_log_value value;

    assert_int_equal(begin(fixture), ERROR_NONE);
    value = view(fixture)->value;
    value.producer_epoch = LAST_EPOCH;
    replay(fixture, &value);
    assert_int_equal(join(fixture, 70, LAST_EPOCH, "a", 0, version), ERROR_NONE);
    fixture->fresh_id = 71;
}

static void time_out(struct fixture *fixture)
{
    transaction_fence(view(fixture), false, step(fixture));
    settle(fixture);
    expect_state(fixture, 70, INT16_MAX, TRANSACTION_PREPARE_ABORT);
    complete(fixture);
}

/* Changes the stored epoch and state to what an earlier release could write. */
static void store_as(struct fixture *fixture, int16_t epoch, int8_t state)
{
    struct transaction_log_value value = view(fixture)->value;

    value.producer_epoch = epoch;
    value.transaction_status = state;
    replay(fixture, &value);
}

static void an_abort_after_a_timeout_at_the_last_epoch_gives_a_new_id(void **state)
{
    struct fixture *fixture = *state;

    open_at_last_epoch(fixture, 2);
    time_out(fixture);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, true, 2), ERROR_PRODUCER_FENCED);
    assert_int_equal(join(fixture, 70, INT16_MAX, "a", 0, 2), ERROR_PRODUCER_FENCED);
    fixture->fresh_id = -1;
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 2), ERROR_NONE);
    assert_true(fixture->step.lacks_id);
    fixture->fresh_id = 71;
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 2), ERROR_NONE);
    expect_state(fixture, 71, 0, TRANSACTION_COMPLETE_ABORT);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 2), ERROR_NONE); /* a retry */
    assert_false(fixture->step.write);
    assert_int_equal(join(fixture, 71, 0, "a", 0, 2), ERROR_NONE);
    assert_int_equal(end(fixture, 71, 0, true, 2), ERROR_NONE);
    expect_state(fixture, 71, 1, TRANSACTION_PREPARE_COMMIT);
}

static void a_new_producer_fences_one_at_the_last_epoch(void **state)
{
    struct fixture *fixture = *state;

    open_at_last_epoch(fixture, 2);
    assert_int_equal(begin(fixture), ERROR_CONCURRENT_TRANSACTIONS);
    complete(fixture);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 2), ERROR_NONE); /* before the new producer's retry */
    assert_int_equal(begin(fixture), ERROR_NONE);
    expect_state(fixture, 71, 1, TRANSACTION_EMPTY);
    assert_int_equal(join(fixture, 71, 0, "a", 0, 2), ERROR_PRODUCER_FENCED);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 2), ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_int_equal(begin_as(fixture, 70, LAST_EPOCH), ERROR_PRODUCER_FENCED);
}

static void a_timeout_at_the_last_epoch_of_version_1_leads_to_a_new_id(void **state)
{
    struct fixture *fixture = *state;

    open_at_last_epoch(fixture, 1);
    time_out(fixture);
    assert_int_equal(end(fixture, 70, LAST_EPOCH, false, 1), ERROR_PRODUCER_FENCED);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(begin_as(fixture, 70, LAST_EPOCH), ERROR_NONE);
        expect_state(fixture, 71, 0, TRANSACTION_EMPTY);
    }
}

static void the_epoch_of_a_transaction_from_an_earlier_release_does_not_overflow(void **state)
{
    struct fixture *fixture = *state;

    open_at_last_epoch(fixture, 2);
    store_as(fixture, INT16_MAX, TRANSACTION_ONGOING);
    transaction_fence(view(fixture), false, step(fixture));
    assert_int_equal(fixture->step.next.value.producer_epoch, INT16_MAX);
    assert_int_equal(end(fixture, 70, INT16_MAX, true, 2), ERROR_NONE);
    assert_int_equal(fixture->step.next.value.producer_epoch, INT16_MAX);
    store_as(fixture, INT16_MIN, TRANSACTION_PREPARE_COMMIT);
    expect_state(fixture, 70, INT16_MAX, TRANSACTION_PREPARE_COMMIT);
    complete(fixture);
    assert_int_equal(end(fixture, 70, INT16_MAX, true, 2), ERROR_NONE); /* a retry */
    expect_state(fixture, 71, 0, TRANSACTION_COMPLETE_COMMIT);
}

/* Two who share an epoch would end each other's transactions, and lose records of them. */
static void nobody_is_given_what_another_one_began_with(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 1, "a", 0, 1), ERROR_NONE);
    assert_int_equal(end(fixture, 70, 1, false, 1), ERROR_NONE);
    complete(fixture);
    assert_int_equal(end(fixture, 70, 0, false, 2), ERROR_PRODUCER_FENCED);
    for (int16_t epoch = 1; epoch < LAST_EPOCH; epoch++) {
        assert_int_equal(begin(fixture), ERROR_NONE);
    }
    fixture->fresh_id = 71;
    assert_int_equal(begin(fixture), ERROR_NONE);
    expect_state(fixture, 71, 0, TRANSACTION_EMPTY);
    assert_int_equal(begin_as(fixture, 70, LAST_EPOCH), ERROR_PRODUCER_FENCED);
    /* He whose own id was used up, and who lost the answer. */
    for (int16_t epoch = 0; epoch < LAST_EPOCH; epoch++) {
        assert_int_equal(begin(fixture), ERROR_NONE);
    }
    fixture->fresh_id = 72;
    assert_int_equal(begin_as(fixture, 71, LAST_EPOCH), ERROR_NONE);
    assert_int_equal(begin_as(fixture, 71, LAST_EPOCH), ERROR_NONE);
    assert_false(fixture->step.write);
    expect_state(fixture, 72, 0, TRANSACTION_EMPTY);
}

static void what_goes_on_for_too_long_is_due(void **state)
{
    struct fixture *fixture = *state;
    struct transaction *transaction;
    int64_t at_ms;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_NONE);
    transaction = transaction_table_find(&fixture->table, STRING(ID));
    transaction_table_schedule(&fixture->table, transaction, 5, fixture->wall_ms);
    assert_ptr_equal(transaction_table_next(&fixture->table, &at_ms), transaction);
    assert_int_equal(at_ms, 5 + TIMEOUT_MS);
    transaction_fence(view(fixture), false, step(fixture));
    settle(fixture);
    transaction_table_schedule(&fixture->table, transaction, 6, fixture->wall_ms);
    assert_null(transaction_table_next(&fixture->table, &at_ms));
    expect_state(fixture, 70, 1, TRANSACTION_PREPARE_ABORT);
}

static void a_successor_whose_clock_is_ahead_grants_the_whole_timeout(void **state)
{
    struct fixture *fixture = *state;
    int64_t at_ms;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_NONE);
    fixture->table.begun_ms = fixture->wall_ms + 600000;
    transaction_table_begin(&fixture->table, 100);
    assert_non_null(transaction_table_next(&fixture->table, &at_ms));
    assert_int_equal(at_ms, 100 + TIMEOUT_MS);
}

static void who_takes_over_goes_on_with_what_was_there(void **state)
{
    struct fixture *fixture = *state;
    struct transaction *transaction;
    int64_t at_ms;

    assert_int_equal(begin(fixture), ERROR_NONE);
    assert_int_equal(join(fixture, 70, 0, "a", 0, 1), ERROR_NONE);
    fixture->table.begun_ms = fixture->wall_ms + 3600000 + 20000;
    transaction_table_begin(&fixture->table, 100);
    assert_non_null(transaction_table_next(&fixture->table, &at_ms));
    assert_int_equal(at_ms, 100 + TIMEOUT_MS - 20000);
    assert_true(list_empty(&fixture->table.ending));
    assert_int_equal(end(fixture, 70, 0, true, 1), ERROR_NONE);
    transaction_table_begin(&fixture->table, 100);
    transaction = transaction_table_find(&fixture->table, STRING(ID));
    assert_ptr_equal(fixture->table.ending.next, &transaction->ending);
    replay(fixture, NULL);
    assert_null(transaction_table_find(&fixture->table, STRING(ID)));
    assert_true(list_empty(&fixture->table.ending));
}

static void records_that_make_no_sense_are_passed_over(void **state)
{
    struct fixture *fixture = *state;
    const uint8_t later[] = {0, 9, 1, 2};
    const uint8_t cut[] = {0, 1, 0, 0, 0};
    struct record record = {.key = bytes_of(later, sizeof(later)), .value = bytes_of(cut, sizeof(cut))};
    struct writer key;

    transaction_table_replay(&fixture->table, &record);
    assert_int_equal(fixture->table.skipped, 1);
    writer_init(&key);
    transaction_record_key(STRING(ID), &key);
    record.key = buffer_bytes(&key.buffer);
    transaction_table_replay(&fixture->table, &record);
    assert_int_equal(fixture->table.skipped, 2);
    assert_null(transaction_table_find(&fixture->table, STRING(ID)));
    writer_deinit(&key);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int test_transactions(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_transaction_goes_its_way),
        TEST(who_begins_fences_who_was_there),
        TEST(a_producer_goes_on_after_its_timeout),
        TEST(a_producer_aborts_its_own_transaction_by_asking_for_an_epoch),
        TEST(a_producer_goes_on_after_an_error),
        TEST(each_end_of_version_2_gives_the_next_epoch),
        TEST(an_end_that_keeps_the_epoch_has_markers_of_version_1),
        TEST(who_has_used_up_his_epochs_gets_another_id),
        TEST(an_abort_after_a_timeout_at_the_last_epoch_gives_a_new_id),
        TEST(a_new_producer_fences_one_at_the_last_epoch),
        TEST(a_timeout_at_the_last_epoch_of_version_1_leads_to_a_new_id),
        TEST(the_epoch_of_a_transaction_from_an_earlier_release_does_not_overflow),
        TEST(nobody_is_given_what_another_one_began_with),
        TEST(what_goes_on_for_too_long_is_due),
        TEST(a_successor_whose_clock_is_ahead_grants_the_whole_timeout),
        TEST(who_takes_over_goes_on_with_what_was_there),
        TEST(records_that_make_no_sense_are_passed_over),
    };

    return cmocka_run_group_tests_name("transactions", tests, NULL, NULL);
}
