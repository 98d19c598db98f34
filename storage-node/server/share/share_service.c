/* See share_service.h. */
#include "storage-node/server/share/share_service.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "storage-node/server/share/dead_letters.h"
#include "storage-node/server/share/share_session.h"
#include "storage-node/server/share/unfinished_jobs.h"

void share_service_create(struct shard *shard)
{
    struct share_service *service = memory_alloc_zero(1, sizeof(*service));

    service->shard = shard;
    map_init(&service->partitions);
    map_init(&service->position_lookups);
    list_init(&service->all_partitions);
    dead_letters_init(service);
    share_sessions_init(service);
    shard->shares = service;
}

void share_service_stop(struct shard *shard)
{
    struct share_service *service = shard->shares;

    service->stopping = true;
    LIST_EACH(link, &service->all_partitions)
    {
        share_partition_close(LIST_ENTRY(link, struct share_partition, link), ERROR_NOT_LEADER_OR_FOLLOWER);
    }
    share_sessions_stop(service);
    unfinished_jobs_stop(service);
    peer_queue_stop(service->dead_letters);
}

bool share_service_idle(const struct shard *shard)
{
    return list_empty(&shard->shares->all_partitions) && peer_queue_idle(shard->shares->dead_letters) &&
           peer_queue_idle(shard->shares->busy_notices.queue);
}

void share_service_destroy(struct shard *shard)
{
    struct share_service *service = shard->shares;

    peer_queue_destroy(service->dead_letters);
    share_sessions_deinit(service);
    map_deinit(&service->partitions);
    map_deinit(&service->position_lookups);
    memory_free(service);
}

void share_service_on_image(struct shard *shard)
{
    peer_queue_set_image(shard->shares->dead_letters, shard->image);
    peer_queue_set_image(shard->shares->busy_notices.queue, shard->image);
}
