/* See worker_share.h. */
#include "storage-node/backup/worker_share.h"

#include "storage-node/backup/backups_private.h"
#include "storage-node/server/shard/service.h"

/* The workers that other jobs than urgent ones leave to tiered topics, and to the jobs that they yield to. */
#define SPARE_WORKERS THRESHOLD("backup.spare_workers", 1U, 7, 9)

bool worker_share_has_room(const struct shard *shard, enum store_job_kind kind)
{
    const bool downloads = kind == STORE_JOB_DOWNLOAD;
    const char *setting = downloads ? "remote.log.reader.threads" : "remote.log.manager.copier.thread.pool.size";
    uint32_t taken = kind == STORE_JOB_URGENT ? 0 : SPARE_WORKERS;

    if (shard->backups->share.jobs[kind] == 0) {
        return true;
    }
    for (uint32_t i = 0; i < shard->count; i++) {
        for (size_t counted = downloads ? kind : 0; counted <= kind; counted++) {
            taken += shard_at(shard, i)->backups->share.jobs[counted];
        }
    }
    return taken < (uint32_t)config_int32(shard->service->config, setting);
}

uint64_t worker_share_reserved_bytes(const struct shard *shard)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < shard->count; i++) {
        bytes += shard_at(shard, i)->backups->share.reserved_bytes;
    }
    return bytes;
}
