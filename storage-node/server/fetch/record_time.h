/* When a record was written, by its offset: what a reader who stopped there is behind. */
#ifndef SERVER_RECORD_TIME_H
#define SERVER_RECORD_TIME_H

#include "storage-node/server/shard/shard.h"

/* What it costs (env_spend). */
#define RECORD_TIME_COST 5

/* The timestamp of the record at `offset`, in ms since 1970, or of the next one there is; of one within a batch by its
 * place between the batch's first and latest time. Never waits for the disk: -1 if it would have to, then a worker
 * brings in what is needed and a later question is answered. -1 too if there is no such record below the high
 * watermark. The partition is online, on this loop. */
int64_t record_time(struct shard *shard, const struct partition *partition, int64_t offset);

#endif
