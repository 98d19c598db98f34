/* The commit rule alone: what positions of followers and the ISR make of the high watermark, and whom the leader wants
 * in sync. Node 1 leads, 2 and 3 follow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "storage-node/replica/followers.h"

#define LAG 1000
#define MIN_ISR 2
#define MS UINT64_C(1000000)

static const int32_t REPLICAS[] = {1, 2, 3};

struct state {
    struct followers *followers;
    int32_t isr[3];
    struct partition_role role;
    struct isr_member wish[3];
    size_t wished;
};

/* The controller says who is in sync now. */
static void take_role(struct state *state, int32_t partition_epoch, int16_t isr_count, const int32_t *isr,
                      int64_t leader_end, uint64_t now)
{
    memcpy(state->isr, isr, (size_t)isr_count * sizeof(*isr));
    state->role.leader = true;
    state->role.leader_id = 1;
    state->role.partition_epoch = partition_epoch;
    state->role.replica_count = ARRAY_COUNT(REPLICAS);
    state->role.replicas = REPLICAS;
    state->role.isr_count = isr_count;
    state->role.isr = state->isr;
    state->followers = followers_take_role(state->followers, &state->role, 1, 0, leader_end, now);
}

static int setup(void **state)
{
    static struct state fresh;

    fresh = (struct state){0};
    take_role(&fresh, 1, 3, REPLICAS, 0, 0);
    *state = &fresh;
    return 0;
}

static int teardown(void **state)
{
    followers_free(((struct state *)*state)->followers);
    return 0;
}

static void hear_as(struct state *state, int32_t id, int64_t durable_end, const struct leader_state *leader)
{
    const struct follower_state follower = {
        .id = id, .broker_epoch = 100 + id, .durable_end = durable_end, .source = state};

    assert_true(followers_update(state->followers, &follower, leader));
}

static void hear(struct state *state, int32_t id, int64_t durable_end, int64_t leader_end, uint64_t now)
{
    const struct leader_state leader = {.end = leader_end, .durable_end = leader_end, .now_ns = now};

    hear_as(state, id, durable_end, &leader);
}

static int64_t committed(const struct state *state, int64_t leader_kept, int64_t high_watermark, int32_t min_isr)
{
    const struct leader_state leader = {.end = leader_kept,
                                        .durable_end = leader_kept,
                                        .high_watermark = high_watermark,
                                        .min_isr = min_isr,
                                        .now_ns = LAG};

    return followers_committed(state->followers, &leader);
}

static bool wishes(struct state *state, int64_t leader_end, int64_t high_watermark, uint64_t now)
{
    const struct leader_state leader = {.end = leader_end,
                                        .durable_end = leader_end,
                                        .high_watermark = high_watermark,
                                        .min_isr = MIN_ISR,
                                        .lag_max_ns = LAG,
                                        .now_ns = now};

    return followers_propose_isr(state->followers, &leader, state->wish, &state->wished);
}

static void test_commits_what_all_in_sync_have_kept(void **given)
{
    struct state *state = *given;

    assert_int_equal(committed(state, 10, 0, MIN_ISR), 0); /* nobody was heard */
    hear(state, 2, 10, 10, 1);
    assert_int_equal(committed(state, 10, 0, MIN_ISR), 0);
    hear(state, 3, 7, 10, 1);
    assert_int_equal(committed(state, 10, 0, MIN_ISR), 7);
    hear(state, 3, 10, 10, 2);
    /* The leader's own disk is the slowest. */
    assert_int_equal(committed(state, 8, 7, MIN_ISR), 8);
    assert_false(
        followers_update(state->followers, &(struct follower_state){.id = 4}, &(struct leader_state){.end = 10}));
}

static void test_position_of_an_earlier_process_is_ignored(void **given)
{
    struct state *state = *given;
    const struct follower_state earlier = {.id = 3, .broker_epoch = 50, .durable_end = 10, .source = given};

    hear(state, 2, 10, 10, 1);
    hear(state, 3, 7, 10, 1);
    assert_true(followers_update(state->followers, &earlier, &(struct leader_state){.end = 10}));
    assert_int_equal(committed(state, 10, 0, MIN_ISR), 7);
}

static void test_high_watermark_never_goes_back(void **given)
{
    struct state *state = *given;

    hear(state, 2, 10, 10, 1);
    hear(state, 3, 10, 10, 1);
    hear(state, 3, 4, 10, 2);
    assert_int_equal(committed(state, 10, 10, MIN_ISR), 10);
}

