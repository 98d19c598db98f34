/* Decides AssignReplicasToDirs requests; see partition_table.h. */
#include "controller/state/partitions/partition_table.h"

#include "common/base/ids.h"
#include "common/metadata/log_starts.h"
#include "common/metadata/removals.h"
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "controller/state/nodes/broker_table.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/partitions/resignation.h"
#include "controller/state/repeats.h"

#include "wire/assign_replicas_to_dirs.h"

static bool has_directory(const struct broker_image *broker, struct uuid directory)
{
    return uuids_have(broker->log_dirs, broker->log_dir_count, directory);
}

/* Whether a replica other than `id` has all committed records. */
static bool others_have_it(const struct partition_image *partition, int32_t id)
{
    return partition->isr_count > (ids_have(partition->isr, partition->isr_count, id) ? 1 : 0) ||
           partition->elr_count > (ids_have(partition->elr, partition->elr_count, id) ? 1 : 0);
}

/* Such a replica can be elected without any setting, even while eligible replicas are only absent. */
static bool is_last_known_leader(const struct partition_image *partition, int32_t id)
{
    return partition->last_known_elr_count == 1 && partition->last_known_elr[0] == id;
}

/* A replica that has reported lost records may be assigned a directory again if that alone cannot make it the leader.
 * An unclean election can then choose it; otherwise a partition whose replicas have all lost records would never get a
 * leader. */
static bool stays_ineligible(const struct partition_image *partition, struct uuid directory, int32_t id)
{
    return uuid_equal(directory, DIRECTORY_LOST) && !ids_have(partition->isr, partition->isr_count, id) &&
           !is_last_known_leader(partition, id);
}

/* After a restore the longest log leads, so an empty replica harms nobody. Its disk may have been replaced in the
 * history that is lost. A sole replica must have brought its records to the new disk, unless the store has them. */
static bool logs_decide(const struct decision *decision, const struct topic_image *topic, int32_t index,
                        const struct partition_image *partition)
{
    const struct uuid topic_id = topic_image_id(topic);

    return image_partition_awaits_restore(decision->image, partition) &&
           (partition->replica_count > 1 || tier_is_enabled(decision->image, topic_image_name(topic)) ||
            (decision->log_ends != NULL &&
             log_ends_has_records(decision->log_ends, topic_id, index, partition, partition->replicas[0])));
}

static enum kafka_error assign_one(const struct decision *decision, const struct broker_image *broker,
                                   struct uuid directory, const struct topic_image *topic, int32_t index)
{
    const int32_t broker_id = broker->id;
    struct partition_image partition;
    struct partition_next next;
    struct partition_rules rules;
    const bool reported_lost = uuid_equal(directory, DIRECTORY_LOST);
    bool lost;
    int16_t at = 0;

