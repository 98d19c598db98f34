/* Looks up a record's timestamp by its offset, from which consumer lag is computed in time. */
#ifndef SERVER_RECORD_TIME_H
#define SERVER_RECORD_TIME_H

#include "storage-node/server/shard/shard.h"

/* The cost of one lookup, for env_spend. */
#define RECORD_TIME_COST 5

/* Returns the timestamp, in ms since 1970, of the record at `offset` or else of the next record. Within a batch it is
 * interpolated between the batch's first and maximum timestamp. Returns -1 if there is no such record below the high
 * watermark. Never blocks on the disk: it returns -1 instead and starts a prefetch, so that a later call succeeds. The
 * partition must be online and owned by this loop. */
int64_t record_time(struct shard *shard, const struct partition *partition, int64_t offset);

#endif