static void test_stands_still_below_min_isr(void **given)
{
    struct state *state = *given;
    const int32_t alone[] = {1};

    take_role(state, 2, 1, alone, 5, 1);
    assert_true(followers_under_min(state->followers, MIN_ISR));
    assert_int_equal(committed(state, 9, 5, MIN_ISR), 5);
    assert_false(followers_under_min(state->followers, 1));
    assert_int_equal(committed(state, 9, 5, 1), 9);
    /* A topic with one replica gets two more. */
    state->role.adding_count = 2;
    take_role(state, 3, 1, alone, 5, 1);
    assert_false(followers_under_min(state->followers, MIN_ISR));
    state->role.adding_count = 0;
    /* More than there are replicas means all of them. */
    take_role(state, 4, 3, REPLICAS, 9, 1);
    assert_false(followers_under_min(state->followers, 5));
}

/* The controllers have completed a reassignment, which raised the minimum to 3, and then shrunk the ISR. The leader has
 * the AlterPartition response, but not yet the metadata that ends the reassignment. */
static void test_an_eligible_replica_stops_commits_despite_a_stale_reassignment(void **given)
{
    struct state *state = *given;

    state->role.adding_count = 1;
    take_role(state, 2, 2, REPLICAS, 0, 0);
    assert_false(followers_under_min(state->followers, 3));
    state->role.has_eligible = true;
    state->followers->accepted_epoch = 3;
    take_role(state, 3, 2, REPLICAS, 0, 0);
    assert_true(followers_under_min(state->followers, 3));
}

static void test_who_lags_leaves(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};

    hear(state, 2, 10, 10, 0);
    hear(state, 3, 5, 10, 0);
    assert_false(wishes(state, 10, 5, LAG));
    hear(state, 2, 10, 10, LAG);
    assert_true(wishes(state, 10, 5, LAG + 1));
    assert_int_equal(state->wished, 1);
    assert_int_equal(state->wish[0].id, 2);
    assert_int_equal(state->wish[0].broker_epoch, 102);
    /* Not twice, and it counts until the controller has agreed. */
    assert_false(wishes(state, 10, 5, 3 * LAG));
    assert_int_equal(committed(state, 10, 5, MIN_ISR), 5);
    take_role(state, 2, 2, both, 10, LAG + 2);
    assert_int_equal(committed(state, 10, 5, MIN_ISR), 10);
}

/* An idle partition whose followers have all says nothing for hours, and then there is a record. */
static void test_silence_is_no_lag(void **given)
{
    struct state *state = *given;

    hear(state, 2, 10, 10, 0);
    hear(state, 3, 10, 10, 0);
    assert_false(wishes(state, 10, 10, 100 * LAG));
    assert_false(wishes(state, 11, 10, 200 * LAG));
    hear(state, 2, 11, 11, 200 * LAG + 1);
    assert_false(wishes(state, 11, 10, 201 * LAG));
    assert_true(wishes(state, 11, 10, 201 * LAG + 1));
    assert_int_equal(state->wished, 1);
}

/* One that is always behind, but comes to where the log ended a moment ago, is in sync. */
static void test_steady_distance_is_no_lag(void **given)
{
    struct state *state = *given;

    for (uint64_t now = 0; now < 20 * LAG; now += LAG / 2) {
        const int64_t end = (int64_t)now + 1000;

        hear(state, 2, end, end, now);
        hear(state, 3, end - 400, end, now);
        assert_false(wishes(state, end, end - 400, now));
    }
}

static void test_joins_with_all_that_is_committed(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};

    take_role(state, 2, 2, both, 20, 0);
    state->followers->epoch_start = 15;
    hear(state, 2, 20, 20, 1);
    hear(state, 3, 12, 20, 1);
    assert_false(wishes(state, 20, 12, 1)); /* it may lack what leaders before us have committed */
    hear(state, 3, 16, 20, 2);
    assert_false(wishes(state, 20, 18, 2));
    hear(state, 3, 18, 20, 3);
    assert_true(wishes(state, 20, 18, 3));
    assert_int_equal(state->wished, 2);
    /* From now on it may be elected: it counts before we know that it is in. */
    assert_int_equal(committed(state, 20, 18, MIN_ISR), 18);
    followers_proposal_failed(state->followers, ISR_REFUSED, 10);
    assert_int_equal(committed(state, 20, 18, MIN_ISR), 20);
    assert_false(wishes(state, 20, 18, 9));
    assert_true(wishes(state, 20, 18, 10));
}

