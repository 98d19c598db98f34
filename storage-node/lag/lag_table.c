/* Rows of groups, topics and partitions: see lag_table.h. */
#include "storage-node/lag/lag_table.h"

#include "common/base/memory.h"

#include <stdlib.h>

struct lag_table *lag_table_create(void)
{
    struct lag_table *table = memory_alloc_zero(1, sizeof(*table));

    atomic_init(&table->references, 1);
    arena_init(&table->arena, SIZE_MAX / 2);
    return table;
}

struct lag_table *lag_table_ref(struct lag_table *table)
{
    atomic_fetch_add(&table->references, 1);
    return table;
}

void lag_table_unref(struct lag_table *table)
{
    if (table != NULL && atomic_fetch_sub(&table->references, 1) == 1) {
        arena_deinit(&table->arena);
        memory_free(table);
    }
}

static int compare_partitions(const struct lag_row *x, struct string topic, int32_t partition)
{
    const int order = string_compare(x->topic, topic);

    return order != 0 ? order : (x->partition > partition) - (x->partition < partition);
}

static int compare_names(const struct lag_row *x, const struct lag_row *y)
{
    const int order = compare_partitions(x, y->topic, y->partition);

    return order != 0 ? order : string_compare(x->group, y->group);
}

static int compare_rows(const void *a, const void *b)
{
    const struct lag_row *x = a;
    const struct lag_row *y = b;
    const int order = compare_names(x, y);

    return order != 0 ? order : (x->committed > y->committed) - (x->committed < y->committed);
}

/* A scan can visit a group twice if the group table changes meanwhile. The highest committed offset counts. */
static void drop_repeated(struct lag_table *table)
{
    size_t count = 0;

    for (size_t i = 0; i < table->count; i++) {
        if (i + 1 == table->count || compare_names(&table->rows[i], &table->rows[i + 1]) != 0) {
            table->rows[count++] = table->rows[i];
        }
    }
    table->count = count;
}

/* Both are in the same order. */
static void take_times(struct lag_table *table, const struct lag_table *before)
{
    size_t at = 0;

    for (size_t i = 0; i < table->count && at < before->count; i++) {
        struct lag_row *row = &table->rows[i];
        const struct lag_row *old;

        while (at < before->count && compare_names(&before->rows[at], row) < 0) {
            at++;
        }
        old = &before->rows[at];
        if (at < before->count && compare_names(old, row) == 0 && old->committed == row->committed &&
            uuid_equal(old->topic_id, row->topic_id) && table->now_ms - old->timed_ms < LAG_TIME_KNOWN_MS) {
            row->time_ms = old->time_ms;
            row->timed_ms = old->timed_ms;
        }
    }
}

void lag_table_order(struct lag_table *table, const struct lag_table *before)
{
    if (table->count > 1) {
        qsort(table->rows, table->count, sizeof(*table->rows), compare_rows);
    }
    drop_repeated(table);
    if (before != NULL) {
        take_times(table, before);
    }
}

struct lag_row *lag_table_find(const struct lag_table *table, struct string topic, int32_t partition, size_t *count)
{
    size_t low = 0;
    size_t high = table->count;
    size_t end;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (compare_partitions(&table->rows[middle], topic, partition) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    end = low;
    while (end < table->count && compare_partitions(&table->rows[end], topic, partition) == 0) {
        end++;
    }
    *count = end - low;
    return end > low ? &table->rows[low] : NULL;
}

static int compare_offsets(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    const int64_t y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

size_t lag_rows_plan(struct lag_row *rows, size_t count, size_t wanted_max, int64_t *offsets)
{
    size_t unknown = 0;
    size_t wanted = 0;

    for (size_t i = 0; i < count; i++) {
        if (rows[i].time_ms < 0) {
            offsets[unknown++] = rows[i].committed;
        }
    }
    qsort(offsets, unknown, sizeof(*offsets), compare_offsets);
    for (size_t i = 0; i < unknown && wanted < wanted_max; i++) {
        if (wanted == 0 || offsets[i] != offsets[wanted - 1]) {
            offsets[wanted++] = offsets[i];
        }
    }
    for (size_t i = 0; i < count; i++) {
        const int64_t *found = bsearch(&rows[i].committed, offsets, wanted, sizeof(*offsets), compare_offsets);

        rows[i].asked = found != NULL ? (int32_t)(found - offsets) + 1 : 0;
    }
    return wanted;
}

int64_t lag_row_records(const struct lag_row *row)
{
    if (row->end < 0) {
        return -1;
    }
    return row->end > row->committed ? row->end - row->committed : 0;
}

int64_t lag_row_ms(const struct lag_row *row, int64_t now_ms)
{
    if (row->end < 0) {
        return -1;
    }
    if (row->end <= row->committed) {
        return 0;
    }
    return row->time_ms < 0 ? -1 : now_ms > row->time_ms ? now_ms - row->time_ms : 0;
}
