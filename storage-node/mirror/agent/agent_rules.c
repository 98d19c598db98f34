/* See agent_rules.h. */
#include "storage-node/mirror/agent/agent_rules.h"

#include "common/config/cluster/topic_config.h"
#include "common/metadata/topic_name.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdlib.h>

/* --- topics --- */

int32_t agent_highest_epoch(const struct metadata_response_topics *topic)
{
    int32_t epoch = -1;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        epoch = topic->partitions[i].leader_epoch > epoch ? topic->partitions[i].leader_epoch : epoch;
    }
    return epoch;
}

bool agent_is_same_topic(const struct mirror_topic *mirror, const struct metadata_response_topics *source)
{
    return uuid_is_zero(mirror->source_id) || uuid_is_zero(source->topic_id) ||
           uuid_equal(mirror->source_id, source->topic_id);
}

bool agent_follows_topic(const struct image *image, const struct mirror_topic *mirror,
                         const struct metadata_response_topics *source)
{
    struct mirror_partition stopped;

    if (!uuid_is_zero(mirror->source_id) && !uuid_is_zero(source->topic_id)) {
        return agent_is_same_topic(mirror, source);
    }
    return mirror->state != MIRROR_PAUSED && source->partitions_count >= mirror->partition_count &&
           mirror_stopped_count(image, mirror, &stopped) == 0;
}

/* A list of all topics omits a denied topic just like a deleted one. The leaders ask by name, and stop the mirror of a
 * deleted topic, which must not keep the comparison of the other topics partial for ever. */
void agent_report_undescribed(const struct image *image, const struct mirror_topic *mirror, struct findings *findings)
{
    struct mirror_partition stopped;

    if (mirror_is_read_only(mirror->state) && mirror_stopped_count(image, mirror, &stopped) == 0) {
        findings_add(findings, FINDING_TRANSIENT, "topic_unknown", mirror->name,
                     "the source does not describe it, so it cannot be compared; unless it was deleted, allow the "
                     "link's user to Describe it");
    }
}

static bool continues_topic(const struct mirror_topic *mirror, struct uuid id, const struct mirror_report *report)
{
    for (int32_t i = 0; i < report->undeleted_count; i++) {
        if (uuid_equal(report->undeleted[i].topic_id, id) &&
            uuid_equal(report->undeleted[i].former_id, mirror->source_id)) {
            return true;
        }
    }
    return !uuid_is_zero(id) && uuid_equal(id, mirror->source_id);
}

enum namesake agent_judge_namesake(const struct image *image, const struct mirror_topic *mirror,
                                   const struct metadata_response_topics *source, const struct mirror_report *report)
{
    struct mirror_partition partition;

    if (source->partitions_count >= mirror->partition_count && continues_topic(mirror, source->topic_id, report)) {
        for (int32_t i = 0; i < source->partitions_count; i++) {
            if (source->partitions[i].leader_id >= 0) {
                return NAMESAKE_CONTINUES;
            }
        }
        return NAMESAKE_RETURNS; /* while nobody can write to the topic, its download must not count as a stall */
    }
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        if (mirror_partition_find(image, mirror->name, i, &partition) && partition.stop == MIRROR_STOP_DELETED) {
            return NAMESAKE_IS_NEW;
        }
    }
    return NAMESAKE_CHANGES_NOTHING;
}

static int compare_with_topic(const void *name, const void *topic)
{
    return string_compare(*(const struct string *)name, ((const struct mirror_topic *)topic)->name);
}

const struct mirror_topic *agent_reported_mirror(const struct mirror_report *report, struct string topic)
{
    return report->topics_count > 0 ? bsearch(&topic, report->topics, (size_t)report->topics_count,
                                              sizeof(*report->topics), compare_with_topic)
                                    : NULL;
}

