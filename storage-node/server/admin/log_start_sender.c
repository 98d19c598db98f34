/* See log_start_sender.h. */
#include "storage-node/server/admin/log_start_sender.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/server/shard/service.h"
#include "wire/alter_partition.h"

/* The controller decides an AlterPartition on its loop. */
#define CHANGES_PER_CALL THRESHOLD("delete_records.starts_per_call", 500, 1, 2)
/* Not the client's timeout: a call that times out closes the connection, which forwarded requests share. */
#define CALL_TIMEOUT_MS 5000
#define RETRY_NS (50 * NS_PER_MS)
#define ALTER_PARTITION_VERSION 3

/* In the request's arena. */
struct log_start_sender {
    struct rpc_request *request;
    struct shard *shard; /* the first, which owns the link to the controller */
    struct log_start_change *changes;
    struct log_start_change *unsent; /* the first without a result */
    int32_t sent_count;              /* in `call`, from `unsent` on */
    uint64_t deadline_ns;
    struct rpc_call call;
    struct env_timer retry;
    void (*done)(struct rpc_request *request, struct log_start_change *changes);
};

static void sender_send(void *context);

static void sender_retry(struct log_start_sender *sender)
{
    const bool stopping = sender->shard->replicas.stopping;

    if (!stopping && env_now_ns(sender->shard->env) + RETRY_NS < sender->deadline_ns) {
        env_timer_start(sender->shard->env, &sender->retry, RETRY_NS);
        return;
    }
    for (struct log_start_change *change = sender->unsent; change != NULL; change = change->next) {
        change->error = stopping ? ERROR_NOT_LEADER_OR_FOLLOWER : ERROR_REQUEST_TIMED_OUT;
    }
    sender->done(sender->request, sender->changes);
}

static void sender_take_results(struct log_start_sender *sender, const struct alter_partition_response *response)
{
    for (int32_t i = 0; i < sender->sent_count; i++) {
        if (i < response->log_start_errors_count) {
            sender->unsent->error = response->log_start_errors[i];
        }
        sender->unsent = sender->unsent->next;
    }
}

static void sender_on_response(struct rpc_call *call)
{
    struct log_start_sender *sender = call->context;
    const struct alter_partition_response *response = call->response;
    const bool decided = call->status == STATUS_OK && response->error_code == ERROR_NONE;

    if (decided) {
        sender_take_results(sender, response);
    }
    rpc_call_deinit(call);
    if (decided) {
        sender_send(sender);
    } else {
        sender_retry(sender);
    }
}

static void sender_call(struct log_start_sender *sender, struct rpc_client *client)
{
    struct alter_partition_request request;

    alter_partition_request_init(&request);
    request.broker_id = sender->shard->node_id;
    request.broker_epoch = controller_link_broker_epoch(sender->shard->service->link);
    request.log_starts = memory_alloc_zero(CHANGES_PER_CALL, sizeof(*request.log_starts));
    for (const struct log_start_change *change = sender->unsent;
         change != NULL && request.log_starts_count < (int32_t)CHANGES_PER_CALL; change = change->next) {
        request.log_starts[request.log_starts_count++] =
            (struct alter_partition_request_log_starts){.topic_id = change->partition.topic_id,
                                                        .partition_index = change->partition.index,
                                                        .leader_epoch = change->start.leader_epoch,
                                                        .offset = change->start.offset,
                                                        .removed_from = change->removed_from,
                                                        .cause = (int8_t)change->cause,
                                                        .time_ms = change->time_ms};
    }
    sender->sent_count = request.log_starts_count;
    rpc_call_init(&sender->call, sender_on_response, sender);
    rpc_client_call(client, &sender->call, API_ALTER_PARTITION, ALTER_PARTITION_VERSION, &request, CALL_TIMEOUT_MS);
    memory_free(request.log_starts);
}

static void sender_send(void *context)
{
    struct log_start_sender *sender = context;
    struct rpc_client *client = controller_link_client(sender->shard->service->link);

    if (sender->unsent == NULL) {
        sender->done(sender->request, sender->changes);
    } else if (client == NULL || sender->shard->replicas.stopping ||
               rpc_client_version(client, API_ALTER_PARTITION, ALTER_PARTITION_VERSION) != ALTER_PARTITION_VERSION) {
        sender_retry(sender);
    } else {
        sender_call(sender, client);
    }
}

static void sender_start(struct rpc_request *request)
{
    sender_send(request->handler_state);
}

void log_starts_send(struct rpc_request *request, struct log_start_change *changes, uint64_t deadline_ns,
                     void (*done)(struct rpc_request *request, struct log_start_change *changes))
{
    struct log_start_sender *sender = arena_need(&request->arena, 1, sizeof(*sender));

    *sender = (struct log_start_sender){.request = request,
                                        .shard = shard_at(shard_of_request(request), 0),
                                        .changes = changes,
                                        .unsent = changes,
                                        .deadline_ns = deadline_ns,
                                        .done = done};
    env_timer_init(&sender->retry, sender_send, sender);
    request->handler_state = sender;
    rpc_request_run_on(request, sender->shard->env, sender_start);
}
