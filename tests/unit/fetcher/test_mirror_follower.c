/* A follower of a topic whose mirror is reversed or promoted, against a scripted leader. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "common/base/memory.h"
#include "common/metadata/features.h"
#include "common/wire/error.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/log_state.h"

#define TRANSACTION_OFFSET 3
#define CUT_OFFSET 5

static void respond_with(struct buffer *records, int64_t high_watermark)
{
    tell(&(struct told){.high_watermark = high_watermark, .records = buffer_bytes(records)});
    while (take()) {
    }
    buffer_clear(records);
}

/* The reversal has left a transaction without its marker. Returns the fetch offset after the leader's next batch. */
static int64_t offset_after_reversal(int64_t compacted_end, bool active, bool granted)
{
    const struct space open = batch_make(&(struct batch_recipe){.records = 2, .producer_id = 7, .transactional = true});
    struct partition_role role = role_under(LEADER_ID, EPOCH);
    struct buffer records = {0};

    add_batch(&records, 0, EPOCH - 1, TRANSACTION_OFFSET);
    batch_assign(open, TRANSACTION_OFFSET, EPOCH - 1);
    buffer_append(&records, open.data, open.size);
    memory_free(open.data);
    respond_with(&records, CUT_OFFSET);
    role.mirror = (struct mirror_role){
        .active = active, .cut_epoch = EPOCH, .cut_offset = CUT_OFFSET, .cut_end = CUT_OFFSET + 1};
    partition_set_role(follower(), &role);
    follower()->log->compacted.state.compacted_end = compacted_end;
    respond_with(&records, CUT_OFFSET); /* a leader that has stopped sends nothing */
    assert_int_equal(partition_log_end_offset(follower()->log), CUT_OFFSET);
    add_batch(&records, CUT_OFFSET, EPOCH, 1);
    respond_with(&records, CUT_OFFSET);
    assert_int_equal(answer_loss(granted), compacted_end > TRANSACTION_OFFSET);
    while (take()) {
    }
    buffer_deinit(&records);
    return named()->fetch_offset;
}

static void a_log_that_has_compacted_the_transaction_is_copied_again(void **state)
{
    (void)state;
    assert_int_equal(offset_after_reversal(CUT_OFFSET, true, true), 0);
    assert_int_equal(leader.request->session_id, 0);
    assert_false(partition_lost_compacted_marker(follower()));
}

static void a_log_that_is_compacted_up_to_the_transaction_is_kept(void **state)
{
    (void)state;
    assert_int_equal(offset_after_reversal(TRANSACTION_OFFSET, true, true), CUT_OFFSET + 1);
}

static void a_log_that_the_controllers_need_is_kept(void **state)
{
    (void)state;
    assert_int_equal(offset_after_reversal(CUT_OFFSET, true, false), CUT_OFFSET);
}

static void a_log_is_copied_again_after_the_promotion(void **state)
{
    (void)state;
    assert_int_equal(offset_after_reversal(CUT_OFFSET, false, true), 0);
}

/* Copies the start of a transaction from a leader that has compacted it. Returns the follower's compacted end. */
static int64_t compacted_end_after_copy(int64_t compacted_end, int32_t cut_epoch)
{
    const struct space open = batch_make(&(struct batch_recipe){.records = 2, .producer_id = 7, .transactional = true});
    struct partition_role role = role_under(LEADER_ID, EPOCH);

    role.mirror = (struct mirror_role){.cut_epoch = cut_epoch, .cut_offset = CUT_OFFSET};
    partition_set_role(follower(), &role);
    batch_assign(open, 1, EPOCH - 1);
    for (int response = 0; response < 2 && partition_log_end_offset(follower()->log) == 0; response++) {
        tell(&(struct told){
            .high_watermark = 9, .compacted_end = compacted_end, .records = bytes_of(open.data, open.size)});
        world_sleep(&leader.fixture->world, 20 * NS_PER_MS);
        while (take()) {
        }
    }
    memory_free(open.data);
    assert_int_equal(partition_log_end_offset(follower()->log), TRANSACTION_OFFSET);
    assert_false(partition_lost_compacted_marker(follower()));
    return partition_log_compacted_end(follower()->log);
}

