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

static int compare_partitions(const struct lag_row *x, const struct lag_row *y)
{
    const int order = string_compare(x->topic, y->topic);

    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static int compare_names(const struct lag_row *x, const struct lag_row *y)
{
    const int order = compare_partitions(x, y);

    return order != 0 ? order : string_compare(x->group, y->group);
}

static int compare_rows(const void *a, const void *b)
{
    const struct lag_row *x = a;
    const struct lag_row *y = b;
    const int order = compare_names(x, y);

    return order != 0 ? order : (x->committed > y->committed) - (x->committed < y->committed);
}

/* Two coordinators have the same group if __consumer_offsets was given more partitions. The highest offset counts. */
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

static int compare_members(const void *a, const void *b)
{
    const struct members_row *x = a;
    const struct members_row *y = b;
    const int order = string_compare(x->group, y->group);

    return order != 0 ? order : (x->members > y->members) - (x->members < y->members);
}

/* As in drop_repeated. The row with the most members counts. */
static void order_groups(struct lag_table *table)
{
    size_t count = 0;

    if (table->group_count > 1) {
        qsort(table->groups, table->group_count, sizeof(*table->groups), compare_members);
    }
    for (size_t i = 0; i < table->group_count; i++) {
        if (i + 1 == table->group_count || !string_equal(table->groups[i].group, table->groups[i + 1].group)) {
            table->groups[count++] = table->groups[i];
        }
    }
    table->group_count = count;
}

/* Keeps the cached timestamp if both rows stand at the same record. */
static void take_time(struct lag_row *row, const struct lag_row *old)
{
    if (old->committed == row->committed && uuid_equal(old->topic_id, row->topic_id)) {
        row->time_ms = old->time_ms;
        row->timed_ms = old->timed_ms;
        row->skip_to = old->skip_to;
        row->watched = old->watched;
    }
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
        if (at < before->count && compare_names(old, row) == 0) {
            take_time(row, old);
        }
    }
}

void lag_table_order(struct lag_table *table, const struct lag_table *before)
{
    if (table->count > 1) {
        qsort(table->rows, table->count, sizeof(*table->rows), compare_rows);
    }
    drop_repeated(table);
    order_groups(table);
    if (before != NULL) {
        take_times(table, before);
    }
}

/* The index of the first row from `low` on for which compare_partitions with `key` gives at least `least`. The steps
 * double at first, so the cost is logarithmic in the distance. */
static size_t search(const struct lag_table *table, size_t low, const struct lag_row *key, int least)
{
    size_t high = low;

    for (size_t step = 1; high < table->count && compare_partitions(&table->rows[high], key) < least; step *= 2) {
        low = high + 1;
        high += step;
    }
    high = high < table->count ? high : table->count;
    while (low < high) {
        const size_t middle = low + ((high - low) / 2);

        if (compare_partitions(&table->rows[middle], key) < least) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

size_t lag_table_partition_size(const struct lag_table *table, size_t first)
{
    return search(table, first + 1, &table->rows[first], 1) - first;
}

struct lag_row *lag_table_find(const struct lag_table *table, struct string topic, int32_t partition, size_t *count)
{
    const struct lag_row key = {.topic = topic, .partition = partition};
    const size_t first = search(table, 0, &key, 0);

    *count = search(table, first, &key, 1) - first;
    return *count > 0 ? &table->rows[first] : NULL;
}

bool lag_rows_prepare(struct lag_row *rows, size_t count, struct uuid topic_id, int64_t now_ms)
{
    const bool present = !uuid_is_zero(topic_id);
    bool visible = false;

    for (size_t i = 0; i < count; i++) {
        struct lag_row *row = &rows[i];

        row->hidden = (row->committed < 0 && !row->uncommitted) ||
                      (present && !uuid_equal(row->topic_id, topic_id) && !uuid_is_zero(row->topic_id));
        row->end = -1;
        if (row->hidden || row->time_ms < 0 || now_ms - row->timed_ms >= LAG_TIME_KNOWN_MS) {
            row->time_ms = -1;
        }
        visible = visible || !row->hidden;
    }
    return visible;
}

static int compare_offsets(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    const int64_t y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

/* A group that has read a transactional topic stands before a marker, which would otherwise be read in every round. */
static int64_t row_read_from(const struct lag_row *row)
{
    return row->skip_to > 0 ? row->skip_to : row->committed;
}

size_t lag_rows_plan(struct lag_row *rows, size_t count, size_t wanted_max, int64_t *offsets)
{
    size_t unknown = 0;
    size_t wanted = 0;

    for (size_t i = 0; i < count; i++) {
        const int64_t from = row_read_from(&rows[i]);

        /* The groups that have caught up all have the same offset, so most repetitions need no sorting. */
        if (rows[i].time_ms < 0 && !rows[i].hidden && (unknown == 0 || offsets[unknown - 1] != from)) {
            offsets[unknown++] = from;
        }
    }
    qsort(offsets, unknown, sizeof(*offsets), compare_offsets);
    for (size_t i = 0; i < unknown && wanted < wanted_max; i++) {
        if (wanted == 0 || offsets[i] != offsets[wanted - 1]) {
            offsets[wanted++] = offsets[i];
        }
    }
    for (size_t i = 0; i < count; i++) {
        const int64_t from = row_read_from(&rows[i]);
        const int64_t *found =
            rows[i].time_ms < 0 ? bsearch(&from, offsets, wanted, sizeof(*offsets), compare_offsets) : NULL;

        rows[i].asked = found != NULL ? (int32_t)(found - offsets) + 1 : 0;
    }
    return wanted;
}

static void take_answer(struct lag_row *row, int64_t time_ms, int64_t now_ms)
{
    row->time_ms = time_ms;
    row->timed_ms = now_ms;
    /* The leader searches from the log's start, so its answer says nothing about deleted records. */
    if (row->committed >= 0 && row->start > row_read_from(row)) {
        return;
    }
    row->watched = row->watched || time_ms >= 0 || time_ms == KAFKA_NO_RECORD;
    if (time_ms == KAFKA_NO_RECORD && row->end > row->committed) {
        row->skip_to = row->end;
    }
}

void lag_table_take(struct lag_table *table, const struct partition_offsets *partition)
{
    size_t count;
    struct lag_row *rows = lag_table_find(table, partition->topic, partition->partition, &count);

    for (size_t i = 0; i < count; i++) {
        rows[i].start = partition->start;
        rows[i].end = partition->end;
        if (partition->end < rows[i].skip_to) {
            rows[i].skip_to = 0; /* the log was truncated, or may be by the next leader */
        } else if (rows[i].asked > 0) {
            take_answer(&rows[i], partition->times[rows[i].asked - 1], table->now_ms);
        }
    }
}

struct lag lag_row_lag(const struct lag_row *row, int64_t now_ms)
{
    const struct lag_facts facts = {.committed = row->committed,
                                    .start = row->start,
                                    .end = row->end,
                                    .time_ms = row->time_ms,
                                    .subscribed = row->uncommitted};

    return lag_of(&facts, now_ms);
}

int64_t lag_row_deleted(const struct lag_row *row)
{
    if (lag_row_lag(row, 0).basis != LAG_BELOW_START || row->start <= row_read_from(row)) {
        return 0;
    }
    return row->watched || !row->markers ? row->start - row_read_from(row) : 0;
}
