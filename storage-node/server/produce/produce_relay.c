/* See produce_relay.h. */
#include "storage-node/server/produce/produce_relay.h"

#include "common/batch/record_batch.h"
#include "common/wire/api.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "wire/produce.h"

/* A healthy leader responds well within this time, and the producer has a request timeout of its own. */
#define RELAY_TIMEOUT_MS 5000
/* The version with topic ids, so that the batches cannot reach a re-created topic of the same name. */
#define RELAY_VERSION 13

/* A request being relayed, in its own arena. */
struct relayed {
    struct peer_queue_item item;
    struct rpc_request *request;
    bool sent;
};

/* Restores a batch to the form in which a client sends it. If the local log assigned offsets or a timestamp before the
 * leader changed, that is undone in a copy, because the log may still be writing the original.
 *
 * Returns false for a batch of an idempotent producer. The producer's next batch could go straight to the new leader
 * and overtake the relayed one, and the resulting sequence error is fatal to some clients. */
static bool relay_restore(struct records *records, struct arena *arena)
{
    struct batch_header header;
    struct space copy;

    if (batch_header_read(bytes_of(records->data, records->size), &header) != STATUS_OK ||
        batch_has_producer(&header)) {
        return false;
    }
    if (header.base_offset == 0 && header.timestamp_type == TIMESTAMP_CREATE_TIME) {
        return true;
    }
    copy = (struct space){arena_need(arena, records->size, 1), records->size};
    memcpy(copy.data, records->data, records->size);
    batch_assign(copy, 0, -1);
    batch_set_timestamp(copy, TIMESTAMP_CREATE_TIME, header.max_timestamp);
    records->data = copy.data;
    return true;
}

/* Converts the request to RELAY_VERSION. Returns false if it must not be relayed. */
static bool relay_prepare(struct rpc_request *request, const struct image *image)
{
    const struct produce_request *body = request->body;

    for (int32_t i = 0; i < body->topic_data_count; i++) {
        struct produce_request_topic_data *data = &body->topic_data[i];

        if (request->version < RELAY_VERSION) {
            const struct topic_image *topic = image_topic_by_name(image, data->name);

            data->topic_id = topic != NULL ? topic_image_id(topic) : UUID_ZERO;
        }
        for (int32_t j = 0; j < data->partition_data_count; j++) {
            if (!relay_restore(&data->partition_data[j].records, &request->arena)) {
                return false;
            }
        }
    }
    return true;
}

static const void *relay_write(void *context, struct list *items, int16_t version, struct arena *arena)
{
    struct relayed *relayed = CONTAINER_OF(items->next, struct relayed, item.link);

    (void)context;
    (void)version;
    (void)arena;
    relayed->sent = true;
    return relayed->request->body;
}

/* The request was sent but got no response. The leader may have stored the batches, which NOT_LEADER_OR_FOLLOWER would
 * deny. */
static void relay_lose_results(const struct rpc_request *request)
{
    const struct produce_response *answer = request->response;

    for (int32_t i = 0; i < answer->responses_count; i++) {
        for (int32_t j = 0; j < answer->responses[i].partition_responses_count; j++) {
            answer->responses[i].partition_responses[j].error_code = ERROR_REQUEST_TIMED_OUT;
        }
    }
}

/* Copies the leader's results, including the messages: the leader's response is freed first. */
static void relay_take_results(struct rpc_request *request, const struct produce_response *from)
{
    const struct produce_response *to = request->response;

    for (int32_t i = 0; i < to->responses_count && i < from->responses_count; i++) {
        const struct produce_response_responses *topic = &to->responses[i];

        for (int32_t j = 0; j < topic->partition_responses_count && j < from->responses[i].partition_responses_count;
             j++) {
            const struct produce_response_responses_partition_responses *result =
                &from->responses[i].partition_responses[j];
            struct produce_response_responses_partition_responses *answer = &topic->partition_responses[j];

            answer->error_code = result->error_code;
            answer->base_offset = result->base_offset;
            answer->log_append_time_ms = result->log_append_time_ms;
            answer->log_start_offset = result->log_start_offset;
            answer->error_message = arena_copy_string(&request->arena, result->error_message);
        }
    }
}

static void relay_answered(void *context, struct list *items, const void *response, int16_t version)
{
    struct list *link;

    (void)context;
    (void)version;
    while ((link = list_take_first(items)) != NULL) {
        const struct relayed *relayed = CONTAINER_OF(link, struct relayed, item.link);
        struct rpc_request *request = relayed->request;

        if (response != NULL) {
            relay_take_results(request, response);
        } else if (relayed->sent) {
            relay_lose_results(request);
        }
        rpc_request_complete(request);
    }
}

void produce_relay_init(struct produce_relay *relay, struct env *env, int32_t node_id,
                        const struct peer_settings *network)
{
    const struct peer_queue_options options = {.env = env,
                                               .node_id = node_id,
                                               .network = *network,
                                               .client_id = RELAY_CLIENT_ID,
                                               .timeout_ms = RELAY_TIMEOUT_MS,
                                               .count_max = 1,
                                               .api = API_PRODUCE,
                                               .version_min = RELAY_VERSION,
                                               .version_max = RELAY_VERSION,
                                               .write = relay_write,
                                               .answered = relay_answered};

    *relay = (struct produce_relay){.queue = peer_queue_create(&options)};
}

void produce_relay_set_image(struct produce_relay *relay, const struct image *image)
{
    peer_queue_set_image(relay->queue, image);
}

void produce_relay_pass(struct produce_relay *relay, struct rpc_request *request, const struct image *image,
                        int32_t leader)
{
    struct relayed *relayed;

    if (relay->stopping || !relay_prepare(request, image)) {
        rpc_request_complete(request);
        return;
    }
    relayed = arena_need(&request->arena, 1, sizeof(*relayed));
    *relayed = (struct relayed){.item = {.sender = request}, .request = request};
    list_init(&relayed->item.link);
    peer_queue_add(relay->queue, leader, &relayed->item);
}

void produce_relay_stop(struct produce_relay *relay)
{
    relay->stopping = true;
    peer_queue_stop(relay->queue);
}

bool produce_relay_idle(const struct produce_relay *relay)
{
    return peer_queue_idle(relay->queue);
}

void produce_relay_deinit(struct produce_relay *relay)
{
    peer_queue_destroy(relay->queue);
}
