/* Decides AlterPartitionReassignments requests; see partition_table.h. */
#include "controller/state/partitions/partition_table.h"

#include "common/balance/capacity.h"
#include "common/balance/racks.h"
#include "common/base/ids.h"
#include "common/metadata/move_marks.h"
#include "controller/state/feature_table.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/replica_order.h"
#include "controller/state/repeats.h"
#include "controller/state/topics/placement.h"
#include "controller/state/topics/replica_growth.h"

#include "wire/alter_partition_reassignments.h"

struct moving {
    const struct decision *decision;
    struct topic_policy *policy;
    struct placement placement;
    bool any_count; /* the request allows a change of the replication factor */
    size_t row;     /* the number of the request's partitions before the present one */
    bool skips_space_check;
    bool changes_factor; /* of a partition of the present topic */
};

static void fail(struct alter_partition_reassignments_response_responses_partitions *row, enum kafka_error error,
                 struct string text)
{
    row->error_code = (int16_t)error;
    row->error_message = text;
}

static bool check_target(const struct moving *moving, struct string topic, const struct partition_next *next,
                         const struct alter_partition_reassignments_request_topics_partitions *wanted,
                         struct alter_partition_reassignments_response_responses_partitions *row)
{
    const struct decision *decision = moving->decision;
    const int16_t settled = (int16_t)(next->replica_count - next->adding_count);

    if (wanted->replicas_count < 1 || wanted->replicas_count > METADATA_REPLICAS_MAX) {
        fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
             arena_format(decision->arena, "A partition must have 1 to %d replicas.", METADATA_REPLICAS_MAX));
        return false;
    }
    if (!moving->any_count && wanted->replicas_count != settled) {
        fail(row, ERROR_INVALID_REPLICATION_FACTOR,
             arena_format(decision->arena,
                          "The replication factor would change from %d to %d, which the request does not allow.",
                          settled, wanted->replicas_count));
        return false;
    }
    for (int32_t i = 0; i < wanted->replicas_count; i++) {
        if (ids_have(wanted->replicas, i, wanted->replicas[i])) {
            fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 arena_format(decision->arena, "Node %d is listed twice.", wanted->replicas[i]));
            return false;
        }
        if (image_broker(decision->image, wanted->replicas[i]) == NULL) {
            fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 arena_format(decision->arena, "Node %d is not registered.", wanted->replicas[i]));
            return false;
        }
    }
    const struct policy_topic before = {.name = topic, .replicas = settled};
    const struct policy_topic after = {.name = topic, .replicas = wanted->replicas_count};
    const struct string violation = topic_policy_violation(moving->policy, &before, &after, decision->arena);

    if (violation.data != NULL) {
        fail(row, ERROR_POLICY_VIOLATION, violation);
    }
    return violation.data == NULL;
}

/* -1: unknown. */
static int64_t partition_size(const struct moving *moving)
{
    return moving->decision->partition_sizes != NULL ? moving->decision->partition_sizes[moving->row] : -1;
}

/* The log directory of the node's existing replica. For a new replica it is `preferred` if the node has that online,
 * and otherwise one with room. */
static struct uuid directory_of(struct moving *moving, const struct partition_next *before, int32_t id,
                                struct uuid preferred)
{
    const struct broker_image *broker = image_broker(moving->decision->image, id);
    struct uuid directory;

    for (int16_t i = 0; i < before->replica_count; i++) {
        if (before->replicas[i] == id) {
            return before->directories[i];
        }
    }
    if (placement_has_node(&moving->placement, id) && uuids_have(broker->log_dirs, broker->log_dir_count, preferred)) {
        return preferred;
    }
    const int64_t size = partition_size(moving);
    const struct capacity_directory *roomy =
        capacity_choose(capacity_node(moving->decision->capacity, id), size > 0 ? size : 0);

    if (roomy != NULL) {
        return roomy->id;
    }
    placement_assign(&moving->placement, 1, &id, &directory);
    return directory;
}

/* Reserves the partition's size in the directories of the replicas that `next` has and `before` lacks. False: one does
 * not fit, nothing stays reserved, and the row has the error. */
static bool reserve_space(const struct moving *moving, const struct partition_image *before,
                          const struct partition_next *next,
                          struct alter_partition_reassignments_response_responses_partitions *row)
{
    const struct decision *decision = moving->decision;
    const int64_t size = partition_size(moving) > 0 ? partition_size(moving) : 0;
    const bool checks = !moving->skips_space_check && decision->capacity != NULL;
    struct capacity_directory *reserved[METADATA_REPLICAS_MAX];
    size_t count = 0;

