/* The rules of a share-partition's window, one at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/server/share/window/share_pace.h"
#include "storage-node/server/share/window/window_store.h"

#define ALICE 1
#define BOB 2
#define LOCK_MS 30000
#define EPOCH_MS 1000000

struct fixture {
    struct share_config config;
    struct share_tally tally;
    struct share_window window;
    struct share_state stored;
    struct share_time time;
};

static int setup(void **state)
{
    struct fixture *f = memory_alloc_zero(1, sizeof(*f));

    f->config = (struct share_config){.delivery_count_limit = 5,
                                      .record_lock_duration_ms = LOCK_MS,
                                      .retry_backoff_max_ms = 900000,
                                      .renew_enable = true};
    f->stored = SHARE_STATE_NONE;
    f->time.wall_ms = EPOCH_MS;
    window_init(&f->window, &f->config, &f->tally, SIZE_MAX);
    window_start_at(&f->window, 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    window_deinit(&f->window);
    const bool clean = f->tally.runs == 0 && f->tally.records[SHARE_ACQUIRED] == 0;

    memory_free(f->stored.batches);
    memory_free(f);
    return clean ? 0 : -1;
}

static void pass(struct fixture *f, int64_t ms)
{
    f->time.now_ns += (uint64_t)ms * NS_PER_MS;
    f->time.wall_ms += ms;
    window_tick(&f->window, &f->time);
}

static bool next_of_any(struct fixture *f, struct share_range *next)
{
    return window_next(&f->window, SHARE_SUSPECT, &f->time, next) ||
           window_next(&f->window, SHARE_READY, &f->time, next);
}

static void expect_delivery(struct fixture *f, uint64_t owner, int64_t first, int64_t last, int deliveries)
{
    struct share_range next;

    assert_true(next_of_any(f, &next));
    assert_int_equal(next.first, first);
    assert_int_equal(next.last, last);
    assert_int_equal(next.deliveries, deliveries);
    window_acquire(&f->window, &next, owner, first == last, &f->time);
}

static void expect_nothing(struct fixture *f)
{
    struct share_range next;

    assert_false(next_of_any(f, &next));
}

static int16_t try_ack(struct fixture *f, uint64_t owner, int64_t first, int64_t last, int8_t type)
{
    const struct share_acknowledgement_batch batch = {
        .first_offset = first, .last_offset = last, .acknowledge_types_count = 1, .acknowledge_types = &type};

    return window_acknowledge(&f->window, &batch, 1, owner, true, &f->time);
}

static void ack(struct fixture *f, uint64_t owner, int64_t first, int64_t last, int8_t type)
{
    assert_int_equal(try_ack(f, owner, first, last, type), ERROR_NONE);
}

static void store(struct fixture *f)
{
    struct share_state change = SHARE_STATE_NONE;

    window_take_changes(&f->window, &change);
    assert_true(share_batches_valid(change.batches, change.batch_count));
    share_state_apply(&f->stored, &change);
    memory_free(change.batches);
}

static void fail_over(struct fixture *f, int64_t log_end)
{
    store(f);
    window_deinit(&f->window);
    window_init(&f->window, &f->config, &f->tally, SIZE_MAX);
    window_restore(&f->window, &f->stored, log_end, false, &f->time);
}

static void append(struct fixture *f, uint64_t key, int64_t due_ms, int64_t expire_ms)
{
    const struct share_records found = {f->window.end, f->window.end, key, {due_ms, expire_ms}};

    window_admit(&f->window, found.last, SHARE_UNREAD);
    window_inspect(&f->window, found.first, found.last, &found, 1, &f->time);
}

static void acknowledgements_apply_wholly_or_not_at_all(void **state)
{
    struct fixture *f = *state;
    int8_t types[] = {SHARE_ACK_ACCEPT, SHARE_ACK_RELEASE, SHARE_ACK_GAP, SHARE_ACK_REJECT};
    struct share_acknowledgement_batch batches[] = {{0, 3, 4, types}, {3, 3, 1, types}};

    window_admit(&f->window, 3, SHARE_READY);
    expect_delivery(f, ALICE, 0, 3, 1);
    assert_int_equal(try_ack(f, BOB, 0, 0, SHARE_ACK_ACCEPT), ERROR_INVALID_RECORD_STATE);
    assert_int_equal(try_ack(f, ALICE, 0, 4, SHARE_ACK_ACCEPT), ERROR_INVALID_RECORD_STATE);
    assert_int_equal(try_ack(f, ALICE, 0, INT64_MAX, SHARE_ACK_ACCEPT), ERROR_INVALID_REQUEST);
    assert_int_equal(try_ack(f, ALICE, INT64_MIN, 0, SHARE_ACK_ACCEPT), ERROR_INVALID_REQUEST);
    assert_int_equal(try_ack(f, ALICE, 2, 1, SHARE_ACK_ACCEPT), ERROR_INVALID_REQUEST);
    assert_int_equal(try_ack(f, ALICE, 0, 0, 5), ERROR_INVALID_REQUEST);
    assert_int_equal(window_acknowledge(&f->window, batches, 2, ALICE, true, &f->time), ERROR_INVALID_REQUEST);
    assert_int_equal(f->window.records[SHARE_ACQUIRED], 4);
    assert_int_equal(window_acknowledge(&f->window, batches, 1, ALICE, true, &f->time), ERROR_NONE);
    assert_int_equal(window_start(&f->window), 1);
    assert_int_equal(f->tally.discarded, 1);
    expect_delivery(f, BOB, 1, 1, 2);
    expect_nothing(f);
}

static void a_lock_lasts_until_it_expires_or_is_renewed(void **state)
{
    struct fixture *f = *state;

    window_admit(&f->window, 9, SHARE_READY);
    expect_delivery(f, ALICE, 0, 9, 1);
    pass(f, LOCK_MS - 1);
    expect_nothing(f);
    ack(f, ALICE, 5, 9, SHARE_ACK_RENEW);
    pass(f, 1);
    expect_delivery(f, BOB, 0, 4, 2);
    expect_nothing(f);
    assert_int_equal(try_ack(f, ALICE, 0, 4, SHARE_ACK_ACCEPT), ERROR_INVALID_RECORD_STATE);
    f->config.renew_enable = false;
    assert_int_equal(try_ack(f, ALICE, 5, 9, SHARE_ACK_RENEW), ERROR_INVALID_RECORD_STATE);
    ack(f, ALICE, 5, 9, SHARE_ACK_ACCEPT);
}

static void a_record_expires_only_when_the_clocks_agree(void **state)
{
    struct fixture *f = *state;

    append(f, 0, DELIVERY_AT_ONCE, f->time.wall_ms - 100);
    f->time.lead_ms = 500;
    expect_nothing(f);
    assert_int_equal(f->tally.expired, 0);
    pass(f, 400);
    expect_nothing(f);
    assert_int_equal(f->tally.expired, 1);
}

static void with_pacing_a_shared_lock_expires_twice_without_using_an_attempt(void **state)
{
    struct fixture *f = *state;

    f->config.pacing = true;
    f->config.delivery_count_limit = 2;
    window_admit(&f->window, 9, SHARE_READY);
    expect_delivery(f, ALICE, 0, 9, 1);
    pass(f, LOCK_MS);
    assert_in_range(window_fetch_limit(&f->window, 0), 2, 100);
    expect_delivery(f, BOB, 0, 9, 1);
    pass(f, LOCK_MS);
    assert_int_equal(window_fetch_limit(&f->window, 0), 1);
    for (int attempt = 1; attempt <= 2; attempt++) {
        expect_delivery(f, ALICE, 0, 0, attempt);
        pass(f, LOCK_MS);
    }
    assert_int_equal(f->window.dead_count, 1);
    expect_delivery(f, ALICE, 1, 1, 1);
}

static void with_pacing_a_record_that_crashes_its_workers_takes_no_other_with_it(void **state)
{
    struct fixture *f = *state;

    f->config.pacing = true;
    f->config.delivery_count_limit = 2;
    window_admit(&f->window, 9, SHARE_READY);
    for (int crash = 0; crash < 2; crash++) {
        expect_delivery(f, ALICE, 0, 9, 1);
        window_release_all(&f->window, ALICE, &f->time);
    }
    for (int attempt = 1; attempt <= 2; attempt++) {
        expect_delivery(f, ALICE, 0, 0, attempt);
        window_release_all(&f->window, ALICE, &f->time);
    }
    assert_int_equal(f->window.dead_count, 1);
    expect_delivery(f, BOB, 1, 1, 1);
}

static void with_pacing_a_late_accept_counts_beside_invalid_ones(void **state)
{
    struct fixture *f = *state;

    f->config.pacing = true;
    window_admit(&f->window, 3, SHARE_READY);
    expect_delivery(f, ALICE, 0, 3, 1);
    assert_int_equal(try_ack(f, BOB, 0, 3, SHARE_ACK_ACCEPT), ERROR_INVALID_RECORD_STATE);
    window_admit(&f->window, 4, SHARE_READY);
    pass(f, LOCK_MS);
    assert_int_equal(try_ack(f, ALICE, 0, 3, SHARE_ACK_REJECT), ERROR_INVALID_RECORD_STATE);
    assert_int_equal(window_unfinished(&f->window), 5);
    ack(f, ALICE, 1, 1, SHARE_ACK_ACCEPT);
    assert_int_equal(try_ack(f, ALICE, 0, 4, SHARE_ACK_ACCEPT), ERROR_INVALID_RECORD_STATE);
    expect_delivery(f, BOB, 4, 4, 1);
    assert_int_equal(window_unfinished(&f->window), 1);
}

static void a_late_accept_is_stored_and_leaves_the_new_owner_its_lock(void **state)
{
    struct fixture *f = *state;

    f->config.pacing = true;
    f->config.delivery_count_limit = 2;
    f->config.dead_letter_topic = STRING("dlq.jobs");
    for (int64_t offset = 0; offset < 3; offset++) {
        append(f, 1, DELIVERY_AT_ONCE, DELIVERY_NEVER);
    }
    for (int64_t offset = 0; offset < 2; offset++) {
        expect_delivery(f, ALICE, offset, offset, 1);
        pass(f, LOCK_MS);
        expect_delivery(f, BOB, offset, offset, 2);
        ack(f, ALICE, offset, offset, SHARE_ACK_ACCEPT);
        expect_nothing(f);
        if (offset == 0) {
            pass(f, LOCK_MS);
        }
    }
    assert_int_equal(f->window.records[SHARE_DYING], 0);
    fail_over(f, 3);
    assert_int_equal(window_start(&f->window), 2);
}

/* Hands out as many records as the pace allows, up to 500, and acknowledges them after `record_ms` each. */
static int64_t work_at_pace(struct fixture *f, struct share_pace *pace, int64_t record_ms)
{
    const int64_t allowed = pace_budget_ns(&f->config) / pace_record_ns(pace, &f->config);
    const int64_t count = allowed < 500 ? allowed : 500;

    pace_note_handout(pace, &f->config, f->time.now_ns);
    pass(f, count * record_ms);
    pace_note_done(pace, count, f->time.now_ns);
    pass(f, 10 * LOCK_MS); /* the time without records is no work */
    return count;
}

