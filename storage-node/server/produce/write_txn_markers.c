/* WriteTxnMarkers (KIP-98): appends the commit or abort markers that a transaction coordinator sends. Responds when the
 * markers are committed or have timed out. The coordinator retries after a timeout, and a repeated marker has no
 * effect. A copy that the network has delayed must not end the producer's next transaction: see marker_check. */
#include "common/batch/control_record.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/log/markers.h"
#include "storage-node/replica/shared_loss.h"
#include "storage-node/server/produce/produce_handlers.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/write_txn_markers.h"

/* How long a response waits for replication. Later responses on the coordinator's connection wait behind it. */
#define MARKERS_TIMEOUT_NS NS_PER_SECOND
#define MARKER_COST 2

/* One marker for one partition. Lives in the request's arena. */
struct marker_write {
    struct scatter_link link;
    struct partition_wait wait;
    struct scatter_part *part;
    struct partition *partition; /* while `waiting` */
    struct uuid topic_id;
    struct transaction_marker marker;
    struct marker_origin origin;
    int32_t leader_epoch; /* the leader epoch that the marker is addressed to; -1: any */
    int32_t index;
    int16_t *error;
    bool waiting;
    uint8_t batch[TRANSACTION_MARKER_SIZE];
};

static void marker_finish(void *context, int16_t error)
{
    struct marker_write *write = context;
    struct partition *partition;

    /* Record the commit before responding. Once the coordinator has the response, the producer's next transaction can
     * begin, and a delayed copy of this marker must by then be recognized as a duplicate. */
    if (error == ERROR_NONE &&
        shard_partition(write->part->call.shard, write->topic_id, write->index, &partition) == ERROR_NONE) {
        partition_log_marker_committed(partition->log, &write->marker, write->origin);
    }
    *write->error = error;
    scatter_part_release(write->part);
}

static void marker_written(struct partition_wait *wait, enum status status)
{
    struct marker_write *write = CONTAINER_OF(wait, struct marker_write, wait);

    write->waiting = false;
    marker_finish(write, shard_error_of(status));
}

/* A marker for __consumer_offsets is written by the group coordinator, which must apply or discard the transaction's
 * pending offsets. */
static int16_t marker_pass_to_groups(struct marker_write *write)
{
    struct group_coordinator *groups;
    const int16_t error =
        group_coordinator_find(&write->part->call.shard->groups, write->topic_id, write->index, &groups);

    if (error == ERROR_NONE) {
        write->part->pending++;
        group_coordinator_end_transaction(groups, &write->marker, marker_finish, write);
    }
    return error;
}

/* Whether the marker is to be appended; if not, *error is its result.
 *
 * A version 2 marker is recognized as late by its epoch. A version 1 marker is recognized by its decision offset, which
 * only the leader that committed an earlier copy remembers. Therefore it is valid in one leader epoch only: if that is
 * the current one, any copy that was sent later and succeeded was committed here. */
static bool marker_check(const struct marker_write *write, struct partition *partition, int16_t *error)
{
    enum marker_verdict verdict;
    const char *why;

    *error = shard_check_epoch(partition, write->leader_epoch);
    if (*error == ERROR_NONE && partition->role.mirror.active && write->leader_epoch >= 0 &&
        !write->origin.from_client) {
        /* The transaction began before the topic became a mirror, and the source now decides about its records. An
         * error would make the coordinator retry for ever. */
        trace_warn("marker_for_mirror", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("producer", write->marker.producer_id));
        return false;
    }
    if (*error == ERROR_NONE) {
        *error = shard_check_writable(write->part->call.shard, partition, &why);
    }
    if (*error != ERROR_NONE) {
        return false;
    }
    verdict = partition_log_check_marker(partition->log, &write->marker, write->origin);
    if (verdict == MARKER_STALE_EPOCH || verdict == MARKER_STALE_COORDINATOR) {
        /* Logged here too: nobody reads the response to a copy whose connection was abandoned. */
        *error = verdict == MARKER_STALE_EPOCH ? ERROR_INVALID_PRODUCER_EPOCH : ERROR_TRANSACTION_COORDINATOR_FENCED;
        trace_warn("marker_stale", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("producer", write->marker.producer_id), T_INT("epoch", write->marker.producer_epoch),
                   T_TEXT("error", kafka_error_name(*error)));
    }
    return verdict == MARKER_ACCEPTED;
}

/* Whether the open transaction is older than the one that the marker commits. A version 2 marker carries the next
 * epoch, and so may one whose version is not given. */
static bool marker_commits_another(const struct marker_write *write, const struct partition *partition)
{
    const int32_t epoch = write->marker.producer_epoch - (write->origin.transaction_version == 1 ? 0 : 1);
    struct transaction_marker unused;

    return shared_loss_find_superseded(partition, write->marker.producer_id, epoch, &unused);
}

