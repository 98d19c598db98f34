/* Sends the writer's batch to the leader of _schemas, which appends it only if its log ends where the table did. */
#include "storage-node/registry/service_private.h"

#include "common/base/assert.h"
#include "common/wire/error.h"

/* The first version that names a topic by its id, so that a topic that was created again takes no old decision. */
#define APPEND_VERSION 13
/* A silent leader is replaced after about this long. A slower commit is found by the next read. */
#define APPEND_TIMEOUT_MS 2000
/* The leader responds earlier, so that the reader's fetches on the same connection are not held up for longer. */
#define APPEND_COMMIT_WAIT_MS 500
/* Bytes for each further millisecond: a slow link takes its time over a large batch. */
#define APPEND_BYTES_PER_MS 256

static void append_end(struct registry_service *service, int16_t error)
{
    const bool sent = service->append.call.sent;

    service->append.running = false;
    kafka_call_deinit(&service->append.call);
    registry_call_appended(service->writer, error, sent);
}

static void append_answered(struct kafka_call *call)
{
    const struct produce_response *response = call->response;
    int16_t error = ERROR_NETWORK_EXCEPTION;

    if (response != NULL && response->responses_count == 1 && response->responses->partition_responses_count == 1) {
        error = response->responses->partition_responses->error_code;
    }
    append_end(call->context, error);
}

void registry_append_start(struct registry_service *service)
{
    const struct registry_call *writer = service->writer;
    const struct space batch = writer->exchange.batch;
    struct registry_append *append = &service->append;

    ASSERT(!append->running && batch.size > 0 && writer->basis.loaded && writer->proof >= REGISTRY_READ_COMPLETE);
    *append = (struct registry_append){
        .call = {.route = {.kind = KAFKA_TO_LEADER, .name = STRING(SCHEMAS_TOPIC), .id = 0},
                 .key = API_PRODUCE,
                 .version_min = APPEND_VERSION,
                 .version_max = APPEND_VERSION,
                 .request = &append->request,
                 .timeout_ms = APPEND_TIMEOUT_MS + (uint32_t)(batch.size / APPEND_BYTES_PER_MS),
                 .done = append_answered,
                 .context = service},
        .request =
            {.acks = -1, .timeout_ms = APPEND_COMMIT_WAIT_MS, .topic_data = &append->topic, .topic_data_count = 1},
        .topic = {.topic_id = writer->basis.topic_id, .partition_data = &append->partition, .partition_data_count = 1},
        .partition = {.records = {.data = batch.data, .size = batch.size},
                      .condition = &append->condition,
                      .condition_count = 1},
        .condition = {.end_offset = writer->basis.end_offset, .leader_epoch = writer->read.leader_epoch},
        .running = true};
    kafka_call_start(schema_reader_client(service->shard->schema_reader), &append->call);
}

void registry_append_cancel(struct registry_service *service)
{
    if (service->append.running) {
        append_end(service, ERROR_NETWORK_EXCEPTION);
    }
}
