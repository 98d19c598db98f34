/* DeleteRecords (KIP-107): moves the beginning of partitions forward. */
#include "common/metadata/topic_name.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/replica/replica_set.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/delete_records.h"

/* So often it is looked whether all replicas have deleted the records. */
#define DELETE_LOOK_NS (2 * NS_PER_MS)

/* As in Kafka, the response waits until all live replicas have deleted the records, so that they stay deleted after a
 * failover. False: the request has timed out. */
static bool delete_records_wait(struct shard *shard, const struct rpc_request *request, struct scatter_item *item)
{
    const struct delete_records_request *body = request->body;
    const uint64_t timeout_ns = body->timeout_ms > 0 ? (uint64_t)body->timeout_ms * NS_PER_MS : 0;

    item->retry_ns = env_now_ns(shard->env) < request->received_ns + timeout_ns ? DELETE_LOOK_NS : 0;
    return item->retry_ns > 0;
}

static void delete_records_visit(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const struct delete_records_request_topics_partitions *wanted = item->wanted;
    struct delete_records_response_topics_partitions *answer = item->answer;
    const struct log_config *config;
    struct partition *partition;
    int64_t offset = wanted->offset;
    enum status status;

    answer->error_code = shard_partition(shard, item->topic_id, wanted->partition_index, &partition);
    if (answer->error_code != ERROR_NONE) {
        return;
    }
    config = partition_log_config(partition->log);
    if (config->compact && !config->delete_old) {
        answer->error_code = ERROR_POLICY_VIOLATION; /* each key's newest record is to stay */
        return;
    }
    if (answer->low_watermark >= 0) {
        offset = answer->low_watermark; /* this is the later look */
    } else if (offset == -1) {
        offset = partition->high_watermark;
    }
    if (offset < 0 || offset > partition->high_watermark) {
        answer->error_code = ERROR_OFFSET_OUT_OF_RANGE;
        return;
    }
    if (offset > partition_log_start_offset(partition->log)) {
        status = partition_log_delete_before(partition->log, offset, partition->high_watermark);
        if (status != STATUS_OK) {
            answer->error_code = shard_error_of(status);
            return;
        }
        partition_advance(partition);
        replica_set_activate(partition->set, partition); /* the files go after a while */
    }
    answer->low_watermark = partition_low_watermark(partition);
    if (answer->low_watermark >= offset) {
        return;
    }
    answer->low_watermark = offset; /* for the later look */
    if (!delete_records_wait(shard, scatter->request, item)) {
        answer->error_code = ERROR_REQUEST_TIMED_OUT;
        answer->low_watermark = -1;
    }
}

static void delete_records_plan(struct rpc_request *request, const struct image *image)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request->response;
    struct scatter *scatter = scatter_create_serial(request, delete_records_visit);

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

            delete_records_response_topics_partitions_init(&answer->partitions[j]);
            answer->partitions[j].partition_index = wanted->partition_index;
            answer->partitions[j].low_watermark = -1;
            answer->partitions[j].error_code =
                internal ? ERROR_INVALID_TOPIC_EXCEPTION
                         : scatter_add_leader(scatter, ACL_DELETE, image, topic->name, wanted->partition_index, wanted,
                                              &answer->partitions[j]);
        }
    }
    shard_scatter(request, scatter);
}

void handle_delete_records(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, delete_records_plan);
}
