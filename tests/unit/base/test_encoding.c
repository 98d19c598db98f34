/* Text as other people's programs save it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/attributes.h"
#include "common/base/encoding.h"

/* The same whether the bytes come at once or one by one. */
static void assert_decoded(struct bytes bytes, struct bytes expected)
{
    for (size_t step = 1; step <= bytes.size; step += bytes.size > 1 ? bytes.size - 1 : 1) {
        struct text_decoder decoder;
        struct buffer out;

        buffer_init(&out);
        text_decoder_init(&decoder);
        for (size_t at = 0; at < bytes.size; at += step) {
            text_decoder_add(&decoder, bytes_of(bytes.data + at, step), &out);
        }
        text_decoder_end(&decoder, &out);
        assert_non_null(buffer_bytes(&out).data);
        assert_int_equal(out.size, expected.size);
        assert_memory_equal(out.data, expected.data, expected.size);
        buffer_deinit(&out);
    }
}

#define ASSERT_DECODED(bytes, expected)                                                                                \
    assert_decoded(bytes_of("" bytes, sizeof(bytes) - 1), bytes_of("" expected, sizeof(expected) - 1))

static void a_mark_is_no_text(void **state)
{
    (void)state;
    ASSERT_DECODED("\xef\xbb\xbf" "a=b\n", "a=b\n");
    ASSERT_DECODED("\xef\xbb\xbf", "");
    ASSERT_DECODED("\xff\xfe" "a\0=\0\xe4\0", "a=\xc3\xa4");
    ASSERT_DECODED("\xfe\xff" "\0a\0=\x20\xac", "a=\xe2\x82\xac");
}

static void utf16_without_a_mark_is_known_by_its_zeros(void **state)
{
    (void)state;
    ASSERT_DECODED("a\0b\0c\0", "abc");
    ASSERT_DECODED("\0a\0b\0c", "abc");
}

static void other_bytes_pass_as_they_are(void **state)
{
    (void)state;
    ASSERT_DECODED("a", "a");
    ASSERT_DECODED("a\0", "a\0");
    ASSERT_DECODED("a\0\1\0", "a\0\1\0");
    ASSERT_DECODED("\xef\xbb", "\xef\xbb");
    ASSERT_DECODED("\xef\xbb?\xff\xfe", "\xef\xbb?\xff\xfe");
    ASSERT_DECODED("\0\0\0\0\0", "\0\0\0\0\0");
}

static void halves_of_pairs_are_replaced(void **state)
{
    (void)state;
    ASSERT_DECODED("\xff\xfe\x3d\xd8\x00\xde", "\xf0\x9f\x98\x80");
    ASSERT_DECODED("\xff\xfe\x3d\xd8" "a\0", "\xef\xbf\xbd" "a");
    ASSERT_DECODED("\xff\xfe\x00\xde" "a\0", "\xef\xbf\xbd" "a");
    ASSERT_DECODED("\xff\xfe\x3d\xd8\x3d\xd8\x00\xde", "\xef\xbf\xbd\xf0\x9f\x98\x80");
    ASSERT_DECODED("\xff\xfe" "a\0b", "a\xef\xbf\xbd");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mark_is_no_text),
        cmocka_unit_test(utf16_without_a_mark_is_known_by_its_zeros),
        cmocka_unit_test(other_bytes_pass_as_they_are),
        cmocka_unit_test(halves_of_pairs_are_replaced),
    };

    return cmocka_run_group_tests_name("encoding", tests, NULL, NULL);
}
