/* A shard's part of the data path of share groups: the share-partitions of the partitions that it leads, and the share
 * sessions that hash to it. It is a component (node/components.h). */
#ifndef SERVER_SHARE_SERVICE_H
#define SERVER_SHARE_SERVICE_H

#include "storage-node/server/shard/shard.h"
#include "storage-node/server/share/letter_memory.h"
#include "storage-node/server/share/busy_notice.h"
#include "storage-node/server/share/session_limit.h"
#include "storage-node/server/share/window/share_window.h"

#include <stdatomic.h>

struct peer_queue;

struct share_service {
    struct shard *shard;
    struct map partitions;        /* of struct share_partition */
    struct list all_partitions;   /* also those that are closed and wait for a job */
    struct map position_lookups;  /* unfinished_jobs.c */
    struct map sessions;          /* of struct share_session */
    struct list all_sessions;     /* oldest first */
    uint64_t sessions_opened;     /* on this shard */
    struct session_limit session_limits[SESSION_RESOURCES];
    struct busy_notices busy_notices;
    struct peer_queue *dead_letters;
    struct letter_memory letter_memory;
    struct share_tally tally;
    bool stopping;
};

void share_service_create(struct shard *shard);
void share_service_stop(struct shard *shard);
bool share_service_idle(const struct shard *shard);
void share_service_destroy(struct shard *shard);
void share_service_on_image(struct shard *shard);

#endif
