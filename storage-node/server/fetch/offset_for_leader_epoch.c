/* OffsetForLeaderEpoch (KIP-101, KIP-320): where an epoch ended, so that a reader finds out what of its log is still
 * ours. */
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/fetch/fetch_handlers.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/offset_for_leader_epoch.h"

/* An epoch that has left the local log needs the partition's manifest. A request waits so long for downloads. */
#define MANIFEST_WAIT_NS NS_PER_SECOND
#define MANIFEST_RETRY_NS (10 * NS_PER_MS)

static void epoch_visit(struct shard *shard, struct scatter *scatter, struct scatter_item *stop)
{
    const struct offset_for_leader_epoch_request_topics_partitions *wanted = stop->wanted;
    struct offset_for_leader_epoch_response_topics_partitions *answer = stop->answer;
    struct partition *partition;
    struct epoch_end end;

    answer->error_code = shard_complete_partition(shard, stop->topic_id, wanted->partition, &partition);
    if (answer->error_code == ERROR_NONE) {
        answer->error_code = shard_check_epoch(partition, wanted->current_leader_epoch);
    }
    if (answer->error_code != ERROR_NONE) {
        return;
    }
    if (partition->role.mirror.active && wanted->leader_epoch >= 0 &&
        wanted->leader_epoch >= partition_latest_epoch(partition)) {
        /* The epoch may go on at the source. A consumer that comes from there would take the end of the copy for a
         * truncation, and move back. */
        answer->leader_epoch = wanted->leader_epoch;
        answer->end_offset = LOG_OFFSET_MAX;
        return;
    }
    if (wanted->leader_epoch == partition->role.leader_epoch) {
        answer->leader_epoch = partition->role.leader_epoch;
        answer->end_offset = partition_log_end_offset(partition->log);
        return;
    }
    if (wanted->leader_epoch > partition->role.leader_epoch) {
        return; /* an epoch that we do not know of has no end */
    }
    const enum status status = partition_epoch_end(partition, wanted->leader_epoch, NULL, &end);

    if (status == STATUS_OK) {
        answer->leader_epoch = end.epoch;
        answer->end_offset = end.offset;
    } else if (status == STATUS_PENDING && env_now_ns(shard->env) < scatter->request->received_ns + MANIFEST_WAIT_NS) {
        stop->retry_ns = MANIFEST_RETRY_NS;
    } else {
        answer->error_code = shard_error_of(status == STATUS_PENDING ? STATUS_IO : status);
    }
}

static void epoch_plan(struct rpc_request *request, const struct image *image)
{
    const struct offset_for_leader_epoch_request *body = request->body;
    struct offset_for_leader_epoch_response *response = request->response;
    struct scatter *stops = scatter_create_serial(request, epoch_visit);

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_for_leader_epoch_request_topics *topic = &body->topics[i];
        struct offset_for_leader_epoch_response_topics *answer = &response->topics[i];

        offset_for_leader_epoch_response_topics_init(answer);
        answer->topic = topic->topic;
        answer->partitions_count = topic->partitions_count;
        answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            offset_for_leader_epoch_response_topics_partitions_init(&answer->partitions[j]);
            answer->partitions[j].partition = topic->partitions[j].partition;
            answer->partitions[j].leader_epoch = -1;
            answer->partitions[j].end_offset = -1;
            answer->partitions[j].error_code =
                scatter_add_leader(stops, ACL_DESCRIBE, image, topic->topic, topic->partitions[j].partition,
                                   &topic->partitions[j], &answer->partitions[j]);
        }
    }
    shard_scatter(request, stops);
}

void handle_offset_for_leader_epoch(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, epoch_plan);
}