static void the_pace_starts_at_one_record_grows_in_steps_and_falls_at_once(void **state)
{
    static const int64_t STEPS[][2] = {{0, 1},      {0, 4},    {0, 16},   {0, 64},       {0, 256},
                                       {1000, 500}, {1000, 7}, {1000, 7}, {LOCK_MS, 7}, {0, 1}};
    struct share_pace pace = {0};

    for (size_t i = 0; i < ARRAY_COUNT(STEPS); i++) {
        assert_int_equal(work_at_pace(*state, &pace, STEPS[i][0]), STEPS[i][1]);
    }
}

static void one_stuck_record_costs_one_run_and_two_batches(void **state)
{
    struct fixture *f = *state;

    window_admit(&f->window, 0, SHARE_READY);
    expect_delivery(f, ALICE, 0, 0, 1);
    for (int64_t first = 1; first < 1000000; first += 500) {
        assert_true(window_room(&f->window) > 0);
        window_admit(&f->window, first + 499, SHARE_READY);
        expect_delivery(f, BOB, first, first + 499, 1);
        ack(f, BOB, first, first + 499, first % 1000 == 1 ? SHARE_ACK_ACCEPT : SHARE_ACK_REJECT);
        store(f);
    }
    assert_int_equal(f->window.run_count, 1);
    assert_in_range(f->stored.batch_count, 1, 2);
    assert_int_equal(f->stored.delivery_complete_count, 1000000);
    fail_over(f, INT32_MAX);
    expect_delivery(f, BOB, 0, 0, 1);
    expect_nothing(f);
}

