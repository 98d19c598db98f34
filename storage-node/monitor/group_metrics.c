/* Lag as metrics: see group_metrics.h. */
#include "storage-node/monitor/group_metrics.h"

#include "common/base/integers.h"

#include <stdio.h>
#include <stdlib.h>

/* The size of the series of a group, and of each of its topics, without the names. */
#define GROUP_BYTES 340
#define TOPIC_BYTES 70
#define MIRRORED_BYTES 36

/* The lag of a group, or of one of its topics. */
struct lag_sum {
    struct string group;
    struct string topic;
    struct lag_total total;    /* unknown if the lag of any partition is */
    struct lag_total exported; /* as the exporters have it: of the `measured` partitions */
    size_t measured;
    int64_t deleted;       /* see lag_row_deleted */
    int64_t oldest_ms;     /* the age of the oldest record in `exported`; 0: there is none */
    int64_t oldest_offset; /* the commit of its partition */
    int64_t committed; /* of a topic: the sum of its offsets */
    bool abandoned;    /* likewise: see struct lag_row */
    bool local;        /* not all its rows are `mirrored` */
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

/* The exporters subtract the committed offset even if it is below the log start, and report nothing without one. */
static struct lag exported_lag(const struct lag_row *row, int64_t now_ms)
{
    struct lag lag = lag_row_lag(row, now_ms);

    if (lag.basis == LAG_BELOW_START) {
        lag.records = row->end - row->committed;
    } else if (lag.basis != LAG_COMMITTED) {
        lag = (struct lag){LAG_NO_POSITION, KAFKA_UNKNOWN, KAFKA_UNKNOWN};
    }
    return lag;
}

static void sum_row(struct lag_sum *sum, const struct lag_row *row, bool exports, int64_t now_ms)
{
    const struct lag exported = exported_lag(row, now_ms);

    lag_total_add(&sum->total, lag_row_lag(row, now_ms));
    sum->abandoned = row->abandoned;
    sum->local |= !row->mirrored;
    sum->committed += int64_min(int64_max(row->committed, 0), INT64_MAX - sum->committed);
    if (exports && exported.records >= 0) {
        lag_total_add(&sum->exported, exported);
        sum->measured++;
        sum->deleted += int64_min(lag_row_deleted(row), INT64_MAX - sum->deleted);
        /* The rows of a topic come in any order, so a tie needs a rule. */
        if (exported.ms > sum->oldest_ms || (exported.ms == sum->oldest_ms && row->committed < sum->oldest_offset)) {
            sum->oldest_ms = exported.ms;
            sum->oldest_offset = row->committed;
        }
    }
}

/* kafka-lag-exporter reports 0 for members without a commit. A failed measurement must not look like that. */
static struct lag_total exported_total(const struct lag_sum *sum)
{
    return sum->measured > 0 || sum->total.unknown == 0 ? sum->exported : sum->total;
}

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
        sum_row(&sums->groups[sums->group_count - 1], rows[i], !rows[i]->abandoned, now_ms);
        sum_row(&sums->topics[sums->topic_count - 1], rows[i], true, now_ms);
    }
}

