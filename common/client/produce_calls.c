/* See produce_calls.h. */
#include "common/client/produce_calls.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

#define PRODUCE_BY_NAME_VERSION 12 /* the last */
#define REPLICATION_TIMEOUT_MS 5000
/* The runner finds the leaders, so to the producer they are all one. */
#define ANY_LEADER 0

static int16_t identity_error(const void *response)
{
    return ((const struct init_producer_id_response *)response)->error_code;
}

struct kafka_call producer_identity_call(void)
{
    static const struct init_producer_id_request REQUEST = {
        .transaction_timeout_ms = INT32_MAX, .producer_id = -1, .producer_epoch = -1};

    return (struct kafka_call){.key = API_INIT_PRODUCER_ID,
                               .version_max = INT16_MAX,
                               .request = &REQUEST,
                               .error_of = identity_error,
                               .retry = KAFKA_RETRY_RETRIABLE};
}

static const struct produce_response_responses_partition_responses *only_result(const struct produce_response *body)
{
    static const struct produce_response_responses_partition_responses NONE = {.error_code =
                                                                                   ERROR_UNKNOWN_SERVER_ERROR};

    return body != NULL && body->responses_count == 1 && body->responses->partition_responses_count == 1
               ? body->responses->partition_responses
               : &NONE;
}

static int16_t produce_error(const void *response)
{
    return only_result(response)->error_code;
}

struct string producer_call_message(const struct kafka_call *call)
{
    return call->key == API_PRODUCE ? only_result(call->response)->error_message : STRING_NULL;
}

/* Returns whether the batch must be sent again with a new producer id, because the leader has forgotten this one. */
static bool send_batch(struct producer *producer, const struct kafka_runner *runner, struct kafka_route route,
                       struct kafka_call *call)
{
    bool *taken = memory_alloc_zero((size_t)producer->partition_count, sizeof(*taken));
    struct producer_batch *batch = producer_next(producer, ANY_LEADER, 0, SIZE_MAX, taken);

    memory_free(taken);
    ASSERT(batch != NULL && batch->partition->index == route.id && batch->record_count == producer->pending);
    struct produce_request_topic_data_partition_data data = {
        .index = route.id, .records = {.data = batch->bytes.data, .size = batch->bytes.size}};
    struct produce_request_topic_data topic = {.name = route.name, .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = REPLICATION_TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};

    *call = (struct kafka_call){.route = route,
                                .key = API_PRODUCE,
                                .version_max = PRODUCE_BY_NAME_VERSION,
                                .request = &request,
                                .error_of = produce_error,
                                .retry = KAFKA_RETRY_RETRIABLE};
    runner->call(runner->context, call, 1);
    call->request = NULL;
    if (kafka_call_error(call) == ERROR_NONE) {
        producer_acknowledged(producer, batch, only_result(call->response)->base_offset);
        return false;
    }
    return producer_refused(producer, batch, kafka_call_error(call), false, 0) && batch->attempts == 1;
}

int16_t producer_deliver(struct producer *producer, const struct kafka_runner *runner, struct string topic,
                         int32_t partition, struct kafka_call *call)
{
    const struct kafka_route route = {.kind = KAFKA_TO_LEADER, .name = topic, .id = partition};
    const int64_t delivered = producer->delivered;

    producer->options.retry_backoff_ns = 0; /* the runner backs off */
    producer_set_leader(producer, partition, ANY_LEADER);
    producer_flush(producer);
    for (;; kafka_call_deinit(call)) {
        if (producer_wants_identity(producer)) {
            *call = producer_identity_call();
            call->route = route;
            runner->call(runner->context, call, 1);
            const struct init_producer_id_response *identity = call->response;

            if (identity == NULL || call->error != ERROR_NONE || identity->producer_id < 0) {
                call->error = (int16_t)(call->error != ERROR_NONE ? call->error : ERROR_UNKNOWN_SERVER_ERROR);
                return kafka_call_error(call);
            }
            producer_set_identity(producer, identity->producer_id, identity->producer_epoch);
        } else if (!send_batch(producer, runner, route, call)) {
            return (int16_t)(producer->delivered > delivered ? ERROR_NONE : kafka_call_error(call));
        }
    }
}
