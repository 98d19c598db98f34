/* Compares a link's topics with the source's: creates the mirrors that it selects, adds partitions, copies settings,
 * raises epochs, and looks for records that are written at the source after a promotion. */
#include "common/wire/error.h"
#include "storage-node/mirror/agent/acl_sync.h"
#include "storage-node/mirror/agent/notices.h"

#include <stdlib.h>

struct followed_topic {
    const struct metadata_response_topics *source;
    const struct mirror_topic *mirror; /* NULL: it is to be created */
};

struct topic_sync {
    struct followed_topic *topics;
    size_t count;
    struct followed_topic *promoted; /* those to watch */
    size_t promoted_count;
};

static bool is_watched(const struct round *round, const struct mirror_topic *topic)
{
    return topic->state == MIRROR_PROMOTED &&
           env_wall_ms(round->env) < time_ms_after(topic->changed_ms, MIRROR_WATCH_MS);
}

static void ask_for_topics(struct round *round)
{
    struct metadata_request_topics *names = round_alloc(round, round->topic_count, sizeof(*names));

    for (size_t i = 0; i < round->topic_count; i++) {
        names[i].name = round->topics[i].name;
    }
    round_ask_metadata(round, names, round->closing ? (int32_t)round->topic_count : -1);
}

static void consider_new_topic(struct round *round, const struct metadata_response_topics *source)
{
    struct topic_sync *sync = round->topic_sync;
    struct mirror_link unsealed = round->link;

    unsealed.sealed = false;
    if (round->closing || source->is_internal || mirror_link_selects_topic(&unsealed, source->name) == NULL) {
        return;
    }
    const char *refusal = agent_topic_refusal(round->image, source);

    if (round->link.sealed) {
        findings_add(&round->findings, FINDING_NOTICE, "topic_left_behind", source->name,
                     "the topic matches the link, but was not copied before the cut-over; add it again to copy it");
    } else if (refusal != NULL) {
        findings_add(&round->findings, FINDING_ERROR, "topic_refused", source->name, "the topic is not copied: %s",
                     refusal);
    } else {
        sync->topics[sync->count++] = (struct followed_topic){.source = source};
    }
}

static int compare_followed(const void *a, const void *b)
{
    return string_compare(((const struct followed_topic *)a)->source->name,
                          ((const struct followed_topic *)b)->source->name);
}

/* A mirror whose source is gone or recreated is left to its leaders, which stop it. */
static void select_topics(struct round *round)
{
    const struct metadata_response *metadata = round->metadata;
    struct topic_sync *sync = round_alloc(round, 0, sizeof(*sync));

    round->topic_sync = sync;
    sync->topics = round_alloc(round, (size_t)metadata->topics_count, sizeof(*sync->topics));
    sync->promoted = round_alloc(round, (size_t)metadata->topics_count, sizeof(*sync->promoted));
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &metadata->topics[i];
        const struct followed_topic topic = {.source = source, .mirror = round_topic(round, source->name)};

        if (source->error_code != ERROR_NONE || source->partitions_count == 0) {
            continue;
        }
        if (topic.mirror == NULL) {
            consider_new_topic(round, source);
        } else if (agent_is_same_topic(topic.mirror, source) && is_watched(round, topic.mirror)) {
            sync->promoted[sync->promoted_count++] = topic;
        } else if (mirror_is_read_only(topic.mirror->state) &&
                   agent_follows_topic(round->image, topic.mirror, source)) {
            sync->topics[sync->count++] = topic;
        }
    }
    qsort(sync->topics, sync->count, sizeof(*sync->topics), compare_followed);
    qsort(sync->promoted, sync->promoted_count, sizeof(*sync->promoted), compare_followed);
    if (!round->closing && !round->link.sealed) {
        notice_unmatched_topics(round);
    }
    if (round->closing && sync->count < round->topic_count) {
        findings_add(&round->findings, FINDING_TRANSIENT, "topic_missing", STRING_NULL,
                     "the source does not describe all topics that are being promoted");
    }
}

/* --- ACLs --- */

static int compare_mirrors(const void *a, const void *b)
{
    return string_compare(((const struct mirror_topic *)a)->name, ((const struct mirror_topic *)b)->name);
}

/* A grant for a prefix or for all topics may exist here already, so a topic's denials are copied before it is. */
static void copy_acls_first(struct round *round)
{
    const struct topic_sync *sync = round->topic_sync;

    if (!round->link.acls || round->link.sealed) {
        return;
    }
    struct mirror_topic *topics = round_alloc(round, round->topic_count + sync->count, sizeof(*topics));

    memcpy(topics, round->topics, round->topic_count * sizeof(*topics));
    for (size_t i = 0; i < sync->count; i++) {
        if (sync->topics[i].mirror == NULL) {
            topics[round->topic_count++] =
                (struct mirror_topic){.name = sync->topics[i].source->name, .state = MIRROR_COPYING};
        }
    }
    qsort(topics, round->topic_count, sizeof(*topics), compare_mirrors);
    round->topics = topics;
    round_push(round, ACL_SYNC_STEPS);
}

/* --- settings, and the changes that follow --- */

static void create_mirror(struct round *round, const struct metadata_response_topics *source,
                          struct copied_settings settings)
{
    struct mirror_change change = mirror_link_change(MIRROR_CREATE, round->link.name);

    if (round->acl_sync != NULL && round->acl_sync->failed) {
        findings_add(&round->findings, FINDING_NOTICE, "topic_waits", source->name,
                     "the mirror is created when its ACLs have been copied, or the link no longer copies ACLs");
        return;
    }
    change.topic = source->name;
    change.source_cluster_id = round->metadata->cluster_id;
    change.source_id = source->topic_id;
    change.source_epoch = agent_highest_epoch(source);
    change.partition_count = source->partitions_count;
    change.configs = settings.items;
    change.configs_count = settings.count;
    round_change(round, &change);
}