static void suspect_records_come_in_smaller_ranges_and_last_alone(void **state)
{
    struct fixture *f = *state;

    f->config.dead_letter_topic = STRING("dlq.jobs");
    window_admit(&f->window, 7, SHARE_READY);
    for (int attempt = 1; attempt <= 3; attempt++) {
        expect_delivery(f, ALICE, 0, 7, attempt);
        window_release_all(&f->window, ALICE, &f->time);
    }
    expect_delivery(f, ALICE, 0, 3, 4);
    window_release_all(&f->window, ALICE, &f->time);
    expect_delivery(f, ALICE, 0, 0, 5);
    window_release_all(&f->window, ALICE, &f->time);
    fail_over(f, 8);
    assert_int_equal(f->window.records[SHARE_DYING], 1);
    expect_delivery(f, ALICE, 1, 1, 5);
    window_bury(&f->window, 0, 7, true, &f->time);
    assert_int_equal(f->window.dead_count, 1);
    assert_int_equal(window_start(&f->window), 1);
}

static void records_that_fail_beside_accepted_ones_are_not_suspect(void **state)
{
    struct fixture *f = *state;
    int8_t types[] = {SHARE_ACK_RELEASE, SHARE_ACK_ACCEPT};
    const struct share_acknowledgement_batch batches[] = {{0, 7, 1, &types[0]}, {8, 8, 1, &types[1]}};

    window_admit(&f->window, 8, SHARE_READY);
    expect_delivery(f, ALICE, 0, 8, 1);
    assert_int_equal(window_acknowledge(&f->window, batches, 2, ALICE, true, &f->time), ERROR_NONE);
    for (int attempt = 2; attempt <= 3; attempt++) {
        expect_delivery(f, ALICE, 0, 7, attempt);
        ack(f, ALICE, 0, 7, SHARE_ACK_RELEASE);
    }
    expect_delivery(f, ALICE, 0, 7, 4);
    window_release_all(&f->window, ALICE, &f->time);
    expect_delivery(f, BOB, 0, 0, 5);
}

