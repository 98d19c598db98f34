/* Decides ElectLeaders requests and the periodic election of preferred leaders; see partition_table.h. */
#include "controller/state/partitions/partition_table.h"

#include "common/base/ids.h"
#include "common/metadata/directory_states.h"
#include "common/metadata/log_starts.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/repeats.h"

#include "wire/elect_leaders.h"

/* The values of ElectionType in the request. */
enum election_type { ELECTION_TYPE_PREFERRED = 0, ELECTION_TYPE_UNCLEAN = 1 };

struct electing {
    const struct decision *decision;
    enum partition_election election;
};

/* For a partition without an available replica: if the nodes of all replicas run without their log directories, makes
 * one of them the candidate. That node must have reported a log end offset, which proves that it has opened a log on
 * another disk; one whose directory has failed while it ran has not. Returns whether there is such a node. */
static bool accept_new_disk(const struct decision *decision, struct topic_partition key,
                            const struct partition_image *partition, struct partition_rules *rules,
                            struct partition_next *next)
{
    uint32_t running = 0;
    bool wait;

    for (int16_t i = 0; i < next->replica_count; i++) {
        const struct broker_image *broker = image_broker(decision->image, next->replicas[i]);

        if (broker != NULL &&
            (broker->fenced || broker->in_controlled_shutdown || uuid_equal(next->directories[i], DIRECTORY_LOST))) {
            return false; /* that replica may return with records */
        }
        running |= (uint32_t)(broker != NULL && broker->log_dir_count > 0) << i;
    }
    const int32_t id =
        log_ends_longest(decision->log_ends, key.topic_id, key.index, partition, running, decision->now_ns, &wait);

    for (int16_t i = 0; i < next->replica_count; i++) {
        if (next->replicas[i] == id) {
            /* If the log is in another directory, the node's pending assignment corrects this. */
            next->directories[i] = image_broker(decision->image, id)->log_dirs[0];
            rules->active = UINT32_C(1) << i;
            rules->lost = id;
            trace_warn("replaced_disk_accepted",
                       T_STRING("topic", topic_image_name(image_topic_by_id(decision->image, key.topic_id))),
                       T_INT("partition", key.index), T_INT("broker", id));
        }
    }
    return id >= 0;
}

static enum kafka_error elect_one(const struct electing *electing, const struct topic_image *topic,
                                  const struct partition_rules *topic_rules, int32_t index)
{
    const struct decision *decision = electing->decision;
    const bool preferred = electing->election == ELECTION_PREFERRED;
    const struct topic_partition key = {topic_image_id(topic), index};
    struct partition_rules rules = *topic_rules;
    struct partition_image partition;
    struct partition_next next;

    if (!topic_image_partition(topic, index, &partition)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (preferred ? partition.leader == partition.replicas[0] : partition.leader >= 0) {
        return ERROR_ELECTION_NOT_NEEDED;
    }
    if (!preferred && topic_is_managed_by_registry(decision->image, topic_image_name(topic))) {
        return ERROR_POLICY_VIOLATION;
    }
    /* A download may be incomplete, and only restore_elect raises the leader epoch above those in the logs. */
    if (!preferred && image_partition_awaits_restore(decision->image, &partition)) {
        return ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    partition_next_init(&next, &partition);
    if (preferred && partition.leader >= 0 &&
        (image_directory_state(decision->image, next.replicas[0], next.directories[0]) != DIRECTORY_HEALTHY ||
         ids_have(decision->pending_addresses, decision->pending_address_count, next.replicas[0]))) {
        return ERROR_PREFERRED_LEADER_NOT_AVAILABLE;
    }
    rules.active = election_active(decision->image, NULL, &next);
    rules.election = electing->election;
    if (!preferred && rules.active == 0 && decision->log_ends != NULL &&
        accept_new_disk(decision, key, &partition, &rules, &next) && next.replica_count == 1) {
        /* The schema registry must learn of the loss, which partition_change_add records only for followers. */
        record_list_add_unclean_epoch(decision->records, decision->arena, key, partition.leader_epoch + 1);
    }
    (void)election_knows_longest(decision, topic_image_id(topic), index, &partition, &next, &rules);
    partition_change(&partition, &rules, &next);
    if (partition_change_add(decision, topic_image_id(topic), index, &partition, &next)) {
        return ERROR_NONE;
    }
    return preferred ? ERROR_PREFERRED_LEADER_NOT_AVAILABLE : ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
}

static struct string text_of(enum kafka_error error)
{
    switch (error) {
    case ERROR_NONE:
        return STRING_NULL;
    case ERROR_ELECTION_NOT_NEEDED:
        return STRING("The partition does not need a leader election.");
    case ERROR_PREFERRED_LEADER_NOT_AVAILABLE:
        return STRING("The preferred leader is not in sync, or its node or disk is unavailable.");
    case ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE:
        return STRING("No replica of the partition is on an available node, or it is still being restored. If its "
                      "disks are lost, first start the nodes of all replicas without them.");
    case ERROR_POLICY_VIOLATION:
        return STRING(REGISTRY_MANAGED_TEXT);
    case ERROR_INVALID_REQUEST:
        return STRING("The request contains this partition more than once.");
    default:
        return STRING("The partition does not exist.");
    }
}

static void set_result(struct elect_leaders_response_replica_election_results_partition_result *row, int32_t index,
                       enum kafka_error error)
{
    elect_leaders_response_replica_election_results_partition_result_init(row);
    row->partition_id = index;
    row->error_code = (int16_t)error;
    row->error_message = text_of(error);
}

/* Elects for all partitions. The response omits those that need no election. */
static void elect_all(const struct electing *electing, struct elect_leaders_response *response)
{
    const struct image *image = electing->decision->image;
    struct arena *arena = electing->decision->arena;

    response->replica_election_results =
        arena_need(arena, image_topic_count(image), sizeof(*response->replica_election_results));
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct partition_rules rules = election_rules(electing->decision, topic);
        const int32_t count = topic_image_partition_count(topic);
        struct elect_leaders_response_replica_election_results *row =
            &response->replica_election_results[response->replica_election_results_count];

        elect_leaders_response_replica_election_results_init(row);
        row->topic = topic_image_name(topic);
        for (int32_t j = 0; j < count; j++) {
            const enum kafka_error error = elect_one(electing, topic, &rules, j);

            if (error == ERROR_ELECTION_NOT_NEEDED) {
                continue;
            }
            if (row->partition_result == NULL) {
                row->partition_result = arena_need(arena, (size_t)(count - j), sizeof(*row->partition_result));
            }
            set_result(&row->partition_result[row->partition_result_count++], j, error);
        }
        response->replica_election_results_count += row->partition_result_count > 0;
    }
}

/* Finds partitions that the request lists more than once, in whatever order it lists them. */
static const enum repeat *find_repeats(const struct decision *decision, const struct elect_leaders_request *request)
{
    struct bytes *keys;
    int32_t count = 0;

    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        count += request->topic_partitions[i].partitions_count;
    }
    keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    count = 0;
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        for (int32_t j = 0; j < request->topic_partitions[i].partitions_count; j++) {
            keys[count++] = repeats_partition_key(bytes_of_string(request->topic_partitions[i].topic),
                                                  request->topic_partitions[i].partitions[j], decision->arena);
        }
    }
    return repeats_find(keys, count, decision->arena);
}

