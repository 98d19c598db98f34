/* The estimate of `millrace move status`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/reassignment/progress.h"

static int64_t seconds_left(int64_t copied, int64_t total, uint64_t seconds)
{
    return reassignment_seconds_left((struct reassignment_progress){100, 1000, false},
                                     (struct reassignment_progress){copied, total, false}, seconds * NS_PER_SECOND);
}

static void the_estimate_is_from_the_rate_at_which_the_gap_closes(void **state)
{
    (void)state;
    assert_int_equal(seconds_left(200, 1000, 1), 9);
    assert_int_equal(seconds_left(200, 1000, 2), 17);
    assert_int_equal(seconds_left(200, 1050, 1), 18);
    assert_int_equal(seconds_left(200, 1100, 1), -1);
    assert_int_equal(seconds_left(100, 500, 1), -1);
}

static void a_replica_that_trails_by_a_round_trip_has_caught_up(void **state)
{
    const struct reassignment_progress before = {.copied = 990, .total = 1000};
    const struct reassignment_progress now = {.copied = 1088, .total = 1100};

    (void)state;
    assert_int_equal(reassignment_seconds_left(before, now, NS_PER_SECOND), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_estimate_is_from_the_rate_at_which_the_gap_closes),
        cmocka_unit_test(a_replica_that_trails_by_a_round_trip_has_caught_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
