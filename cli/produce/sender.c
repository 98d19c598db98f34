/* Produce requests of `millrace produce`: see produce.h. One request holds at most one batch of each partition of its
 * leader. */
#include "cli/produce/produce.h"

#include "cli/client/node_watch.h"
#include "common/base/memory.h"
#include "common/client/produce_calls.h"
#include "common/wire/error.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

/* Somebody who sees nothing happen for longer wants to know why. */
#define WAITING_TOLD_NS (3 * NS_PER_SECOND)

struct produce_call {
    struct rpc_call call;
    struct list link;
    struct produce *produce;
    struct server *server;
    struct producer_batch **batches;
    size_t count;
    uint64_t sent_ns;
};

bool produce_count_error(struct produce *produce)
{
    if (produce->complaints == PRODUCE_COMPLAINTS_MAX) {
        cli_note("further errors about records are not shown");
    }
    return produce->complaints++ < PRODUCE_COMPLAINTS_MAX;
}

void produce_complain(struct produce *produce, int32_t partition, const char *where, int16_t code,
                      struct string message)
{
    if (produce_count_error(produce)) {
        cli_partition_error("write to", produce->routes.topic, partition, where, code, message);
    }
}

void produce_take_routes(struct produce *produce)
{
    producer_set_partition_count(&produce->producer, produce->routes.partition_count);
    for (int32_t i = 0; i < produce->routes.partition_count; i++) {
        producer_set_leader(&produce->producer, i, produce->routes.leaders[i]);
        /* No request goes to a partition without a leader, so no error would cause a refresh. */
        produce->stale = produce->stale || produce->routes.leaders[i] < 0;
    }
}

