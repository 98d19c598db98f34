/* The marks that date records with old timestamps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/log/directory/append_marks.h"

static void an_endless_import_expires_never_early_and_little_late(void **state)
{
    const int64_t retention = 10000;
    struct append_marks marks = {0};
    int64_t start = 1;

    (void)state;
    /* The record at each offset is appended at the time of the same number. */
    for (int64_t now = 1; now < 10 * retention; now++) {
        append_marks_add(&marks, (struct append_mark){now, now});
        while (now - append_marks_time(&marks, start + 1) > retention) {
            assert_true(now - start++ > retention);
        }
        append_marks_trim(&marks, start);
        assert_true(now - start < retention + (retention / 10) && marks.count <= APPEND_MARKS_MAX);
    }
}

/* After a truncation, and when recovery lists the files in any order. */
static void a_mark_may_precede_others(void **state)
{
    struct append_marks marks = {0};

    (void)state;
    append_marks_add(&marks, (struct append_mark){30, 300});
    append_marks_add(&marks, (struct append_mark){20, 100});
    append_marks_add(&marks, (struct append_mark){10, 200});
    assert_int_equal(marks.count, 2);
    assert_int_equal(append_marks_time(&marks, 10), 0);
    assert_int_equal(append_marks_time(&marks, 30), 200);
    assert_int_equal(append_marks_time(&marks, 31), 300);
    append_marks_limit(&marks, 150);
    assert_int_equal(append_marks_time(&marks, 11), 150);
    assert_int_equal(append_marks_time(&marks, 31), 150);
}

static void only_exact_names_are_marks(void **state)
{
    char name[SEGMENT_NAME_ROOM];
    struct append_mark mark;

    (void)state;
    append_mark_name((struct append_mark){INT64_MAX - 1, INT64_MAX}, name);
    assert_true(append_mark_parse(name, &mark) && mark.offset == INT64_MAX - 1 && mark.time_ms == INT64_MAX);
    assert_false(append_mark_parse(".millrace_appended.5.100", &mark));
    assert_false(append_mark_parse(".millrace_appended.00000000000000000005.-1", &mark));
    assert_false(append_mark_parse(".millrace_appended.09223372036854775807.100", &mark));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_endless_import_expires_never_early_and_little_late),
        cmocka_unit_test(a_mark_may_precede_others),
        cmocka_unit_test(only_exact_names_are_marks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