static void a_pending_dead_letter_outlasts_its_record_and_a_failover(void **state)
{
    struct fixture *f = *state;

    f->config.dead_letter_topic = STRING("dlq.jobs");
    window_admit(&f->window, 2, SHARE_READY);
    expect_delivery(f, ALICE, 0, 2, 1);
    ack(f, ALICE, 0, 2, SHARE_ACK_REJECT);
    store(f);
    window_deinit(&f->window);
    window_init(&f->window, &f->config, &f->tally, SIZE_MAX);
    window_restore(&f->window, &f->stored, 3, true, &f->time);
    window_drop_below(&f->window, 1, &f->time);
    window_inspect(&f->window, 1, 1, NULL, 0, &f->time);
    window_skip(&f->window, 2, 2, &f->time);
    assert_int_equal(f->window.records[SHARE_DYING], 3);
}

static void offsets_without_records_end_without_a_dead_letter(void **state)
{
    struct fixture *f = *state;
    const struct share_records record = {1, 1, 0, {DELIVERY_AT_ONCE, DELIVERY_NEVER}};

    f->config.dead_letter_topic = STRING("dlq.jobs");
    f->config.delivery_count_limit = 2;
    window_admit(&f->window, 2, SHARE_READY);
    expect_delivery(f, ALICE, 0, 2, 1);
    window_finish_absent(&f->window, &(struct share_range){.first = 2, .last = 2, .deliveries = 1}, ALICE, &f->time);
    assert_int_equal(f->window.records[SHARE_ACQUIRED], 2);
    /* As an earlier release did, this lets the marker at offset 0 run out of attempts. */
    pass(f, LOCK_MS);
    expect_delivery(f, ALICE, 0, 1, 2);
    pass(f, LOCK_MS);
    store(f);
    window_deinit(&f->window);
    window_init(&f->window, &f->config, &f->tally, SIZE_MAX);
    window_restore(&f->window, &f->stored, 3, true, &f->time);
    window_inspect(&f->window, 0, 2, &record, 1, &f->time);
    assert_int_equal(window_start(&f->window), 1);
    assert_int_equal(window_unfinished(&f->window), 1);
    assert_int_equal(f->window.records[SHARE_DYING], 1);
    assert_int_equal(f->window.dead_count, 0);
}