/* 3 comes to where the log was a moment ago, again and again, when 2 has already kept what came since. */
static void test_high_watermark_waits_a_moment_for_who_is_near(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};
    struct leader_state leader = {
        .end = 120, .durable_end = 120, .high_watermark = 110, .min_isr = MIN_ISR, .now_ns = 1000};

    state->role.leader_epoch++;
    take_role(state, 2, 2, both, 100, 0);
    hear_as(state, 2, 120, &leader);
    hear_as(state, 3, 90, &leader);
    assert_int_equal(followers_committed(state->followers, &leader), 120); /* it is far behind */
    hear_as(state, 3, 105, &leader);
    assert_false(wishes(state, 120, 110, 1000));
    assert_int_equal(followers_committed(state->followers, &leader), 110);
    leader.now_ns += 24000000;
    assert_int_equal(followers_committed(state->followers, &leader), 110);
    /* It has not come. */
    leader.now_ns += 1000001;
    assert_int_equal(followers_committed(state->followers, &leader), 120);
    leader.high_watermark = 125;
    leader.durable_end = 130;
    hear_as(state, 2, 130, &leader);
    hear_as(state, 3, 119, &leader);
    assert_int_equal(followers_committed(state->followers, &leader), 130); /* not again before its next mark */
    hear_as(state, 3, 125, &leader);
    assert_true(wishes(state, 130, 125, leader.now_ns));
}

static void test_unknown_outcome_counts_until_it_is_known(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};

    take_role(state, 2, 2, both, 20, 0);
    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_true(wishes(state, 20, 20, 1));
    followers_proposal_failed(state->followers, ISR_UNKNOWN, 5);
    hear(state, 2, 30, 30, 2);
    hear(state, 3, 10, 30, 2); /* it has started anew without its disk */
    assert_int_equal(committed(state, 30, 20, MIN_ISR), 20);
    /* Asks although it wants no change. */
    assert_true(wishes(state, 30, 20, 5));
    assert_int_equal(state->wished, 1);
    followers_proposal_failed(state->followers, ISR_REFUSED, 6);
    assert_int_equal(committed(state, 30, 20, MIN_ISR), 20);
    assert_true(wishes(state, 30, 20, 6));
}

/* The controllers refuse a whole ISR for one who may not be in it. */
static void test_who_is_refused_keeps_nobody_else_out(void **given)
{
    struct state *state = *given;
    const int32_t alone[] = {1};
    int32_t first;

    take_role(state, 2, 1, alone, 20, 0);
    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_true(wishes(state, 20, 20, 1));
    assert_int_equal(state->wished, 2);
    followers_proposal_failed(state->followers, ISR_REFUSED, 2);
    assert_true(wishes(state, 20, 20, 2));
    assert_int_equal(state->wished, 1);
    first = state->wish[0].id;
    followers_proposal_failed(state->followers, ISR_REFUSED, 3);
    assert_true(wishes(state, 20, 20, 3));
    assert_int_equal(state->wished, 1);
    assert_int_equal(state->wish[0].id, 5 - first);
}

static void test_repeated_proposals_keep_no_follower_out(void **given)
{
    struct state *state = *given;
    const int32_t alone[] = {1};

    for (int32_t i = 0; i < 2; i++) {
        take_role(state, 2 + i, 1, alone, 20, 0);
        hear(state, 2, 20, 20, 1);
        state->followers->repeat = true;
        assert_true(wishes(state, 20, 20, 1));
        assert_int_equal(state->wished, i);
    }
}

/* A disk of node 3 has failed: the controller has taken it out, and it has forgotten the partition. */
static void test_nobody_asks_for_who_follows_no_more(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};
    int other = 0;

    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_false(followers_disconnected(state->followers, 3, &other, 1)); /* that was an earlier session */
    take_role(state, 2, 2, both, 20, 2);
    assert_true(wishes(state, 20, 20, 2));
    followers_proposal_failed(state->followers, ISR_REFUSED, 3);
    assert_true(followers_disconnected(state->followers, 3, state, 3));
    assert_false(wishes(state, 20, 20, 4));
    assert_false(followers_need_check(state->followers, 20));
    hear(state, 3, 20, 20, 5);
    assert_true(wishes(state, 20, 20, 5));
}

