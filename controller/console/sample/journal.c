/* See journal.h. */
#include "controller/console/sample/journal.h"

#include "common/base/format.h"
#include "common/base/ids.h"

#include <stdarg.h>
#include <stdio.h>

enum change {
    TOPIC_CREATED,
    TOPIC_DELETED,
    TOPIC_CONFIGURED,
    PARTITION_ADDED, /* this and the following are of partitions */
    REASSIGNMENT_STARTED,
    REPLICAS_CHANGED,
    ISR_SHRANK,
    ISR_GREW,
    LEADER_CHANGED,
    LEADER_LOST,
    REASSIGNMENT_ENDED,
    CHANGES
};

static const struct {
    const char *one;
    const char *many;
    bool warning;
} wordings[CHANGES] = {
    [TOPIC_CREATED] = {"was created", "were created", false},
    [TOPIC_DELETED] = {"was deleted", "were deleted", false},
    [TOPIC_CONFIGURED] = {"has new settings", "have new settings", false},
    [PARTITION_ADDED] = {"was added", "were added", false},
    [REASSIGNMENT_STARTED] = {"began a reassignment", "began a reassignment", false},
    [REPLICAS_CHANGED] = {"has a new replication factor", "have a new replication factor", false},
    [ISR_SHRANK] = {"lost an in-sync replica", "lost an in-sync replica", true},
    [ISR_GREW] = {"gained an in-sync replica", "gained an in-sync replica", false},
    [LEADER_CHANGED] = {"has a new leader", "have a new leader", false},
    [LEADER_LOST] = {"lost its leader", "lost their leader", true},
    [REASSIGNMENT_ENDED] = {"ended its reassignment", "ended their reassignment", false},
};

struct comparison {
    struct journal *journal;
    const struct image *before;
    const struct image *after;
    int64_t time_ms;
    struct tally {
        size_t count;
        struct string topic; /* empty if there are several */
        int32_t partition;
    } tallies[CHANGES];
};

static PRINTF_LIKE(4, 5) struct event *add_event(struct journal *journal, int64_t time_ms, const char *link,
                                                 const char *format, ...)
{
    struct event *event = &journal->events[journal->event_count++ % JOURNAL_EVENTS];
    va_list arguments;

    *event = (struct event){.time_ms = time_ms, .link = link};
    va_start(arguments, format);
    format_message(event->text, sizeof(event->text), format, arguments);
    va_end(arguments);
    return event;
}

static void count(struct comparison *comparison, enum change change, struct string topic, int32_t partition)
{
    struct tally *tally = &comparison->tallies[change];

    tally->topic = tally->count++ == 0 || string_equal(tally->topic, topic) ? topic : STRING("");
    tally->partition = partition;
}

static void topic_added(void *context, const struct topic_image *topic)
{
    count(context, TOPIC_CREATED, topic_image_name(topic), 0);
}

static void topic_removed(void *context, const struct topic_image *topic)
{
    count(context, TOPIC_DELETED, topic_image_name(topic), 0);
}

/* A replica that is no longer assigned was removed on purpose. */
static bool has_lost_in_sync_replica(const struct partition_image *was, const struct partition_image *is)
{
    int assigned = 0;

    for (int16_t i = 0; i < was->isr_count; i++) {
        assigned += ids_have(is->replicas, is->replica_count, was->isr[i]) ? 1 : 0;
    }
    return is->isr_count < assigned;
}

static void partition_changed(void *context, const struct topic_image *topic, int32_t index)
{
    struct comparison *comparison = context;
    const struct topic_image *earlier = image_topic_by_id(comparison->before, topic_image_id(topic));
    const struct string name = topic_image_name(topic);
    struct partition_image was;
    struct partition_image is;

    if (earlier == NULL || !topic_image_partition(topic, index, &is)) {
        return;
    }
    if (!topic_image_partition(earlier, index, &was)) {
        count(comparison, PARTITION_ADDED, name, index);
        return;
    }
    const bool was_moving = was.adding_count + was.removing_count > 0;
    const bool is_moving = is.adding_count + is.removing_count > 0;

    if (was_moving != is_moving) {
        count(comparison, is_moving ? REASSIGNMENT_STARTED : REASSIGNMENT_ENDED, name, index);
    } else if (has_lost_in_sync_replica(&was, &is)) {
        count(comparison, ISR_SHRANK, name, index);
    } else if (!is_moving && is.replica_count != was.replica_count) {
        count(comparison, REPLICAS_CHANGED, name, index);
    } else if (is.isr_count > was.isr_count) {
        count(comparison, ISR_GREW, name, index);
    }
    if (is.leader != was.leader) {
        count(comparison, is.leader < 0 ? LEADER_LOST : LEADER_CHANGED, name, index);
    }
}

