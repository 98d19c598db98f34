/* Every error that Kafka has comes with a meaning and with something to do. */
#include "cli/text/advice.h"
#include "tests/unit/cli/tests.h"

static void every_code_has_meaning_and_advice(void **state)
{
    static const int16_t codes[] = {
#define X(name, code, retriable) code,
        KAFKA_ERROR_LIST(X)
#undef X
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(codes); i++) {
        const struct advice *advice = advice_find(codes[i]);

        assert_non_null(advice);
        assert_int_equal(advice->code, codes[i]);
        assert_true(strlen(advice->meaning) > 5);
        assert_true(strlen(advice->advice) > 5);
    }
}

static void an_unknown_code_has_none(void **state)
{
    (void)state;
    assert_null(advice_find(-2));
    assert_null(advice_find(INT16_MAX));
}

/* The controller responds with INVALID_REQUEST to a mistyped node id, for example in `node drain`. */
static void an_invalid_request_points_to_the_arguments(void **state)
{
    const char *advice = advice_find(ERROR_INVALID_REQUEST)->advice;

    (void)state;
    assert_non_null(strstr(advice, "arguments"));
    assert_null(strstr(advice, "client"));
}

static void too_many_partitions_point_to_growing(void **state)
{
    (void)state;
    assert_non_null(strstr(advice_find(ERROR_INVALID_PARTITIONS)->advice, "topic grow"));
}

int test_advice(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_has_meaning_and_advice),
        cmocka_unit_test(an_unknown_code_has_none),
        cmocka_unit_test(an_invalid_request_points_to_the_arguments),
        cmocka_unit_test(too_many_partitions_point_to_growing),
    };

    return cmocka_run_group_tests_name("advice", tests, NULL, NULL);
}
