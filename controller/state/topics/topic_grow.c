/* CreatePartitions (KIP-195), as a decision. */
#include "controller/state/topics/topic_table.h"

#include "common/metadata/restore.h"
#include "common/metadata/topic_name.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/repeats.h"
#include "controller/state/tier/tier_table.h"
#include "controller/state/topics/assignment.h"

#include "wire/create_partitions.h"

/* librdkafka rejects a whole Metadata response if one topic has more, and a topic cannot shrink. */
#define TOPIC_PARTITIONS_MAX 100000

_Static_assert(ASSIGNMENT_PARTITIONS_MAX <= TOPIC_PARTITIONS_MAX, "only growth can pass a topic's limit");

struct growth {
    const struct decision *decision;
    const struct create_partitions_request *request;
    struct topic_policy *policy;
    struct placement placement;
    int32_t partitions_left;
};

static void fail(struct create_partitions_response_results *result, enum kafka_error error, struct string text)
{
    result->error_code = (int16_t)error;
    result->error_message = text;
}

/* The manual assignments of the new partitions; false if their number is wrong. */
static bool manual_assignment(const struct growth *growth, const struct create_partitions_request_topics *wanted,
                              struct assignment *assignment, struct create_partitions_response_results *result)
{
    struct assignment_replicas *replicas;

    if (wanted->assignments_count != assignment->count) {
        fail(result, ERROR_INVALID_REPLICA_ASSIGNMENT,
             arena_format(growth->decision->arena, "The request adds %d partitions but contains %d assignments.",
                          assignment->count, wanted->assignments_count));
        return false;
    }
    replicas = arena_need(growth->decision->arena, (size_t)assignment->count, sizeof(*replicas));
    for (int32_t i = 0; i < assignment->count; i++) {
        replicas[i] = (struct assignment_replicas){.count = wanted->assignments[i].broker_ids_count,
                                                   .ids = wanted->assignments[i].broker_ids};
    }
    assignment->manual = replicas;
    return true;
}

/* Until the elections after a restore begin, a node may still report partitions that the topic had gained. */
static bool awaits_restore(const struct image *image, const struct topic_image *topic)
{
    struct partition_image partition;
    bool awaits = image_restore_is_pending(image);

    for (int32_t i = 0; awaits && topic_image_partition(topic, i, &partition); i++) {
        awaits = image_partition_awaits_restore(image, &partition);
    }
    return awaits;
}

static bool may_grow(const struct growth *growth, const struct topic_image *topic, int32_t count,
                     struct create_partitions_response_results *result)
{
    const struct decision *decision = growth->decision;
    const struct string name = topic_image_name(topic);
    const struct policy_topic before = {.name = name, .partitions = topic_image_partition_count(topic)};
    const struct policy_topic after = {.name = name, .partitions = count};
    const struct string violation = topic_policy_violation(growth->policy, &before, &after, decision->arena);
    const struct string mirrored = mirror_table_refusal(decision, name, "its partitions follow the source");
    const struct string tiered = tier_table_growth_refusal(decision, name, count);

    if (topic_name_internal(name)) {
        fail(result, ERROR_INVALID_TOPIC_EXCEPTION,
             STRING("Partitions cannot be added to an internal topic: groups and transactions are mapped to its "
                    "partitions by their count, and would lose their state."));
    } else if (topic_is_managed_by_registry(decision->image, name)) {
        fail(result, ERROR_POLICY_VIOLATION, STRING(REGISTRY_MANAGED_TEXT));
    } else if (mirrored.data != NULL) {
        fail(result, ERROR_POLICY_VIOLATION, mirrored);
    } else if (violation.data != NULL) {
        fail(result, ERROR_POLICY_VIOLATION, violation);
    } else if (tiered.data != NULL) {
        fail(result, ERROR_INVALID_PARTITIONS, tiered);
    } else if (count > TOPIC_PARTITIONS_MAX) {
        fail(result, ERROR_INVALID_PARTITIONS,
             arena_format(decision->arena,
                          "A topic can have at most %d partitions, not %d: clients based on librdkafka could no "
                          "longer list the topics.", TOPIC_PARTITIONS_MAX, count));
    } else if (awaits_restore(decision->image, topic)) {
        fail(result, ERROR_INVALID_PARTITIONS,
             STRING("The metadata was restored, and the nodes may have more partitions of the topic than it lists. "
                    "Retry when the topic has leaders."));
    }
    return result->error_code == ERROR_NONE;
}

