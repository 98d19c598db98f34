/* The table of lag: what is unknown stays unknown, groups that were told of twice count once, times are not asked for
 * again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/lag/lag_table.h"

static void add(struct lag_table *table, const char *group, const char *topic, int32_t partition, int64_t committed)
{
    table->rows[table->count++] = (struct lag_row){.group = string_of(group),
                                                   .topic = string_of(topic),
                                                   .partition = partition,
                                                   .committed = committed,
                                                   .end = -1,
                                                   .time_ms = -1};
}

static struct lag_table *make(int64_t now_ms)
{
    struct lag_table *table = lag_table_create();

    table->rows = arena_need(&table->arena, 16, sizeof(*table->rows));
    table->now_ms = now_ms;
    return table;
}

static void rows_are_found_by_partition(void **state)
{
    struct lag_table *table = make(0);
    size_t count;

    (void)state;
    add(table, "b", "t", 1, 5);
    add(table, "a", "t", 1, 7);
    add(table, "a", "t", 0, 1);
    add(table, "a", "s", 1, 2);
    lag_table_order(table, NULL);
    assert_int_equal(table->count, 4);
    assert_int_equal(lag_table_find(table, STRING("t"), 1, &count)->committed, 7);
    assert_int_equal(count, 2);
    assert_int_equal(lag_table_partition_size(table, 2), 2);
    assert_null(lag_table_find(table, STRING("t"), 2, &count));
    assert_int_equal(count, 0);
    lag_table_unref(table);
}

static void who_is_told_of_twice_counts_once(void **state)
{
    struct lag_table *table = make(0);

    (void)state;
    add(table, "a", "t", 0, 7);
    add(table, "b", "t", 0, 1);
    add(table, "a", "t", 0, 9);
    lag_table_order(table, NULL);
    assert_int_equal(table->count, 2);
    assert_int_equal(table->rows[0].committed, 9);
    lag_table_unref(table);
}

static void known_times_are_kept_for_a_while(void **state)
{
    struct lag_table *before = make(1000);
    struct lag_table *soon = make(2000);
    struct lag_table *late = make(1000 + LAG_TIME_KNOWN_MS);

    (void)state;
    add(before, "a", "t", 0, 7);
    add(before, "a", "t", 1, 7);
    lag_table_order(before, NULL);
    before->rows[0].time_ms = 900;
    before->rows[0].timed_ms = 1000;
    before->rows[1].time_ms = 950;
    before->rows[1].timed_ms = 1000;
    add(soon, "a", "t", 0, 7);
    add(soon, "a", "t", 1, 8);
    lag_table_order(soon, before);
    assert_int_equal(soon->rows[0].time_ms, 900);
    assert_int_equal(soon->rows[1].time_ms, -1); /* it has read on */
    add(late, "a", "t", 0, 7);
    lag_table_order(late, soon);
    assert_true(lag_rows_prepare(late->rows, 1, UUID_ZERO, late->now_ms - 1));
    assert_int_equal(late->rows[0].time_ms, 900);
    assert_true(lag_rows_prepare(late->rows, 1, UUID_ZERO, late->now_ms));
    assert_int_equal(late->rows[0].time_ms, -1);
    lag_table_unref(before);
    lag_table_unref(soon);
    lag_table_unref(late);
}

static void offsets_of_a_deleted_topic_are_hidden_once_it_has_a_successor(void **state)
{
    const struct uuid old_id = {{1}};
    const struct uuid new_id = {{2}};
    struct lag_table *table = make(0);

    (void)state;
    add(table, "a", "t", 0, 5);
    add(table, "b", "t", 0, -1);
    add(table, "c", "t", 0, 5);
    table->rows[0].topic_id = old_id;
    table->rows[0].end = 9;
    assert_true(lag_rows_prepare(table->rows, 3, UUID_ZERO, 0));
    assert_false(table->rows[0].hidden);
    assert_int_equal(table->rows[0].end, -1);
    assert_false(lag_rows_prepare(table->rows, 2, new_id, 0));
    assert_true(lag_rows_prepare(table->rows, 3, new_id, 0)); /* an offset without a topic id counts for any */
    assert_true(lag_rows_prepare(table->rows, 2, old_id, 0));
    assert_true(table->rows[1].hidden);
    lag_table_unref(table);
}

static void what_is_not_known_is_not_zero(void **state)
{
    struct lag_row row = {.committed = 10, .end = -1, .time_ms = 5};

    (void)state;
    assert_int_equal(lag_row_lag(&row, 100).records, -1);
    assert_int_equal(lag_row_lag(&row, 100).ms, -1);
    row.end = 12;
    assert_int_equal(lag_row_lag(&row, 100).records, 2);
    assert_int_equal(lag_row_lag(&row, 100).ms, 95);
    row.time_ms = -1;
    assert_int_equal(lag_row_lag(&row, 100).ms, -1);
    row.end = 10;
    assert_int_equal(lag_row_lag(&row, 100).records, 0);
    assert_int_equal(lag_row_lag(&row, 100).ms, 0);
    row.end = 4; /* the topic's log was cut */
    assert_int_equal(lag_row_lag(&row, 100).records, -1);
}

