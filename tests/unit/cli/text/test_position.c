/* Where to read from. */
#include "cli/text/position.h"
#include "cli/text/times.h"
#include "tests/unit/cli/tests.h"

#define NOW INT64_C(1700000000000)

static void every_form_is_understood(void **state)
{
    static const struct {
        const char *text;
        struct position position;
    } rows[] = {
        {"beginning", {POSITION_BEGINNING, 0, false}},
        {"end", {POSITION_END, 0, false}},
        {"0", {POSITION_OFFSET, 0, false}},
        {"9223372036854775807", {POSITION_OFFSET, INT64_MAX, false}},
        {"-1", {POSITION_TAIL, 1, false}},
        {"-100", {POSITION_TAIL, 100, false}},
        {"s@1700", {POSITION_TIME, 1700, false}},
        {"e@1701", {POSITION_TIME, 1701, true}},
        {"s@-1h", {POSITION_TIME, NOW - 3600000, false}},
        {"s@-90s", {POSITION_TIME, NOW - 90000, false}},
        {"s@-250ms", {POSITION_TIME, NOW - 250, false}},
        {"e@-5m", {POSITION_TIME, NOW - 300000, true}},
        {"s@-2d", {POSITION_TIME, NOW - 172800000, false}},
        {"s@-99999d", {POSITION_TIME, 0, false}},
        {"earliest", {POSITION_BEGINNING, 0, false}},
        {"latest", {POSITION_END, 0, false}},
        {"1m", {POSITION_TIME, NOW - 60000, false}},
        {"-1h", {POSITION_TIME, NOW - 3600000, false}},
        {"2023-11-14T22:13:20Z", {POSITION_TIME, NOW, false}},
        {"2023-11-14 23:13:20.5+01:00", {POSITION_TIME, NOW + 500, false}},
        {"2023-11-14T17:43:20-0430", {POSITION_TIME, NOW, false}},
        {"2023-11-14 22:13:20 UTC", {POSITION_TIME, NOW, false}},
        {"2023-11-14 23:13:20 +0100", {POSITION_TIME, NOW, false}},
        {"2023-11-14 17:13:20 -0500", {POSITION_TIME, NOW, false}},
        {"2023-11-14T17:13:20,000999999-05:00", {POSITION_TIME, NOW, false}},
        {"2023-11-14-05:00", {POSITION_TIME, NOW - 62000000, false}},
        {"s@2023-11-14", {POSITION_TIME, NOW - 80000000, false}},
        {"e@2023-11-14T22:13", {POSITION_TIME, NOW - 20000, true}},
        {"2024-02-29", {POSITION_TIME, INT64_C(1709164800000), false}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct position position;

        assert_int_equal(position_parse(rows[i].text, NOW, &position), STATUS_OK);
        assert_int_equal(position.kind, rows[i].position.kind);
        assert_true(position.value == rows[i].position.value);
        assert_int_equal(position.stop, rows[i].position.stop);
    }
}

static void anything_else_is_refused(void **state)
{
    static const char *const bad[] = {"",       "begin", "End",      "+5",  "5x",   "s@",   "s@x",   "s@-1", "s@-1y",
                                      "s@--1h", "x@5",   "e@-h",     "- 5", "0x10", " 5",   "-9223372036854775808",
                                      "9223372036854775808", "s@-9223372036854775807d",
                                      "2023-02-29", "2023-13-01", "2023-11-14T24:00", "2023-11-14T", "2023-11-14x",
                                      "2023-11-14T22:13+1", "1969-12-31", "2023-1-1", "22:13",
                                      "+99999999999-01-01"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        struct position position;

        assert_int_equal(position_parse(bad[i], NOW, &position), STATUS_INVALID);
    }
}

static void a_duration_has_the_units_of_settings(void **state)
{
    int64_t ms;

    (void)state;
    assert_true(duration_parse("3 days", &ms) && ms == 259200000);
    assert_true(duration_parse("1w", &ms) && ms == 604800000);
    assert_true(duration_parse("5min", &ms) && ms == 300000);
    assert_true(duration_parse("1.5 hours", &ms) && ms == 5400000);
    assert_true(duration_parse("0.25s", &ms) && ms == 250);
    assert_true(duration_parse("2000.0us", &ms) && ms == 2);
    assert_false(duration_parse("0.5ms", &ms) || duration_parse("1.h", &ms) || duration_parse("1.2.3s", &ms));
    assert_false(duration_parse("-1s", &ms) || duration_parse("1 month", &ms) || duration_parse("7", &ms));
}

static void a_duration_is_told_in_its_largest_unit(void **state)
{
    char text[DURATION_TEXT_MAX];

    (void)state;
    assert_string_equal(duration_format(604800000, text), "7d");
    assert_string_equal(duration_format(90000, text), "90s");
    assert_string_equal(duration_format(0, text), "0ms");
    assert_string_equal(duration_format(1001, text), "1001ms");
}

int test_position(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_is_understood),
        cmocka_unit_test(anything_else_is_refused),
        cmocka_unit_test(a_duration_has_the_units_of_settings),
        cmocka_unit_test(a_duration_is_told_in_its_largest_unit),
    };

    return cmocka_run_group_tests_name("position", tests, NULL, NULL);
}
