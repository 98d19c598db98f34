/* Decides AlterPartition requests; see partition_table.h. */
#include "controller/state/partitions/partition_table.h"

#include "common/base/ids.h"
#include "controller/state/nodes/broker_table.h"
#include "controller/state/partitions/election.h"
#include "controller/state/repeats.h"
#include "controller/state/tier/final_backup.h"
#include "controller/state/tier/removal_table.h"
#include "controller/state/tier/tier_table.h"

#include "wire/alter_partition.h"

struct alteration {
    const struct decision *decision;
    int32_t broker_id; /* the sender of the request */
};

/* A proposed ISR. Version 2 of the request has only node ids; later versions add their broker epochs. */
struct isr_proposal {
    int32_t count;
    int32_t ids[METADATA_REPLICAS_MAX];
    int64_t epochs[METADATA_REPLICAS_MAX]; /* -1: not given */
};

/* False if the proposed ISR is empty, is too large or has a duplicate. */
static bool read_proposal(const struct alter_partition_request_topics_partitions *wanted, struct isr_proposal *proposal)
{
    const bool with_epochs = wanted->new_isr_with_epochs_count > 0;

    proposal->count = with_epochs ? wanted->new_isr_with_epochs_count : wanted->new_isr_count;
    if (proposal->count < 1 || proposal->count > METADATA_REPLICAS_MAX) {
        return false;
    }
    for (int32_t i = 0; i < proposal->count; i++) {
        proposal->ids[i] = with_epochs ? wanted->new_isr_with_epochs[i].broker_id : wanted->new_isr[i];
        proposal->epochs[i] = with_epochs ? wanted->new_isr_with_epochs[i].broker_epoch : -1;
        if (ids_have(proposal->ids, i, proposal->ids[i])) {
            return false;
        }
    }
    return true;
}

/* Whether a replica may be in the ISR: its node is active, its log directory is online, and its broker epoch is still
 * the one with which the leader saw it catch up. */
static bool is_eligible(const struct image *image, const struct partition_next *partition,
                        const struct partition_rules *rules, int32_t id, int64_t epoch)
{
    return partition_next_active(partition, rules, id) && (epoch == -1 || epoch == image_broker(image, id)->epoch);
}

/* Applies Kafka's checks in Kafka's order. If the leader's epochs are ahead of the image, this controller was
 * deposed. */
static enum kafka_error check(const struct alteration *alteration, const struct partition_image *partition,
                              const struct alter_partition_request_topics_partitions *wanted,
                              struct isr_proposal *proposal)
{
    if (wanted->leader_epoch > partition->leader_epoch || wanted->partition_epoch > partition->partition_epoch) {
        return ERROR_NOT_CONTROLLER;
    }
    if (wanted->leader_epoch < partition->leader_epoch) {
        return ERROR_FENCED_LEADER_EPOCH;
    }
    if (alteration->broker_id != partition->leader) {
        return ERROR_INVALID_REQUEST;
    }
    if (wanted->partition_epoch < partition->partition_epoch) {
        return ERROR_INVALID_UPDATE_VERSION;
    }
    if (!read_proposal(wanted, proposal) || !ids_have(proposal->ids, proposal->count, partition->leader) ||
        wanted->leader_recovery_state != 0) {
        return ERROR_INVALID_REQUEST;
    }
    for (int32_t i = 0; i < proposal->count; i++) {
        if (!ids_have(partition->replicas, partition->replica_count, proposal->ids[i])) {
            return ERROR_INVALID_REQUEST;
        }
    }
    return ERROR_NONE;
}

static void alter_one(const struct alteration *alteration, const struct topic_image *topic,
                      const struct partition_rules *topic_rules,
                      const struct alter_partition_request_topics_partitions *wanted,
                      struct alter_partition_response_topics_partitions *row)
{
    const struct decision *decision = alteration->decision;
    struct partition_rules rules = *topic_rules;
    struct partition_image partition;
    struct partition_next next;
    struct isr_proposal proposal;

