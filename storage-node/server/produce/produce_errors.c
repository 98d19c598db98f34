/* See produce_errors.h. */
#include "storage-node/server/produce/produce_errors.h"

#include "common/wire/error.h"
#include "storage-node/server/shard/shard.h"
#include "wire/produce.h"

/* Whether the producer gives the batch up, instead of sending it again. */
static bool error_loses_batch(int16_t error, int16_t acks)
{
    if (acks == 0) {
        return true; /* the producer never learns of the error */
    }
    switch (error) {
    case ERROR_CORRUPT_MESSAGE: /* retriable by the protocol, but a producer's bytes are the same in each attempt */
        return true;
    case ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER: /* after these two, a producer sends the batch again in a new epoch */
    case ERROR_UNKNOWN_PRODUCER_ID:
        return false;
    default:
        return !kafka_error_retriable(error);
    }
}

static void count_error(const struct rpc_request *request, const struct produce_request_topic_data *named,
                        size_t batch_size, int16_t error)
{
    const struct produce_request *body = request->body;
    struct shard *home = shard_of_request(request);
    const struct topic_image *topic = request->version >= 13 ? image_topic_by_id(home->image, named->topic_id)
                                                             : image_topic_by_name(home->image, named->name);

    if (topic != NULL) {
        struct topic_traffic *traffic = traffic_of(&home->traffic, topic_image_id(topic));

        traffic->errors++;
        traffic->produces_failed += traffic_is_failure(error) ? 1 : 0;
        traffic->bytes_rejected += error_loses_batch(error, body->acks) ? batch_size : 0;
    }
}

bool produce_errors_count(const struct rpc_request *request)
{
    const struct produce_request *body = request->body;
    const struct produce_response *response = request->response;
    bool failed = false;

    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct produce_request_topic_data *topic = &body->topic_data[i];

        for (int32_t j = 0; j < response->responses[i].partition_responses_count; j++) {
            const int16_t error = response->responses[i].partition_responses[j].error_code;

            if (error != ERROR_NONE) {
                count_error(request, topic, topic->partition_data[j].records.size, error);
                failed = true;
            }
        }
    }
    return failed;
}
