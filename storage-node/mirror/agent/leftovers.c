/* Finds the topics, partitions and records that exist only at the source, for the agent and for a check. It needs the
 * metadata of all the source's topics, and asks each broker for all its ends together. */
#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/metadata/topic_name.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/round.h"
#include "storage-node/server/shard/service.h"

#include "wire/describe_cluster.h"

#include <stdlib.h>

/* Kafka keeps the state of its tiered storage here, but does not mark the topic as internal. */
#define KAFKA_TIERING_TOPIC "__remote_log_metadata"

/* A topic of the source whose ends are needed. */
struct leftover {
    const struct metadata_response_topics *source;
    struct mirror_topic mirror; /* if `kind` is NULL: the promoted topic */
    const char *kind;           /* of the loss, if nothing of the topic is copied */
    const char *why;
    bool overtaken; /* the source's epoch has passed that of the promotion, by a reversal or a restore */
};

/* The stored end outlasts the agent and the source. `end` is -1 if nothing can be stranded any more. */
static void store_stranded_end(struct round *round, const struct mirror_topic *mirror, int32_t index, int64_t end)
{
    struct mirror_change note = mirror_topic_change(MIRROR_NOTE, mirror);
    struct partition_image row;

    ASSERT(mirror->state == MIRROR_PROMOTED);
    (void)mirror_partition_find(round->image, mirror->name, index, &note.partition);
    end = note.partition.own_offset >= 0 && end > note.partition.own_offset ? end : -1;
    if (round->task == NULL && end != note.partition.stranded_end &&
        topic_image_partition(image_topic_by_id(round->image, mirror->id), index, &row)) {
        note.force = true;
        note.leader_epoch = row.leader_epoch;
        note.partition.stranded_end = end;
        round_change(round, &note);
    }
}

/* For a topic without a mirror. Sets `kind` and `why`; false: none is expected, or it is about to be created. */
static bool is_left_out(const struct round *round, const struct mirror_link *link, struct leftover *topic)
{
    const struct metadata_response_topics *source = topic->source;

    if (source->is_internal || topic_name_internal(source->name) || string_is(source->name, KAFKA_TIERING_TOPIC) ||
        !mirror_link_expects_topic(link, source->name)) {
        return false;
    }
    const char *refusal = agent_topic_refusal(round->image, source);

    topic->kind = MIRROR_TOPIC_LEFT_BEHIND;
    if (mirror_topic_is_internal(source->name)) {
        topic->why = "names that begin with two underscores are never mirrored; exclude it from the link";
    } else if (mirror_patterns_find(link->excluded_topics, link->excluded_topics_count, source->name) != NULL) {
        topic->why = "one of this name was deleted here; add it again, or exclude it from the link";
    } else if (source->error_code != ERROR_NONE || source->partitions_count == 0) {
        topic->why = "the source does not describe its partitions; repair it there, or exclude it from the link";
    } else if (round->task != NULL && !round->task->as_stored) {
        return false; /* the result's row says whether it can be added */
    } else if (round->stored_link.topics_count == 0) {
        topic->why = "a reversal takes only former mirrors; add the topics that are wanted here to the link";
        return image_topic_by_name(round->image, source->name) == NULL; /* else it may be reversed later */
    } else if (refusal != NULL) {
        topic->kind = MIRROR_TOPIC_REFUSED;
        topic->why = refusal;
    } else if (link->sealed) {
        topic->why = "the link was sealed at the cut-over; add it again, or exclude it from the link";
    } else if (round->task != NULL || round->findings.failures > 0) {
        topic->why = "the link has not created it yet; try again in half a minute, or exclude it from the link";
    }
    return topic->why != NULL;
}

/* A link that a reversal has created has no patterns, and would miss the topics that are new since the failover. */
static bool awaits_patterns(const struct round *round, const struct mirror_link *link)
{
    for (size_t i = 0; link->topics_count == 0 && i < round->topic_count; i++) {
        if (round->topics[i].cut_epoch >= 0) {
            return true;
        }
    }
    return false;
}

