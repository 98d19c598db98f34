/* The estimate of `millrace move status`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/reassignment/progress.h"

static int64_t seconds_left(int64_t copied, int64_t total, uint64_t seconds)
{
    return reassignment_seconds_left((struct reassignment_progress){100, 1000},
                                     (struct reassignment_progress){copied, total}, seconds * NS_PER_SECOND);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_estimate_is_from_the_rate_at_which_the_gap_closes)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
