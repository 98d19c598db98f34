/* The CSV of `group seek --from-file`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/group/seek_file.h"

#include <string.h>

static bool parse(struct seek_file *file, const char *text)
{
    return seek_file_parse(file, bytes_of_string(string_of(text)), STRING("billing"));
}

static void every_form_gives_the_same_offsets(void **state)
{
    static const char *const forms[] = {
        "orders,1,9007199254740993\naudit,0,0\n",
        "\n\"orders\",1,9007199254740993\naudit,0,0\naudit,0,0",
        "billing,orders,1,9007199254740993\nother,orders,1,5\nbilling,audit,0,0\n",
        "\xef\xbb\xbfTopic;Partition;Offset;\r\norders;1;9007199254740993;\r\n;;;\r\naudit;0;0;\r\n",
        "sep=;\r\n\"orders\";\"1\";\"9007199254740993\"\r\n\"audit\";\"0\";\"0\"\r\n",
        "GROUP\tTOPIC\tPARTITION\tOFFSET\rbilling\torders\t1\t9007199254740993\rbilling\taudit\t0\t0\r",
        "billing , orders , 1 , 9007199254740993\nbilling, audit, 0, 0\n"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        struct seek_file file;

        assert_true(parse(&file, forms[i]));
        assert_int_equal(file.count, 2);
        assert_int_equal(file.other_groups, strstr(forms[i], "other") != NULL);
        assert_true(string_is(file.offsets[0].topic, "audit"));
        assert_int_equal(seek_file_find(&file, STRING("orders"), 1)->offset, 9007199254740993);
        assert_null(seek_file_find(&file, STRING("orders"), 0));
        seek_file_deinit(&file);
    }
}

static void a_problem_names_its_line_and_cause(void **state)
{
    static const char *const cases[][2] = {
        {"", "it has no offsets"},
        {"topic,partition,offset\n", "it has no offsets"},
        {"other,orders,0,1\n", "its rows name other groups than billing"},
        {"orders,0\n", "line 1: it has 2 cells, but a row is"},
        {"orders,0,1\n\norders,1,1,234\n", "line 3: it has 4 cells, but line 1 has 3"},
        {"topic,offset,partition\norders,5,0\n", "line 1: the partition \"offset\" is not a number"},
        {"orders,0,1\norders,1,1.23457E+11\n", "line 2: a spreadsheet has rounded the offset to 1.23457E+11"},
        {"orders;0;1.234\n", "line 1: the offset \"1.234\" is not a number"},
        {"orders,0,-1\n", "line 1: the offset \"-1\" is not a number"},
        {"orders,2147483648,1\n", "line 1: the partition \"2147483648\" is not a number"},
        {"orders,,1\n", "line 1: the partition is missing"},
        {",0,1\n", "line 1: the topic is missing"},
        {"billing,orders,0,1\n,orders,1,1\n", "line 2: the group is missing"},
        {"orders,0,1\naudit,0,1\norders,0,2\n", "line 3: orders-0 has another offset in line 1"},
        {"orders,0,1\n\"orders,1,1\n", "line 2: "}};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct seek_file file;

        assert_false(parse(&file, cases[i][0]));
        if (!string_starts_with(file.problem, string_of(cases[i][1]))) {
            fail_msg("expected %s, got %.*s", cases[i][1], STRING_ARGS(file.problem));
        }
        seek_file_deinit(&file);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_form_gives_the_same_offsets),
                                       cmocka_unit_test(a_problem_names_its_line_and_cause)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