    if (!topic_image_partition(topic, wanted->partition_index, &partition)) {
        row->error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    row->error_code = (int16_t)check(alteration, &partition, wanted, &proposal);
    if (row->error_code != ERROR_NONE) {
        return;
    }
    partition_next_init(&next, &partition);
    rules.active = election_active(decision->image, NULL, &next);
    for (int32_t i = 0; i < proposal.count; i++) {
        if (!is_eligible(decision->image, &next, &rules, proposal.ids[i], proposal.epochs[i])) {
            row->error_code = ERROR_INELIGIBLE_REPLICA;
            return;
        }
    }
    next.isr_count = (int16_t)proposal.count;
    memcpy(next.isr, proposal.ids, (size_t)proposal.count * sizeof(next.isr[0]));
    rules.until_released = false;
    partition_change(&partition, &rules, &next);
    /* A leader proposes the current ISR to settle a proposal that got no response. That one may still arrive, and add
     * a replica for which the leader no longer waits. The new partition epoch invalidates it. */
    next.new_epoch = true;
    partition_change_add(decision, topic_image_id(topic), wanted->partition_index, &partition, &next);
    row->partition_epoch = partition.partition_epoch + 1;
    if (next.leader != partition.leader) {
        /* The completed reassignment has removed the sender's replica; it learns the new leader from the metadata. */
        row->error_code = ERROR_NEW_LEADER_ELECTED;
        return;
    }
    row->leader_id = next.leader;
    row->leader_epoch = partition.leader_epoch + next.new_leader;
    row->has_eligible_leaders = next.elr_count > 0;
    row->isr_count = next.isr_count;
    row->isr = ids_copy(decision->arena, next.isr, next.isr_count);
}

/* Finds partitions that the request lists more than once, which would be changed twice from the same state. */
static const enum repeat *find_repeats(const struct decision *decision, const struct alter_partition_request *request)
{
    int32_t count = 0;
    struct bytes *keys;

    for (int32_t i = 0; i < request->topics_count; i++) {
        count += request->topics[i].partitions_count;
    }
    keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    count = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct alter_partition_request_topics *topic = &request->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            keys[count++] = repeats_partition_key(bytes_of(topic->topic_id.data, sizeof(topic->topic_id.data)),
                                                  topic->partitions[j].partition_index, decision->arena);
        }
    }
    return repeats_find(keys, count, decision->arena);
}

static void alter_topic(const struct alteration *alteration, const struct alter_partition_request_topics *wanted,
                        const enum repeat *repeats, struct alter_partition_response_topics *row)
{
    const struct decision *decision = alteration->decision;
    const struct topic_image *topic = image_topic_by_id(decision->image, wanted->topic_id);
    const struct partition_rules rules =
        topic != NULL ? election_rules(decision, topic) : (struct partition_rules){.lost = -1};

    alter_partition_response_topics_init(row);
    row->topic_id = wanted->topic_id;
    row->partitions_count = wanted->partitions_count;
    row->partitions = arena_need(decision->arena, (size_t)wanted->partitions_count, sizeof(*row->partitions));
    for (int32_t i = 0; i < wanted->partitions_count; i++) {
        struct alter_partition_response_topics_partitions *partition = &row->partitions[i];

        alter_partition_response_topics_partitions_init(partition);
        partition->partition_index = wanted->partitions[i].partition_index;
        if (topic == NULL) {
            partition->error_code = ERROR_UNKNOWN_TOPIC_ID;
        } else if (repeats[i] != REPEAT_NONE) {
            partition->error_code = ERROR_INVALID_REQUEST;
        } else {
            alter_one(alteration, topic, &rules, &wanted->partitions[i], partition);
        }
    }
}

/* Returns the error for the client of DeleteRecords. The leader epoch must be the current one: a later leader has read
 * the log start offset when it was elected, and does not read it again. */
static int16_t alter_log_start(const struct alteration *alteration,
                               const struct alter_partition_request_log_starts *wanted)
{
    const struct decision *decision = alteration->decision;
    const struct topic_image *topic = image_topic_by_id(decision->image, wanted->topic_id);
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, wanted->partition_index, &row)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (row.leader != alteration->broker_id || row.leader_epoch != wanted->leader_epoch) {
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    removal_table_move_start(decision, topic, wanted);
    return ERROR_NONE;
}

void partition_table_alter(const struct decision *decision, const struct alter_partition_request *request,
                           struct alter_partition_response *response)
{
    const struct alteration alteration = {.decision = decision, .broker_id = request->broker_id};
    const enum repeat *repeats;

    alter_partition_response_init(response);
    response->error_code = (int16_t)broker_table_check_epoch(decision->image, request->broker_id,
                                                             request->broker_epoch);
    if (response->error_code != ERROR_NONE) {
        return;
    }
    repeats = find_repeats(decision, request);
    response->topics_count = request->topics_count;
    response->topics = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < request->topics_count; i++) {
        alter_topic(&alteration, &request->topics[i], repeats, &response->topics[i]);
        repeats += request->topics[i].partitions_count;
    }
    response->log_start_errors_count = request->log_starts_count;
    response->log_start_errors =
        arena_need(decision->arena, (size_t)request->log_starts_count, sizeof(*response->log_start_errors));
    for (int32_t i = 0; i < request->log_starts_count; i++) {
        response->log_start_errors[i] = alter_log_start(&alteration, &request->log_starts[i]);
    }
    tier_table_propose(decision, request, response);
    final_backup_note_reports(decision, request);
}
