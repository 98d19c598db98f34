/* TxnOffsetCommit: OffsetCommit in a transaction. */
#include "common/batch/control_record.h"
#include "common/wire/error.h"
#include "storage-node/replica/shared_loss.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/group/offset_commit.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/group_request.h"
#include "wire/txn_offset_commit.h"

/* From this version on the node, not the client, adds the group's partition to the transaction (KIP-890). */
#define JOINING_VERSION 5
/* The coordinator validates the commit as for this OffsetCommit version, which admits members of all protocols. */
#define COMMIT_VERSION 10
/* The first version with TRANSACTION_ABORTABLE. */
#define ABORTABLE_VERSION 4
/* The first version with topic ids. */
#define TOPIC_ID_VERSION 6

/* The request converted to an ordinary OffsetCommit, in the request's arena. */
struct txn_offset_commit {
    struct rpc_request *request;
    struct verification visitor;
    struct group_request *group;
    struct offset_commit_request commit;
    struct offset_commit_response answer;
};

/* Before TOPIC_ID_VERSION, ILLEGAL_GENERATION is the only error that clients know for an outdated member. */
static int16_t commit_client_error(const struct txn_offset_commit *offsets, int16_t error)
{
    return (error == ERROR_STALE_MEMBER_EPOCH || error == ERROR_GROUP_ID_NOT_FOUND) &&
                   offsets->request->version < TOPIC_ID_VERSION
               ? ERROR_ILLEGAL_GENERATION
               : error;
}

static void commit_complete(const struct txn_offset_commit *offsets, int16_t error)
{
    struct txn_offset_commit_response *response = offsets->request->response;
    struct arena *arena = &offsets->request->arena;

    response->topics_count = offsets->answer.topics_count;
    response->topics = arena_need(arena, (size_t)response->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_commit_response_topics *from = &offsets->answer.topics[i];
        struct txn_offset_commit_response_topics *to = &response->topics[i];

        to->name = from->name;
        to->topic_id = from->topic_id;
        to->partitions_count = from->partitions_count;
        to->partitions = arena_need(arena, (size_t)from->partitions_count, sizeof(*to->partitions));
        for (int32_t k = 0; k < from->partitions_count; k++) {
            const int16_t own = from->partitions[k].error_code;

            to->partitions[k].partition_index = from->partitions[k].partition_index;
            to->partitions[k].error_code = commit_client_error(
                offsets, error != ERROR_NONE && own != ERROR_TOPIC_AUTHORIZATION_FAILED ? error : own);
        }
    }
    rpc_request_complete(offsets->request);
}

static void commit_answered(struct group_wait *wait)
{
    commit_complete(CONTAINER_OF(wait, struct group_request, wait)->context, ERROR_NONE);
}

/* Maps an error of the transaction verification to one that clients of this request version understand. */
static int16_t commit_verify_error(const struct txn_offset_commit *offsets, int16_t error)
{
    if (error == ERROR_TRANSACTION_ABORTABLE && offsets->request->version < ABORTABLE_VERSION) {
        return ERROR_INVALID_TXN_STATE;
    }
    return error == ERROR_NOT_ENOUGH_REPLICAS ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : error; /* clients retry this */
}

/* Finds the group's partition of __consumer_offsets, if this node still leads it. */
static bool commit_find_partition(const struct group_request *group, struct partition **partition)
{
    const struct coordinator_location *location = &group->route.location;

    return shard_partition(group->route.call.shard, location->topic_id, location->partition, partition) == ERROR_NONE;
}

/* A large request is written as several batches, and the transaction's marker can arrive between two of them. */
static int16_t commit_check_write(struct group_wait *wait)
{
    const struct group_request *group = CONTAINER_OF(wait, struct group_request, wait);
    const struct txn_offset_commit *offsets = group->context;
    struct partition *partition;

    if (!commit_find_partition(group, &partition)) {
        return ERROR_NOT_COORDINATOR;
    }
    return commit_verify_error(offsets, transaction_verifier_check(partition, &offsets->visitor));
}

