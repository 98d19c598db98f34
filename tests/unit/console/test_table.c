/* Tables: sorting, searching, paging, hidden values, and the reuse of selections. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/console/sample/table.h"

#include <stdio.h>

struct row {
    struct string name;
    int64_t size;
};

static int examined;

static bool passes(const void *row, struct string filter)
{
    examined++;
    return !string_equal(((const struct row *)row)->name, filter);
}

static const struct column columns[] = {{"name", offsetof(struct row, name), COLUMN_NAME, SIGHT_USER},
                                        {"size", offsetof(struct row, size), COLUMN_COUNT, SIGHT_CLUSTER},
                                        {0}};
static const struct row_type type = {.size = sizeof(struct row), .columns = columns, .passes = passes};

static int set_up(void **state)
{
    struct table *table = table_create(dataset_create(sizeof(struct dataset), NULL), &type);

    table_add(table, &(struct row){STRING("a"), UNKNOWN});
    table_add(table, &(struct row){STRING("Ab"), INT64_MAX});
    table_add(table, &(struct row){STRING("c\xff"), INT64_MAX - 1});
    *state = table;
    return 0;
}

static int tear_down(void **state)
{
    dataset_unref(((struct table *)*state)->dataset);
    return 0;
}

static void expect_page(struct table *table, enum sight sight, struct page page, size_t total, const char *expected)
{
    struct json_writer json;
    struct buffer text;

    buffer_init(&text);
    json_writer_init(&json, &text);
    assert_int_equal(table_write(table, &(struct viewer){.sight = sight}, &page, &json), total);
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, expected);
    buffer_deinit(&text);
}

static void numbers_sort_exactly_and_nulls_last(void **state)
{
    const struct column *size = table_sort_column(&type, STRING("size"));

    expect_page(*state, SIGHT_CLUSTER, (struct page){.sort = size, .descending = true, .limit = 1}, 3,
                "[{\"name\":\"Ab\",\"size\":9223372036854775807}]");
    expect_page(*state, SIGHT_CLUSTER, (struct page){.sort = size, .offset = 1, .limit = 5}, 3,
                "[{\"name\":\"Ab\",\"size\":9223372036854775807},{\"name\":\"a\",\"size\":null}]");
    expect_page(*state, SIGHT_CLUSTER, (struct page){.offset = 3, .limit = 5}, 3, "[]");
    assert_null(table_sort_column(&type, STRING("other")));
}

static void hidden_values_decide_no_order_and_no_search(void **state)
{
    const struct page by_size = {.sort = &columns[1], .descending = true, .search = STRING("A"), .limit = 1};

    expect_page(*state, SIGHT_CLUSTER, by_size, 2, "[{\"name\":\"Ab\",\"size\":9223372036854775807}]");
    expect_page(*state, SIGHT_USER, by_size, 2, "[{\"name\":\"a\",\"size\":null}]");
    expect_page(*state, SIGHT_METRICS, by_size, 0, "[]");
}

static void a_further_page_examines_no_row(void **state)
{
    examined = 0;
    expect_page(*state, SIGHT_USER, (struct page){.filter = STRING("a"), .limit = 1}, 2,
                "[{\"name\":\"Ab\",\"size\":null}]");
    expect_page(*state, SIGHT_USER, (struct page){.filter = STRING("a"), .offset = 2, .limit = 1}, 2, "[]");
    assert_int_equal(examined, 3);
    expect_page(*state, SIGHT_USER, (struct page){.filter = STRING("z")}, 3, "[]");
    assert_int_equal(examined, 6);
}

static void long_names_are_searched_and_end_a_page(void **state)
{
    static char name[32000];
    static char part[1024];
    struct table *table = table_create(((struct table *)*state)->dataset, &type);
    struct json_writer json;
    struct buffer text;

    memset(name, 'a', sizeof(name));
    memset(part, 'A', sizeof(part));
    part[sizeof(part) - 1] = 'b';
    for (int i = 0; i < 200; i++) {
        table_add(table, &(struct row){{name, sizeof(name)}, i});
    }
    expect_page(table, SIGHT_USER, (struct page){.search = {part, sizeof(part)}}, 0, "[]");
    buffer_init(&text);
    json_writer_init(&json, &text);
    assert_int_equal(
        table_write(table, &(struct viewer){.sight = SIGHT_USER}, &(struct page){.limit = 200, .output = &text}, &json),
        200);
    assert_in_range(text.size, PAGE_OUTPUT_MAX, PAGE_OUTPUT_MAX + 2 * sizeof(name));
    buffer_deinit(&text);
}

static void pages_of_a_long_table_follow_one_order(void **state)
{
    struct table *table = table_create(((struct table *)*state)->dataset, &type);
    char expected[64];

    for (int64_t i = 0; i < 1000; i++) {
        table_add(table, &(struct row){STRING("n"), i * 379 % 1000});
    }
    for (size_t offset = 0; offset < 1000; offset += offset < 110 ? 1 : 127) {
        struct page page = {.sort = &columns[1], .offset = offset, .limit = 1};

        (void)snprintf(expected, sizeof(expected), "[{\"name\":\"n\",\"size\":%zu}]", offset);
        expect_page(table, SIGHT_CLUSTER, page, 1000, expected);
        page.descending = true;
        (void)snprintf(expected, sizeof(expected), "[{\"name\":\"n\",\"size\":%zu}]", 999 - offset);
        expect_page(table, SIGHT_CLUSTER, page, 1000, expected);
        page.sort = NULL;
        (void)snprintf(expected, sizeof(expected), "[{\"name\":\"n\",\"size\":%zu}]",
                       (999 - offset) * 379 % 1000);
        expect_page(table, SIGHT_CLUSTER, page, 1000, expected);
    }
}

static void a_sorted_table_is_listed_by_its_first_column(void **state)
{
    struct table *table = table_create(((struct table *)*state)->dataset, &type);

    table_sort(table);
    table_add(table, &(struct row){STRING("b"), 1});
    table_add(table, &(struct row){STRING("a"), 2});
    table_sort(table);
    expect_page(table, SIGHT_CLUSTER, (struct page){.limit = 1}, 2, "[{\"name\":\"a\",\"size\":2}]");
    expect_page(table, SIGHT_CLUSTER, (struct page){.search = STRING("B"), .limit = 2}, 1,
                "[{\"name\":\"b\",\"size\":1}]");
}

static void a_shortened_list_of_topics_has_its_count(void **state)
{
    static const struct column TOPICS[] = {{"topics", 0, COLUMN_TEXTS, SIGHT_USER}, {0}};
    static const struct row_type LISTS = {.size = sizeof(struct texts), .columns = TOPICS};
    struct table *table = table_create(((struct table *)*state)->dataset, &LISTS);
    struct string names[11];

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        names[i] = STRING("t");
    }
    table_add(table, &(struct texts){names, ARRAY_COUNT(names)});
    expect_page(table, SIGHT_USER, (struct page){.limit = 1}, 1,
                "[{\"topics\":[\"t\",\"t\",\"t\",\"t\",\"t\",\"t\",\"t\",\"t\",\"t\",\"t\"],\"topic_count\":11}]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_sort_exactly_and_nulls_last),
        cmocka_unit_test(hidden_values_decide_no_order_and_no_search),
        cmocka_unit_test(a_further_page_examines_no_row),
        cmocka_unit_test(pages_of_a_long_table_follow_one_order),
        cmocka_unit_test(a_sorted_table_is_listed_by_its_first_column),
        cmocka_unit_test(long_names_are_searched_and_end_a_page),
        cmocka_unit_test(a_shortened_list_of_topics_has_its_count),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