    for (int16_t i = 0; i < next->replica_count; i++) {
        const int32_t id = next->replicas[i];
        struct capacity_directory *directory =
            capacity_directory(capacity_node(decision->capacity, id), next->directories[i]);

        if (ids_have(before->replicas, before->replica_count, id)) {
            continue;
        }
        if (checks && (partition_size(moving) < 0 || directory == NULL || directory->volume->total == 0)) {
            row->error_message = STRING("The size of the partition or the free space of a new replica's node is not "
                                        "known, so the reassignment was started without checking that it fits.");
        }
        if (directory == NULL) {
            continue;
        }
        capacity_reserve(directory, size);
        reserved[count++] = directory;
        if (checks && size > 0 && capacity_exceeded(directory->volume)) {
            fail(row, ERROR_POLICY_VIOLATION,
                 arena_format(decision->arena,
                              "The partition does not fit: %.*s. Raise that setting, or use millrace move apply "
                              "--force.", STRING_ARGS(capacity_explain(decision->capacity, id, directory))));
            while (count > 0) {
                capacity_release(reserved[--count], size);
            }
            return false;
        }
    }
    return true;
}

/* This replaces a warning about the unknown free space of such a node. */
static void warn_of_fenced_node(const struct decision *decision, const struct partition_next *next,
                                struct alter_partition_reassignments_response_responses_partitions *row)
{
    for (int16_t i = 0; i < next->adding_count; i++) {
        if (image_broker(decision->image, next->adding[i])->fenced) {
            row->error_message = arena_format(decision->arena,
                                              "Node %d is fenced, so the reassignment waits until it runs again, and "
                                              "its free space may be unknown.", next->adding[i]);
            return;
        }
    }
}

/* Sets the replica list to the target replicas, followed by those to be removed. A target replica that an earlier
 * reassignment was adding still counts as being added. False: the list would exceed METADATA_REPLICAS_MAX. */
static bool set_target(struct moving *moving,
                       const struct alter_partition_reassignments_request_topics_partitions *wanted,
                       struct partition_next *next)
{
    const struct partition_next before = *next;

    next->replica_count = 0;
    next->adding_count = 0;
    next->removing_count = 0;
    for (int32_t i = 0; i < wanted->replicas_count; i++) {
        const int32_t id = wanted->replicas[i];

        if (!ids_have(before.replicas, before.replica_count, id) || ids_have(before.adding, before.adding_count, id)) {
            next->adding[next->adding_count++] = id;
        }
        next->directories[next->replica_count] =
            directory_of(moving, &before, id, i < wanted->directories_count ? wanted->directories[i] : UUID_ZERO);
        next->replicas[next->replica_count++] = id;
    }
    for (int16_t i = 0; i < before.replica_count; i++) {
        if (ids_have(wanted->replicas, wanted->replicas_count, before.replicas[i])) {
            continue;
        }
        if (next->replica_count == METADATA_REPLICAS_MAX) {
            return false;
        }
        next->removing[next->removing_count++] = before.replicas[i];
        next->directories[next->replica_count] = before.directories[i];
        next->replicas[next->replica_count++] = before.replicas[i];
    }
    return true;
}

/* Cancels the reassignment by dropping the replicas that it was adding. False: that leaves the ISR empty. */
static bool revert(struct partition_next *next)
{
    int16_t remaining = 0;

    for (int16_t i = 0; i < next->replica_count; i++) {
        if (!ids_have(next->adding, next->adding_count, next->replicas[i])) {
            next->directories[remaining] = next->directories[i];
            next->replicas[remaining++] = next->replicas[i];
        }
    }
    next->replica_count = remaining;
    for (int16_t i = 0; i < next->adding_count; i++) {
        next->isr_count = ids_without(next->isr, next->isr_count, next->adding[i]);
    }
    next->adding_count = 0;
    next->removing_count = 0;
    return next->isr_count > 0;
}

/* Sets the partition's mark to `reason`, or removes it if that is null. */
static void set_mark(const struct decision *decision, struct uuid topic_id, int32_t index, struct string reason)
{
    char text[MOVE_MARK_KEY_SIZE];

    if (!string_equal(move_mark(decision->image, topic_id, index), reason)) {
        const struct string key = move_mark_key((struct topic_partition){topic_id, index}, text);

        decision_set_config(decision, CONFIG_BROKER, MOVE_MARK_RESOURCE, arena_copy_string(decision->arena, key),
                            reason);
    }
}