static void config_changed(void *context, enum config_resource type, struct string resource)
{
    struct comparison *comparison = context;

    if (type == CONFIG_TOPIC && image_topic_by_name(comparison->before, resource) != NULL &&
        image_topic_by_name(comparison->after, resource) != NULL) {
        count(comparison, TOPIC_CONFIGURED, resource, 0);
    } else if (type == CONFIG_BROKER && resource.size == 0) {
        (void)add_event(comparison->journal, comparison->time_ms, "nodes", "all nodes have new settings");
    } else if (type == CONFIG_BROKER && resource.data[0] >= '0' && resource.data[0] <= '9') {
        (void)add_event(comparison->journal, comparison->time_ms, "nodes", "node %.*s has new settings",
                        STRING_ARGS(resource));
    }
}

static void broker_changed(void *context, int32_t id)
{
    const struct comparison *comparison = context;
    const struct broker_image *was = image_broker(comparison->before, id);
    const struct broker_image *is = image_broker(comparison->after, id);
    const bool was_up = was != NULL && !was->fenced;
    const bool is_up = is != NULL && !is->fenced;
    struct event *event;

    if (is == NULL) {
        (void)add_event(comparison->journal, comparison->time_ms, "nodes", "node %d was removed", id);
    } else if (was_up != is_up || (is_up && was->epoch != is->epoch)) {
        event = add_event(comparison->journal, comparison->time_ms, "node", "node %d %s", id,
                          is_up ? "came online" : "was fenced");
        event->warning = !is_up;
        event->node_down = !is_up;
        (void)snprintf(event->target, sizeof(event->target), "%d", id);
    }
}

/* The number of replicas that all partitions of the topic have; 0: they differ, or there is no such topic. */
static int replication_factor(const struct image *image, struct string name)
{
    const struct topic_image *topic = image_topic_by_name(image, name);
    struct partition_image row;
    int factor = 0;

    for (int32_t i = 0; topic != NULL && topic_image_partition(topic, i, &row); i++) {
        if (i > 0 && row.replica_count != factor) {
            return 0;
        }
        factor = row.replica_count;
    }
    return factor;
}

static void add_tally(const struct comparison *comparison, enum change change)
{
    const struct tally *tally = &comparison->tallies[change];
    const bool of_partitions = change >= PARTITION_ADDED;
    const char *link = tally->topic.size > 0 && change != TOPIC_DELETED ? "topic" : "topics";
    struct journal *journal = comparison->journal;
    const int factor = change == REPLICAS_CHANGED ? replication_factor(comparison->after, tally->topic) : 0;
    struct event *event;

    if (factor > 0) {
        event = add_event(journal, comparison->time_ms, link, "%.*s now has %d replica%s", STRING_ARGS(tally->topic),
                          factor, factor == 1 ? "" : "s");
    } else if (tally->count == 1 && of_partitions) {
        event = add_event(journal, comparison->time_ms, link, "partition %d of %.*s %s", tally->partition,
                          STRING_ARGS(tally->topic), wordings[change].one);
    } else if (tally->count == 1) {
        event = add_event(journal, comparison->time_ms, link, "topic %.*s %s", STRING_ARGS(tally->topic),
                          wordings[change].one);
    } else {
        event = add_event(journal, comparison->time_ms, link, "%zu %s%s%.*s %s", tally->count,
                          of_partitions ? "partitions" : "topics", tally->topic.size > 0 ? " of " : "",
                          STRING_ARGS(tally->topic), wordings[change].many);
    }
    event->warning = wordings[change].warning;
    (void)snprintf(event->target, sizeof(event->target), "%.*s", STRING_ARGS(tally->topic));
}

