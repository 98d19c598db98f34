/* See queue_metrics.h. */
#include "storage-node/monitor/queue_metrics.h"

#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/client/resolved_letters.h"
#include "common/metadata/topic_partition.h"
#include "common/mirror/mirror.h"

#include <stdlib.h>

/* The size of a series without the names of the metric and the queue. */
#define QUEUE_LINE_BYTES 18

/* In the order in which they decide who stays on a full page. */
enum queue_value {
    QUEUE_RETENTION, QUEUE_AGE, QUEUE_DELETED, QUEUE_DEAD, QUEUE_DUE, QUEUE_SCHEDULED, QUEUE_MIRRORED, QUEUE_VALUES
};

static const struct queue_family {
    const char *name;
    const char *help;
    int64_t least; /* a lower value has no series */
    bool thousandths;
} QUEUE_FAMILIES[QUEUE_VALUES] = {
    {"millrace_queue_retention_used_ratio",
     "Part of retention.ms or retention.bytes that the queue's unfinished jobs have used; omitted below 0.1.", 100,
     true},
    {"millrace_queue_oldest_due_seconds", "Time for which the queue's oldest due job has waited for a worker.", 0,
     true},
    {"millrace_queue_deleted_jobs", "Jobs that retention or a trim has deleted unfinished.", 0, false},
    {"millrace_queue_dead_letters", "Unresolved records in the queue's dead-letter topic.", 0, false},
    {"millrace_queue_backlog", "Jobs that are due and unfinished: waiting, in flight or in a retry delay.", 0, false},
    {"millrace_queue_scheduled_jobs", "Jobs that are not due yet; omitted if there are none.", 1, false},
    {"millrace_queue_mirrored", "1 if the queue's topics are mirrors, whose source has the alerts; otherwise omitted.",
     1, false},
};

struct queue_sum {
    struct string name;
    int64_t values[QUEUE_VALUES]; /* -1: no partition has one */
    bool incomplete;
};

struct queue_sums {
    struct queue_sum *each;
    size_t count;
    struct map by_name;
};

static bool queue_has_name(const void *value, const void *key)
{
    return string_equal(((const struct queue_sum *)value)->name, *(const struct string *)key);
}

static struct queue_sum *queue_sum_need(struct queue_sums *sums, struct string name)
{
    const uint64_t hash = hash_keyed(name.data, name.size);
    struct queue_sum *sum = map_find(&sums->by_name, hash, queue_has_name, &name);

    if (sum == NULL) {
        sum = &sums->each[sums->count++];
        *sum = (struct queue_sum){.name = name, .values = {-1, -1, -1, -1, -1, -1, -1}};
        map_insert(&sums->by_name, hash, sum);
    }
    return sum;
}

static void queue_count_add(int64_t *sum, int64_t count)
{
    *sum = int64_max(*sum, 0);
    *sum += int64_min(count, INT64_MAX - *sum);
}

static void queue_add_backlog(struct queue_sum *sum, const struct share_backlog *backlog)
{
    sum->incomplete |= !backlog->known || backlog->age_ms < 0;
    if (backlog->known) {
        queue_count_add(&sum->values[QUEUE_DUE], backlog->due);
        queue_count_add(&sum->values[QUEUE_SCHEDULED], backlog->scheduled);
        queue_count_add(&sum->values[QUEUE_DELETED], backlog->deleted);
        sum->values[QUEUE_AGE] = int64_max(sum->values[QUEUE_AGE], backlog->age_ms);
        sum->values[QUEUE_RETENTION] = int64_max(sum->values[QUEUE_RETENTION], backlog->retention_used);
    }
}

static bool queue_partition_is(const void *value, const void *key)
{
    const struct partition_metrics *partition = value;
    const struct topic_partition *wanted = key;

    return partition->index == wanted->index && uuid_equal(partition->topic_id, wanted->topic_id);
}

/* `led` has the dead-letter partitions that this node leads. */
static void queue_add_letters(const struct image *image, const struct map *led, struct string group,
                              struct queue_sums *sums)
{
    const struct string name = image_config(image, CONFIG_GROUP, group, STRING(DEAD_LETTER_TOPIC_KEY));
    const struct topic_image *topic = name.size > 0 ? image_topic_by_name(image, name) : NULL;

    /* The letters in a mirror are the source's, and only there can anybody act on them. */
    if (topic == NULL || mirror_topic_is_read_only(image, name)) {
        return;
    }
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct topic_partition key = {.topic_id = topic_image_id(topic), .index = i};
        const struct partition_metrics *log =
            map_find(led, topic_partition_hash(key.topic_id, i), queue_partition_is, &key);