static void a_copy_inherits_the_leaders_compacted_end(void **state)
{
    (void)state;
    assert_int_equal(compacted_end_after_copy(CUT_OFFSET, 0), CUT_OFFSET);
}

static void a_copy_after_a_reversal_inherits_an_end_beyond_the_cut(void **state)
{
    (void)state;
    assert_int_equal(compacted_end_after_copy(CUT_OFFSET + 1, EPOCH), CUT_OFFSET + 1);
}

static void a_copy_after_a_reversal_does_not_seem_to_have_lost_a_marker(void **state)
{
    (void)state;
    assert_int_equal(compacted_end_after_copy(CUT_OFFSET, EPOCH), 0);
}

static void an_empty_log_that_has_missed_the_cut_restarts(void **state)
{
    struct partition_role role = role_under(LEADER_ID, EPOCH);

    (void)state;
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 8});
    while (take()) {
    }
    role.mirror = (struct mirror_role){.active = true, .cut_epoch = EPOCH, .cut_offset = CUT_OFFSET, .cut_end = 8};
    follower()->host->node_id = OWN_ID;
    partition_set_role(follower(), &role);
    tell(&(struct told){.high_watermark = 8, .log_start = CUT_OFFSET});
    assert_true(answer_loss(true));
    assert_int_equal(partition_log_end_offset(follower()->log), CUT_OFFSET);
}

static int tails_set_aside;

static void count_set_aside(void *context)
{
    (void)context;
    tails_set_aside++;
}

/* The leader of a reversed partition has emptied its log. Returns whether the follower sets its own records aside. */
static bool keeps_records_of_emptied_leader(bool compact, int64_t cut_offset)
{
    struct partition_role role = role_under(LEADER_ID, EPOCH);
    struct buffer records = {0};

    tails_set_aside = 0;
    leader.fixture->set.options.set_aside = count_set_aside;
    add_batch(&records, 0, EPOCH - 1, TRANSACTION_OFFSET);
    add_batch(&records, TRANSACTION_OFFSET, cut_offset < CUT_OFFSET ? EPOCH : EPOCH - 1, 2);
    respond_with(&records, CUT_OFFSET);
    buffer_deinit(&records);
    role.mirror = (struct mirror_role){
        .active = true, .cut_epoch = EPOCH, .cut_offset = cut_offset, .cut_end = cut_offset + 1};
    partition_set_role(follower(), &role);
    follower()->topic->log.compact = compact;
    for (int session = 0; session < 2; session++) { /* the one that has brought records discards none */
        tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 0});
        while (take()) {
        }
    }
    assert_int_equal(partition_log_end_offset(follower()->log), 0);
    return tails_set_aside > 0;
}

static void records_that_the_leader_copies_again_are_not_set_aside(void **state)
{
    (void)state;
    assert_false(keeps_records_of_emptied_leader(true, CUT_OFFSET));
}

static void records_that_were_committed_after_the_reversal_are_set_aside(void **state)
{
    (void)state;
    assert_true(keeps_records_of_emptied_leader(true, TRANSACTION_OFFSET));
}

static void records_of_a_topic_without_compaction_are_set_aside(void **state)
{
    (void)state;
    assert_true(keeps_records_of_emptied_leader(false, CUT_OFFSET));
}

static void take_over(void *context, struct partition *partition)
{
    (void)context;
    (void)partition;
    fail_msg("the follower must join the ISR first");
}

struct history {
    bool restarted;    /* the leader */
    bool in_sync;      /* the follower */
    bool eligible;     /* likewise */
    int32_t cut_epoch; /* of an earlier reversal, or 0 */
    int64_t cut;
    int64_t cut_end;
    int64_t leader_start;
    int64_t compacted; /* the follower's compacted end */
};

