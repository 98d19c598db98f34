/* The names, patterns and small rules of mirror.h. stored.c reads and writes the metadata. */
#include "common/mirror/mirror.h"

#include "common/metadata/topic_name.h"

#define RECOPY "fail the topic over, or delete it and add it again"

static const struct {
    const char *name;
    const char *text;
    const char *remedy;
} STOPS[MIRROR_STOP_COUNT] = {
    {"none", "the partition is not stopped", "nothing needs to be done"},
    {"diverged", "the source has lost or replaced records that were mirrored", RECOPY},
    {"recreated", "the source topic was deleted and created again", RECOPY},
    {"deleted", "the source no longer has the partition",
     "delete the mirror if that is intended, or fail it over if the source has lost its data; it goes on by itself if "
     "the source's topic is undeleted"},
    {"other_cluster", "the source has lost its data, or the link's file leads to another cluster",
     "fail over if the data is lost; otherwise correct the file and run `millrace mirror resume`"},
    {"compacted", "the source may have compacted away a tombstone or transaction marker that was not mirrored",
     "delete the topic and add it again, or accept the risk with `millrace mirror resume --force`"},
    {"old_format", "the source has a batch in a message format from before Kafka 0.11",
     "delete the topic and add it again with --from and a later time"},
    {"bad_batch", "the source has sent a batch that is corrupt or too large",
     "correct the cause and run `millrace mirror resume`, or delete the topic and add it again with --from"},
    {"unconfirmed_cut", "records were written after the reversal was planned, and would be discarded",
     "run `millrace mirror reverse` again"},
};

static const char *name_in(const char *const *names, size_t count, int8_t value)
{
    return value >= 0 && (size_t)value < count && names[value] != NULL ? names[value] : "unknown";
}

const char *mirror_state_name(int8_t state)
{
    static const char *const names[] = {"none", "copying", "paused", "promoting", "promoted"};

    return name_in(names, ARRAY_COUNT(names), state);
}

const char *mirror_operation_name(int8_t operation)
{
    static const char *const names[MIRROR_OPERATION_COUNT] = {
        NULL,      "add",    "set",  "remove",    "seal",     "pause",  "resume", "promote", "failover",
        "reverse", "create", "grow", "configure", "complete", "cancel", "raise",  "stop",    "note",
        "accept",  "configure_group", "follow", "identify"};

    return name_in(names, ARRAY_COUNT(names), operation);
}

const char *mirror_task_name(int8_t kind)
{
    static const char *const names[] = {NULL, "check", "offsets_to_source", "plan_reverse"};

    return name_in(names, ARRAY_COUNT(names), kind);
}

static bool stop_is_known(int8_t stop)
{
    return stop >= 0 && stop < MIRROR_STOP_COUNT;
}

const char *mirror_stop_name(int8_t stop)
{
    return stop_is_known(stop) ? STOPS[stop].name : "unknown";
}

const char *mirror_stop_text(int8_t stop)
{
    return stop_is_known(stop) ? STOPS[stop].text : "the reason is unknown to this version";
}

const char *mirror_stop_remedy(int8_t stop)
{
    return stop_is_known(stop) ? STOPS[stop].remedy : "see the log of the partition's leader";
}

bool mirror_own_offset_update(struct mirror_partition *partition, int64_t offset, bool exact)
{
    /* An election may bring a log with fewer or more copied records. */
    const bool changed = exact ? offset != partition->own_offset || !partition->own_exact
                               : partition->own_offset < 0 || offset < partition->own_offset;

    if (offset < 0 || !changed) {
        return false;
    }
    partition->own_offset = offset;
    partition->own_exact = exact;
    return true;
}

bool mirror_epoch_is_low(int32_t leader_epoch, int32_t source_epoch)
{
    return (int64_t)leader_epoch - source_epoch <= (int64_t)MIRROR_EPOCH_LEAD / 2;
}

const char *const *mirror_copied_configs(size_t *count)
{
    static const char *const keys[] = {"cleanup.policy",
                                       "compression.type",
                                       "delete.retention.ms",
                                       "delivery.headers.enable",
                                       "errors.deadletterqueue.group.enable",
                                       "max.compaction.lag.ms",
                                       "max.message.bytes",
                                       "message.timestamp.after.max.ms",
                                       "message.timestamp.before.max.ms",
                                       "message.timestamp.type",
                                       "min.cleanable.dirty.ratio",
                                       "min.compaction.lag.ms",
                                       "retention.bytes",
                                       "retention.ms"};

    *count = ARRAY_COUNT(keys);
    return keys;
}

const char *const *mirror_initial_configs(size_t *count)
{
    /* Records leave the disks by whole segments, so the segments' limits belong to the local retention. */
    static const char *const keys[] = {"local.retention.bytes", "local.retention.ms", "min.insync.replicas",
                                       "remote.storage.enable", "segment.bytes",      "segment.ms"};

    *count = ARRAY_COUNT(keys);
    return keys;
}

static bool config_is_among(const char *const *(*list)(size_t *count), struct string key)
{
    size_t count;
    const char *const *keys = list(&count);

    for (size_t i = 0; i < count; i++) {
        if (string_is(key, keys[i])) {
            return true;
        }
    }
    return false;
}

bool mirror_config_is_copied(struct string key)
{
    return config_is_among(mirror_copied_configs, key);
}