        if (log != NULL) {
            const struct resolved_letters resolved = {
                image_config(image, CONFIG_GROUP, group, STRING(RESOLVED_LETTERS_KEY)), key.topic_id};
            const int64_t count = log->high_watermark - log->start -
                                  resolved_letters_count(&resolved, i, log->start, log->high_watermark);

            queue_count_add(&queue_sum_need(sums, group)->values[QUEUE_DEAD], count);
        }
    }
}

static void queue_add_all_letters(const struct node_view *view, size_t groups, struct queue_sums *sums)
{
    struct map led;

    map_init(&led);
    for (uint32_t i = 0; groups > 0 && i < view->shard_count; i++) {
        for (size_t j = 0; j < view->shards[i]->partition_count; j++) {
            struct partition_metrics *log = &view->shards[i]->partitions[j];

            if (log->leads && log->online && log->dead_letters) {
                map_insert(&led, topic_partition_hash(log->topic_id, log->index), log);
            }
        }
    }
    for (size_t i = 0; led.count > 0 && i < groups; i++) {
        queue_add_letters(view->image, &led, image_config_resource_at(view->image, CONFIG_GROUP, i), sums);
    }
    map_deinit(&led);
}

static int queue_compare_trouble(const void *a, const void *b)
{
    const struct queue_sum *x = a;
    const struct queue_sum *y = b;

    for (size_t i = 0; i < QUEUE_VALUES; i++) {
        if (int64_max(x->values[i], 0) != int64_max(y->values[i], 0)) {
            return x->values[i] > y->values[i] ? -1 : 1;
        }
    }
    return string_compare(x->name, y->name);
}

static size_t queues_that_fit(const struct queue_sums *sums)
{
    size_t bytes = 0;

    for (size_t i = 0; i < sums->count; i++) {
        for (size_t k = 0; k < QUEUE_VALUES; k++) {
            if (sums->each[i].values[k] >= QUEUE_FAMILIES[k].least) {
                bytes += QUEUE_LINE_BYTES + strlen(QUEUE_FAMILIES[k].name) + sums->each[i].name.size;
            }
        }
        if (bytes > QUEUE_METRICS_BYTES) {
            return i;
        }
    }
    return sums->count;
}

static void queue_write_sums(const struct queue_sums *sums, size_t listed, struct exposition *out)
{
    uint64_t incomplete = 0;

    for (size_t k = 0; k < QUEUE_VALUES; k++) {
        const struct queue_family *family = &QUEUE_FAMILIES[k];

        exposition_family(out, METRIC_GAUGE, family->name, family->help);
        for (size_t i = 0; i < listed; i++) {
            const struct metric_label label = {"queue", sums->each[i].name};
            const int64_t value = sums->each[i].values[k];

            if (value >= family->least && family->thousandths && value > 0) {
                exposition_number(out, &label, 1, (double)value / 1000);
            } else if (value >= family->least) {
                exposition_integer(out, &label, 1, value);
            }
        }
    }
    for (size_t i = 0; i < sums->count; i++) {
        incomplete += sums->each[i].incomplete ? 1 : 0;
    }
    exposition_family(out, METRIC_GAUGE, "millrace_omitted_queues",
                      "Queues that lack a partition's figures, which are unknown, or all series, for the page's size.");
    exposition_count(out, &(struct metric_label){"reason", STRING("unknown")}, 1, incomplete);
    exposition_count(out, &(struct metric_label){"reason", STRING("size")}, 1, sums->count - listed);
}

void queue_metrics_write(const struct node_view *view, struct arena *arena, struct exposition *out)
{
    const size_t rows = view->lag != NULL ? view->lag->queue_count : 0;
    const size_t groups = view->image != NULL ? image_config_resource_count(view->image, CONFIG_GROUP) : 0;
    struct queue_sums sums = {.each = arena_need(arena, rows + groups, sizeof(*sums.each))};

    map_init(&sums.by_name);
    for (size_t i = 0; i < rows; i++) {
        const struct queue_row *row = &view->lag->queues[i];
        struct queue_sum *sum = queue_sum_need(&sums, row->position.group_id);

        queue_add_backlog(sum, &row->backlog);
        sum->values[QUEUE_MIRRORED] = sum->values[QUEUE_MIRRORED] != 0 && row->mirrored;
    }
    queue_add_all_letters(view, groups, &sums);
    map_deinit(&sums.by_name);
    if (queues_that_fit(&sums) < sums.count) {
        qsort(sums.each, sums.count, sizeof(*sums.each), queue_compare_trouble);
    }
    if (sums.count > 0) {
        queue_write_sums(&sums, queues_that_fit(&sums), out);
    }
}
