/* Looks up a record's timestamp by its offset, from which consumer lag is computed in time. */
#ifndef SERVER_RECORD_TIME_H
#define SERVER_RECORD_TIME_H

#include "storage-node/server/shard/shard.h"

/* The cost of one lookup, for env_spend. */
#define RECORD_TIME_COST 5

/* Only transaction markers and aborted records follow the offset. ListOffsets passes the value on in `read_times`. */
#define RECORD_TIME_NONE (-2)

/* Returns the timestamp, in ms since 1970, of the first record from `offset` on that is neither a marker nor aborted,
 * or RECORD_TIME_NONE. Within a batch it is interpolated between the batch's first and maximum timestamp. Returns -1 if
 * the offset is not below the high watermark, or if too many batches would have to be passed. Never blocks on the disk:
 * it returns -1 instead and starts a prefetch, so that a later call succeeds. For a record that is only in the store
 * the result is that of partition_estimate_time. The partition must be online and owned by this loop. */
int64_t record_time(struct shard *shard, const struct partition *partition, int64_t offset);
/* The same among the records below `end`, which is at most the high watermark. */
int64_t record_time_before(struct shard *shard, const struct partition *partition, int64_t offset, int64_t end);

#endif