/* One answer for one batch. */
static void settle(struct produce *produce, const char *where, struct producer_batch *batch,
                   const struct produce_response_responses_partition_responses *answer)
{
    const int32_t partition = batch->partition->index;
    const int16_t code = answer->error_code;
    const uint64_t now_ns = env_now_ns(produce->session->env);

    if (code == ERROR_NONE) {
        if (produce->acknowledged != NULL) {
            produce->acknowledged(produce, batch);
        }
        producer_acknowledged(&produce->producer, batch, answer->base_offset);
        return;
    }
    const int64_t failed = produce->producer.failed;
    const int32_t record_count = batch->record_count;
    const bool again = producer_refused(&produce->producer, batch, code, kafka_error_retriable(code), now_ns);

    if (again) {
        produce->last_code = code;
        produce->stale = true;
        if (!produce->waiting_told && now_ns - batch->created_ns >= WAITING_TOLD_NS) {
            produce->waiting_told = true;
            cli_note("%.*s-%d is not accepting records: %s from %s; retrying", STRING_ARGS(produce->routes.topic),
                     partition, kafka_error_name(code), where);
            cli_hint("check the cluster: millrace status");
        }
    } else if (produce->producer.failed > failed) {
        if (!produce->hopeless && !(produce->shares_identity && code == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER)) {
            produce_complain(produce, partition, where, code, answer->error_message);
        }
        if (code == ERROR_MESSAGE_TOO_LARGE && record_count > 1 && produce->complaints == 1) {
            cli_hint("the limit applies to a batch, here of %d records: keep it below the limit with "
                     "-X batch.size=BYTES", record_count);
        }
        produce->too_large = produce->too_large || code == ERROR_MESSAGE_TOO_LARGE;
        /* A denial holds for the whole topic, and the input may never end. */
        produce->hopeless = produce->hopeless || code == ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
}

static const struct produce_response_responses_partition_responses *find_answer(const struct produce_response *body,
                                                                                int32_t partition)
{
    for (int32_t i = 0; i < body->responses_count; i++) {
        for (int32_t k = 0; k < body->responses[i].partition_responses_count; k++) {
            if (body->responses[i].partition_responses[k].index == partition) {
                return &body->responses[i].partition_responses[k];
            }
        }
    }
    return NULL;
}

static void call_done(struct rpc_call *call)
{
    struct produce_call *sent = CONTAINER_OF(call, struct produce_call, call);
    struct produce *produce = sent->produce;
    const struct produce_response *body = call->response;
    /* With acks=0 no leader says more than this. */
    const struct produce_response_responses_partition_responses taken = {.base_offset = -1};
    /* No answer: the batch may be stored or not, which its sequence sorts out when it is sent again. */
    struct produce_response_responses_partition_responses lost = {.error_code = ERROR_NETWORK_EXCEPTION};

    if (call->status == STATUS_TIMEOUT) {
        lost.error_code = ERROR_REQUEST_TIMED_OUT;
    }
    server_observe(sent->server, call, sent->sent_ns);
    for (size_t i = 0; i < sent->count; i++) {
        const struct produce_response_responses_partition_responses *answer = NULL;

        if (call->status == STATUS_OK) {
            answer = call->unanswered ? &taken : find_answer(body, sent->batches[i]->partition->index);
        }
        settle(produce, sent->server->name, sent->batches[i], answer != NULL ? answer : &lost);
    }
    list_remove(&sent->link);
    rpc_call_deinit(call);
    memory_free(sent->batches);
    memory_free(sent);
    produce->woken = true;
    env_stop(produce->session->env);
}

static unsigned calls_to(const struct produce *produce, const struct server *server)
{
    unsigned count = 0;

    LIST_EACH(link, &produce->calls)
    {
        count += LIST_ENTRY(link, struct produce_call, link)->server == server;
    }
    return count;
}

/* Sends the batches in `sent`, whose memory goes on with the call. */
static void send_call(struct produce *produce, struct produce_call *sent)
{
    struct produce_request request;
    struct produce_request_topic_data topic;
    const struct server *server = sent->server;
    const int16_t version = server_version(server, API_PRODUCE);

    produce_request_init(&request);
    produce_request_topic_data_init(&topic);
    request.acks = produce->properties.acks;
    request.timeout_ms = produce->properties.request_timeout_ms;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    topic.name = produce->routes.topic;
    topic.topic_id = produce->routes.topic_id;
    topic.partition_data_count = (int32_t)sent->count;
    topic.partition_data = memory_alloc_zero(sent->count, sizeof(*topic.partition_data));
    for (size_t i = 0; i < sent->count; i++) {
        const struct producer_batch *batch = sent->batches[i];

        topic.partition_data[i].index = batch->partition->index;
        topic.partition_data[i].records = (struct records){.data = batch->bytes.data, .size = batch->bytes.size};
    }
    sent->sent_ns = env_now_ns(produce->session->env);
    rpc_call_init(&sent->call, call_done, NULL);
    sent->call.unanswered = produce->properties.acks == 0;
    list_append(&produce->calls, &sent->link);
    rpc_client_call(server->peer->channel.client, &sent->call, API_PRODUCE, version, &request,
                    (uint32_t)produce->properties.request_timeout_ms);
    memory_free(topic.partition_data);
}

/* Fills one request for `node`; false if there is nothing to send. */
static bool send_one(struct produce *produce, int32_t node_id, struct server *server)
{
    struct producer *producer = &produce->producer;
    bool *taken = memory_alloc_zero((size_t)producer->partition_count + 1, sizeof(*taken));
    struct produce_call *sent = memory_alloc_zero(1, sizeof(*sent));
    size_t left = producer->options.request_size_max;

    sent->produce = produce;
    sent->server = server;
    sent->batches = memory_alloc_zero((size_t)producer->partition_count + 1, sizeof(struct producer_batch *));
    for (;;) {
        /* The first batch may be a little larger than a request should be: compression can fail to shrink. */
        struct producer_batch *batch =
            producer_next(producer, node_id, env_now_ns(produce->session->env), sent->count == 0 ? SIZE_MAX : left,
                          taken);

        if (batch == NULL) {
            break;
        }
        sent->batches[sent->count++] = batch;
        left -= batch->bytes.size < left ? batch->bytes.size : left;
    }
    memory_free(taken);
    if (sent->count > 0 && server_version(server, API_PRODUCE) < 0) {
        server_complain_missing(server, "write to the topic", API_PRODUCE);
        produce->hopeless = true;
    }
    if (sent->count == 0 || produce->hopeless) {
        memory_free(sent->batches);
        memory_free(sent);
        return false;
    }
    send_call(produce, sent);
    return true;
}

void produce_send(struct produce *produce)
{
    if (!list_empty(&produce->calls)) {
        node_watch_await(produce->session->watch, LIST_ENTRY(produce->calls.next, struct produce_call, link)->sent_ns);
    }
    for (size_t i = 0; i < produce->routes.node_count && !produce->hopeless; i++) {
        const struct route_node *node = &produce->routes.nodes[i];
        struct server *server = node->server;
        const enum status status = kafka_server_connect(server->peer);

        if (status != STATUS_OK) {
            produce->stale = produce->stale || status != STATUS_BUSY;
            continue;
        }
        producer_reach(&produce->producer, node->id, env_now_ns(produce->session->env));
        while (calls_to(produce, server) < produce->producer.options.in_flight_max &&
               send_one(produce, node->id, server)) {
        }
    }
}

bool produce_identify(struct produce *produce)
{
    const uint64_t patience_ns = produce->producer.options.delivery_ns < produce->leader_patience_ns
                                     ? produce->producer.options.delivery_ns
                                     : produce->leader_patience_ns;
    const uint64_t patience_ms = patience_ns / NS_PER_MS;
    struct kafka_call call = producer_identity_call();
    struct reply reply;

    call.timeout_ms = patience_ms < INT32_MAX ? (uint32_t)patience_ms : INT32_MAX;
    const enum status status = session_call(produce->session, call, &reply);
    const struct init_producer_id_response *body = reply_body(&reply);
    const char *where = reply.call.server != NULL ? server_of(reply.call.server)->name : "the nodes";
    const bool done = body != NULL && body->error_code == ERROR_NONE;

    if (done) {
        producer_set_identity(&produce->producer, body->producer_id, body->producer_epoch);
    } else if (body != NULL) {
        cli_server_error("cannot get a producer id", where, body->error_code, STRING_NULL);
    } else {
        cli_error("cannot get a producer id: %s: %s", where, status_text(status));
        cli_hint("check the cluster: millrace status; or disable idempotence: -X enable.idempotence=false");
    }
    reply_deinit(&reply);
    return done;
}