/* Whom the leader does without if its log ends at `leader_end`; 0: nobody. */
static int32_t followers_find_lost(struct state *state, int64_t leader_end, uint64_t now)
{
    const struct leader_state leader = {
        .end = leader_end, .high_watermark = 20, .min_isr = MIN_ISR, .lag_max_ns = 1000 * MS, .now_ns = now};

    if (!followers_propose_isr(state->followers, &leader, state->wish, &state->wished)) {
        return 0;
    }
    assert_int_equal(state->wished, 1);
    return state->wish[0].id == 2 ? 3 : 2;
}

static void test_who_is_gone_is_not_waited_for_if_enough_are_left(void **given)
{
    struct state *state = *given;
    const uint64_t late = 100 + FOLLOWER_GONE_NS;

    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_false(followers_any_gone(state->followers));
    assert_true(followers_disconnected(state->followers, 3, state, 100));
    assert_true(followers_any_gone(state->followers));
    assert_int_equal(followers_find_lost(state, 20, late), 0); /* nothing waits for it */
    assert_int_equal(followers_find_lost(state, 21, late - 1), 0);
    assert_int_equal(followers_find_lost(state, 21, late), 3);
    followers_proposal_failed(state->followers, ISR_REFUSED, 0);
    /* Two are needed: removing one of two that are gone would not help. */
    assert_true(followers_disconnected(state->followers, 2, state, 100));
    assert_int_equal(followers_find_lost(state, 21, late), 0);
    hear(state, 2, 21, 21, late);
    hear(state, 3, 21, 21, late);
    assert_false(followers_any_gone(state->followers));
}

/* `context` is a mask of node ids. */
static enum node_silence is_in_mask(void *context, int32_t id)
{
    return (*(const unsigned *)context >> id & 1) != 0 ? NODE_SILENT : NODE_RESPONDS;
}

static uint32_t poll_silent(struct state *state, int64_t leader_end, unsigned mask)
{
    return followers_poll(state->followers, leader_end, is_in_mask, &mask);
}

static void test_a_silent_follower_leaves_once_it_holds_up_records(void **given)
{
    struct state *state = *given;

    hear(state, 2, 21, 21, 1);
    hear(state, 3, 20, 20, 1);
    assert_false(followers_any_behind(state->followers, 20));
    assert_int_equal(poll_silent(state, 20, 1U << 3), 0);
    assert_true(followers_any_behind(state->followers, 21));
    assert_int_equal(poll_silent(state, 21, 1U << 3), 0); /* not overdue yet */
    assert_int_equal(poll_silent(state, 21, 0), 0);       /* overdue, but its node responds */
    assert_int_equal(followers_find_lost(state, 21, 2), 0);
    assert_int_equal(poll_silent(state, 21, 1U << 3), 1);
    assert_int_equal(followers_find_lost(state, 21, 2), 3);
    /* It has everything below the high watermark, and still stays out until it makes progress. */
    take_role(state, 2, 2, REPLICAS, 21, 3);
    assert_false(wishes(state, 21, 20, 4));
    hear(state, 3, 20, 21, 5);
    assert_false(wishes(state, 21, 20, 5));
    hear(state, 3, 21, 21, 5);
    assert_true(wishes(state, 21, 20, 5));
}

static void test_silent_followers_stay_if_the_minimum_needs_one_of_them(void **given)
{
    struct state *state = *given;

    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_int_equal(poll_silent(state, 21, ~0U), 0);
    assert_int_equal(poll_silent(state, 21, ~0U), 2);
    assert_int_equal(followers_find_lost(state, 21, 2), 0);
    hear(state, 3, 20, 21, 3);
    assert_int_equal(followers_find_lost(state, 21, 3), 2);
}

static void test_the_same_role_again_forgets_no_wish(void **given)
{
    struct state *state = *given;
    const int32_t both[] = {1, 2};

    take_role(state, 2, 2, both, 20, 0);
    hear(state, 2, 20, 20, 1);
    hear(state, 3, 20, 20, 1);
    assert_true(wishes(state, 20, 20, 1));
    take_role(state, 2, 2, both, 20, 2);
    hear(state, 2, 30, 30, 2);
    assert_int_equal(committed(state, 30, 20, MIN_ISR), 20);
    assert_false(wishes(state, 30, 20, 3));
}