/* For a topic that is or was a mirror. False: the source can have nothing that will not be copied. */
static bool may_have_leftovers(struct leftover *topic)
{
    const bool promoted = topic->mirror.state == MIRROR_PROMOTED;

    topic->overtaken = promoted && agent_highest_epoch(topic->source) >= topic->mirror.own_epoch;
    if (!agent_is_same_topic(&topic->mirror, topic->source)) {
        topic->kind = "topic_recreated";
        topic->why = "the topic here is the mirror of an earlier one of this name; transfer the records that you need "
                     "with millrace consume --json and produce --json";
    }
    return promoted || topic->kind != NULL;
}

static int compare_leftovers(const void *a, const void *b)
{
    return string_compare(((const struct leftover *)a)->source->name, ((const struct leftover *)b)->source->name);
}

static bool task_selects(const struct mirror_task *task, struct string name)
{
    return task == NULL || task->topics_count <= 0 ||
           mirror_patterns_find(task->topics, task->topics_count, name) != NULL;
}

static void report_undescribed_mirrors(struct round *round)
{
    bool *described = round_alloc(round, round->topic_count, sizeof(*described));

    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &round->metadata->topics[i];
        const struct mirror_topic *mirror = round_topic(round, source->name);

        if (mirror != NULL && source->error_code == ERROR_NONE && source->partitions_count > 0) {
            described[mirror - round->topics] = true;
        }
    }
    for (size_t i = 0; i < round->topic_count; i++) {
        if (!described[i] && task_selects(round->task, round->topics[i].name)) {
            agent_report_undescribed(round->image, &round->topics[i], &round->findings);
        }
    }
}

static void select_leftovers(struct round *round)
{
    const struct mirror_task *task = round->task;
    struct mirror_link link = task != NULL && task->as_stored ? round->stored_link : round->link;
    struct mirror_pattern all = {.text = STRING("*"), .from_ms = -1};

    ASSERT(round->metadata != NULL && !round->closing);
    if (awaits_patterns(round, &link)) {
        link.topics = &all;
        link.topics_count = 1;
    }
    round->leftovers = round_alloc(round, (size_t)round->metadata->topics_count, sizeof(*round->leftovers));
    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        struct leftover topic = {.source = &round->metadata->topics[i]};
        const struct string name = topic.source->name;

        if (!task_selects(task, name)) {
            continue;
        }
        if (mirror_topic_find(round->image, name, &topic.mirror) && string_equal(topic.mirror.link, link.name)
                ? may_have_leftovers(&topic)
                : is_left_out(round, &link, &topic)) {
            round->leftovers[round->leftover_count++] = topic;
        }
    }
    qsort(round->leftovers, round->leftover_count, sizeof(*round->leftovers), compare_leftovers);
    if (task == NULL || task->as_stored) {
        report_undescribed_mirrors(round);
    }
}

/* NULL if the source's topic has never been a mirror, or the source has not told. */
static const struct mirror_topic *their_mirror(struct string name, const struct describe_cluster_response *response)
{
    return response != NULL && response->mirror_report_count > 0 ? agent_reported_mirror(response->mirror_report, name)
                                                                 : NULL;
}

/* A source that has become the standby mirrors the topics that are created here, and has nothing of its own in them. */
static bool copies_our_topic(const struct round *round, const struct mirror_topic *theirs,
                             const struct describe_cluster_response *response)
{
    return theirs != NULL && mirror_is_read_only(theirs->state) &&
           (image_topic_by_id(round->image, theirs->source_id) != NULL ||
            agent_mirrors_cluster(response->mirror_report, theirs->name,
                                  string_of(round->agents->shard->service->cluster_id)));
}

/* Whether the source's topic has become a mirror after the promotion, so that its records are this cluster's. */
static bool is_reversed(const struct leftover *topic, const struct mirror_topic *theirs)
{
    return theirs != NULL && (int64_max(theirs->cut_epoch, theirs->own_epoch) >= topic->mirror.own_epoch ||
                              !agent_is_same_topic(&topic->mirror, topic->source));
}