static void back_off_doubles_up_to_its_maximum_and_survives_a_failover(void **state)
{
    struct fixture *f = *state;
    static const int64_t LEAST_MS[] = {1000, 2000, 3000};

    f->config.retry_backoff_ms = 1000;
    f->config.retry_backoff_max_ms = 3000;
    window_admit(&f->window, 0, SHARE_READY);
    for (int i = 0; i < 3; i++) {
        expect_delivery(f, ALICE, 0, 0, i + 1);
        ack(f, ALICE, 0, 0, SHARE_ACK_RELEASE);
        fail_over(f, 1);
        pass(f, LEAST_MS[i] - 1);
        expect_nothing(f);
        pass(f, i < 2 ? LEAST_MS[i] / 5 + 1 : 1);
    }
    expect_delivery(f, ALICE, 0, 0, 4);
    ack(f, ALICE, 0, 0, SHARE_ACK_RELEASE);
    f->time.wall_ms -= 500000; /* the next leader's clock is far behind */
    fail_over(f, 1);
    pass(f, 3000);
    expect_delivery(f, ALICE, 0, 0, 5);
}

static void a_key_has_one_record_out_and_blocks_no_other(void **state)
{
    struct fixture *f = *state;
    static const uint64_t KEYS[] = {7, 7, 9, 0, 7};
    int64_t waiting;

    f->config.retry_backoff_ms = 1000;
    for (size_t i = 0; i < ARRAY_COUNT(KEYS); i++) {
        append(f, KEYS[i], DELIVERY_AT_ONCE, DELIVERY_NEVER);
    }
    expect_delivery(f, ALICE, 0, 0, 1);
    ack(f, ALICE, 0, 0, SHARE_ACK_RELEASE);
    expect_delivery(f, ALICE, 2, 2, 1);
    expect_delivery(f, ALICE, 3, 3, 1);
    expect_nothing(f);
    assert_int_equal(window_longest_line(&f->window, &waiting), 0);
    assert_int_equal(waiting, 2);
    pass(f, 1200);
    expect_delivery(f, BOB, 0, 0, 2);
    ack(f, BOB, 0, 0, SHARE_ACK_ACCEPT);
    expect_delivery(f, BOB, 1, 1, 1);
    expect_nothing(f);
}

static void scheduled_records_with_one_due_time_count_singly(void **state)
{
    struct fixture *f = *state;
    const struct share_records found = {0, 6, 0, {EPOCH_MS + 5000, DELIVERY_NEVER}};

    window_schedule(&f->window, true, &f->time);
    window_admit(&f->window, found.last, SHARE_UNREAD);
    window_inspect(&f->window, found.first, found.last, &found, 1, &f->time);
    assert_int_equal(f->window.schedule.pending, 7);
}

static void scheduled_records_cost_nothing_until_they_are_due(void **state)
{
    struct fixture *f = *state;
    const struct due_key key = {EPOCH_MS + 5000, 40};
    const struct share_records found = {40, 40, 0, {key.due_ms, DELIVERY_NEVER}};

    window_schedule(&f->window, true, &f->time);
    for (int i = 0; i < 50000; i++) {
        append(f, 0, i == key.offset ? key.due_ms : EPOCH_MS + 9000 + i, DELIVERY_NEVER);
    }
    store(f);
    assert_int_equal(f->window.run_count, 0);
    assert_int_equal(f->stored.batch_count, 0);
    assert_int_equal(f->window.schedule.next_due_ms, key.due_ms);
    pass(f, 5000);
    window_begin_search(&f->window);
    window_revive(&f->window, &key, 1, (struct due_key){key.due_ms, INT64_MAX}, EPOCH_MS + 9000, 49999);
    fail_over(f, 50000);
    assert_int_equal(f->stored.start_offset, 40);
    assert_int_equal(f->window.end, 50000);
    window_inspect(&f->window, 40, 40, &found, 1, &f->time);
    expect_delivery(f, ALICE, 40, 40, 1);
    expect_nothing(f);
}

