/* Every request to the gate on a log of a few offsets, against the invariants of discard_rules.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/replica/discard_rules.h"

#define OFFSETS 5

/* Whether the cut removes a record below `limit`. */
static bool removes_below(const struct discard_request *request, int64_t limit)
{
    for (int64_t offset = request->start; offset < limit; offset++) {
        if (offset >= request->offset) {
            return true;
        }
    }
    return false;
}

static void check_request(const struct discard_request *request, unsigned *actions)
{
    const enum discard_reason reason = request->reason;
    const bool removes = removes_below(request, request->end);
    const bool complete = reason == DISCARD_DAMAGED || reason == DISCARD_COMPACTED;
    const bool fetches_again = complete || reason == DISCARD_HEAD_LOST || reason == DISCARD_PURGED;
    const bool truncates = reason == DISCARD_DIVERGED || reason == DISCARD_REVERSED;

    if (reason == DISCARD_DELETED && removes) {
        return;
    }
    const enum discard_action action = discard_decide(request);
    const bool reports = action == DISCARD_REPORT_LOSS || action == DISCARD_ASK;

    *actions |= 1U << action;
    /* G1 */
    assert_true(reports || !(fetches_again && request->offset < request->end &&
                             request->standing == STANDING_ELECTABLE));
    assert_int_equal(action == DISCARD_ASK || action == DISCARD_WAIT, complete);
    assert_false(reports && request->standing == STANDING_LOST);
    /* G2 and G3 */
    assert_int_equal(action == DISCARD_REPAIR_FIRST, truncates && request->meets_damage);
    assert_int_equal(action == DISCARD_SET_ASIDE, reason == DISCARD_DIVERGED && !request->meets_damage &&
                                                      removes_below(request, request->committed_end));
    /* An ordinary truncation depends on no controller. */
    assert_true(fetches_again || !reports);
}

static void check_logs(struct discard_request request, unsigned *actions)
{
    for (request.start = 0; request.start < OFFSETS; request.start++) {
        for (request.end = request.start; request.end < OFFSETS; request.end++) {
            for (request.committed_end = 0; request.committed_end <= request.end; request.committed_end++) {
                for (request.offset = 0; request.offset <= OFFSETS; request.offset++) {
                    check_request(&request, actions);
                }
            }
        }
    }
}

static void every_request_keeps_the_invariants(void **state)
{
    unsigned actions = 0;

    (void)state;
    for (enum discard_reason reason = DISCARD_NOTHING; reason <= DISCARD_COMPACTED; reason++) {
        assert_non_null(discard_reason_name(reason));
        for (enum replica_standing standing = STANDING_OUTSIDE; standing <= STANDING_LOST; standing++) {
            struct discard_request request = {.reason = reason, .standing = standing};

            check_logs(request, &actions);
            request.meets_damage = true;
            check_logs(request, &actions);
        }
    }
    assert_int_equal(actions, (2U << DISCARD_REPAIR_FIRST) - 1);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {cmocka_unit_test(every_request_keeps_the_invariants)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
