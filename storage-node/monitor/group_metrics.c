/* Lag as metrics: see group_metrics.h. */
#include "storage-node/monitor/group_metrics.h"

#include <stdio.h>
#include <stdlib.h>

/* The size of the series of a group, and of each of its topics, without the names. */
#define GROUP_BYTES 180
#define TOPIC_BYTES 70

/* The lag of a group, or of one of its topics. It is unknown (-1) if that of any partition is. */
struct lag_sum {
    struct string group;
    struct string topic;
    struct lag_total total;
    size_t first; /* of a group: its topics */
    size_t count;
};

static int compare_by_group(const void *a, const void *b)
{
    const struct lag_row *x = *(const struct lag_row *const *)a;
    const struct lag_row *y = *(const struct lag_row *const *)b;
    const int order = string_compare(x->group, y->group);

    return order != 0 ? order : string_compare(x->topic, y->topic);
}

static int compare_by_lag(const void *a, const void *b)
{
    const struct lag_sum *x = a;
    const struct lag_sum *y = b;
    const int order = (x->total.records < y->total.records) - (x->total.records > y->total.records);

    return order != 0 ? order : string_compare(x->group, y->group);
}

struct lag_sums {
    struct lag_sum *groups;
    size_t group_count;
    struct lag_sum *topics;
    size_t topic_count;
};

static void sum_rows(const struct lag_table *table, int64_t now_ms, struct arena *arena, struct lag_sums *sums)
{
    const struct lag_row **rows = arena_need(arena, table->count, sizeof(struct lag_row *));
    size_t count = 0;

    sums->groups = arena_need(arena, table->count, sizeof(*sums->groups));
    sums->topics = arena_need(arena, table->count, sizeof(*sums->topics));
    for (size_t i = 0; i < table->count; i++) {
        if (!table->rows[i].hidden) {
            rows[count++] = &table->rows[i];
        }
    }
    if (count > 1) {
        qsort(rows, count, sizeof(struct lag_row *), compare_by_group);
    }
    for (size_t i = 0; i < count; i++) {
        const bool new_group = i == 0 || !string_equal(rows[i]->group, rows[i - 1]->group);

        if (new_group) {
            sums->groups[sums->group_count++] = (struct lag_sum){.group = rows[i]->group, .first = sums->topic_count};
        }
        if (new_group || !string_equal(rows[i]->topic, rows[i - 1]->topic)) {
            sums->topics[sums->topic_count++] = (struct lag_sum){.group = rows[i]->group, .topic = rows[i]->topic};
            sums->groups[sums->group_count - 1].count++;
        }
        lag_total_add(&sums->groups[sums->group_count - 1].total, lag_row_lag(rows[i], now_ms));
        lag_total_add(&sums->topics[sums->topic_count - 1].total, lag_row_lag(rows[i], now_ms));
    }
}

/* How many of the first groups fit into GROUP_METRICS_BYTES. */
static size_t groups_that_fit(const struct lag_sums *sums)
{
    size_t bytes = 0;

    for (size_t i = 0; i < sums->group_count; i++) {
        const struct lag_sum *group = &sums->groups[i];

        bytes += GROUP_BYTES + 3 * group->group.size;
        for (size_t j = 0; j < group->count; j++) {
            bytes += TOPIC_BYTES + group->group.size + sums->topics[group->first + j].topic.size;
        }
        if (bytes > GROUP_METRICS_BYTES) {
            return i;
        }
    }
    return sums->group_count;
}

/* An unknown value, which is negative, has no series. */
static void write_lag(struct exposition *out, const struct metric_label *labels, size_t count, int64_t records)
{
    if (records >= 0) {
        exposition_integer(out, labels, count, records);
    }
}

static void write_seconds(struct exposition *out, const struct metric_label *labels, size_t count, int64_t ms)
{
    if (ms >= 0) {
        exposition_number(out, labels, count, (double)ms / 1000);
    }
}

