/* The parts of URLs, and percent-encoding. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/url.h"

static void assert_part(struct string part, const char *expected)
{
    assert_true(expected != NULL ? part.data != NULL && string_is(part, expected) : part.data == NULL);
}

static void a_url_is_split_into_its_parts(void **state)
{
    static const char *const rows[][4] = {
        {"https://user:pw@host:1/a@b?c#d", "https", "user:pw@host:1", "/a@b?c#d"},
        {"http://host?a/b", "http", "host", "?a/b"},
        {"http://host#@other", "http", "host", "#@other"},
        {"s3://bucket", "s3", "bucket", ""},
        {"file:///a", "file", "", "/a"},
        {"file:/a", "file", NULL, "/a"},
        {"/a://b", NULL, NULL, NULL},
        {"://host", NULL, NULL, NULL},
        {"host", NULL, NULL, NULL},
        {NULL, NULL, NULL, NULL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const struct url url = url_parse(rows[i][0]);

        assert_part(url.scheme, rows[i][1]);
        assert_part(url.authority, rows[i][2]);
        assert_part(url.path, rows[i][3]);
        assert_int_equal(url_is_http(url), i < 3);
    }
    assert_false(url_is_http(url_parse("http:/host")));
}

static void escapes_are_written_and_read(void **state)
{
    const struct string plain = STRING("aZ0-._~ /+%\0\xff");
    struct buffer out = {0};
    struct arena arena;

    (void)state;
    arena_init(&arena, 1 << 20);
    url_encode(plain, &out);
    const struct string encoded = {(const char *)out.data, out.size};

    assert_part(encoded, "aZ0-._~%20%2F%2B%25%00%FF");
    assert_true(string_equal(url_decode(&arena, encoded, true), plain));
    assert_part(url_decode(&arena, STRING("a+%2f%zz%4"), false), "a+/%zz%4");
    assert_part(url_decode(&arena, STRING("a+%2b"), true), "a +");
    buffer_deinit(&out);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_url_is_split_into_its_parts),
        cmocka_unit_test(escapes_are_written_and_read),
    };

    return cmocka_run_group_tests_name("url", tests, NULL, NULL);
}
