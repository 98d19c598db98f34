/* Byte-order marks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/attributes.h"
#include "common/base/encoding.h"

static void assert_text(struct string file, bool accepted, size_t skipped)
{
    struct bytes text = bytes_of_string(file);

    assert_int_equal(text_skip_mark(&text), accepted);
    assert_ptr_equal(text.data, file.data + skipped);
    assert_int_equal(text.size, file.size - skipped);
}

static void the_mark_of_utf8_is_skipped(void **state)
{
    (void)state;
    assert_text(STRING("\xef\xbb\xbfx=y\n"), true, 3);
    assert_text(STRING("\xef\xbb\xbf"), true, 3);
}

static void the_marks_of_utf16_are_refused(void **state)
{
    (void)state;
    assert_text(STRING("\xff\xfex\0"), false, 0);
    assert_text(STRING("\xfe\xff\0x"), false, 0);
}

static void other_bytes_stay_as_they_are(void **state)
{
    (void)state;
    assert_text(STRING(""), true, 0);
    assert_text(STRING("a\0b\0c\0"), true, 0);
    assert_text(STRING("\xef\xbb"), true, 0);
    assert_text(STRING("x\xff\xfe"), true, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_mark_of_utf8_is_skipped),
        cmocka_unit_test(the_marks_of_utf16_are_refused),
        cmocka_unit_test(other_bytes_stay_as_they_are),
    };

    return cmocka_run_group_tests_name("encoding", tests, NULL, NULL);
}