/* Sets the partition's rack mark to `racks`, or removes it if that is 0. */
static void set_rack_mark(const struct decision *decision, struct uuid topic_id, int32_t index, int32_t racks)
{
    char text[MOVE_MARK_KEY_SIZE];

    if (rack_mark(decision->image, topic_id, index) != racks) {
        const struct string key = move_mark_key((struct topic_partition){topic_id, index}, text);

        decision_set_config(decision, CONFIG_BROKER, RACK_MARK_RESOURCE, arena_copy_string(decision->arena, key),
                            racks > 0 ? arena_format(decision->arena, "%d", racks) : STRING_NULL);
    }
}

/* The number of racks that the partition is in once its reassignment, if any, is complete. */
static int32_t count_target_racks(const struct image *image, const struct partition_next *next)
{
    struct string racks[METADATA_REPLICAS_MAX];
    int32_t count = 0;

    for (int16_t i = 0; i < next->replica_count; i++) {
        const struct broker_image *broker = image_broker(image, next->replicas[i]);

        if (!ids_have(next->removing, next->removing_count, next->replicas[i])) {
            racks[count++] = broker != NULL ? broker->rack : STRING_NULL;
        }
    }
    return racks_count(racks, count);
}

static void reassign_one(struct moving *moving, const struct topic_image *topic,
                         const struct partition_rules *topic_rules,
                         const struct alter_partition_reassignments_request_topics_partitions *wanted,
                         struct alter_partition_reassignments_response_responses_partitions *row)
{
    const struct decision *decision = moving->decision;
    const struct topic_partition key = {topic_image_id(topic), wanted->partition_index};
    struct partition_rules rules = *topic_rules;
    struct partition_image partition;
    struct partition_next next;

    if (!topic_image_partition(topic, wanted->partition_index, &partition)) {
        fail(row, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING("The partition does not exist."));
        return;
    }
    partition_next_init(&next, &partition);
    if (wanted->replicas_count < 0) {
        if (partition.adding_count == 0 && partition.removing_count == 0) {
            fail(row, ERROR_NO_REASSIGNMENT_IN_PROGRESS, STRING("No reassignment of the partition is in progress."));
            return;
        }
        const bool weakens = partition_loses_needed_copy(&partition, &rules, &next, next.adding, next.adding_count);

        if (!revert(&next) && rules.election != ELECTION_UNCLEAN) {
            fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 STRING("Only new replicas are in sync: canceling the reassignment would lose records."));
            return;
        }
        if (weakens || (next.isr_count < partition.isr_count && next.isr_count < next.replica_count &&
                        next.isr_count < partition_next_min_isr(&next, &rules))) {
            fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 STRING("Canceling the reassignment would leave fewer in-sync replicas than min.insync.replicas: wait "
                        "for the old replicas, or lower that setting."));
            return;
        }
        replica_order_restore(decision->image, key, &next);
    } else {
        if (!check_target(moving, topic_image_name(topic), &next, wanted, row)) {
            return;
        }
        if (!set_target(moving, wanted, &next)) {
            fail(row, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 arena_format(decision->arena,
                              "The partition would have more than %d replicas during the reassignment.",
                              METADATA_REPLICAS_MAX));
            return;
        }
        if (!reserve_space(moving, &partition, &next, row)) {
            return;
        }
        warn_of_fenced_node(decision, &next, row);
    }
    moving->changes_factor |=
        next.replica_count - next.removing_count != partition.replica_count - partition.removing_count;
    rules.active = election_active(decision->image, NULL, &next);
    partition_change(&partition, &rules, &next);
    partition_change_add(decision, key.topic_id, key.index, &partition, &next);
    set_mark(decision, key.topic_id, key.index, STRING_NULL);
    set_rack_mark(decision, key.topic_id, key.index, 0);
    replica_order_record(decision, key, &partition, &next);
}

