/* What a Millrace source can tell about the past of its topics. A mirror follows its topic through an undeletion, and
 * a topic that was deleted here does not return from the standby that has kept a copy of it. */
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/round.h"
#include "storage-node/server/shard/service.h"

#include "wire/describe_cluster.h"

static bool topic_is_described(const struct metadata_response_topics *source)
{
    return source->error_code == ERROR_NONE && source->partitions_count > 0;
}

static bool may_get_a_mirror(const struct round *round, const struct metadata_response_topics *source)
{
    return !source->is_internal && image_topic_by_name(round->image, source->name) == NULL &&
           (round->link.topics_count == 0 || mirror_link_expects_topic(&round->link, source->name));
}

/* The mirror of the source's topic if its own topic has gone, which its leaders may not know yet; otherwise NULL. */
static const struct mirror_topic *orphaned_mirror(const struct round *round,
                                                  const struct metadata_response_topics *source)
{
    const struct mirror_topic *mirror = round->task == NULL ? round_topic(round, source->name) : NULL;
    struct mirror_partition partition;

    for (int32_t i = 0; mirror != NULL && mirror_is_read_only(mirror->state) && i < mirror->partition_count; i++) {
        if (!agent_is_same_topic(mirror, source) || (mirror_partition_find(round->image, mirror->name, i, &partition) &&
                                                     mirror_stop_is_of_topic(partition.stop))) {
            return topic_is_described(source) ? mirror : NULL;
        }
    }
    return NULL;
}

/* Returns whether the topic was undeleted. */
static bool follow_topic(struct round *round, const struct mirror_topic *mirror,
                         const struct metadata_response_topics *source, const struct mirror_report *report)
{
    struct mirror_change change = mirror_topic_change(MIRROR_FOLLOW, mirror);

    switch (agent_judge_namesake(round->image, mirror, source, report)) {
    case NAMESAKE_CONTINUES:
        change.source_id = source->topic_id;
        round_change(round, &change);
        return true;
    case NAMESAKE_RETURNS:
        return true;
    case NAMESAKE_IS_NEW:
        round_change(round, &change);
        break;
    case NAMESAKE_CHANGES_NOTHING:
        break;
    }
    return false;
}

static void take_history(struct round *round, struct round_call *call)
{
    const struct describe_cluster_response *response = call->call.response;
    const bool answered = response != NULL || kafka_call_error(&call->call) == ERROR_UNSUPPORTED_VERSION;
    const struct mirror_report *report =
        response != NULL && response->mirror_report_count > 0 ? response->mirror_report : &(struct mirror_report){0};
    const struct string cluster_id = string_of(round->agents->shard->service->cluster_id);
    struct metadata_response *metadata = round_alloc(round, 0, sizeof(*metadata));

    *metadata = *round->metadata;
    metadata->topics = round_alloc(round, (size_t)round->metadata->topics_count, sizeof(*metadata->topics));
    metadata->topics_count = 0;
    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &round->metadata->topics[i];
        const struct mirror_topic *mirror = orphaned_mirror(round, source);

        if (mirror != NULL && answered && follow_topic(round, mirror, source, report)) {
            continue; /* it counts as deleted until its mirror follows it, and not as a new topic */
        }
        if (!may_get_a_mirror(round, source) || !agent_mirrors_cluster(report, source->name, cluster_id)) {
            metadata->topics[metadata->topics_count++] = *source;
        }
    }
    round->metadata = metadata;
}

void round_ask_source_history(struct round *round)
{
    for (int32_t i = 0; !round->closing && i < round->metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &round->metadata->topics[i];

        if (may_get_a_mirror(round, source) || orphaned_mirror(round, source) != NULL) {
            round_ask_source_mirrors(round, take_history);
            return;
        }
    }
}
