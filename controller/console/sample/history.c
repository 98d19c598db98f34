/* See history.h. */
#include "controller/console/sample/history.h"

#include "common/base/map.h"
#include "common/base/memory.h"

enum subject_kind { SUBJECT_TOPIC, SUBJECT_GROUP, SUBJECT_QUEUE, SUBJECT_DISK };

/* Points are numbered from the first that the history has had. */
struct series {
    struct history_subject subject;
    size_t first_point;
    size_t scope_point; /* the first with the subject's present scope */
    size_t seen_point;  /* the last at which the subject existed */
    uint64_t last_read; /* the number of that read; 0: none */
    double values[HISTORY_POINTS];
};

struct history {
    pthread_mutex_t lock;
    struct map by_key;
    struct series *series[HISTORY_SERIES_MAX];
    size_t series_count;
    size_t point_count;
    uint64_t reads;
    int64_t times_ms[HISTORY_POINTS];
};

static uint64_t subject_key(uint64_t kind, const void *name, size_t size)
{
    return hash_u64(hash_keyed(name, size) + kind);
}

struct history_subject history_of_disk(int64_t node, struct string path)
{
    return (struct history_subject){.key = subject_key(SUBJECT_DISK + (uint64_t)node, path.data, path.size)};
}

struct history_subject history_of_group(const struct group_row *group)
{
    const enum subject_kind kind = string_is(group->type, GROUP_TYPE_SHARE) ? SUBJECT_QUEUE : SUBJECT_GROUP;
    struct history_subject subject = {.key = subject_key(kind, group->id.data, group->id.size),
                                      .scope = group->partitions != UNKNOWN ? 1 : 0};

    for (size_t i = 0; i < group->topics.count; i++) {
        subject.scope += hash_keyed(group->topics.items[i].data, group->topics.items[i].size);
    }
    return subject;
}

struct history_subject history_of_topic(const struct topic_image *topic)
{
    const struct uuid id = topic_image_id(topic);

    return (struct history_subject){.key = subject_key(SUBJECT_TOPIC, &id, sizeof(id))};
}

struct history *history_create(void)
{
    struct history *history = memory_alloc_zero(1, sizeof(*history));

    pthread_mutex_init(&history->lock, NULL);
    map_init(&history->by_key);
    return history;
}

void history_destroy(struct history *history)
{
    for (size_t i = 0; i < history->series_count; i++) {
        memory_free(history->series[i]);
    }
    map_deinit(&history->by_key);
    pthread_mutex_destroy(&history->lock);
    memory_free(history);
}

static bool series_has_key(const void *series, const void *key)
{
    return ((const struct series *)series)->subject.key == *(const uint64_t *)key;
}

static struct series *series_find(const struct history *history, uint64_t key)
{
    return map_find(&history->by_key, key, series_has_key, &key);
}

/* There must be room for it. */
static struct series *series_begin(struct history *history, struct history_subject subject)
{
    struct series *series = memory_alloc_zero(1, sizeof(*series));

    series->subject = subject;
    series->first_point = series->scope_point = series->seen_point = history->point_count;
    history->series[history->series_count++] = series;
    map_insert(&history->by_key, subject.key, series);
    return series;
}

static void series_drop(struct history *history, size_t index)
{
    struct series *series = history->series[index];

    (void)map_remove(&history->by_key, series->subject.key, series);
    history->series[index] = history->series[--history->series_count];
    memory_free(series);
}

static void add_value(struct history *history, struct history_subject subject, double value)
{
    struct series *series = series_find(history, subject.key);

    if (series == NULL && history->series_count == HISTORY_SERIES_MAX) {
        return;
    }
    series = series != NULL ? series : series_begin(history, subject);
    if (subject.scope != 0 && subject.scope != series->subject.scope) {
        series->subject.scope = subject.scope;
        series->scope_point = history->point_count;
    }
    series->seen_point = history->point_count;
    series->values[history->point_count % HISTORY_POINTS] = value;
}

static int64_t backlog_of(const struct group_row *group)
{
    if (!string_is(group->type, GROUP_TYPE_SHARE)) {
        return group->lag;
    }
    return group->waiting >= 0 ? group->waiting + group->in_flight + group->delayed + group->scheduled : UNKNOWN;
}

/* A subject may be missing only because a node is silent, so its series stays for as long as it has a value. */
static void begin_point(struct history *history, int64_t time_ms)
{
    history->times_ms[history->point_count % HISTORY_POINTS] = time_ms;
    for (size_t i = history->series_count; i-- > 0;) {
        history->series[i]->values[history->point_count % HISTORY_POINTS] = UNKNOWN;
        if (history->point_count - history->series[i]->seen_point >= HISTORY_POINTS) {
            series_drop(history, i);
        }
    }
}

void history_add(struct history *history, const struct catalog *catalog, int64_t time_ms)
{
    const struct survey *survey = catalog->survey;

    pthread_mutex_lock(&history->lock);
    begin_point(history, time_ms);
    for (size_t i = 0; i < survey->disks->count; i++) {
        const struct disk_row *disk = table_row(survey->disks, i);

        add_value(history, history_of_disk(disk->node, disk->path), (double)disk->usable_bytes);
    }
    for (size_t i = 0; i < survey->groups->count; i++) {
        const struct group_row *group = table_row(survey->groups, i);

        add_value(history, history_of_group(group), (double)backlog_of(group));
    }
    for (size_t i = 0; i < catalog->topics->count; i++) {
        const struct topic_row *topic = table_row(catalog->topics, i);

        add_value(history, history_of_topic(image_topic_at(catalog->dataset.image, i)), topic->messages_per_second);
    }
    history->point_count++;
    pthread_mutex_unlock(&history->lock);
}

/* Drops the series that has not been read for longest, if all are in use. */
static void make_room(struct history *history)
{
    size_t oldest = 0;

    if (history->series_count < HISTORY_SERIES_MAX) {
        return;
    }
    for (size_t i = 1; i < history->series_count; i++) {
        oldest = history->series[i]->last_read <= history->series[oldest]->last_read ? i : oldest;
    }
    series_drop(history, oldest);
}

static size_t first_point_shown(const struct history *history, const struct series *series,
                                const struct history_query *query)
{
    const size_t oldest = history->point_count > HISTORY_POINTS ? history->point_count - HISTORY_POINTS : 0;

    if (series == NULL || (query->only_scope && query->subject.scope != series->subject.scope)) {
        return history->point_count;
    }
    const size_t first = query->only_scope ? series->scope_point : series->first_point;

    return first > oldest ? first : oldest;
}

void history_write(struct history *history, const struct history_query *query, struct json_writer *json)
{
    pthread_mutex_lock(&history->lock);
    struct series *series = series_find(history, query->subject.key);

    if (series == NULL && query->exists) {
        make_room(history);
        series = series_begin(history, query->subject);
    }
    if (series != NULL) {
        series->last_read = ++history->reads;
    }
    size_t first = first_point_shown(history, series, query);

    while (first < history->point_count && history->times_ms[first % HISTORY_POINTS] <= query->since_ms) {
        first++;
    }
    json_begin_object(json);
    json_name(json, "time");
    json_begin_array(json);
    for (size_t i = first; i < history->point_count; i++) {
        json_number(json, history->times_ms[i % HISTORY_POINTS]);
    }
    json_end_array(json);
    json_name(json, "values");
    json_begin_array(json);
    for (size_t i = first; series != NULL && i < history->point_count; i++) {
        value_real(json, series->values[i % HISTORY_POINTS]);
    }
    json_end_array(json);
    json_end_object(json);
    pthread_mutex_unlock(&history->lock);
}