/* How many of the first groups fit into GROUP_METRICS_BYTES. */
static size_t groups_that_fit(const struct lag_sums *sums)
{
    size_t bytes = 0;

    for (size_t i = 0; i < sums->group_count; i++) {
        const struct lag_sum *group = &sums->groups[i];

        bytes += GROUP_BYTES + 7 * group->group.size + (group->local ? 0 : MIRRORED_BYTES + group->group.size);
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

static void write_groups(const struct lag_sums *sums, size_t count, struct exposition *out)
{
    static const struct group_family {
        enum metric_kind kind;
        const char *name;
        const char *help;
        void (*write)(struct exposition *out, const struct metric_label *labels, size_t count, int64_t value);
    } FAMILIES[] = {
        {METRIC_GAUGE, "millrace_group_lag",
         "Unread records of the group. A subscribed partition without a commit counts with its whole log.", write_lag},
        {METRIC_GAUGE, "millrace_group_lag_seconds",
         "Age of the oldest record in millrace_group_lag; markers and aborted records are ignored.", write_seconds},
        {METRIC_UNTYPED, "kafka_consumergroup_group_sum_lag",
         "Sum of the group's lag behind its commits; while it has members, only on their topics.", write_lag},
        {METRIC_GAUGE, "kafka_consumergroup_group_max_lag",
         "Highest lag of any partition in kafka_consumergroup_group_sum_lag.", write_lag},
        {METRIC_GAUGE, "kafka_consumergroup_group_max_lag_seconds",
         "Age of the oldest record in kafka_consumergroup_group_sum_lag; markers and aborted records are ignored.",
         write_seconds},
        {METRIC_GAUGE, "millrace_group_oldest_unread_offset",
         "Committed offset before the record of kafka_consumergroup_group_max_lag_seconds, if there is one.",
         write_lag},
        {METRIC_GAUGE, "millrace_group_deleted_records",
         "Records after the group's commits that retention or a trim has deleted, until it commits again.", write_lag},
        {METRIC_GAUGE, "millrace_group_mirrored",
         "1 if all the group's offsets are copies from a mirror's source, which has the alerts; otherwise omitted.",
         write_lag},
    };

    for (size_t k = 0; k < ARRAY_COUNT(FAMILIES); k++) {
        exposition_family(out, FAMILIES[k].kind, FAMILIES[k].name, FAMILIES[k].help);
        for (const struct lag_sum *group = sums->groups; group < sums->groups + count; group++) {
            const struct lag_total exported = exported_total(group);
            const int64_t values[ARRAY_COUNT(FAMILIES)] = {
                group->total.records, group->total.ms_max, exported.records, exported.records_max, exported.ms_max,
                group->oldest_ms > 0 ? group->oldest_offset : KAFKA_UNKNOWN,
                group->deleted > 0 || exported.records >= 0 ? group->deleted : KAFKA_UNKNOWN,
                group->local ? KAFKA_UNKNOWN : 1};

            FAMILIES[k].write(out, &(struct metric_label){"group", group->group}, 1, values[k]);
        }
    }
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
    write_groups(&sums, count, out);
    exposition_family(out, METRIC_UNTYPED, "kafka_consumergroup_group_topic_sum_lag",
                      "The topic's part of kafka_consumergroup_group_sum_lag.");
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < sums.groups[i].count; j++) {
            const struct lag_sum *topic = &sums.topics[sums.groups[i].first + j];
            const struct metric_label labels[] = {{"group", topic->group}, {"topic", topic->topic}};

            write_lag(out, labels, 2, topic->abandoned ? KAFKA_UNKNOWN : exported_total(topic).records);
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

        if (row->hidden || row->uncommitted || (value == ROW_LAG_SECONDS && row->abandoned)) {
            continue;
        }
        if (value == ROW_COMMITTED) {
            exposition_integer(out, labels, 3, row->committed);
        } else if (value == ROW_LAG) {
            write_lag(out, labels, 3, exported_lag(row, now_ms).records);
        } else {
            write_seconds(out, labels, 3, lag_row_lag(row, now_ms).ms);
        }
    }
}

static void write_topic_sums(const struct lag_sums *sums, enum row_value value, struct exposition *out)
{
    for (const struct lag_sum *topic = sums->topics; topic < sums->topics + sums->topic_count; topic++) {
        const struct metric_label labels[] = {{"consumergroup", topic->group}, {"topic", topic->topic}};

        if (topic->measured > 0) {
            exposition_integer(out, labels, 2, value == ROW_LAG ? topic->exported.records : topic->committed);
        }
    }
}

void group_metrics_write_partitions(const struct lag_table *table, int64_t now_ms, struct exposition *out)
{
    struct lag_sums sums = {.group_count = 0};
    struct arena arena;

    if (table == NULL || table->count + table->group_count == 0) {
        return;
    }
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_members", "Members of the group.");
    for (const struct members_row *row = table->groups; row < table->groups + table->group_count; row++) {
        exposition_integer(out, &(struct metric_label){"consumergroup", row->group}, 1, row->members);
    }
    arena_init(&arena, SIZE_MAX / 2);
    sum_rows(table, now_ms, &arena, &sums);
    exposition_family(out, METRIC_UNTYPED, "kafka_consumergroup_lag_sum",
                      "Sum of kafka_consumergroup_lag over the topic's partitions.");
    write_topic_sums(&sums, ROW_LAG, out);
    exposition_family(out, METRIC_UNTYPED, "kafka_consumergroup_current_offset_sum",
                      "Sum of the group's committed offsets in the topic.");
    write_topic_sums(&sums, ROW_COMMITTED, out);
    arena_deinit(&arena);
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_current_offset", "Committed offset of the group.");
    write_rows(table, "consumergroup", now_ms, out, ROW_COMMITTED);
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_lag",
                      "High watermark minus the committed offset; omitted if there is no commit.");
    write_rows(table, "consumergroup", now_ms, out, ROW_LAG);
    exposition_family(out, METRIC_GAUGE, "kafka_consumergroup_group_lag_seconds",
                      "Age of the partition's first unread record; markers and aborted records are ignored.");
    write_rows(table, "group", now_ms, out, ROW_LAG_SECONDS);
}