bool agent_mirrors_cluster(const struct mirror_report *report, struct string topic, struct string cluster_id)
{
    const struct mirror_topic *theirs = agent_reported_mirror(report, topic);

    for (int32_t i = 0; theirs != NULL && mirror_is_read_only(theirs->state) && i < report->links_count; i++) {
        if (string_equal(report->links[i].name, theirs->link)) {
            return string_equal(report->links[i].source_cluster_id, cluster_id);
        }
    }
    return false;
}

bool agent_link_brings_schemas(const struct image *image, const struct mirror_link *link)
{
    const struct string name = STRING("_schemas");
    struct mirror_topic mirror;

    if (image_topic_by_name(image, name) == NULL) {
        return mirror_link_selects_topic(link, name) != NULL;
    }
    return mirror_topic_find(image, name, &mirror) && string_equal(mirror.link, link->name);
}

const char *agent_topic_refusal(const struct image *image, const struct metadata_response_topics *source)
{
    if (!topic_name_valid(source->name)) {
        return "its name is not valid; exclude it from the link";
    }
    if (image_topic_by_name(image, source->name) != NULL) {
        return "a topic of this name exists here; exclude the name from the link, or delete the topic if it is unused";
    }
    if (source->partitions_count > MIRROR_PARTITIONS_MAX) {
        return "it has more partitions than a mirror can have; exclude it from the link";
    }
    return agent_highest_epoch(source) > MIRROR_SOURCE_EPOCH_MAX
               ? "its leader epoch is too high; exclude it from the link"
               : NULL;
}

struct describe_configs_response_results_configs
agent_source_setting(const struct describe_configs_response_results *source, const char *key)
{
    for (int32_t i = 0; i < source->configs_count; i++) {
        if (string_is(source->configs[i].name, key)) {
            return source->configs[i];
        }
    }
    return (struct describe_configs_response_results_configs){.value = STRING_NULL};
}

bool agent_settings_are_known(const struct describe_configs_response_results *source, struct findings *findings)
{
    if (source->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        const struct string name = source->resource_name;

        findings_add_loss(findings,
                          (struct loss){.name = "settings_unknown", .subject = name, .topic = name, .size = 1},
                          "its settings are unknown, so a new mirror keeps all records and is not compacted; allow "
                          "DescribeConfigs on the topic at the source");
    } else if (source->error_code != ERROR_NONE) {
        findings_add(findings, finding_kind_of_read(source->error_code), "settings_failed", source->resource_name,
                     "cannot read its settings at the source: %s", kafka_error_name(source->error_code));
    }
    return source->error_code == ERROR_NONE;
}

struct copied_settings agent_copied_settings(const struct describe_configs_response_results *source,
                                             struct arena *arena, struct findings *findings)
{
    size_t count;
    const char *const *keys = mirror_copied_configs(&count);
    struct copied_settings settings = {.items = arena_need(arena, count, sizeof(*settings.items))};

    for (size_t i = 0; i < count; i++) {
        const struct string key = string_of(keys[i]);
        struct string value = agent_source_setting(source, keys[i]).value;
        struct config_problem problem;
        struct string canonical;

        if (source->error_code != ERROR_NONE) {
            value = string_starts_with(key, STRING("retention.")) ? STRING("-1") : STRING_NULL;
        } else if (value.data == NULL && string_starts_with(key, STRING("message.timestamp.")) &&
                   !string_is(key, "message.timestamp.type")) {
            value = agent_source_setting(source, AGENT_OLD_TIMESTAMP_LIMIT).value;
        }
        if (value.data == NULL) {
            continue;
        }
        if (topic_config_check(key, value, arena, &canonical, &problem) == STATUS_OK) {
            settings.items[settings.count++] =
                (struct mirror_change_configs){.name = key, .value = arena_copy_string(arena, canonical)};
        } else {
            const struct loss loss = {
                .name = "setting_refused",
                .subject = arena_format(arena, "%.*s/%s", STRING_ARGS(source->resource_name), keys[i]),
                .topic = source->resource_name,
                .size = 1};

            findings_add_loss(findings, loss, "the source's value is not valid here, and is not mirrored: %s",
                              problem.text);
        }
    }
    return settings;
}

