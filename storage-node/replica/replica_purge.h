/* Keeps the replicas of a compacted partition equivalent although each one purges tombstones and transaction markers
 * by itself. A replica that has a record but never receives the tombstone or marker after it would, once it leads, show
 * a deleted key or an aborted record, or hold the last stable offset back for ever. Two rules prevent that:
 *
 *   1. A replica purges only below the replicated end, the offset that every assigned replica has reached. The leader
 *      computes it and sends it to its followers. A replica that is merely down therefore misses nothing. The leader
 *      sends no more than it has purged itself, so that a follower's wrong clock removes nothing early.
 *   2. The leader also sends how far its log has been purged. A follower whose log ends below that offset discards its
 *      log, unless it has been copying from this leader since it was empty. This covers what rule 1 cannot see: a
 *      replica that was unassigned for a while, one that lost the end of its log, and a new one that changes leaders
 *      while it copies, where the first leader still had a record and the second no longer has its tombstone.
 *      A reversed mirror that is copied again is below its purged end from the start. There a follower continues with
 *      every leader that has its recopy epoch (partition_log.h), and with no other.
 *
 * Safety rests on rule 2 alone, so a stale replicated end costs a second copy at worst. */
#ifndef REPLICA_REPLICA_PURGE_H
#define REPLICA_REPLICA_PURGE_H

#include <stdbool.h>
#include <stdint.h>

struct partition;

/* The replicated end rises only when all followers have been fetching for this long. A node that has just returned is
 * the likeliest to fail again; if it then lost what it had only just fetched, it would have to start from scratch. */
#define REPLICAS_SETTLE_NS UINT64_C(5000000000)

/* Recomputes the replicated end if this node leads a compacted partition with followers. True if it changed and
 * must be sent to the followers. */
bool partition_update_replicated_end(struct partition *partition);
/* On a follower: takes the value that the leader has sent. */
void partition_follow_replicated_end(struct partition *partition, int64_t end);

/* Records that a follower's log was empty when the leader of this epoch had purged up to purged_end. Initially zero. */
struct purge_baseline {
    int32_t leader_epoch;
    int64_t purged_end;
};

/* Rule 2, for an online follower whose leader has purged up to `purged_end`. True: it must not append the response's
 * records, but restart its log at the leader's start and inherit both values (struct replica_cut). */
bool partition_must_recopy(const struct partition *partition, int64_t purged_end, int32_t recopy_epoch,
                           struct purge_baseline *baseline);

#endif
