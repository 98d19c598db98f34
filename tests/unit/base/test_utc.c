/* Dates and times, read by the C library. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/trace/utc.h"

#include <stdlib.h>

#define FORMAT UTC_DATE "T%H:%M:%S"

static void times_are_utc_in_any_time_zone(void **state)
{
    static const struct {
        const char *text;
        int64_t seconds;
    } rows[] = {{"1970-01-01T00:00:00Z", 0},
                {"2024-02-29T12:00:01Z", 1709208001},
                {"2016-12-31T23:59:60Z", 1483228800},
                {"9999-12-31T23:59:59Z", 253402300799},
                {"0001-01-01T00:00:00Z", -62135596800}};

    (void)state;
    assert_int_equal(setenv("TZ", "JST-9", 1), 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *at = rows[i].text;
        int64_t ms;

        assert_true(utc_read(&at, FORMAT, &ms));
        assert_true(ms == rows[i].seconds * 1000);
        assert_string_equal(at, "Z");
    }
}

static void impossible_and_unpadded_times_are_refused(void **state)
{
    static const char *const texts[] = {"2023-02-29T00:00:00", "2024-04-31T00:00:00", "2024-13-01T00:00:00",
                                        "2024-01-00T00:00:00", "2024-01-01T24:00:00", "2024-01-01T00:00:61",
                                        "2024-1-01T00:00:00",  "2024- 1-01T00:00:00", "24-01-01T00:00:00",
                                        "2024-01-01"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const char *at = texts[i];
        int64_t ms;

        assert_false(utc_read(&at, FORMAT, &ms));
        assert_ptr_equal(at, texts[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_utc_in_any_time_zone),
        cmocka_unit_test(impossible_and_unpadded_times_are_refused),
    };

    return cmocka_run_group_tests_name("utc", tests, NULL, NULL);
}