static void configure_mirror(struct round *round, const struct mirror_topic *mirror, struct copied_settings settings)
{
    struct mirror_change change = mirror_topic_change(MIRROR_CONFIGURE, mirror);

    change.configs = settings.items;
    for (int32_t i = 0; i < settings.count; i++) {
        if (!string_equal(image_config(round->image, CONFIG_TOPIC, mirror->name, settings.items[i].name),
                          settings.items[i].value)) {
            change.configs[change.configs_count++] = settings.items[i];
        }
    }
    if (change.configs_count > 0) {
        round_change(round, &change);
    }
}

/* A mirror keeps the settings that it has if the source stops telling them. */
static void follow_settings(struct round *round, const struct followed_topic *topic,
                            const struct describe_configs_response_results *result)
{
    const struct arena_mark mark = arena_mark(&round->arena);
    const size_t changes = round->change_list.size;
    const bool known = agent_settings_are_known(result, &round->findings);

    if (topic->mirror == NULL && (known || result->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED)) {
        create_mirror(round, topic->source, agent_copied_settings(result, &round->arena, &round->findings));
    } else if (known) {
        configure_mirror(round, topic->mirror, agent_copied_settings(result, &round->arena, &round->findings));
    }
    if (round->change_list.size == changes) {
        arena_rewind(&round->arena, &mark);
    }
}

static void take_settings(struct round *round, const struct describe_configs_response *response)
{
    const struct topic_sync *sync = round->topic_sync;

    for (int32_t i = 0; i < response->results_count; i++) {
        const struct metadata_response_topics name = {.name = response->results[i].resource_name};
        const struct followed_topic key = {.source = &name};
        const struct followed_topic *topic = bsearch(&key, sync->topics, sync->count, sizeof(key), compare_followed);

        if (topic != NULL) {
            follow_settings(round, topic, &response->results[i]);
        }
    }
}

static void ask_for_settings(struct round *round)
{
    struct string *names = round_alloc(round, round->topic_sync->count, sizeof(*names));

    for (size_t i = 0; i < round->topic_sync->count; i++) {
        names[i] = round->topic_sync->topics[i].source->name;
    }
    round_ask_settings(round, names, round->topic_sync->count, take_settings);
}

static void follow_partitions(struct round *round, const struct followed_topic *topic)
{
    const struct topic_image *local = image_topic_by_id(round->image, topic->mirror->id);
    struct mirror_change change = mirror_topic_change(MIRROR_RAISE, topic->mirror);

    for (int32_t i = 0; local != NULL && i < topic->source->partitions_count; i++) {
        const struct metadata_response_topics_partitions *source = &topic->source->partitions[i];
        struct partition_image partition;

        if (source->leader_epoch >= 0 && topic_image_partition(local, source->partition_index, &partition) &&
            mirror_epoch_is_low(partition.leader_epoch, source->leader_epoch)) {
            change.partition.index = source->partition_index;
            change.source_epoch = source->leader_epoch;
            round_change(round, &change);
        }
    }
    if (topic->source->partitions_count > topic->mirror->partition_count) {
        change = mirror_topic_change(MIRROR_GROW, topic->mirror);
        change.partition_count = topic->source->partitions_count;
        change.source_epoch = agent_highest_epoch(topic->source);
        round_change(round, &change);
    }
}

static void change_topics(struct round *round)
{
    for (size_t i = 0; i < round->topic_sync->count; i++) {
        if (round->topic_sync->topics[i].mirror != NULL) {
            follow_partitions(round, &round->topic_sync->topics[i]);
        }
    }
    round_send_changes(round);
}

/* --- forgotten writers --- */

static void ask_for_source_ends(struct round *round)
{
    const struct topic_sync *sync = round->topic_sync;
    size_t total = 0;

    for (size_t i = 0; i < sync->promoted_count; i++) {
        total += (size_t)sync->promoted[i].mirror->partition_count;
    }
    round->query = (struct offsets_query){.options.end = true,
                                          .partitions = round_alloc(round, total, sizeof(struct partition_offsets))};
    for (size_t i = 0; i < sync->promoted_count; i++) {
        const struct followed_topic *topic = &sync->promoted[i];
        /* The source has such an epoch only if it has been reversed, and now copies this cluster's records. */
        const bool reversed = agent_highest_epoch(topic->source) >= topic->mirror->own_epoch;

        if (!reversed && topic->source->partitions_count > topic->mirror->partition_count) {
            findings_add(&round->findings, FINDING_NOTICE, "partitions_left_behind", topic->mirror->name,
                         "the source has %d partitions, and only %d were promoted", topic->source->partitions_count,
                         topic->mirror->partition_count);
        }
        for (int32_t k = 0; !reversed && k < topic->mirror->partition_count; k++) {
            round->query.partitions[round->query.count++] =
                (struct partition_offsets){.topic = topic->mirror->name, .partition = k};
        }
    }
    round_query(round, false);
}

static void take_source_ends(struct round *round)
{
    round->watched = round_alloc(round, round->query.count, sizeof(*round->watched));
    round->watched_count = (int32_t)round->query.count;
    for (size_t i = 0; i < round->query.count; i++) {
        const struct partition_offsets *partition = &round->query.partitions[i];

        round->watched[i] = (struct mirror_link_status_watched){.topic_id = round_topic(round, partition->topic)->id,
                                                                .index = partition->partition,
                                                                .source_end = partition->end};
    }
}

const round_step TOPIC_SYNC_STEPS[] = {round_open_source, ask_for_topics, select_topics, copy_acls_first,
                                       ask_for_settings, change_topics, ask_for_source_ends, take_source_ends, NULL};