    if (!topic_image_partition(topic, index, &partition)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    partition_next_init(&next, &partition);
    while (at < next.replica_count && next.replicas[at] != broker_id) {
        at++;
    }
    if (at == next.replica_count) {
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (uuid_equal(next.directories[at], directory)) {
        return ERROR_NONE;
    }
    if (reported_lost && next.replica_count == 1) {
        return ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE; /* the only replica continues with the records that it has */
    }
    /* If the replica's previous directory is no longer registered, its disk was replaced and it starts empty. */
    lost = reported_lost || (!uuid_is_zero(next.directories[at]) && !has_directory(broker, next.directories[at]));
    if (lost && !reported_lost &&
        (!others_have_it(&partition, broker_id) || is_last_known_leader(&partition, broker_id)) &&
        !logs_decide(decision, topic, index, &partition) &&
        !stays_ineligible(&partition, next.directories[at], broker_id)) {
        return ERROR_KAFKA_STORAGE_ERROR; /* an empty replica must not lead: the old disk may return */
    }
    next.directories[at] = directory;
    rules = election_rules(decision, topic);
    rules.lost = lost ? broker_id : rules.lost;
    rules.active = election_active(decision->image, NULL, &next);
    if ((rules.active >> at & 1) == 0) {
        next.isr_count = ids_without(next.isr, next.isr_count, broker_id);
    }
    partition_change(&partition, &rules, &next);
    if (reported_lost) {
        partition_next_distrust(&next, broker_id);
    }
    partition_change_add(decision, topic_image_id(topic), index, &partition, &next);
    return ERROR_NONE;
}

static bool discard_is_refused(const struct decision *decision, int32_t broker_id, const struct topic_image *topic,
                               int32_t index)
{
    struct partition_rules rules = election_rules(decision, topic);
    struct partition_image partition;
    struct partition_next next;

    if (!topic_image_partition(topic, index, &partition)) {
        return false;
    }
    partition_next_init(&next, &partition);
    /* A replica that has just discarded its own records is about to return, although its directory counts as lost. */
    for (int16_t i = 0; i < next.replica_count; i++) {
        next.directories[i] = uuid_equal(next.directories[i], DIRECTORY_LOST) ? UUID_ZERO : next.directories[i];
    }
    rules.active = election_active(decision->image, NULL, &next);
    return partition_needs_copy(&partition, &rules, broker_id);
}

static enum kafka_error resign_one(const struct decision *decision, int32_t broker_id, const struct topic_image *topic,
                                   int32_t index, int32_t leader_epoch)
{
    struct partition_rules rules = election_rules(decision, topic);
    struct partition_image partition;
    struct partition_next next;

    if (!topic_image_partition(topic, index, &partition)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (leader_epoch != partition.leader_epoch) {
        return ERROR_FENCED_LEADER_EPOCH;
    }
    if (!ids_have(partition.isr, partition.isr_count, broker_id)) {
        return ERROR_NONE;
    }
    partition_next_init(&next, &partition);
    rules.active = election_active(decision->image, NULL, &next);
    rules.until_released = false; /* or the last ISR member would resign to those that have resigned before */
    if (!resignation_of(&partition, &rules, broker_id, &next)) {
        return ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    partition_change_add(decision, topic_image_id(topic), index, &partition, &next);
    return ERROR_NONE;
}

/* A clean election of this replica, so a mistaken or delayed request loses nothing. */
static enum kafka_error take_over_one(const struct decision *decision, int32_t broker_id,
                                      const struct topic_image *topic, int32_t index, int32_t leader_epoch)
{
    struct partition_rules rules = election_rules(decision, topic);
    struct partition_image partition;
    struct partition_next next;

    if (!topic_image_partition(topic, index, &partition)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (leader_epoch != partition.leader_epoch) {
        return ERROR_FENCED_LEADER_EPOCH;
    }
    partition_next_init(&next, &partition);
    for (int16_t i = 0; i < partition.replica_count; i++) {
        rules.active |= (uint32_t)(partition.replicas[i] == broker_id) << i;
    }
    rules.active &= election_active(decision->image, NULL, &next);
    rules.election = ELECTION_ANY;
    if (ids_have(partition.elr, partition.elr_count, broker_id)) {
        next.isr_count = 0; /* its members stay eligible */
    } else if (partition.leader != broker_id) {
        /* Otherwise a preferred election could choose it again before it has caught up. */
        next.isr_count = ids_without(next.isr, next.isr_count, partition.leader);
    }
    partition_change(&partition, &rules, &next);
    if (next.leader != broker_id || next.unclean) {
        return ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    partition_change_add(decision, topic_image_id(topic), index, &partition, &next);
    return ERROR_NONE;
}

/* The report counts even if the leader has changed since, because its successor has the same log. */
static enum kafka_error mark_unclean(const struct decision *decision, const struct topic_image *topic, int32_t index,
                                     int32_t leader_epoch)
{
    const struct topic_partition key = {topic_image_id(topic), index};
    struct partition_image partition;

    if (!topic_image_partition(topic, index, &partition)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (leader_epoch > partition.leader_epoch) {
        return ERROR_UNKNOWN_LEADER_EPOCH;
    }
    if (leader_epoch > image_unclean_epoch(decision->image, key)) {
        record_list_add_unclean_epoch(decision->records, decision->arena, key, leader_epoch);
    }
    return ERROR_NONE;
}

/* Finds partitions that the request lists more than once: a replica can be in only one directory. */
static const enum repeat *find_repeats(const struct decision *decision,
                                       const struct assign_replicas_to_dirs_request *request)
{
    struct bytes *keys;
    int32_t count = 0;

    for (int32_t i = 0; i < request->directories_count; i++) {
        for (int32_t j = 0; j < request->directories[i].topics_count; j++) {
            count += request->directories[i].topics[j].partitions_count;
        }
    }
    keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    count = 0;
    for (int32_t i = 0; i < request->directories_count; i++) {
        for (int32_t j = 0; j < request->directories[i].topics_count; j++) {
            const struct assign_replicas_to_dirs_request_directories_topics *topic =
                &request->directories[i].topics[j];

            for (int32_t k = 0; k < topic->partitions_count; k++) {
                keys[count++] = repeats_partition_key(bytes_of(topic->topic_id.data, sizeof(topic->topic_id.data)),
                                                      topic->partitions[k].partition_index, decision->arena);
            }
        }
    }
    return repeats_find(keys, count, decision->arena);
}

/* Returns `repeats` advanced past this topic's partitions. */
static const enum repeat *assign_topic(const struct decision *decision, const struct broker_image *broker,
                                       struct uuid directory,
                                       const struct assign_replicas_to_dirs_request_directories_topics *wanted,
                                       const enum repeat *repeats,
                                       struct assign_replicas_to_dirs_response_directories_topics *row)
{
    const struct topic_image *topic = image_topic_by_id(decision->image, wanted->topic_id);
    const bool resigns = uuid_equal(directory, DIRECTORY_RESIGNED);
    const bool takes_over = uuid_equal(directory, DIRECTORY_TAKEOVER);
    const bool unclean = uuid_equal(directory, DIRECTORY_UNCLEAN);

    assign_replicas_to_dirs_response_directories_topics_init(row);
    row->topic_id = wanted->topic_id;
    row->partitions_count = wanted->partitions_count;
    row->partitions = arena_need(decision->arena, (size_t)wanted->partitions_count, sizeof(*row->partitions));
    for (int32_t i = 0; i < wanted->partitions_count; i++) {
        const int32_t index = wanted->partitions[i].partition_index;
        const int32_t epoch = wanted->partitions[i].leader_epoch;
        const int32_t removed = image_replica_removal_epoch(decision->image, wanted->topic_id, index, broker->id);
        enum kafka_error error;

        if (*repeats++ != REPEAT_NONE) {
            error = ERROR_INVALID_REQUEST;
        } else if (!has_directory(broker, directory) && !uuid_equal(directory, DIRECTORY_LOST) && !resigns &&
                   !takes_over && !unclean) {
            error = ERROR_LOG_DIR_NOT_FOUND;
        } else if (topic == NULL) {
            error = ERROR_UNKNOWN_TOPIC_ID;
        } else if (epoch >= 0 && epoch <= removed) {
            /* The loss was that of a replica which a reassignment has removed since. The node's new replica may be the
             * only one in sync. */
            error = ERROR_FENCED_LEADER_EPOCH;
        } else if (unclean) {
            error = mark_unclean(decision, topic, index, epoch);
        } else if (takes_over) {
            error = take_over_one(decision, broker->id, topic, index, epoch);
        } else if (resigns) {
            error = resign_one(decision, broker->id, topic, index, epoch);
        } else if (wanted->partitions[i].refusable && discard_is_refused(decision, broker->id, topic, index)) {
            error = ERROR_NOT_ENOUGH_REPLICAS;
        } else {
            error = assign_one(decision, broker, directory, topic, index);
        }
        assign_replicas_to_dirs_response_directories_topics_partitions_init(&row->partitions[i]);
        row->partitions[i].partition_index = index;
        row->partitions[i].error_code = (int16_t)error;
    }
    return repeats;
}

void partition_table_assign_dirs(const struct decision *decision, const struct assign_replicas_to_dirs_request *request,
                                 struct assign_replicas_to_dirs_response *response)
{
    const struct broker_image *broker = image_broker(decision->image, request->broker_id);
    const enum repeat *repeats;

    assign_replicas_to_dirs_response_init(response);
    response->error_code = (int16_t)broker_table_check_epoch(decision->image, request->broker_id,
                                                             request->broker_epoch);
    if (response->error_code != ERROR_NONE) {
        return;
    }
    repeats = find_repeats(decision, request);
    response->directories_count = request->directories_count;
    response->directories =
        arena_need(decision->arena, (size_t)request->directories_count, sizeof(*response->directories));
    for (int32_t i = 0; i < request->directories_count; i++) {
        const struct assign_replicas_to_dirs_request_directories *wanted = &request->directories[i];
        struct assign_replicas_to_dirs_response_directories *row = &response->directories[i];

        assign_replicas_to_dirs_response_directories_init(row);
        row->id = wanted->id;
        row->topics_count = wanted->topics_count;
        row->topics = arena_need(decision->arena, (size_t)wanted->topics_count, sizeof(*row->topics));
        for (int32_t j = 0; j < wanted->topics_count; j++) {
            repeats = assign_topic(decision, broker, wanted->id, &wanted->topics[j], repeats, &row->topics[j]);
        }
    }
}