static void a_record_is_not_early_after_the_clock_went_back(void **state)
{
    struct fixture *f = *state;

    window_schedule(&f->window, true, &f->time);
    f->time.wall_ms -= 60000;
    append(f, 0, f->time.wall_ms + 2500, DELIVERY_NEVER);
    append(f, 0, DELIVERY_AT_ONCE, f->time.wall_ms);
    pass(f, 2499);
    expect_nothing(f);
    assert_int_equal(f->tally.expired, 1);
    pass(f, 1);
    expect_delivery(f, ALICE, 0, 0, 1);
}

static void the_window_follows_both_ends_of_the_log(void **state)
{
    struct fixture *f = *state;

    window_admit(&f->window, 9, SHARE_READY);
    window_acquire(&f->window, &(struct share_range){.first = 0, .last = 1}, ALICE, false, &f->time);
    window_drop_below(&f->window, 20, &f->time);
    assert_int_equal(f->tally.deleted, 18);
    expect_nothing(f);
    store(f);
    fail_over(f, 15); /* an unclean leader, whose log is shorter */
    assert_int_equal(f->window.end, 15);
    fail_over(f, 30);
    expect_delivery(f, BOB, 0, 1, 1);
    expect_delivery(f, BOB, 15, 19, 1);
}

static void a_full_window_admits_nothing_and_a_spent_budget_a_little(void **state)
{
    struct fixture *f = *state;

    f->window.tally_runs_max = 0;
    while (window_room(&f->window) > 0) {
        append(f, 7, DELIVERY_AT_ONCE, DELIVERY_NEVER);
    }
    assert_int_equal(f->window.run_count, SHARE_RUNS_GRANTED);
    f->window.tally_runs_max = SIZE_MAX;
    while (window_room(&f->window) > 0) {
        append(f, 7, DELIVERY_AT_ONCE, DELIVERY_NEVER);
    }
    assert_in_range(f->window.run_count, 9000, 10000);
    expect_delivery(f, ALICE, 0, 0, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(acknowledgements_apply_wholly_or_not_at_all),
        TEST(a_lock_lasts_until_it_expires_or_is_renewed),
        TEST(a_record_expires_only_when_the_clocks_agree),
        TEST(with_pacing_a_shared_lock_expires_twice_without_using_an_attempt),
        TEST(with_pacing_a_record_that_crashes_its_workers_takes_no_other_with_it),
        TEST(with_pacing_a_late_accept_counts_beside_invalid_ones),
        TEST(a_late_accept_is_stored_and_leaves_the_new_owner_its_lock),
        TEST(the_pace_starts_at_one_record_grows_in_steps_and_falls_at_once),
        TEST(one_stuck_record_costs_one_run_and_two_batches),
        TEST(suspect_records_come_in_smaller_ranges_and_last_alone),
        TEST(records_that_fail_beside_accepted_ones_are_not_suspect),
        TEST(a_pending_dead_letter_outlasts_its_record_and_a_failover),
        TEST(offsets_without_records_end_without_a_dead_letter),
        TEST(back_off_doubles_up_to_its_maximum_and_survives_a_failover),
        TEST(a_key_has_one_record_out_and_blocks_no_other),
        TEST(scheduled_records_with_one_due_time_count_singly),
        TEST(scheduled_records_cost_nothing_until_they_are_due),
        TEST(a_record_is_not_early_after_the_clock_went_back),
        TEST(the_window_follows_both_ends_of_the_log),
        TEST(a_full_window_admits_nothing_and_a_spent_budget_a_little),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
