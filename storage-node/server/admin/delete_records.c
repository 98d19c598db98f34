/* DeleteRecords (KIP-107): advances the log start offset of partitions. For each one the leader
 *
 *     waits for the high watermark to reach the offset, since it trails a write with acks=1 by a sync
 *     deletes the records, which needs neither free disk space nor a controller
 *     waits until the live followers have deleted them too, as Kafka does
 *
 * The replicas of a backed-up topic only hide the records, so its followers are not waited for (replica_remove_before).
 * Before the response the controllers commit the new offsets, so that no crash or election brings the records back.
 * A tiered partition takes the last two steps after that commit, in a second round (partition_may_delete_before). */
#include "common/metadata/topic_name.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/replica/set/replica_set.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/admin/log_start_sender.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/delete_records.h"

/* The interval at which the high watermark and the followers are polled. */
#define POLL_NS (2 * NS_PER_MS)
/* A request waits for high watermarks this long at most, and for half of its timeout at most. One may be stuck behind
 * the very disk that the request is to free. */
#define COMMIT_WAIT_NS (3 * NS_PER_SECOND)
/* The offset that stands for the high watermark. */
#define OFFSET_LATEST (-1)

/* One partition of the request, in its arena. */
struct deletion {
    struct log_start_change change;
    const struct delete_records_request_topics_partitions *wanted;
    struct delete_records_response_topics_partitions *answer;
    int64_t offset; /* the first record to keep */
    bool latest;    /* the request has OFFSET_LATEST */
    bool begun;     /* `offset` and the leader epoch in `change` are set */
    bool deferred;  /* it is left to the second round */
    bool removes;   /* the request has moved the log start offset */
};

static uint64_t timeout_ns_of(const struct rpc_request *request)
{
    const struct delete_records_request *body = request->body;

    return body->timeout_ms > 0 ? (uint64_t)body->timeout_ms * NS_PER_MS : 0;
}

/* Has the item visited again, unless `limit_ns` has passed since the request arrived. */
static bool deletion_wait(const struct shard *shard, const struct rpc_request *request, struct scatter_item *item,
                          uint64_t limit_ns)
{
    item->retry_ns = env_now_ns(shard->env) < request->received_ns + limit_ns ? POLL_NS : 0;
    return item->retry_ns > 0;
}

/* Returns the error for the response. OFFSET_LATEST includes the records that were appended before the request: Kafka's
 * high watermark does not wait for a sync, so its users expect them to be deleted. */
static int16_t deletion_begin(struct deletion *deletion, const struct partition *partition, int64_t offset)
{
    const int64_t end = partition_log_end_offset(partition->log);

    if (!shard_can_trim(partition, partition_log_config(partition->log))) {
        return ERROR_POLICY_VIOLATION;
    }
    deletion->begun = true;
    deletion->latest = offset == OFFSET_LATEST;
    deletion->offset = deletion->latest ? end : offset;
    deletion->change.start.leader_epoch = partition->role.leader_epoch;
    return deletion->offset < 0 || deletion->offset > end ? ERROR_OFFSET_OUT_OF_RANGE : ERROR_NONE;
}

/* Returns the error for the response; 0 with item->retry_ns set: the high watermark is still awaited. */
static int16_t deletion_await_commit(const struct shard *shard, const struct rpc_request *request,
                                     struct scatter_item *item, const struct partition *partition)
{
    struct deletion *deletion = item->answer;
    const uint64_t half_ns = timeout_ns_of(request) / 2;
    const bool stuck = partition_lacks_replicas(partition);

    if (deletion->offset <= partition->high_watermark ||
        (!stuck && deletion_wait(shard, request, item, half_ns < COMMIT_WAIT_NS ? half_ns : COMMIT_WAIT_NS))) {
        return ERROR_NONE;
    }
    if (deletion->latest) {
        deletion->offset = partition->high_watermark;
        return ERROR_NONE;
    }
    return stuck ? ERROR_OFFSET_OUT_OF_RANGE : ERROR_REQUEST_TIMED_OUT;
}

/* Does nothing while a committed offset has yet to arrive with the metadata. */
static int16_t deletion_apply(const struct rpc_request *request, struct deletion *deletion, struct partition *partition)
{
    const struct delete_records_request *body = request->body;
    const enum removal_cause manual = deletion->latest ? REMOVAL_EMPTY : REMOVAL_TRIM;

    if (deletion->offset <= partition_start_offset(partition) ||
        !partition_may_delete_before(partition, deletion->offset)) {
        return ERROR_NONE;
    }
    deletion->removes = true;
    return shard_error_of(replica_remove_before(partition, deletion->offset,
                                                body->removal_ms > 0 ? manual : REMOVAL_DELETE_RECORDS,
                                                body->removal_ms));
}

