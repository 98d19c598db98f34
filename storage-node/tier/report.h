/* What a shard reports about tiered storage, for `millrace status`, the console and the metrics. */
#ifndef NODE_TIER_REPORT_H
#define NODE_TIER_REPORT_H

#include "common/tier/status.h"
#include "storage-node/server/shard/shard.h"

struct problems;

/* False unless the partition is tiered and this shard leads it. `status->error` is borrowed until the caller returns to
 * the loop. */
bool tier_report_partition(const struct shard *shard, const struct partition *partition,
                           struct tier_partition_status *status);
/* Adds a notice if the node cannot use the cluster's store. On the first shard. */
void tier_report_problems(const struct shard *shard, struct problems *problems);
/* Adds a problem and returns true if the shard knows of records in the store that it cannot read. Otherwise it may
 * add a notice about records that were given up. */
bool tier_report_unreadable(const struct shard *shard, struct problems *problems);
/* Whether the upload of a partition that the shard leads is overdue. */
bool tier_report_overdue(const struct shard *shard);
/* On the first shard. Sets *why, borrowed for the turn, if it knows what holds up the erasure of the purged topic. */
enum tier_erasure tier_report_erasure(const struct shard *shard, struct uuid topic_id, const char **why);

/* How far a leader has carried out a request for a backup (common/tier/backup_state.h). */
struct backup_progress {
    bool stored;
    bool held_back; /* `stored` leaves out committed records that may not be uploaded yet */
    bool working;
    bool failed;       /* an attempt since the request has ended without success, or none can begin */
    const char *error; /* borrowed for the turn; NULL: none */
};

/* For an online tiered partition, and the request at this offset. */
struct backup_progress tier_report_backup(const struct partition *partition, int64_t request);

#endif