static void grow_one(struct growth *growth, const struct create_partitions_request_topics *wanted,
                     struct create_partitions_response_results *result)
{
    const struct decision *decision = growth->decision;
    const struct topic_image *topic = image_topic_by_name(decision->image, wanted->name);
    const int32_t before = topic != NULL ? topic_image_partition_count(topic) : 0;
    struct assignment assignment = {.first = before, .leader_epoch = mirror_table_first_epoch(decision, wanted->name)};
    struct partition_image partition;
    const struct string denial = decision_denial(decision, ACL_ALTER, ACL_TOPIC, wanted->name);
    enum kafka_error error;

    if (denial.data != NULL) {
        fail(result, ERROR_TOPIC_AUTHORIZATION_FAILED, denial);
        return;
    }
    if (topic == NULL) {
        fail(result, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING("The topic does not exist."));
        return;
    }
    if (!may_grow(growth, topic, wanted->count, result)) {
        return;
    }
    if (wanted->count <= before) {
        fail(result, ERROR_INVALID_PARTITIONS,
             arena_format(decision->arena,
                          "The topic already has %d partitions; the requested count, %d, must be higher.",
                          before, wanted->count));
        return;
    }
    assignment.count = wanted->count - before;
    assignment.replication =
        (int16_t)(topic_image_partition(topic, 0, &partition) ? partition.replica_count - partition.removing_count : 1);
    if (assignment.count > growth->partitions_left || !decision_has_room(decision, assignment_room(&assignment))) {
        fail(result, ERROR_INVALID_PARTITIONS, assignment_partitions_text(decision));
        return;
    }
    if (wanted->assignments_count >= 0 && !manual_assignment(growth, wanted, &assignment, result)) {
        return;
    }
    error = assignment_check(decision, &growth->placement, &assignment, &result->error_message);
    if (error != ERROR_NONE) {
        result->error_code = (int16_t)error;
        return;
    }
    if (!growth->request->validate_only && !mutation_budget_take(decision->mutations, assignment.count)) {
        fail(result, ERROR_THROTTLING_QUOTA_EXCEEDED, STRING(MUTATION_REFUSAL_TEXT));
        return;
    }
    growth->partitions_left -= assignment.count;
    if (!growth->request->validate_only) {
        placement_begin_topic(&growth->placement, topic);
        assignment_add(decision, &growth->placement, &assignment, topic_image_id(topic));
    }
}

void topic_table_grow(const struct decision *decision, const struct create_partitions_request *request,
                      struct create_partitions_response *response)
{
    struct growth growth = {.decision = decision,
                            .request = request,
                            .policy = decision_policy(decision),
                            .partitions_left = assignment_partitions_left(decision->image)};
    struct bytes *names = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*names));
    const enum repeat *repeats;

    for (int32_t i = 0; i < request->topics_count; i++) {
        names[i] = bytes_of_string(request->topics[i].name);
    }
    repeats = repeats_find(names, request->topics_count, decision->arena);
    create_partitions_response_init(response);
    response->results = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*response->results));
    placement_init(&growth.placement, decision->image, decision->seed, decision->arena);
    placement_note_space(&growth.placement, decision->capacity);
    placement_note_returning(&growth.placement, decision->pending_addresses, decision->pending_address_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct create_partitions_request_topics *wanted = &request->topics[i];
        struct create_partitions_response_results *result = &response->results[response->results_count];

        if (repeats[i] == REPEAT_LATER) {
            continue;
        }
        create_partitions_response_results_init(result);
        result->name = wanted->name;
        response->results_count++;
        if (repeats[i] == REPEAT_FIRST) {
            fail(result, ERROR_INVALID_REQUEST, STRING("The request contains this topic more than once."));
        } else {
            grow_one(&growth, wanted, result);
        }
    }
    topic_policy_destroy(growth.policy);
}
