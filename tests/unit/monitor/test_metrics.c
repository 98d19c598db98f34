/* Pages that stay small: topics keep their lines, sums only grow, groups that are behind the most come first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "storage-node/monitor/group_metrics.h"
#include "storage-node/monitor/topic_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TOPICS 3000

struct fixture {
    struct topic_metrics lines;
    struct node_sums sums;
    char names[TOPICS][16];
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    topic_metrics_init(&fixture->lines);
    fixture->sums.topics = memory_alloc_zero(TOPICS, sizeof(*fixture->sums.topics));
    for (int i = 0; i < TOPICS; i++) {
        struct topic_sums *topic = &fixture->sums.topics[i];
        const int size = snprintf(fixture->names[i], sizeof(fixture->names[i]), "topic-%04d", i);

        memcpy(topic->id.data, &i, sizeof(i));
        topic->id.data[15] = 1;
        topic->name = (struct string){fixture->names[i], (size_t)size};
        topic->traffic.bytes_in = 10;
    }
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    topic_metrics_deinit(&fixture->lines);
    memory_free(fixture->sums.topics);
    memory_free(fixture);
    return 0;
}

/* The value of a sample of the page, or -1. `name` ends with the blank before it. */
static int64_t sample(const struct exposition *page, const char *name)
{
    const char *found = strstr((const char *)page->text.data, name);

    return found != NULL ? strtoll(found + strlen(name), NULL, 10) : -1;
}

static void write_topics(struct fixture *fixture, size_t count, struct exposition *page)
{
    fixture->sums.topic_count = count;
    exposition_init(page, false);
    topic_metrics_write(&fixture->lines, &fixture->sums, page);
    buffer_append(&page->text, "", 1);
}

#define BYTES_IN "kafka_server_brokertopicmetrics_bytesin_total"

static void few_topics_have_lines_each(void **state)
{
    struct exposition page;

    write_topics(*state, 2, &page);
    assert_int_equal(sample(&page, "\n" BYTES_IN "{topic=\"topic-0001\"} "), 10);
    assert_int_equal(sample(&page, "\n" BYTES_IN " "), 20);
    assert_null(strstr((const char *)page.text.data, "(others)"));
    exposition_deinit(&page);
}

static void many_topics_make_no_large_page(void **state)
{
    struct fixture *fixture = *state;
    struct exposition page;
    int64_t others;

    write_topics(fixture, TOPICS, &page);
    assert_in_range(page.text.size, 500000, 1600000);
    others = sample(&page, "\n" BYTES_IN "{topic=\"(others)\"} ");
    assert_in_range(others, 10, 10 * TOPICS);
    assert_int_equal(sample(&page, "\n" BYTES_IN "{topic=\"topic-2999\"} "), -1);
    exposition_deinit(&page);
    /* One of the others is deleted, another one has more. */
    fixture->sums.topics[TOPICS - 2].traffic.bytes_in += 100;
    write_topics(fixture, TOPICS - 1, &page);
    assert_in_range(sample(&page, "\n" BYTES_IN "{topic=\"(others)\"} "), others + 90, others + 100);
    assert_int_equal(sample(&page, "\n" BYTES_IN "{topic=\"topic-0000\"} "), 10);
    exposition_deinit(&page);
}

static void groups_that_are_behind_come_first(void **state)
{
    struct lag_table *table = lag_table_create();
    struct exposition page;

    (void)state;
    table->rows = arena_need(&table->arena, 5000, sizeof(*table->rows));
    for (int i = 0; i < 5000; i++) {
        char name[16];
        const int size = snprintf(name, sizeof(name), "group-%04d", i);

        table->rows[table->count++] =
            (struct lag_row){.group = arena_copy_string(&table->arena, (struct string){name, (size_t)size}),
                             .topic = STRING("t"),
                             .end = i == 0 ? -1 : i,
                             .time_ms = -1};
    }
    lag_table_order(table, NULL);
    exposition_init(&page, false);
    group_metrics_write(table, 0, &page);
    buffer_append(&page.text, "", 1);
    assert_in_range(page.text.size, 100000, 400000);
    assert_int_equal(sample(&page, "\nkafka_consumergroup_group_sum_lag{group=\"group-4999\"} "), 4999);
    assert_int_equal(sample(&page, "{group=\"group-0000\"} "), -1);
    assert_int_equal(sample(&page, "millrace_omitted_groups{reason=\"unknown\"} "), 1);
    assert_in_range(sample(&page, "millrace_omitted_groups{reason=\"size\"} "), 3000, 4500);
    assert_int_equal(sample(&page, "kafka_consumergroup_group_max_lag_seconds{group=\"group-4999\"} "), -1);
    exposition_deinit(&page);
    lag_table_unref(table);
}

static void the_oldest_unread_record_has_its_offset(void **state)
{
    struct lag_row rows[] = {
        {.group = STRING("dead"), .topic = STRING("a"), .committed = 5, .end = 9, .time_ms = 700},
        {.group = STRING("dead"), .topic = STRING("b"), .committed = 8, .end = 9, .time_ms = 600},
        {.group = STRING("dead"), .topic = STRING("c"), .committed = 1, .start = 4, .end = 9, .abandoned = true},
        {.group = STRING("dead"), .topic = STRING("d"), .committed = -1, .end = 9, .uncommitted = true},
        {.group = STRING("late"), .topic = STRING("a"), .committed = 1, .start = 4, .end = 9, .time_ms = 600},
        {.group = STRING("well"), .topic = STRING("a"), .committed = 8, .end = 9, .time_ms = KAFKA_NO_RECORD},
    };
    struct exposition page;

    (void)state;
    exposition_init(&page, false);
    group_metrics_write(&(struct lag_table){.rows = rows, .count = ARRAY_COUNT(rows)}, 1000, &page);
    buffer_append(&page.text, "", 1);
    assert_int_equal(sample(&page, "millrace_group_oldest_unread_offset{group=\"dead\"} "), 8);
    assert_int_equal(sample(&page, "millrace_group_oldest_unread_offset{group=\"well\"} "), -1);
    assert_int_equal(sample(&page, "millrace_group_deleted_records{group=\"dead\"} "), 0);
    assert_int_equal(sample(&page, "millrace_group_deleted_records{group=\"late\"} "), 3);
    exposition_deinit(&page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(few_topics_have_lines_each, setup, teardown),
        cmocka_unit_test_setup_teardown(many_topics_make_no_large_page, setup, teardown),
        cmocka_unit_test(groups_that_are_behind_come_first),
        cmocka_unit_test(the_oldest_unread_record_has_its_offset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
