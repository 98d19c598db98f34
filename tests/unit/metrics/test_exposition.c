/* Metrics as text: both formats, and labels that users chose. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/metrics/exposition.h"
#include "common/metrics/histogram.h"

#include <stdio.h>

static void assert_page(struct exposition *out, const char *expected)
{
    buffer_append(&out->text, "", 1);
    assert_string_equal((const char *)out->text.data, expected);
    exposition_deinit(out);
}

static void counters_lose_their_suffix_in_openmetrics(void **state)
{
    struct exposition out;

    (void)state;
    exposition_init(&out, false);
    exposition_family(&out, METRIC_COUNTER, "a_total", "All of a.");
    exposition_count(&out, NULL, 0, UINT64_MAX);
    exposition_end(&out);
    assert_page(&out, "# HELP a_total All of a.\n# TYPE a_total counter\na_total 18446744073709551615\n");
    exposition_init(&out, true);
    exposition_family(&out, METRIC_COUNTER, "a_total", "All of a.");
    exposition_count(&out, NULL, 0, 0);
    exposition_family(&out, METRIC_UNTYPED, "b", "B.");
    exposition_integer(&out, NULL, 0, INT64_MIN);
    exposition_end(&out);
    assert_page(&out, "# HELP a All of a.\n# TYPE a counter\na_total 0\n"
                      "# HELP b B.\n# TYPE b unknown\nb -9223372036854775808\n# EOF\n");
}

/* A sample whose label has this value. */
static void assert_label(struct string value, const char *expected)
{
    const struct metric_label labels[] = {{"x", value}, {"y", STRING("z")}};
    struct exposition out;

    exposition_init(&out, false);
    out.name = "m";
    exposition_number(&out, labels, 2, 0.5);
    assert_page(&out, expected);
}

static void labels_are_text_whatever_is_in_them(void **state)
{
    (void)state;
    assert_label(STRING("a.b_c-d"), "m{x=\"a.b_c-d\",y=\"z\"} 0.5\n");
    assert_label(STRING(""), "m{x=\"\",y=\"z\"} 0.5\n");
    assert_label(STRING("\"} 1\nn \\"), "m{x=\"\\\"} 1\\nn \\\\\",y=\"z\"} 0.5\n");
    assert_label(STRING("gr\xc3\xbc\xc3\x9f\x65 \xe2\x82\xac \xf0\x9f\x99\x82"),
                 "m{x=\"gr\xc3\xbc\xc3\x9f\x65 \xe2\x82\xac \xf0\x9f\x99\x82\",y=\"z\"} 0.5\n");
}

#define FFFD "\xef\xbf\xbd"

static void what_is_not_utf8_does_not_spoil_the_page(void **state)
{
    static const char *const bad[] = {
        "\xff",             /* no first byte */
        "\x80",             /* no first byte either */
        "\xc3",             /* cut short */
        "\xc0",             /* longer than need be */
        "\xf5",             /* behind the last code point */
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        char line[64];

        snprintf(line, sizeof(line), "m{x=\"" FFFD "%02X\",y=\"z\"} 0.5\n", (uint8_t)bad[i][0]);
        assert_label(string_of(bad[i]), line);
    }
    /* A surrogate and a long form: none of their bytes is a character. */
    assert_label(STRING("\xed\xa0\x80"), "m{x=\"" FFFD "ED" FFFD "A0" FFFD "80\",y=\"z\"} 0.5\n");
    assert_label(STRING("\xe0\x80\x80"), "m{x=\"" FFFD "E0" FFFD "80" FFFD "80\",y=\"z\"} 0.5\n");
    /* A valid name that reads like the escape of another name. */
    assert_label(STRING(FFFD "FF"), "m{x=\"" FFFD FFFD "FF\",y=\"z\"} 0.5\n");
}

static void histograms_count_upwards(void **state)
{
    struct histogram histogram = {0};
    const struct metric_label label = {"api", STRING("Fetch")};
    struct exposition out;
    const char *text;

    (void)state;
    histogram_add(&histogram, 128000);
    histogram_add(&histogram, 128001);
    histogram_add(&histogram, UINT64_C(60000000000));
    exposition_init(&out, false);
    exposition_family(&out, METRIC_HISTOGRAM, "h", "H.");
    exposition_histogram(&out, &label, 1, &histogram);
    buffer_append(&out.text, "", 1);
    text = (const char *)out.text.data;
    assert_non_null(strstr(text, "\nh_bucket{api=\"Fetch\",le=\"0.000128\"} 1\n"
                                 "h_bucket{api=\"Fetch\",le=\"0.000256\"} 2\n"));
    assert_non_null(strstr(text, "\nh_bucket{api=\"Fetch\",le=\"16.777216\"} 2\n"
                                 "h_bucket{api=\"Fetch\",le=\"+Inf\"} 3\n"
                                 "h_sum{api=\"Fetch\"} 60.000256001\nh_count{api=\"Fetch\"} 3\n"));
    exposition_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counters_lose_their_suffix_in_openmetrics),
        cmocka_unit_test(labels_are_text_whatever_is_in_them),
        cmocka_unit_test(what_is_not_utf8_does_not_spoil_the_page),
        cmocka_unit_test(histograms_count_upwards),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