/* --- group offsets --- */

bool agent_offset_differs(const struct group_offset *source, const struct group_offset *local)
{
    return local == NULL || local->offset != source->offset || string_compare(local->metadata, source->metadata) != 0 ||
           local->schedule_floor != source->schedule_floor || local->due_ms != source->due_ms ||
           local->due_offset != source->due_offset || local->outdated;
}

bool agent_offset_to_copy(const struct group_offset *source, const struct group_offset *local, struct copy_end end,
                          struct group_offset *copy)
{
    /* The log will have the records again that this cluster's groups have consumed. */
    if (end.offset < end.cut && source->offset > end.offset) {
        return false;
    }
    *copy = *source;
    /* A client may commit the epoch of a leader that has written nothing. The copy does not know that epoch. */
    copy->epoch = end.epoch < source->epoch ? end.epoch : source->epoch;
    if (source->offset < end.from && end.from <= end.offset) {
        /* An offset before the log's start would be reset, by default to the end, past the records that are here. */
        copy->offset = end.from;
        copy->epoch = -1;
        copy->metadata = STRING("");
    } else if (source->offset > end.offset) {
        /* A high watermark does not fall, so a lower one comes from a leader that has been replaced. */
        if (local != NULL && local->offset > end.offset && local->offset <= source->offset && !end.reversed) {
            return false;
        }
        copy->offset = end.offset;
        copy->metadata = STRING(""); /* clients store data that is relative to the offset */
    }
    return agent_offset_differs(copy, local);
}

/* --- promotion --- */

void agent_find_drained(const struct mirror_view *view, bool *ready)
{
    int64_t blocked_ms = -1;

    for (size_t i = 0; i < view->topic_count; i++) {
        ready[i] = view->topics[i].stored->state == MIRROR_PROMOTING;
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic_view *topic = &view->topics[i];

        /* The topics of one request have the same deadline. */
        if (ready[i] && topic->figures.undrained > 0 && topic->stored->deadline_ms != blocked_ms) {
            blocked_ms = topic->stored->deadline_ms;
            for (size_t k = 0; k < view->topic_count; k++) {
                ready[k] = ready[k] && view->topics[k].stored->deadline_ms != blocked_ms;
            }
        }
    }
}

struct string agent_why_undrained(const struct mirror_topic_view *topic, struct arena *arena)
{
    for (int32_t i = 0; i < topic->stored->partition_count; i++) {
        const struct mirror_partition_view *partition = &topic->partitions[i];

        if (partition->figures.undrained == 0) {
            continue;
        }
        if (partition->leader < 0) {
            return arena_format(arena, "the leader of partition %d has not reported", i);
        }
        if (partition->live.waiting.size > 0) {
            return arena_format(arena, "partition %d is not mirrored: %.*s", i, STRING_ARGS(partition->live.waiting));
        }
        if (partition->figures.last_lag_records > 0) {
            return arena_format(arena, "partition %d lacks %" PRId64 " records", i,
                                partition->figures.last_lag_records);
        }
        return arena_format(arena,
                            partition->live.open_transactions > 0
                                ? "a transaction is open in partition %d; end it at the source"
                                : "the source's end of partition %d has not stood still; stop its producers",
                            i);
    }
    return STRING_NULL;
}

/* --- reversal --- */

int64_t agent_uncopied_below(const struct mirror_topic *topic, const struct mirror_partition_view *partition)
{
    const bool recalled = partition->stored.own_exact && partition->stored.own_offset == partition->live.own_offset;

    /* If all copied records were deleted before their end was stored, nothing tells how far a failover had got. */
    if (!topic->planned && !recalled && partition->live.own_offset <= partition->live.start_offset) {
        return partition->live.own_offset;
    }
    return partition->stored.start_offset;
}