bool mirror_config_is_initial(struct string key)
{
    return config_is_among(mirror_initial_configs, key);
}

/* The exceptions depend on the source's brokers, or turn its tiering or its schema registry on or off. */
bool mirror_config_is_override(struct string key)
{
    return !mirror_config_is_copied(key) && !string_is(key, "min.insync.replicas") &&
           !mirror_pattern_matches(STRING("*.throttled.replicas"), key) && !string_is(key, "remote.storage.enable") &&
           !string_starts_with(key, STRING("remote.log."));
}

bool mirror_awaits_promotion(const struct image *image, struct string name, int64_t wall_ms)
{
    struct mirror_topic topic;

    (void)mirror_topic_find(image, name, &topic);
    return topic.state == MIRROR_PROMOTING ||
           (topic.interrupted_ms >= 0 && wall_ms - topic.interrupted_ms < MIRROR_RETRY_WINDOW_MS);
}

bool mirror_link_name_valid(struct string name)
{
    return topic_name_valid(name) && name.size <= MIRROR_LINK_NAME_MAX && name.data[0] != '.';
}

/* After a mismatch only the last star takes another character, so the cost is at most the product of the sizes. */
bool mirror_pattern_matches(struct string pattern, struct string name)
{
    size_t at = 0;
    size_t after_star = 0;
    size_t star_end = 0;

    for (size_t i = 0; i < name.size;) {
        if (at < pattern.size && pattern.data[at] == '*') {
            after_star = ++at;
            star_end = i;
        } else if (at < pattern.size && (pattern.data[at] == '?' || pattern.data[at] == name.data[i])) {
            at++;
            i++;
        } else if (after_star > 0) {
            at = after_star;
            i = ++star_end;
        } else {
            return false;
        }
    }
    while (at < pattern.size && pattern.data[at] == '*') {
        at++;
    }
    return at == pattern.size;
}

const struct mirror_pattern *mirror_patterns_find(const struct mirror_pattern *patterns, int32_t count,
                                                  struct string name)
{
    const struct mirror_pattern *best = NULL;

    for (int32_t i = 0; i < count; i++) {
        if (string_equal(patterns[i].text, name)) {
            return &patterns[i];
        }
        if ((best == NULL || patterns[i].text.size > best->text.size) &&
            mirror_pattern_matches(patterns[i].text, name)) {
            best = &patterns[i];
        }
    }
    return best;
}

bool mirror_topic_is_internal(struct string name)
{
    return string_starts_with(name, STRING("__"));
}

const struct mirror_pattern *mirror_link_selects_topic(const struct mirror_link *link, struct string name)
{
    if (link->sealed || mirror_topic_is_internal(name) ||
        mirror_patterns_find(link->excluded_topics, link->excluded_topics_count, name) != NULL) {
        return NULL;
    }
    return mirror_patterns_find(link->topics, link->topics_count, name);
}

bool mirror_link_expects_topic(const struct mirror_link *link, struct string name)
{
    for (int32_t i = 0; i < link->excluded_topics_count; i++) {
        if (link->excluded_topics[i].from_ms != MIRROR_PATTERN_DELETED &&
            mirror_pattern_matches(link->excluded_topics[i].text, name)) {
            return false;
        }
    }
    return mirror_patterns_find(link->topics, link->topics_count, name) != NULL;
}

bool mirror_link_selects_group(const struct mirror_link *link, struct string group_id)
{
    return (link->groups_count == 0 || mirror_patterns_find(link->groups, link->groups_count, group_id) != NULL) &&
           mirror_patterns_find(link->excluded_groups, link->excluded_groups_count, group_id) == NULL;
}

struct mirror_change mirror_link_change(enum mirror_operation operation, struct string link)
{
    struct mirror_change change;

    mirror_change_init(&change);
    change.operation = (int8_t)operation;
    change.link = link;
    return change;
}

struct mirror_change mirror_topic_change(enum mirror_operation operation, const struct mirror_topic *topic)
{
    struct mirror_change change = mirror_link_change(operation, topic->link);

    change.topic = topic->name;
    change.topic_id = topic->id;
    change.generation = topic->generation;
    return change;
}

struct mirror_change mirror_reverse_change(struct string link, const struct mirror_task_result *plan,
                                           const struct mirror_task_result_topics *topic)
{
    struct mirror_change change = mirror_link_change(MIRROR_REVERSE, link);

    change.source_cluster_id = plan->source_cluster_id;
    change.topic = topic->name;
    change.topic_id = topic->topic_id;
    change.source_id = topic->source_id;
    change.source_epoch = topic->source_epoch;
    change.cut_epoch = topic->cut_epoch;
    /* A plan counts this cluster's ACLs only if the other has copied them. Only then does one that it lacks count as
     * revoked. */
    change.acls = (int8_t)(plan->acl_count > 0);
    change.cuts = topic->cuts;
    change.cuts_count = topic->cuts_count;
    return change;
}

int64_t mirror_cuts_loss(const struct mirror_partition *cuts, int32_t count)
{
    int64_t loss = 0;

    for (int32_t i = 0; i < count; i++) {
        const struct mirror_partition *cut = &cuts[i];
        const bool has_tail = cut->cut_offset >= 0 && cut->cut_end > cut->cut_offset;

        if (__builtin_add_overflow(loss, has_tail ? cut->cut_end - cut->cut_offset : 0, &loss)) {
            return INT64_MAX;
        }
    }
    return loss;
}
