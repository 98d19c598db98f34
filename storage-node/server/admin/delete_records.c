/* DeleteRecords (KIP-107): moves the beginning of partitions forward. */
#include "common/base/memory.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/replica/replica_set.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/serial_visit.h"
#include "wire/delete_records.h"

/* So often it is looked whether all replicas have deleted the records. */
#define DELETE_LOOK_NS (2 * NS_PER_MS)

/* Kafka answers when all replicas have done it: whoever leads next must not show what was deleted. */
struct delete_wait {
    struct env_timer timer;
    struct tour *tour;
    struct tour_stop *stop;
};

static void delete_wait_over(void *context)
{
    struct delete_wait *wait = context;
    struct tour *tour = wait->tour;
    struct tour_stop *stop = wait->stop;

    memory_free(wait);
    tour_revisit(tour, stop);
}

/* False: they have had their time. */
static bool delete_records_wait(struct shard *shard, struct tour *tour, struct tour_stop *stop)
{
    const struct delete_records_request *body = tour->request->body;
    const uint64_t patience_ns = body->timeout_ms > 0 ? (uint64_t)body->timeout_ms * NS_PER_MS : 0;
    struct delete_wait *wait;

    if (env_now_ns(shard->env) >= tour->request->received_ns + patience_ns) {
        return false;
    }
    wait = memory_alloc_zero(1, sizeof(*wait));
    wait->tour = tour;
    wait->stop = stop;
    env_timer_init(&wait->timer, delete_wait_over, wait);
    env_timer_start(shard->env, &wait->timer, DELETE_LOOK_NS);
    stop->held = true;
    return true;
}

static void delete_records_visit(struct shard *shard, struct tour *tour, struct tour_stop *stop)
{
    const struct delete_records_request_topics_partitions *wanted = stop->wanted;
    struct delete_records_response_topics_partitions *answer = stop->answer;
    const struct log_config *config;
    struct partition *partition;
    int64_t offset = wanted->offset;
    enum status status;

    answer->error_code = shard_partition(shard, stop->topic_id, wanted->partition_index, &partition);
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
    if (!delete_records_wait(shard, tour, stop)) {
        answer->error_code = ERROR_REQUEST_TIMED_OUT;
        answer->low_watermark = -1;
    }
}

static void delete_records_plan(struct rpc_request *request, const struct image *image)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request->response;
    struct tour_stops *stops = tour_plan(request, delete_records_visit);

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct delete_records_request_topics *topic = &body->topics[i];
        const bool internal = topic_name_internal(topic->name);
        struct delete_records_response_topics *answer = &response->topics[i];

        delete_records_response_topics_init(answer);
        answer->name = topic->name;
        answer->partitions_count = topic->partitions_count;
        answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            delete_records_response_topics_partitions_init(&answer->partitions[j]);
            answer->partitions[j].partition_index = topic->partitions[j].partition_index;
            answer->partitions[j].low_watermark = -1;
            answer->partitions[j].error_code =
                internal ? ERROR_INVALID_TOPIC_EXCEPTION
                         : tour_add(request, image, stops, topic->name, topic->partitions[j].partition_index,
                                    &topic->partitions[j], &answer->partitions[j]);
        }
    }
    tour_begin(request, stops);
}

void handle_delete_records(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, delete_records_plan);
}
