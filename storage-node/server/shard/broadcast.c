/* See broadcast.h. */
#include "storage-node/server/shard/broadcast.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/server/shard/service.h"

struct broadcast_call {
    struct shard_call call;
    struct broadcast *broadcast;
    struct broadcast_call *next; /* blocked on the same shard, and next to run */
};

static void call_returned(struct shard_call *call)
{
    struct broadcast *broadcast = CONTAINER_OF(call, struct broadcast_call, call)->broadcast;

    broadcast->pending--;
    if (broadcast->pending == 0) {
        broadcast->finish(broadcast);
    }
}

/* Runs the call, or queues it after the one that blocks this shard. */
static void call_arrived(struct shard_call *call)
{
    struct broadcast_call *arrived = CONTAINER_OF(call, struct broadcast_call, call);
    struct broadcast_call *last = call->shard->blocking;

    arrived->next = NULL;
    if (last == NULL) {
        arrived->broadcast->each(call->shard, arrived->broadcast);
        return;
    }
    while (last->next != NULL) {
        last = last->next;
    }
    last->next = arrived;
}

void broadcast_block_later(struct shard *shard, struct broadcast *broadcast)
{
    ASSERT(shard->blocking == NULL);
    shard->blocking = &broadcast->calls[shard->index];
}

/* Runs the calls that were blocked, up to the next one that blocks the others. */
static void unblock(struct shard *shard, struct broadcast_call *blocked)
{
    shard->blocking = NULL;
    while (blocked != NULL && shard->blocking == NULL) {
        struct shard_call *call = &blocked->call;

        blocked = blocked->next;
        call_arrived(call);
    }
    if (blocked != NULL) {
        shard->blocking->next = blocked;
    }
}

void shard_broadcast(struct service *service, void (*each)(struct shard *shard, struct broadcast *broadcast),
                     void (*finish)(struct broadcast *broadcast), void *context)
{
    struct broadcast *broadcast = memory_alloc(sizeof(*broadcast));
    const uint32_t count = service->shard_count;

    *broadcast =
        (struct broadcast){.service = service, .context = context, .each = each, .finish = finish, .pending = count};
    broadcast->calls = memory_alloc_zero(count, sizeof(*broadcast->calls));
    /* Not direct: on the first shard the call would overtake earlier broadcasts that are still in its queue. */
    for (uint32_t i = 0; i < count; i++) {
        broadcast->calls[i].broadcast = broadcast;
        broadcast->calls[i].call = (struct shard_call){
            .home = &service->shards[0], .shard = &service->shards[i], .run = call_arrived, .done = call_returned};
        shard_call(&broadcast->calls[i].call);
    }
}

void broadcast_done(struct shard *shard, struct broadcast *broadcast)
{
    /* Read first: once the call has returned, the first shard may destroy the broadcast. */
    struct broadcast_call *own = &broadcast->calls[shard->index];
    struct broadcast_call *blocked = own->next;
    const bool blocks = shard->blocking == own;

    shard_call_return(&own->call);
    if (blocks) {
        unblock(shard, blocked);
    }
}

void broadcast_destroy(struct broadcast *broadcast)
{
    memory_free(broadcast->calls);
    memory_free(broadcast);
}