static void each_unknown_offset_is_asked_for_once_and_the_oldest_first(void **state)
{
    struct lag_table *table = make(0);
    int64_t offsets[6];

    (void)state;
    add(table, "a", "t", 0, 50);
    add(table, "b", "t", 0, 50);
    add(table, "c", "t", 0, 50);
    add(table, "d", "t", 0, 1);
    add(table, "e", "t", 0, 20);
    add(table, "f", "t", 0, 3);
    table->rows[3].time_ms = 7;
    assert_int_equal(lag_rows_plan(table->rows, 6, 64, offsets), 3);
    assert_memory_equal(offsets, ((int64_t[]){3, 20, 50}), 3 * sizeof(int64_t));
    assert_int_equal(table->rows[0].asked, 3);
    assert_int_equal(table->rows[2].asked, 3);
    assert_int_equal(table->rows[3].asked, 0);
    assert_int_equal(lag_rows_plan(table->rows, 6, 2, offsets), 2);
    assert_int_equal(table->rows[0].asked, 0);
    assert_int_equal(table->rows[4].asked, 2);
    assert_int_equal(table->rows[5].asked, 1);
    lag_table_unref(table);
}

/* Replaces the table by the next round's, and returns the offset whose time was asked for. */
static int64_t next_round(struct lag_table **table, int64_t committed, int64_t end, int64_t time_ms)
{
    struct lag_table *next = make(1000);
    int64_t offset = -1;

    add(next, "a", "t", 0, committed);
    lag_table_order(next, *table);
    assert_true(lag_rows_prepare(next->rows, 1, UUID_ZERO, next->now_ms));
    (void)lag_rows_plan(next->rows, 1, 1, &offset);
    lag_table_take(next, &(struct partition_offsets){.topic = STRING("t"), .end = end, .times = &time_ms});
    lag_table_unref(*table);
    *table = next;
    return offset;
}

static void markers_that_were_passed_are_not_read_again(void **state)
{
    struct lag_table *table = NULL;

    (void)state;
    assert_int_equal(next_round(&table, 3, 4, KAFKA_NO_RECORD), 3);
    assert_int_equal(next_round(&table, 3, 9, KAFKA_UNKNOWN), 4);
    assert_int_equal(next_round(&table, 3, 9, KAFKA_NO_RECORD), 4);
    assert_int_equal(lag_row_lag(table->rows, 1000).ms, 0);
    /* After a truncation, the answer for the old end says nothing about the records. */
    assert_int_equal(next_round(&table, 3, 7, KAFKA_NO_RECORD), 9);
    assert_int_equal(lag_row_lag(table->rows, 1000).ms, KAFKA_UNKNOWN);
    assert_int_equal(next_round(&table, 3, 7, KAFKA_NO_RECORD), 3);
    assert_int_equal(next_round(&table, 1, 7, 400), 1);
    assert_int_equal(lag_row_lag(table->rows, 1000).ms, 600);
    lag_table_unref(table);
}

/* A round for a group that stands at offset 3, in which the leader reports this log. Returns the deleted records. */
static int64_t deleted_after(struct lag_table **table, bool markers, int64_t start, int64_t end, int64_t time_ms)
{
    struct lag_table *next = make(*table != NULL ? (*table)->now_ms + LAG_TIME_KNOWN_MS : 0);
    const struct partition_offsets answer = {.topic = STRING("t"), .start = start, .end = end, .times = &time_ms};
    int64_t offset;

    add(next, "a", "t", 0, 3);
    next->rows->markers = markers;
    lag_table_order(next, *table);
    assert_true(lag_rows_prepare(next->rows, 1, UUID_ZERO, next->now_ms));
    (void)lag_rows_plan(next->rows, 1, 1, &offset);
    lag_table_take(next, &answer);
    lag_table_unref(*table);
    *table = next;
    return lag_row_deleted(next->rows);
}

static void deleted_records_count_but_deleted_markers_do_not(void **state)
{
    static const struct {
        int64_t first_time_ms; /* of the answer before the deletion; KAFKA_UNKNOWN: the node has not looked */
        bool markers;
        int64_t start;
        int64_t end;
        int64_t deleted;
    } cases[] = {
        {500, true, 4, 4, 1},
        {500, true, 7, 9, 4},
        {500, false, 3, 9, 0},
        {KAFKA_NO_RECORD, true, 9, 9, 0},
        {KAFKA_UNKNOWN, true, 9, 9, 0},
        {KAFKA_UNKNOWN, false, 4, 4, 1},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const int64_t time_ms = cases[i].start == cases[i].end ? KAFKA_NO_RECORD : 600;
        struct lag_table *table = NULL;

        assert_int_equal(deleted_after(&table, cases[i].markers, 0, cases[i].end, cases[i].first_time_ms), 0);
        for (int round = 0; round < 2; round++) {
            assert_int_equal(deleted_after(&table, cases[i].markers, cases[i].start, cases[i].end, time_ms),
                             cases[i].deleted);
        }
        lag_table_unref(table);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_found_by_partition),
        cmocka_unit_test(who_is_told_of_twice_counts_once),
        cmocka_unit_test(known_times_are_kept_for_a_while),
        cmocka_unit_test(offsets_of_a_deleted_topic_are_hidden_once_it_has_a_successor),
        cmocka_unit_test(what_is_not_known_is_not_zero),
        cmocka_unit_test(each_unknown_offset_is_asked_for_once_and_the_oldest_first),
        cmocka_unit_test(markers_that_were_passed_are_not_read_again),
        cmocka_unit_test(deleted_records_count_but_deleted_markers_do_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
