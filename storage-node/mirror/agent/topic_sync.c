/* Compares a link's topics with the source's: creates the mirrors that it selects, adds partitions, copies settings,
 * and raises epochs. leftovers.c reports the topics that get no mirror. */
#include "common/base/assert.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/acl_sync.h"
#include "storage-node/mirror/agent/notices.h"
#include "storage-node/mirror/agent/topic_plan.h"
#include "storage-node/server/shard/service.h"

#include <stdlib.h>

struct followed_topic {
    const struct metadata_response_topics *source;
    const struct mirror_topic *mirror; /* NULL: it is to be created */
};

struct topic_sync {
    struct followed_topic *topics;
    size_t count;
};

static void ask_for_topics(struct round *round)
{
    struct metadata_request_topics *names = round_alloc(round, round->topic_count, sizeof(*names));

    for (size_t i = 0; i < round->topic_count; i++) {
        names[i].name = round->topics[i].name;
    }
    round_ask_metadata(round, names, round->closing ? (int32_t)round->topic_count : -1);
}

/* This change precedes the round's others in their request, so no mirror is created before the id is stored. */
static void identify_source(struct round *round)
{
    struct mirror_change change = mirror_link_change(MIRROR_IDENTIFY, round->link.name);

    change.source_history_id = round->metadata->history_id;
    if (change.source_history_id != 0 && change.source_history_id != round->link.source_history_id &&
        image_has_safe_defaults(round->image)) {
        round_change(round, &change);
    }
}

static void consider_new_topic(struct round *round, const struct metadata_response_topics *source)
{
    struct topic_sync *sync = round->topic_sync;

    if (!round->closing && !source->is_internal && mirror_link_selects_topic(&round->link, source->name) != NULL &&
        agent_topic_refusal(round->image, source) == NULL) {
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
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &metadata->topics[i];
        const struct followed_topic topic = {.source = source, .mirror = round_topic(round, source->name)};

        if (source->error_code != ERROR_NONE || source->partitions_count == 0) {
            continue;
        }
        if (topic.mirror == NULL) {
            consider_new_topic(round, source);
        } else if (mirror_is_read_only(topic.mirror->state) &&
                   agent_follows_topic(round->image, topic.mirror, source)) {
            sync->topics[sync->count++] = topic;
        }
    }
    qsort(sync->topics, sync->count, sizeof(*sync->topics), compare_followed);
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

/* A grant for a prefix or for all topics may exist here already, so a topic's denials are copied before it is.
 * A link that copies no ACLs only compares them. */
static void copy_acls_first(struct round *round)
{
    const struct topic_sync *sync = round->topic_sync;

    if (round->link.acls ? !acl_sync_is_on(round->image, &round->link) : sync->count == 0) {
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
                          const struct topic_plan *plan)
{
    struct mirror_change change = mirror_link_change(MIRROR_CREATE, round->link.name);

    if (round->acl_sync != NULL && round->acl_sync->failed) {
        findings_add(&round->findings, FINDING_NOTICE, "topic_waits", source->name,
                     "the mirror is created when its ACLs have been mirrored, or the link no longer mirrors ACLs");
        return;
    }
    change.topic = source->name;
    change.source_cluster_id = round->metadata->cluster_id;
    change.source_id = source->topic_id;
    change.source_epoch = agent_highest_epoch(source);
    change.partition_count = source->partitions_count;
    change.replicas = plan->replicas;
    change.configs = plan->changes.items;
    change.configs_count = plan->changes.count;
    round_change(round, &change);
}

static void configure_mirror(struct round *round, const struct mirror_topic *mirror, struct copied_settings settings)
{
    struct mirror_change change = mirror_topic_change(MIRROR_CONFIGURE, mirror);

    ASSERT(mirror_is_read_only(mirror->state));
    change.configs = settings.items;
    change.configs_count = settings.count;
    if (change.configs_count > 0) {
        round_change(round, &change);
    }
}

static void follow_settings(struct round *round, const struct followed_topic *topic,
                            const struct describe_configs_response_results *result)
{
    const struct arena_mark mark = arena_mark(&round->arena);
    const size_t changes = round->change_list.size;
    const struct topic_plan_input input = {.image = round->image,
                                           .config = round->agents->shard->service->config,
                                           .link = &round->link,
                                           .topic = topic->source,
                                           .settings = result,
                                           .exists = topic->mirror != NULL};

    if (!agent_settings_are_known(result, &round->findings) && result->error_code != ERROR_TOPIC_AUTHORIZATION_FAILED) {
        return;
    }
    const struct topic_plan plan = topic_plan_make(&input, &round->arena, &round->findings);

    if (topic->mirror == NULL) {
        create_mirror(round, topic->source, &plan);
    } else {
        configure_mirror(round, topic->mirror, plan.changes);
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

const round_step TOPIC_SYNC_STEPS[] = {round_open_source, ask_for_topics, identify_source, round_ask_source_history,
                                       select_topics, copy_acls_first, ask_for_settings, change_topics,
                                       round_send_changes, NULL};