void journal_compare(struct journal *journal, const struct image *before, const struct image *after, int64_t time_ms)
{
    static const struct image_changes changes = {topic_added, topic_removed, partition_changed, config_changed,
                                                 broker_changed};
    struct comparison comparison = {.journal = journal, .before = before, .after = after, .time_ms = time_ms};

    image_compare(before, after, &changes, &comparison);
    for (int change = 0; change < CHANGES; change++) {
        if (comparison.tallies[change].count > 0) {
            add_tally(&comparison, (enum change)change);
        }
    }
    if (acl_set_hash(image_acls(before)) != acl_set_hash(image_acls(after))) {
        (void)add_event(journal, time_ms, "acls", "the ACLs changed");
    }
    if (image_credential_count(before) != image_credential_count(after)) {
        (void)add_event(journal, time_ms, "users", "the users changed");
    }
}

void journal_add_election(struct journal *journal, int32_t active, int64_t time_ms)
{
    if (active >= 0) {
        (void)add_event(journal, time_ms, "quorum", "controller %d became active", active);
    } else {
        add_event(journal, time_ms, "quorum", "no controller is active")->warning = true;
    }
}

void journal_add_point(struct journal *journal, const double measures[MEASURES], int64_t time_ms)
{
    struct point *point = &journal->points[journal->point_count++ % JOURNAL_POINTS];

    point->time_ms = time_ms;
    memcpy(point->measures, measures, sizeof(point->measures));
}

static size_t oldest_kept(size_t added, size_t capacity)
{
    return added > capacity ? added - capacity : 0;
}

struct table *journal_events(const struct journal *journal, struct dataset *dataset)
{
    struct table *table = table_create(dataset, &event_rows);

    for (size_t id = journal->event_count; id > oldest_kept(journal->event_count, JOURNAL_EVENTS); id--) {
        const struct event *event = &journal->events[(id - 1) % JOURNAL_EVENTS];
        const struct string target = arena_copy_string(&dataset->arena, string_of(event->target));
        const bool of_node = strcmp(event->link, "node") == 0;

        table_add(table, &(struct event_row){.id = (int64_t)id,
                                             .time = event->time_ms,
                                             .severity = string_of(event->warning ? "warning" : "info"),
                                             .text = arena_copy_string(&dataset->arena, string_of(event->text)),
                                             .link = string_of(event->link),
                                             .target = of_node || strcmp(event->link, "topic") == 0 ? target
                                                                                                    : STRING_NULL,
                                             .topic = of_node ? STRING_NULL : target});
    }
    return table;
}

int64_t journal_down_since(const struct journal *journal, int32_t node)
{
    char target[16];

    (void)snprintf(target, sizeof(target), "%d", node);
    for (size_t id = journal->event_count; id > oldest_kept(journal->event_count, JOURNAL_EVENTS); id--) {
        const struct event *event = &journal->events[(id - 1) % JOURNAL_EVENTS];

        if (strcmp(event->link, "node") == 0 && strcmp(event->target, target) == 0) {
            return event->node_down ? event->time_ms : UNKNOWN;
        }
    }
    return UNKNOWN;
}

void journal_write_series(const struct journal *journal, int64_t since_ms, struct json_writer *json)
{
    static const char *const names[MEASURES + 1] = {
        "bytes_in_per_second", "bytes_out_per_second", "messages_per_second", "errors_per_second",
        "produce_p50_ms",      "produce_p99_ms",       "time"};

    json_begin_object(json);
    for (int measure = MEASURES; measure >= 0; measure--) {
        json_name(json, names[measure]);
        json_begin_array(json);
        for (size_t i = oldest_kept(journal->point_count, JOURNAL_POINTS); i < journal->point_count; i++) {
            const struct point *point = &journal->points[i % JOURNAL_POINTS];

            if (point->time_ms > since_ms && measure == MEASURES) {
                json_number(json, point->time_ms);
            } else if (point->time_ms > since_ms) {
                value_real(json, point->measures[measure]);
            }
        }
        json_end_array(json);
    }
    json_end_object(json);
}