/* The marker has invalidated the verification, so the client retries whether or not it was written. */
static void commit_superseded_aborted(void *context, int16_t error)
{
    (void)error;
    commit_complete(context, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
}

/* The transaction verification has finished. It may have taken a while, so the group's coordinator is looked up
 * again. */
static void commit_passed(struct verification *visitor, int16_t error)
{
    struct txn_offset_commit *offsets = CONTAINER_OF(visitor, struct txn_offset_commit, visitor);
    struct group_request *group = offsets->group;
    struct partition *partition = NULL;
    struct transaction_marker marker;

    error = commit_verify_error(offsets, error);
    if (error == ERROR_NONE && !commit_find_partition(group, &partition)) {
        error = ERROR_NOT_COORDINATOR;
    }
    if (error == ERROR_NONE) {
        error = group_coordinator_find(&group->route.call.shard->groups, group->route.location.topic_id,
                                       group->route.location.partition, &group->coordinator);
    }
    if (error != ERROR_NONE) {
        commit_complete(offsets, error);
        return;
    }
    if (shared_loss_find_superseded(partition, visitor->producer_id, visitor->producer_epoch, &marker)) {
        group_coordinator_end_transaction(group->coordinator, &marker, commit_superseded_aborted, offsets);
        return;
    }
    transaction_verifier_admit(partition, visitor);
    group_coordinator_commit(group->coordinator, &offsets->commit, visitor->producer_id, visitor->producer_epoch,
                             &group->wait);
}

static void commit_run(struct group_request *group, int16_t error)
{
    struct txn_offset_commit *offsets = group->context;
    const struct txn_offset_commit_request *body = group->request->body;
    struct shard *shard = group->route.call.shard;
    struct partition *partition = NULL;

    if (error == ERROR_NONE && !commit_find_partition(group, &partition)) {
        error = ERROR_NOT_COORDINATOR;
    }
    if (error != ERROR_NONE || body->topics_count == 0) {
        commit_complete(offsets, error);
        return;
    }
    group->wait.answered = commit_answered;
    group->wait.check_write = commit_check_write;
    group->wait.response = &offsets->answer;
    group->wait.version = COMMIT_VERSION;
    offsets->group = group;
    offsets->visitor = (struct verification){.transactional_id = body->transactional_id,
                                             .producer_id = body->producer_id,
                                             .producer_epoch = body->producer_epoch,
                                             .joins = group->request->version >= JOINING_VERSION,
                                             .passed = commit_passed};
    if (transaction_verifier_is_open(&shard->gate, partition, body->producer_id, body->producer_epoch)) {
        commit_passed(&offsets->visitor, ERROR_NONE);
    } else {
        transaction_verifier_enter(&shard->gate, partition, &offsets->visitor);
    }
}

static void commit_take_topic(const struct txn_offset_commit_request_topics *from, struct arena *arena,
                              struct offset_commit_request_topics *to)
{
    offset_commit_request_topics_init(to);
    to->name = from->name;
    to->topic_id = from->topic_id;
    to->partitions_count = from->partitions_count;
    to->partitions = arena_need(arena, (size_t)from->partitions_count, sizeof(*to->partitions));
    for (int32_t k = 0; k < from->partitions_count; k++) {
        to->partitions[k] = (struct offset_commit_request_topics_partitions){
            .partition_index = from->partitions[k].partition_index,
            .committed_offset = from->partitions[k].committed_offset,
            .committed_leader_epoch = from->partitions[k].committed_leader_epoch,
            .committed_metadata = from->partitions[k].committed_metadata};
    }
}

void handle_txn_offset_commit(struct rpc_request *request)
{
    const struct image *image = shard_of_request(request)->image;
    const struct txn_offset_commit_request *body = request->body;
    struct txn_offset_commit *offsets = arena_need(&request->arena, 1, sizeof(*offsets));
    struct offset_commit_request *commit = &offsets->commit;
    struct offset_commit_response *answer = &offsets->answer;

    describe_hold_image(image, request);
    offsets->request = request;
    offset_commit_request_init(commit);
    offset_commit_response_init(answer);
    commit->group_id = body->group_id;
    commit->generation_id_or_member_epoch = body->generation_id_or_member_epoch;
    commit->member_id = body->member_id;
    commit->group_instance_id = body->group_instance_id;
    commit->topics_count = body->topics_count;
    commit->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*commit->topics));
    answer->topics_count = body->topics_count;
    answer->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*answer->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        commit_take_topic(&body->topics[i], &request->arena, &commit->topics[i]);
        offset_commit_prepare(request, image, request->version >= TOPIC_ID_VERSION, &commit->topics[i],
                              &answer->topics[i]);
    }
    group_request_start(request, body->group_id, offsets, commit_run);
}