/* Adds the new log start offset to the changes that the controllers have to commit, unless they have it. */
static void deletion_propose(const struct shard *shard, struct scatter *scatter, struct deletion *deletion,
                             const struct partition *partition)
{
    const struct partition_hidden *hidden = partition_hidden(partition);
    struct log_start_change *change = &deletion->change;
    char name[REMOVAL_NAME_MAX];
    struct log_start committed;

    change->partition = (struct topic_partition){partition->topic->id, partition->index};
    change->start.offset = deletion->deferred ? deletion->offset : partition_start_offset(partition);
    if (partition_start_is_uncommitted(partition)) {
        change->removed_from = hidden->start;
        change->cause = hidden->cause;
        change->time_ms = hidden->time_ms;
    }
    if (deletion->removes && removal_is_manual(change->cause)) {
        deletion->answer->removal =
            arena_copy_string(&scatter->request->arena, string_of(removal_name(change->cause, change->time_ms, name)));
    }
    committed = image_log_start(shard->image, change->partition);
    if (deletion->deferred ||
        change->start.offset > (committed.leader_epoch == change->start.leader_epoch ? committed.offset : 0)) {
        change->next = scatter->context;
        scatter->context = change;
    }
}

/* Returns the error for the response; 0 with item->retry_ns set: to be called again. */
static int16_t deletion_continue(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const struct delete_records_request_topics_partitions *wanted = item->wanted;
    struct deletion *deletion = item->answer;
    struct partition *partition;
    int16_t error = shard_complete_partition(shard, item->topic_id, wanted->partition_index, &partition);

    if (error == ERROR_NONE && !deletion->begun) {
        error = deletion_begin(deletion, partition, wanted->offset);
    } else if (error == ERROR_NONE && partition->role.leader_epoch != deletion->change.start.leader_epoch) {
        error = ERROR_NOT_LEADER_OR_FOLLOWER; /* the log may have been truncated and refilled meanwhile */
    }
    if (error == ERROR_NONE) {
        error = deletion_await_commit(shard, scatter->request, item, partition);
    }
    if (error != ERROR_NONE || item->retry_ns > 0) {
        return error;
    }
    if (partition_is_tiered(partition) && deletion->offset > partition_start_offset(partition)) {
        deletion->answer->backup_gap = STRING("a tiered topic has no earlier backups");
    }
    if (!deletion->deferred && deletion->offset > partition_start_offset(partition) &&
        !partition_may_delete_before(partition, deletion->offset)) {
        deletion->deferred = true;
        deletion_propose(shard, scatter, deletion, partition);
        return ERROR_NONE;
    }
    error = deletion_apply(scatter->request, deletion, partition);
    if (error != ERROR_NONE) {
        return error;
    }
    const int64_t low_watermark = partition_hides_records(partition) ? partition_start_offset(partition)
                                                                     : partition_low_watermark(partition, shard->image);

    if (low_watermark < deletion->offset) {
        return deletion_wait(shard, scatter->request, item, timeout_ns_of(scatter->request)) ? ERROR_NONE
                                                                                             : ERROR_REQUEST_TIMED_OUT;
    }
    deletion->answer->low_watermark = low_watermark;
    if (!deletion->deferred) {
        deletion_propose(shard, scatter, deletion, partition);
    }
    return ERROR_NONE;
}

static void delete_records_visit(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const struct deletion *deletion = item->answer;

    scatter->request->untried = false;
    deletion->answer->error_code = deletion_continue(shard, scatter, item);
}

/* The second round, which completes the request. */
static void delete_records_committed(struct rpc_request *request, struct log_start_change *changes)
{
    struct scatter *scatter = scatter_create_serial(request, delete_records_visit);

    for (struct log_start_change *change = changes; change != NULL; change = change->next) {
        struct deletion *deletion = CONTAINER_OF(change, struct deletion, change);

        if (change->error != ERROR_NONE) {
            deletion->answer->error_code = change->error;
            deletion->answer->low_watermark = -1;
        } else if (deletion->deferred) {
            scatter_add_replica(scatter, change->partition.topic_id, change->partition.index, deletion->wanted,
                                deletion);
        }
    }
    shard_scatter(request, scatter);
}

static void delete_records_commit(struct scatter *scatter)
{
    struct rpc_request *request = scatter->request;

    log_starts_send(request, scatter->context, request->received_ns + timeout_ns_of(request), delete_records_committed);
}

static void delete_records_plan(struct rpc_request *request, const struct image *image)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request->response;
    struct scatter *scatter = scatter_create_serial(request, delete_records_visit);

    scatter->finish = delete_records_commit;
    request->untried = true;
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct delete_records_request_topics *topic = &body->topics[i];
        const bool internal =
            topic_name_internal(topic->name) && rpc_is_allowed(request, ACL_DELETE, ACL_TOPIC, topic->name);
        struct delete_records_response_topics *answer = &response->topics[i];

        delete_records_response_topics_init(answer);
        answer->name = topic->name;
        answer->partitions_count = topic->partitions_count;
        answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct delete_records_request_topics_partitions *wanted = &topic->partitions[j];
            struct deletion *deletion = arena_need(&request->arena, 1, sizeof(*deletion));

            *deletion = (struct deletion){.wanted = wanted, .answer = &answer->partitions[j]};
            delete_records_response_topics_partitions_init(deletion->answer);
            deletion->answer->partition_index = wanted->partition_index;
            deletion->answer->low_watermark = -1;
            deletion->answer->error_code = internal ? ERROR_INVALID_TOPIC_EXCEPTION
                                                    : scatter_add_leader(scatter, ACL_DELETE, image, topic->name,
                                                                         wanted->partition_index, wanted, deletion);
        }
    }
    shard_scatter(request, scatter);
}

void handle_delete_records(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, delete_records_plan);
}