/* The follower has five copied records, and the leader three. Returns the follower's log end offset afterwards. */
static int64_t end_after_promotion(struct history history)
{
    struct partition_role role = role_under(OTHER_ID, EPOCH + 1);
    struct buffer records = {0};

    leader.fixture->set.options.take_over = take_over;
    add_batch(&records, 0, EPOCH, 3);
    add_batch(&records, 3, EPOCH, 2);
    respond_with(&records, CUT_OFFSET);
    buffer_deinit(&records);
    follow_under(OTHER_ID, EPOCH + 1);
    role.mirror.first_own_epoch = EPOCH + 1;
    role.mirror.cut_epoch = history.cut_epoch;
    role.mirror.cut_offset = history.cut;
    role.mirror.cut_end = history.cut_end;
    role.isr = (const int32_t[]){OTHER_ID, follower()->host->node_id};
    role.isr_count = history.in_sync ? 2 : 1;
    role.has_eligible = history.eligible;
    follower()->log->compacted.state.compacted_end = history.compacted;
    partition_set_role(follower(), &role);
    greet();
    tell(&(struct told){.log_start = history.leader_start,
                        .diverging_epoch = EPOCH,
                        .diverging_end = 3,
                        .offers_takeover = true,
                        .restarted = history.restarted});
    assert_int_equal(answer_loss(!history.in_sync && !history.eligible), history.compacted > 0);
    return partition_log_end_offset(follower()->log);
}

static void copied_records_that_a_restarted_leader_lacks_are_kept(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = true}), 5);
}

static void copied_records_beyond_the_promotion_are_truncated(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = false}), 3);
}

static void records_that_a_reversal_has_discarded_are_truncated(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = true, .cut_epoch = EPOCH + 1, .cut = 3}), 3);
}

static void a_log_that_discarded_records_have_compacted_is_copied_again(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.cut_epoch = EPOCH + 1, .cut = 3, .compacted = 5}), 0);
}

static void records_that_were_copied_after_a_reversal_are_kept(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = true, .cut_epoch = EPOCH, .cut = 3}), 5);
}

static void records_that_a_failover_has_saved_from_the_cut_are_kept(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = true, .cut_epoch = EPOCH + 1, .cut = 0}), 5);
}

static void discarded_records_are_truncated_for_an_empty_leader(void **state)
{
    const struct history history = {.restarted = true, .cut_epoch = EPOCH + 1, .cut = 1, .leader_start = 3};

    (void)state;
    assert_int_equal(end_after_promotion(history), 3);
}

static void discarded_records_are_truncated_without_a_cut_epoch(void **state)
{
    (void)state;
    assert_int_equal(end_after_promotion((struct history){.restarted = true, .cut = 3, .cut_end = 5}), 3);
}

static void an_in_sync_log_awaits_consent(void **state)
{
    const struct history history = {.in_sync = true, .cut_epoch = EPOCH + 1, .cut = 3, .compacted = 5};

    (void)state;
    assert_int_equal(end_after_promotion(history), 5);
}

static void an_eligible_log_awaits_consent(void **state)
{
    const struct history history = {.eligible = true, .cut_epoch = EPOCH + 1, .cut = 3, .compacted = 5};

    (void)state;
    assert_int_equal(end_after_promotion(history), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_copy_inherits_the_leaders_compacted_end, setup_follower, teardown_follower),
        cmocka_unit_test_setup_teardown(a_copy_after_a_reversal_inherits_an_end_beyond_the_cut, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_copy_after_a_reversal_does_not_seem_to_have_lost_a_marker, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(an_empty_log_that_has_missed_the_cut_restarts, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_log_that_has_compacted_the_transaction_is_copied_again, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_log_that_is_compacted_up_to_the_transaction_is_kept, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(copied_records_that_a_restarted_leader_lacks_are_kept, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(copied_records_beyond_the_promotion_are_truncated, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_that_a_reversal_has_discarded_are_truncated, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_log_that_discarded_records_have_compacted_is_copied_again, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_that_were_copied_after_a_reversal_are_kept, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_that_a_failover_has_saved_from_the_cut_are_kept, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_log_that_the_controllers_need_is_kept, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_log_is_copied_again_after_the_promotion, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(discarded_records_are_truncated_for_an_empty_leader, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(discarded_records_are_truncated_without_a_cut_epoch, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_that_the_leader_copies_again_are_not_set_aside, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_that_were_committed_after_the_reversal_are_set_aside, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(records_of_a_topic_without_compaction_are_set_aside, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(an_in_sync_log_awaits_consent, setup_follower, teardown_follower),
        cmocka_unit_test_setup_teardown(an_eligible_log_awaits_consent, setup_follower, teardown_follower),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