static void test_new_epoch_knows_nobody(void **given)
{
    struct state *state = *given;

    hear(state, 2, 10, 10, 1);
    hear(state, 3, 10, 10, 1);
    state->role.leader_epoch++;
    take_role(state, 2, 3, REPLICAS, 12, 2);
    assert_int_equal(committed(state, 12, 4, MIN_ISR), 4);
    assert_true(followers_need_check(state->followers, 12));
}

/* With a context, all nodes are fenced. */
static bool is_fenced(const void *context, int32_t id UNUSED)
{
    return context != NULL;
}

/* Retention deletes at one a moment before the other. */
static void test_low_watermark_is_where_the_last_one_begins(void **context)
{
    static const int32_t both[] = {1, 2};
    struct state *state = *context;
    const struct leader_state leader = {.end = 300, .durable_end = 300, .now_ns = 1};

    for (int32_t id = 2; id <= 3; id++) {
        const struct follower_state follower = {
            .id = id, .broker_epoch = 100 + id, .durable_end = 300, .log_start = id == 2 ? 179 : 100, .source = state};

        assert_true(followers_update(state->followers, &follower, &leader));
    }
    assert_int_equal(followers_low_watermark(state->followers, 200, is_fenced, NULL), 100);
    take_role(state, 2, 2, both, 300, 2);
    assert_int_equal(followers_low_watermark(state->followers, 200, is_fenced, NULL), 100); /* it may join soon */
    assert_int_equal(followers_low_watermark(state->followers, 200, is_fenced, state), 179);
    assert_true(followers_disconnected(state->followers, 3, state, 3));
    assert_int_equal(followers_low_watermark(state->followers, 200, is_fenced, NULL), 179);
    assert_int_equal(followers_low_watermark(state->followers, 150, is_fenced, NULL), 150);
}

/* The proposal may complete a reassignment and make the follower the leader, which then stops fetching. */
static void test_low_watermark_counts_a_proposed_follower(void **context)
{
    static const int32_t both[] = {1, 2};
    struct state *state = *context;
    const struct leader_state leader = {.end = 20, .durable_end = 20, .now_ns = 1};

    take_role(state, 2, 2, both, 20, 1);
    for (int32_t id = 2; id <= 3; id++) {
        const struct follower_state follower = {
            .id = id, .broker_epoch = 100 + id, .durable_end = 20, .log_start = id == 2 ? 15 : 0, .source = state};

        assert_true(followers_update(state->followers, &follower, &leader));
    }
    assert_true(wishes(state, 20, 20, 1));
    assert_true(followers_disconnected(state->followers, 3, state, 2));
    assert_int_equal(followers_low_watermark(state->followers, 15, is_fenced, NULL), 0);
}

/* A leader that appends and commits one record each millisecond. */
static struct leader_state steady_leader(int64_t ms)
{
    return (struct leader_state){
        .end = ms, .high_watermark = ms, .min_isr = 1, .lag_max_ns = 30000 * MS, .now_ns = (uint64_t)ms * MS};
}

/* Node 3 fetches from that leader. Returns the milliseconds for which the high watermark then waits for it. */
static uint64_t fetch_at(struct state *state, int64_t ms, int64_t fetch_offset, int64_t durable_end)
{
    const struct leader_state leader = steady_leader(ms);
    const struct follower_state follower = {
        .id = 3, .fetch_offset = fetch_offset, .durable_end = durable_end, .reconnect_ns = MS, .source = state};

    assert_true(followers_update(state->followers, &follower, &leader));
    if (followers_deadline(state->followers, leader.now_ns) == UINT64_MAX) {
        return 0;
    }
    return (followers_deadline(state->followers, leader.now_ns) - leader.now_ns) / MS;
}

/* Node 3 is back after ten seconds, and its mark is offset 10000. */
static struct state *return_after_outage(void **given)
{
    take_role(*given, 2, 1, REPLICAS, 0, 0);
    assert_int_equal(fetch_at(*given, 10000, 0, 0), 25);
    return *given;
}