static int16_t marker_append(struct marker_write *write)
{
    const struct space batch = {write->batch, sizeof(write->batch)};
    struct append_result result;
    struct partition *partition;
    int16_t error = shard_complete_partition(write->part->call.shard, write->topic_id, write->index, &partition);

    if (error != ERROR_NONE || !marker_check(write, partition, &error)) {
        return error;
    }
    if (partition_lacks_replicas(partition)) {
        return ERROR_NOT_ENOUGH_REPLICAS;
    }
    write->marker.commit = write->marker.commit && !marker_commits_another(write, partition);
    write->marker.timestamp = env_wall_ms(write->part->call.shard->env);
    if (string_is(string_of(partition->topic->name), GROUP_TOPIC)) {
        return marker_pass_to_groups(write);
    }
    transaction_marker_write(&write->marker, write->batch);
    write->wait = (struct partition_wait){.event = WAIT_COMMITTED, .done = marker_written};
    list_init(&write->wait.link);
    switch (partition_append(partition, batch, &write->wait, &result)) {
    case APPEND_OK:
        write->partition = partition;
        write->waiting = true;
        write->part->pending++;
        return ERROR_NONE;
    case APPEND_STALE_EPOCH:
        return ERROR_INVALID_PRODUCER_EPOCH;
    default:
        return ERROR_KAFKA_STORAGE_ERROR;
    }
}

static void part_run(struct scatter_part *part)
{
    while (part->next != NULL) {
        struct marker_write *write = part->next;

        *write->error = marker_append(write);
        part->next = write->link.next;
        if (part->next != NULL && env_step_spend(part->call.shard->env, &part->step, MARKER_COST)) {
            return;
        }
    }
    if (part->pending > 1) {
        env_timer_start(part->call.shard->env, &part->timer, MARKERS_TIMEOUT_NS);
    }
    scatter_part_release(part);
}

static void part_timeout(void *context)
{
    struct scatter_part *part = context;

    part->pending++;
    for (struct marker_write *write = part->first; write != NULL; write = write->link.next) {
        if (write->waiting && partition_is_dirty(write->partition)) {
            partition_flush(write->partition); /* the log borrows the batch until it is written */
        }
        if (write->waiting) {
            list_remove(&write->wait.link);
            marker_written(&write->wait, STATUS_TIMEOUT);
        }
    }
    scatter_part_release(part);
}

static const struct scatter_parallel markers_scatter = {
    .part_size = sizeof(struct scatter_part), .run = part_run, .timeout = part_timeout};

/* Assigns one marker to the loop that owns its partition, or sets `*error`. */
static void markers_add(struct scatter *scatter, const struct write_txn_markers_request_markers *marker,
                        struct string topic, int32_t index, int16_t *error)
{
    struct shard *home = scatter->home;
    struct marker_write *write;
    const struct topic_image *found;
    struct partition_image row;

    *error = marker->producer_id >= 0 && marker->producer_epoch >= 0
                 ? shard_resolve(home, home->image, topic, UUID_ZERO, index, &found, &row)
                 : (int16_t)ERROR_INVALID_REQUEST;
    if (*error != ERROR_NONE) {
        return;
    }
    write = arena_need(&scatter->request->arena, 1, sizeof(*write));
    write->topic_id = topic_image_id(found);
    write->index = index;
    write->marker = (struct transaction_marker){.commit = marker->transaction_result,
                                                .producer_id = marker->producer_id,
                                                .producer_epoch = marker->producer_epoch,
                                                .coordinator_epoch = marker->coordinator_epoch};
    /* A client may abort, but a decision offset from it would turn the coordinator's next markers into duplicates. */
    write->origin = (struct marker_origin){
        .transaction_version = marker->transaction_version,
        .decision_offset = rpc_request_is_from_member(scatter->request) ? marker->decision_offset : -1,
        .from_client = !rpc_request_is_from_member(scatter->request)};
    write->leader_epoch = marker->leader_epoch;
    write->error = error;
    write->part = scatter_add(scatter, &write->link, write->topic_id, index);
}

static void markers_plan(struct scatter *scatter, const struct write_txn_markers_request_markers *wanted,
                         struct write_txn_markers_response_markers *answer)
{
    struct arena *arena = &scatter->request->arena;

    answer->producer_id = wanted->producer_id;
    answer->topics_count = wanted->topics_count;
    answer->topics = arena_need(arena, (size_t)wanted->topics_count, sizeof(*answer->topics));
    for (int32_t i = 0; i < wanted->topics_count; i++) {
        const struct write_txn_markers_request_markers_topics *topic = &wanted->topics[i];
        struct write_txn_markers_response_markers_topics *row = &answer->topics[i];

        row->name = topic->name;
        row->partitions_count = topic->partition_indexes_count;
        row->partitions = arena_need(arena, (size_t)topic->partition_indexes_count, sizeof(*row->partitions));
        for (int32_t j = 0; j < topic->partition_indexes_count; j++) {
            row->partitions[j].partition_index = topic->partition_indexes[j];
            markers_add(scatter, wanted, topic->name, topic->partition_indexes[j], &row->partitions[j].error_code);
        }
    }
}

void handle_write_txn_markers(struct rpc_request *request)
{
    const struct write_txn_markers_request *body = request->body;
    struct write_txn_markers_response *response = request->response;
    struct scatter *scatter = arena_need(&request->arena, 1, sizeof(*scatter));

    scatter_init(scatter, request, &markers_scatter);
    response->markers_count = body->markers_count;
    response->markers = arena_need(&request->arena, (size_t)body->markers_count, sizeof(*response->markers));
    for (int32_t i = 0; i < body->markers_count; i++) {
        markers_plan(scatter, &body->markers[i], &response->markers[i]);
    }
    shard_scatter(request, scatter);
}