static void elect_named(const struct electing *electing, const struct elect_leaders_request *request,
                        struct elect_leaders_response *response)
{
    const struct decision *decision = electing->decision;
    const enum repeat *repeats = find_repeats(decision, request);

    response->replica_election_results_count = request->topic_partitions_count;
    response->replica_election_results = arena_need(decision->arena, (size_t)request->topic_partitions_count,
                                                    sizeof(*response->replica_election_results));
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct elect_leaders_request_topic_partitions *wanted = &request->topic_partitions[i];
        const struct topic_image *topic = image_topic_by_name(decision->image, wanted->topic);
        const struct partition_rules rules = election_rules(decision, topic);
        struct elect_leaders_response_replica_election_results *row = &response->replica_election_results[i];

        elect_leaders_response_replica_election_results_init(row);
        row->topic = wanted->topic;
        row->partition_result_count = wanted->partitions_count;
        row->partition_result =
            arena_need(decision->arena, (size_t)wanted->partitions_count, sizeof(*row->partition_result));
        for (int32_t j = 0; j < wanted->partitions_count; j++) {
            enum kafka_error error = ERROR_INVALID_REQUEST;

            if (*repeats++ == REPEAT_NONE) {
                error = topic != NULL ? elect_one(electing, topic, &rules, wanted->partitions[j])
                                      : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
            }
            set_result(&row->partition_result[j], wanted->partitions[j], error);
        }
    }
}

void partition_table_elect(const struct decision *decision, const struct elect_leaders_request *request,
                           struct elect_leaders_response *response)
{
    const struct electing electing = {
        .decision = decision,
        .election = request->election_type == ELECTION_TYPE_PREFERRED ? ELECTION_PREFERRED : ELECTION_UNCLEAN};

    elect_leaders_response_init(response);
    if (request->election_type != ELECTION_TYPE_PREFERRED && request->election_type != ELECTION_TYPE_UNCLEAN) {
        response->error_code = ERROR_INVALID_REQUEST;
    } else if (request->topic_partitions_count < 0) {
        elect_all(&electing, response);
    } else {
        elect_named(&electing, request, response);
    }
}

struct balancing {
    struct electing electing;
    const struct topic_image *topic; /* of `rules` */
    struct partition_rules rules;
};

static void balance_partition(void *context, const struct topic_image *topic, int32_t index,
                              const struct partition_image *partition)
{
    struct balancing *balancing = context;

    if (partition->leader < 0 || partition->leader == partition->replicas[0]) {
        return;
    }
    if (balancing->topic != topic) {
        balancing->topic = topic;
        balancing->rules = election_rules(balancing->electing.decision, topic);
    }
    elect_one(&balancing->electing, topic, &balancing->rules, index);
}

void partition_table_balance(const struct decision *decision, struct partition_walk *walk)
{
    struct balancing balancing = {.electing = {.decision = decision, .election = ELECTION_PREFERRED}};

    for (size_t i = 0; i < image_holder_count(decision->image); i++) {
        if (image_holder_at(decision->image, i)->away > 0) {
            partition_walk_continue(walk, decision, balance_partition, &balancing);
            return;
        }
    }
    *walk = (struct partition_walk){.index = 0};
}
