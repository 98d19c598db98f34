/* Divides the store's workers of a node among the uploads and downloads of backups on all its shards.
 *
 * A job has one task at a time in a lane, and a lane is first in, first out. So limiting the jobs keeps the lanes free
 * of queues, and bounds the memory and the load on the disks. A shard may always run one job of each kind. It therefore
 * never waits for another shard: it asks again whenever its own work advances. */
#ifndef BACKUP_WORKER_SHARE_H
#define BACKUP_WORKER_SHARE_H

#include "storage-node/server/shard/shard.h"

/* An upload yields to those of the kinds before its own. */
enum store_job_kind {
    STORE_JOB_URGENT,   /* a backup that removed records or a deletion wait for */
    STORE_JOB_INTERNAL, /* a backup of group offsets or of the state of queues */
    STORE_JOB_PERIODIC, /* any other backup */
    STORE_JOB_DOWNLOAD,
    STORE_JOB_KINDS
};

/* One shard's; all zero at first. Other shards and workers read it. */
struct worker_share {
    _Atomic uint32_t jobs[STORE_JOB_KINDS]; /* that run; the shard counts them itself */
    _Atomic uint64_t reserved_bytes;        /* that its downloads are about to write to the disks */
};

/* Whether the shard may start another job. Shards that ask at the same moment may each exceed the limit by one. */
bool worker_share_has_room(const struct shard *shard, enum store_job_kind kind);
/* On any thread: the sum of `reserved_bytes` over the node. */
uint64_t worker_share_reserved_bytes(const struct shard *shard);

#endif