static void drop_reversed_topics(struct round *round, struct round_call *call)
{
    const struct describe_cluster_response *response = call->call.response;
    const int16_t error = (int16_t)(response != NULL ? response->error_code : kafka_call_error(&call->call));
    size_t count = 0;

    for (size_t i = 0; i < round->leftover_count; i++) {
        const struct leftover *topic = &round->leftovers[i];
        const struct mirror_topic *theirs = their_mirror(topic->source->name, response);

        if (topic->overtaken && (response == NULL || error != ERROR_NONE)) {
            findings_add(&round->findings, FINDING_TRANSIENT, "mirrors_unknown", STRING_NULL,
                         "cannot ask the source whether it has been reversed: %s", round_call_text(call, error));
        } else if (topic->overtaken && is_reversed(topic, theirs)) {
            for (int32_t k = 0; k < topic->mirror.partition_count; k++) {
                store_stranded_end(round, &topic->mirror, k, -1);
            }
        } else if (topic->kind == NULL || !copies_our_topic(round, theirs, response)) {
            round->leftovers[count++] = *topic;
        }
    }
    round->leftover_count = count;
}

static bool may_be_a_mirror(const struct round *round, const struct leftover *topic)
{
    return topic->overtaken || (topic->kind != NULL && image_topic_by_name(round->image, topic->source->name) != NULL);
}

static void ask_for_reversals(struct round *round)
{
    size_t at = 0;

    while (at < round->leftover_count && !may_be_a_mirror(round, &round->leftovers[at])) {
        at++;
    }
    if (at < round->leftover_count) {
        round_ask_source_mirrors(round, drop_reversed_topics);
    }
}

static void ask_for_source_ends(struct round *round)
{
    size_t total = 0;

    for (size_t i = 0; i < round->leftover_count; i++) {
        total += (size_t)round->leftovers[i].source->partitions_count;
    }
    round->query = (struct offsets_query){.options.end = true,
                                          .partitions = round_alloc(round, total, sizeof(struct partition_offsets))};
    for (size_t i = 0; i < round->leftover_count; i++) {
        for (int32_t k = 0; k < round->leftovers[i].source->partitions_count; k++) {
            round->query.partitions[round->query.count++] =
                (struct partition_offsets){.topic = round->leftovers[i].source->name, .partition = k};
        }
    }
    round_query(round, false);
}

/* The size of a loss counts offsets, not records, so that retention cannot make room for new ones in an acceptance. */
static void report_leftover(struct round *round, const struct leftover *topic, const struct partition_offsets *ends)
{
    const struct metadata_response_topics *source = topic->source;
    const int32_t copied = topic->kind == NULL ? topic->mirror.partition_count : 0;
    struct loss loss = {.name = topic->kind != NULL ? topic->kind : "partitions_left_behind",
                        .subject = source->name,
                        .topic = source->name,
                        .size = 1,
                        .identity = hash_bytes(&source->topic_id, sizeof(source->topic_id))};

    for (int32_t i = 0; i < source->partitions_count; i++) {
        if (ends[i].end < 0) {
            findings_add(&round->findings, FINDING_TRANSIENT, "ends_unknown", source->name,
                         "cannot read its end offsets at the source: %s", kafka_error_name(ends[i].error));
        } else if (i < copied) {
            store_stranded_end(round, &topic->mirror, i, ends[i].end);
        } else {
            loss.size += int64_min(ends[i].end, INT64_MAX - loss.size);
        }
        if (i < copied) {
            round->watched[round->watched_count++] = (struct mirror_link_status_watched){
                .topic_id = topic->mirror.id, .index = i, .source_end = ends[i].end};
        }
    }
    if (topic->kind != NULL) {
        findings_add_loss(&round->findings, loss, "the source's topic %.*s has no mirror: %s",
                          STRING_ARGS(source->name), topic->why);
    } else if (source->partitions_count > copied) {
        findings_add_loss(&round->findings, loss, "the source has %d partitions, and only %d were promoted",
                          source->partitions_count, copied);
    }
}

static void report_leftovers(struct round *round)
{
    const struct partition_offsets *ends = round->query.partitions;

    round->watched = round_alloc(round, round->query.count, sizeof(*round->watched));
    round->watched_count = 0;
    for (size_t i = 0; i < round->leftover_count; i++) {
        report_leftover(round, &round->leftovers[i], ends);
        ends += round->leftovers[i].source->partitions_count;
    }
    ASSERT(ends == round->query.partitions + round->query.count);
    round_send_changes(round);
}

void round_find_leftovers(struct round *round)
{
    static const round_step STEPS[] = {select_leftovers, ask_for_reversals, ask_for_source_ends, report_leftovers,
                                       NULL};

    round_push(round, STEPS);
}