static void write_omitted(const struct lag_sums *sums, size_t listed, struct exposition *out)
{
    uint64_t unknown = 0;
    uint64_t unlisted = 0;

    for (size_t i = 0; i < sums->group_count; i++) {
        unknown += sums->groups[i].total.records < 0 ? 1 : 0;
        unlisted += sums->groups[i].total.records >= 0 && i >= listed ? 1 : 0;
    }
    exposition_family(out, METRIC_GAUGE, "millrace_omitted_groups",
                      "Groups whose lag is not on this page, because it is unknown or for the page's size.");
    exposition_count(out, &(struct metric_label){"reason", STRING("unknown")}, 1, unknown);
    exposition_count(out, &(struct metric_label){"reason", STRING("size")}, 1, unlisted);
}

void group_metrics_write(const struct lag_table *table, int64_t now_ms, struct exposition *out)
{
    struct lag_sums sums = {.group_count = 0};
    struct arena arena;
    size_t count;

    if (table == NULL || table->count == 0) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    sum_rows(table, now_ms, &arena, &sums);
    if (groups_that_fit(&sums) < sums.group_count) {
        qsort(sums.groups, sums.group_count, sizeof(*sums.groups), compare_by_lag);
    }
    count = groups_that_fit(&sums);
    write_omitted(&sums, count, out);
    exposition_family(out, METRIC_UNTYPED, "kafka_consumergroup_group_sum_lag",
                      "Lag of the group in records, summed over its partitions.");
    for (size_t i = 0; i < count; i++) {
        write_lag(out, &(struct metric_label){"group", sums.groups[i].group}, 1, sums.groups[i].total.records);
    }
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_group_max_lag",
                      "Highest lag of the group on any partition, in records.");
    for (size_t i = 0; i < count; i++) {
        write_lag(out, &(struct metric_label){"group", sums.groups[i].group}, 1,
                      sums.groups[i].total.records_max);
    }
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_group_max_lag_seconds",
                      "Age of the group's oldest unread record; markers and aborted records are ignored.");
    for (size_t i = 0; i < count; i++) {
        write_seconds(out, &(struct metric_label){"group", sums.groups[i].group}, 1, sums.groups[i].total.ms_max);
    }
    exposition_family(out, METRIC_UNTYPED, "kafka_consumergroup_group_topic_sum_lag",
                      "Lag of the group in records, summed over the topic's partitions.");
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < sums.groups[i].count; j++) {
            const struct lag_sum *topic = &sums.topics[sums.groups[i].first + j];
            const struct metric_label labels[] = {{"group", topic->group}, {"topic", topic->topic}};

            write_lag(out, labels, 2, topic->total.records);
        }
    }
    arena_deinit(&arena);
}

enum row_value { ROW_COMMITTED, ROW_LAG, ROW_LAG_SECONDS };

/* kafka_exporter calls the group `consumergroup`, kafka-lag-exporter `group`. */
static void write_rows(const struct lag_table *table, const char *label, int64_t now_ms, struct exposition *out,
                       enum row_value value)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct lag_row *row = &table->rows[i];
        char number[16];
        const int size = snprintf(number, sizeof(number), "%d", row->partition);
        const struct metric_label labels[] = {
            {label, row->group}, {"topic", row->topic}, {"partition", {number, (size_t)size}}};

        if (row->hidden || (value == ROW_COMMITTED && row->uncommitted)) {
            continue;
        }
        if (value == ROW_COMMITTED) {
            exposition_integer(out, labels, 3, row->committed);
        } else if (value == ROW_LAG) {
            write_lag(out, labels, 3, lag_row_lag(row, now_ms).records);
        } else {
            write_seconds(out, labels, 3, lag_row_lag(row, now_ms).ms);
        }
    }
}

void group_metrics_write_partitions(const struct lag_table *table, int64_t now_ms, struct exposition *out)
{
    if (table == NULL || table->count == 0) {
        return;
    }
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_current_offset", "Committed offset of the group.");
    write_rows(table, "consumergroup", now_ms, out, ROW_COMMITTED);
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_lag",
                      "High watermark minus the committed offset, or minus the log start if there is no commit.");
    write_rows(table, "consumergroup", now_ms, out, ROW_LAG);
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_group_lag_seconds",
                      "Age of the partition's first unread record; markers and aborted records are ignored.");
    write_rows(table, "group", now_ms, out, ROW_LAG_SECONDS);
}