static void test_a_distant_follower_is_awaited_for_two_laps(void **given)
{
    struct state *state = return_after_outage(given);

    assert_int_equal(fetch_at(state, 10200, 10000, 10000), 425);
    assert_int_equal(fetch_at(state, 30000, 10200, 10200), 425);
    assert_int_equal(fetch_at(state, 40000, 30000, 30000), 15025);
    assert_true(followers_disconnected(state->followers, 3, state, 40001 * MS));
    assert_false(followers_is_joining(state->followers, 3, 40001 * MS));
}

static void test_a_follower_with_a_backlog_is_not_awaited(void **given)
{
    struct state *state = return_after_outage(given);

    for (int64_t i = 1; i <= 5; i++) {
        assert_int_equal(fetch_at(state, 10000 + 100 * i, 2000 * i, 2000 * i), 0);
    }
    assert_int_equal(fetch_at(state, 10600, 10500, 10500), 25);
    assert_false(followers_is_joining(state->followers, 3, 10600 * MS));
    assert_int_equal(fetch_at(state, 10700, 10600, 10600), 225);
    assert_true(followers_is_joining(state->followers, 3, 10700 * MS));
}

static void test_a_follower_that_cannot_arrive_in_time_is_not_awaited(void **given)
{
    struct state *state = return_after_outage(given);

    (void)fetch_at(state, 26000, 10000, 10000);
    assert_int_equal(fetch_at(state, 42000, 26000, 26000), 25);
    assert_int_equal(fetch_at(state, 42100, 42000, 42000), 225);
}

static void test_a_fenced_follower_is_not_awaited(void **given)
{
    struct state *state = return_after_outage(given);
    const struct leader_state leader = steady_leader(10200);
    const struct follower_state fenced = {
        .id = 3, .fetch_offset = 10000, .durable_end = 10000, .ineligible = true, .source = state};

    assert_true(followers_update(state->followers, &fenced, &leader));
    assert_int_equal(followers_deadline(state->followers, leader.now_ns), UINT64_MAX);
}

static void test_a_new_backlog_ends_the_wait(void **given)
{
    struct state *state = return_after_outage(given);

    assert_int_equal(fetch_at(state, 15000, 10000, 10000), 10025);
    for (int64_t i = 1; i <= 4; i++) {
        assert_true(followers_is_joining(state->followers, 3, 15004 * MS));
        (void)fetch_at(state, 15000 + i, 10000 + i, 10000 + i);
    }
    assert_false(followers_is_joining(state->followers, 3, 15004 * MS));
    assert_int_equal(followers_deadline(state->followers, 15004 * MS), 15025 * MS);
}

static void test_fetches_during_a_slow_sync_are_no_backlog(void **given)
{
    struct state *state = return_after_outage(given);

    for (int64_t ms = 10030; ms < 10060; ms++) {
        assert_int_equal(fetch_at(state, ms, ms - 1, 0), 0);
    }
    assert_int_equal(fetch_at(state, 10060, 10059, 10000), 145);
}

static void test_a_damaged_follower_neither_joins_nor_is_awaited(void **given)
{
    struct state *state = *given;
    const struct follower_state damaged = {.id = 3, .unable = true, .source = state};
    const struct leader_state leader = steady_leader(5);

    take_role(state, 2, 1, REPLICAS, 0, 0);
    assert_true(followers_update(state->followers, &damaged, &leader));
    assert_int_equal(followers_deadline(state->followers, leader.now_ns), UINT64_MAX);
    assert_false(wishes(state, 5, 0, leader.now_ns));
}

/* Below the minimum the high watermark stands still, so the follower keeps satisfying F3. */
static void test_a_lagging_follower_returns_only_with_progress(void **given)
{
    struct state *state = *given;

    hear(state, 2, 5, 10, 0);
    assert_true(wishes(state, 10, 5, LAG + 1));
    take_role(state, 2, 1, REPLICAS, 10, LAG + 2);
    hear(state, 2, 5, 10, LAG + 3);
    assert_false(wishes(state, 10, 5, LAG + 3));
    hear(state, 2, 10, 10, LAG + 4);
    assert_true(wishes(state, 10, 5, LAG + 4));
}

static void test_a_removed_follower_returns_to_take_over(void **given)
{
    struct state *state = *given;
    const struct follower_state longer = {
        .id = 2, .broker_epoch = 102, .durable_end = 5, .takes_over = true, .source = state};

    hear(state, 2, 5, 10, 0);
    take_role(state, 2, 1, REPLICAS, 10, 1);
    assert_false(wishes(state, 10, 5, 2));
    assert_true(followers_update(state->followers, &longer, &(struct leader_state){.end = 10, .now_ns = 3}));
    assert_true(wishes(state, 10, 5, 3));
}