static bool move_one(struct moving *moving, struct partition_move *move)
{
    const struct decision *decision = moving->decision;
    const struct topic_image *topic = image_topic_by_id(decision->image, move->topic_id);
    struct uuid directories[METADATA_REPLICAS_MAX];
    const struct alter_partition_reassignments_request_topics_partitions wanted = {.replicas_count = move->count,
                                                                                   .replicas = move->replicas,
                                                                                   .directories_count = move->count,
                                                                                   .directories = directories};
    struct partition_rules rules = election_rules(decision, topic);
    struct partition_image partition;
    struct partition_next next;

    if (topic == NULL || !topic_image_partition(topic, move->partition, &partition)) {
        return false;
    }
    for (int32_t i = 0; i < move->count; i++) {
        directories[i] = move->directory;
    }
    partition_next_init(&next, &partition);
    const int32_t marked = rack_mark(decision->image, move->topic_id, move->partition);
    const int32_t before = count_target_racks(decision->image, &next);
    const int32_t racks = marked > before ? marked : before;

    if (!set_target(moving, &wanted, &next)) {
        return false;
    }
    set_rack_mark(decision, move->topic_id, move->partition,
                  count_target_racks(decision->image, &next) < racks ? racks : 0);
    rules.election = next.adding_count == 0 && next.removing_count == 0 ? ELECTION_PREFERRED : ELECTION_ANY;
    rules.active = election_active(decision->image, NULL, &next);
    partition_change(&partition, &rules, &next);
    partition_change_add(decision, move->topic_id, move->partition, &partition, &next);
    set_mark(decision, move->topic_id, move->partition,
             next.adding_count > 0 || next.removing_count > 0 ? move->reason : STRING_NULL);
    return true;
}

void partition_table_move(const struct decision *decision, struct partition_move *moves, size_t count)
{
    struct moving moving = {.decision = decision};

    placement_init(&moving.placement, decision->image, decision->seed, decision->arena);
    for (size_t i = 0; i < count; i++) {
        moves[i].started = move_one(&moving, &moves[i]);
    }
}

static const enum repeat *find_repeats(const struct decision *decision,
                                       const struct alter_partition_reassignments_request *request)
{
    struct bytes *keys;
    int32_t count = 0;

    for (int32_t i = 0; i < request->topics_count; i++) {
        count += request->topics[i].partitions_count;
    }
    keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    count = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        for (int32_t j = 0; j < request->topics[i].partitions_count; j++) {
            keys[count++] = repeats_partition_key(bytes_of_string(request->topics[i].name),
                                                  request->topics[i].partitions[j].partition_index, decision->arena);
        }
    }
    return repeats_find(keys, count, decision->arena);
}

static void reassign_topic(struct moving *moving, const struct alter_partition_reassignments_request_topics *wanted,
                           const enum repeat *repeats,
                           struct alter_partition_reassignments_response_responses *response)
{
    const struct decision *decision = moving->decision;
    const struct topic_image *topic = image_topic_by_name(decision->image, wanted->name);
    const struct partition_rules rules = election_rules(decision, topic);

    alter_partition_reassignments_response_responses_init(response);
    response->name = wanted->name;
    response->partitions_count = wanted->partitions_count;
    response->partitions =
        arena_need(decision->arena, (size_t)wanted->partitions_count, sizeof(*response->partitions));
    for (int32_t i = 0; i < wanted->partitions_count; i++, moving->row++) {
        struct alter_partition_reassignments_response_responses_partitions *row = &response->partitions[i];

        alter_partition_reassignments_response_responses_partitions_init(row);
        row->partition_index = wanted->partitions[i].partition_index;
        row->error_message = STRING_NULL;
        if (repeats[i] != REPEAT_NONE) {
            fail(row, ERROR_INVALID_REQUEST, STRING("The request contains this partition more than once."));
        } else if (topic == NULL) {
            fail(row, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING("The topic does not exist."));
        } else {
            reassign_one(moving, topic, &rules, &wanted->partitions[i], row);
        }
    }
    if (moving->changes_factor) {
        replica_growth_end(decision, topic_image_id(topic));
        moving->changes_factor = false;
    }
}

void partition_table_reassign(const struct decision *decision,
                              const struct alter_partition_reassignments_request *request,
                              struct alter_partition_reassignments_response *response)
{
    struct moving moving = {.decision = decision,
                            .any_count = request->allow_replication_factor_change,
                            .skips_space_check = request->skip_space_check};
    const enum repeat *repeats;

    alter_partition_reassignments_response_init(response);
    response->error_message = STRING_NULL;
    response->allow_replication_factor_change = request->allow_replication_factor_change;
    repeats = find_repeats(decision, request);
    moving.policy = decision_policy(decision);
    placement_init(&moving.placement, decision->image, decision->seed, decision->arena);
    response->responses_count = request->topics_count;
    response->responses = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*response->responses));
    for (int32_t i = 0; i < request->topics_count; i++) {
        reassign_topic(&moving, &request->topics[i], repeats, &response->responses[i]);
        repeats += request->topics[i].partitions_count;
    }
    topic_policy_destroy(moving.policy);
}
