/* See producer_ids.h. */
#include "storage-node/server/shard/producer_ids.h"

#include "common/base/memory.h"
#include "common/metadata/features.h"
#include "common/rpc/client/client.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/server/shard/service.h"
#include "wire/allocate_producer_ids.h"

#define PRODUCER_IDS_TIMEOUT_MS 10000

/* Completes the oldest waiting request. */
static void producer_id_give(struct shard *shard, int64_t id)
{
    struct producer_id_request *request =
        LIST_ENTRY(list_take_first(&shard->producer_ids.waiting), struct producer_id_request, link);

    request->id = id;
    shard_call_return(&request->call);
}

static void producer_ids_fail(struct shard *shard)
{
    while (!list_empty(&shard->producer_ids.waiting)) {
        producer_id_give(shard, -1);
    }
}

static void producer_ids_serve(struct shard *shard);

static void producer_ids_answered(struct rpc_call *call)
{
    struct shard *shard = call->context;
    const struct allocate_producer_ids_response *response = call->response;

    shard->producer_ids.asking = false;
    if (call->status == STATUS_OK && response->error_code == ERROR_NONE && response->producer_id_len > 0) {
        shard->producer_ids.next = response->producer_id_start;
        shard->producer_ids.end = response->producer_id_start + response->producer_id_len;
    } else {
        producer_ids_fail(shard);
    }
    rpc_call_deinit(call);
    memory_free(call);
    producer_ids_serve(shard);
}

static void producer_ids_ask(struct shard *shard)
{
    struct controller_link *link = shard->service->link;
    struct rpc_client *client = controller_link_client(link);
    struct allocate_producer_ids_request ask;
    struct rpc_call *call;

    if (shard->producer_ids.asking) {
        return;
    }
    if (client == NULL || rpc_client_version(client, API_ALLOCATE_PRODUCER_IDS, 0) < 0) {
        producer_ids_fail(shard);
        return;
    }
    call = memory_alloc_zero(1, sizeof(*call));
    shard->producer_ids.asking = true;
    allocate_producer_ids_request_init(&ask);
    ask.broker_id = shard->node_id;
    ask.broker_epoch = controller_link_broker_epoch(link);
    rpc_call_init(call, producer_ids_answered, shard);
    rpc_client_call(client, call, API_ALLOCATE_PRODUCER_IDS, 0, &ask, PRODUCER_IDS_TIMEOUT_MS);
}

/* A block from before a jump of the controllers' counter is discarded: another cluster may have the same ids. */
static bool producer_ids_available(const struct shard *shard)
{
    return shard->producer_ids.next < shard->producer_ids.end &&
           image_next_producer_id(shard->image) - shard->producer_ids.next < PRODUCER_ID_JUMP_UNIT;
}

static void producer_ids_serve(struct shard *shard)
{
    while (!list_empty(&shard->producer_ids.waiting)) {
        if (!producer_ids_available(shard)) {
            producer_ids_ask(shard);
            return;
        }
        producer_id_give(shard, shard->producer_ids.next++);
    }
}

static void producer_id_arrived(struct shard_call *call)
{
    list_append(&call->shard->producer_ids.waiting, &CONTAINER_OF(call, struct producer_id_request, call)->link);
    producer_ids_serve(call->shard);
}

void producer_id_take(struct shard *home, struct producer_id_request *request, void (*done)(struct shard_call *call))
{
    request->call =
        (struct shard_call){.home = home, .shard = shard_at(home, 0), .run = producer_id_arrived, .done = done};
    list_init(&request->link);
    shard_call(&request->call);
}
