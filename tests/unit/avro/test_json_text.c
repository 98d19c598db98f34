/* Single values as JSON text and back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/encoding.h"
#include "common/base/prng.h"
#include "common/json/json_text.h"

#include <time.h>

static struct buffer out;
static struct arena arena;

static int set_up(void **state UNUSED)
{
    buffer_init(&out);
    arena_init(&arena, 16U << 20);
    return 0;
}

static int tear_down(void **state UNUSED)
{
    buffer_deinit(&out);
    arena_deinit(&arena);
    return 0;
}

/* Takes what has been appended. */
static const char *printed(void)
{
    const struct string text = arena_copy_string(&arena, (struct string){(const char *)out.data, out.size});

    buffer_clear(&out);
    return text.data;
}

static const struct json_value *parsed(const char *text)
{
    struct json_value *value;
    size_t error_at;

    assert_int_equal(json_read(string_of(text), &arena, &value, &error_at), STATUS_OK);
    return value;
}

static void strings_are_escaped_as_the_writer_escapes_them(void **state UNUSED)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        for (size_t at = 0; at < 20; at++) {
            char text[] = "a text with \xc2\x85 and \xc3\xbc in it";
            const struct string string = {text, sizeof(text) - 1};
            struct json_writer writer;

            text[at] = (char)byte;
            json_writer_init(&writer, &out);
            json_string(&writer, string);
            const char *expected = printed();
            const bool valid = utf8_valid(bytes_of_string(string));

            assert_int_equal(json_append_string(&out, string), valid);
            assert_string_equal(printed(), valid ? expected : "");
        }
    }
}

static void floats_are_short_and_exact(void **state UNUSED)
{
    static const char *const texts[] = {"0.1", "-0", "1e+21", "3.4028235e+38", "1e-45", "\"NaN\"", "\"-Infinity\""};
    double number;
    float single;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_true(json_double(parsed(texts[i]), &number));
        json_append_double(&out, number);
        assert_string_equal(printed(), texts[i]);
        assert_true(json_float(parsed(texts[i]), &single));
        json_append_float(&out, single);
        assert_string_equal(printed(), texts[i]);
    }
    assert_false(json_float(parsed("1e39"), &single));
    assert_false(json_double(parsed("1e309"), &number));
    assert_false(json_double(parsed("\"1\""), &number));
}

static void decimals_keep_their_scale(void **state UNUSED)
{
    static const char *const texts[] = {"0",     "0.00",  "12.30",  "-0.001", "127", "128", "-128", "-129",
                                        "123e5", "1e-101", "100000000000000000000000000000000.1"};
    struct json_decimal decimal;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_int_equal(json_decimal(parsed(texts[i]), NULL, &decimal), STATUS_OK);
        assert_true(json_append_decimal(&out, bytes_of(decimal.unscaled, decimal.size), decimal.scale));
        assert_string_equal(printed(), texts[i]);
    }
    assert_int_equal(json_decimal(parsed("\"-1.280e0\""), &(int32_t){2}, &decimal), STATUS_OK);
    assert_true(decimal.size == 1 && decimal.unscaled[0] == 0x80 && decimal.precision == 3);
    assert_int_equal(json_decimal(parsed("1.281"), &(int32_t){2}, &decimal), STATUS_OUT_OF_RANGE);
    assert_int_equal(json_decimal(parsed("\"1e1300\""), &(int32_t){0}, &decimal), STATUS_TOO_LARGE);
    assert_int_equal(json_decimal(parsed("\"1e99999999999999999999\""), &(int32_t){0}, &decimal), STATUS_TOO_LARGE);
    assert_int_equal(json_decimal(parsed("\"1e-99999999999\""), NULL, &decimal), STATUS_TOO_LARGE);
    assert_int_equal(json_decimal(parsed("\"1.2.3\""), NULL, &decimal), STATUS_INVALID);
    assert_int_equal(json_decimal(parsed("null"), NULL, &decimal), STATUS_INVALID);
}

static void the_longest_decimal_is_read_back(void **state UNUSED)
{
    static const uint8_t unscaled[JSON_DECIMAL_BYTES_MAX + 1] = {0x80};
    struct json_decimal decimal;

    assert_false(json_append_decimal(&out, bytes_of(unscaled, sizeof(unscaled)), 0));
    assert_true(json_append_decimal(&out, bytes_of(unscaled, JSON_DECIMAL_BYTES_MAX), 2));
    assert_int_equal(json_decimal(parsed(printed()), NULL, &decimal), STATUS_OK);
    assert_true(bytes_equal(bytes_of(decimal.unscaled, decimal.size), bytes_of(unscaled, JSON_DECIMAL_BYTES_MAX)));
}

static void times_agree_with_the_c_library(void **state UNUSED)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (int i = 0; i < 5000; i++) {
        /* The years 1019 to 9890. */
        const time_t seconds = (time_t)prng_below(&prng, 280000000000) - 30000000000;
        struct json_time time = {.seconds = seconds, .nanos = 120000000};
        char expected[40];
        struct tm parts;

        assert_true(strftime(expected, sizeof(expected), "\"%Y-%m-%dT%H:%M:%S.120Z\"", gmtime_r(&seconds, &parts)) > 0);
        json_append_time(&out, JSON_TIME_INSTANT, time, 3);
        assert_string_equal(printed(), expected);
        assert_true(json_time(parsed(expected)->text, JSON_TIME_INSTANT, &time));
        assert_true(time.seconds == seconds && time.nanos == 120000000);
    }
}

static void only_times_that_exist_are_read(void **state UNUSED)
{
    static const char *const wrong[] = {"2023-02-29T00:00:00Z", "2024-13-01T00:00:00Z", "2024-00-10T00:00:00Z",
                                        "2024-01-00T00:00:00Z", "2024-01-01T24:00:00Z", "2024-01-01T00:60:00Z",
                                        "2024-01-01T00:00:00",  "2024-01-01T00:00:00.Z", "2024-01-01T00:00:00Z ",
                                        "2024-01-01T00:00:00.1234567890Z", ""};
    struct json_time time;

    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        assert_false(json_time(string_of(wrong[i]), JSON_TIME_INSTANT, &time));
    }
    assert_true(json_time(STRING("1970-01-01 00:00:00-01:30"), JSON_TIME_INSTANT, &time));
    assert_int_equal(time.seconds, 5400);
    assert_true(json_time(STRING("1970-01-01 00:00 -0130"), JSON_TIME_INSTANT, &time));
    assert_int_equal(time.seconds, 5400);
    assert_false(json_time(STRING("1970-01-01T00:00:00Z"), JSON_TIME_LOCAL, &time));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(strings_are_escaped_as_the_writer_escapes_them, set_up, tear_down),
        cmocka_unit_test_setup_teardown(floats_are_short_and_exact, set_up, tear_down),
        cmocka_unit_test_setup_teardown(decimals_keep_their_scale, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_longest_decimal_is_read_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(times_agree_with_the_c_library, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_times_that_exist_are_read, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