static void test_an_old_mark_does_not_remove_a_new_member(void **given)
{
    struct state *state = *given;

    state->role.leader_epoch++;
    take_role(state, 2, 1, REPLICAS, 10, 0);
    hear(state, 2, 5, 10, 5 * LAG);
    assert_true(wishes(state, 10, 5, 5 * LAG));
    take_role(state, 3, 2, REPLICAS, 10, 5 * LAG);
    assert_false(wishes(state, 10, 5, 6 * LAG));
    assert_true(wishes(state, 10, 5, 6 * LAG + 1));
}

static void test_records_that_the_leader_failed_to_write_are_no_lag(void **given)
{
    hear(*given, 2, 5, 10, 0);
    hear(*given, 3, 5, 10, 0);
    assert_false(wishes(*given, 5, 5, 2 * LAG));
}

static void test_a_follower_has_time_to_reconnect(void **given)
{
    struct state *state = *given;
    const struct follower_state distant = {.id = 3, .durable_end = 20, .reconnect_ns = 300 * MS, .source = state};

    hear(state, 2, 21, 21, 1);
    assert_true(followers_update(state->followers, &distant, &(struct leader_state){.end = 21}));
    assert_true(followers_disconnected(state->followers, 3, state, MS));
    assert_int_equal(followers_deadline(state->followers, MS), 301 * MS);
    assert_int_equal(followers_find_lost(state, 21, 300 * MS), 0);
    assert_int_equal(followers_find_lost(state, 21, 301 * MS), 3);
}

static void test_a_leader_without_connections_keeps_its_followers(void **given)
{
    struct state *state = *given;
    const struct leader_state leader = steady_leader(100);

    for (int32_t id = 2; id <= 3; id++) {
        hear(state, id, 20, 20, 1);
        assert_true(followers_disconnected(state->followers, id, state, 2));
    }
    assert_false(followers_propose_isr(state->followers, &leader, state->wish, &state->wished));
    take_role(state, 2, 2, REPLICAS, 100, 3); /* as if they had failed one after the other */
    assert_false(followers_propose_isr(state->followers, &leader, state->wish, &state->wished));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_commits_what_all_in_sync_have_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_position_of_an_earlier_process_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_high_watermark_never_goes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stands_still_below_min_isr, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_eligible_replica_stops_commits_despite_a_stale_reassignment, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_lags_leaves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_silence_is_no_lag, setup, teardown),
        cmocka_unit_test_setup_teardown(test_steady_distance_is_no_lag, setup, teardown),
        cmocka_unit_test_setup_teardown(test_joins_with_all_that_is_committed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_high_watermark_waits_a_moment_for_who_is_near, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unknown_outcome_counts_until_it_is_known, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_is_refused_keeps_nobody_else_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_repeated_proposals_keep_no_follower_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nobody_asks_for_who_follows_no_more, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_is_gone_is_not_waited_for_if_enough_are_left, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_silent_follower_leaves_once_it_holds_up_records, setup, teardown),
        cmocka_unit_test_setup_teardown(test_silent_followers_stay_if_the_minimum_needs_one_of_them, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_same_role_again_forgets_no_wish, setup, teardown),
        cmocka_unit_test_setup_teardown(test_new_epoch_knows_nobody, setup, teardown),
        cmocka_unit_test_setup_teardown(test_low_watermark_is_where_the_last_one_begins, setup, teardown),
        cmocka_unit_test_setup_teardown(test_low_watermark_counts_a_proposed_follower, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_distant_follower_is_awaited_for_two_laps, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_follower_with_a_backlog_is_not_awaited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_follower_that_cannot_arrive_in_time_is_not_awaited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_backlog_ends_the_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_fenced_follower_is_not_awaited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fetches_during_a_slow_sync_are_no_backlog, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_follower_neither_joins_nor_is_awaited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_lagging_follower_returns_only_with_progress, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_removed_follower_returns_to_take_over, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_old_mark_does_not_remove_a_new_member, setup, teardown),
        cmocka_unit_test_setup_teardown(test_records_that_the_leader_failed_to_write_are_no_lag, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_follower_has_time_to_reconnect, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_leader_without_connections_keeps_its_followers, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
