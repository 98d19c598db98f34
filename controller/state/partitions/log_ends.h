/* The log end offsets of the replicas of leaderless partitions, as nodes report them in heartbeats. If no replica is
 * known to have all committed records and the topic allows an unclean election, electing the longest log loses least.
 *
 * The table exists only in the active controller's memory; nodes send their reports again to a new one. A node may
 * fail to report, so an election waits for at most `wait_ns`. */
#ifndef STATE_LOG_ENDS_H
#define STATE_LOG_ENDS_H

#include "common/base/map.h"
#include "common/metadata/image.h"

#define LOG_ENDS_WAIT_NS (1000 * UINT64_C(1000000))
/* Tracked besides `more`, as room for deleted ones. An untracked partition elects its first available replica. */
#define LOG_ENDS_MAX 100000

struct log_ends {
    struct map partitions;
    size_t more;      /* partitions that are tracked beyond LOG_ENDS_MAX; set by the caller */
    uint64_t wait_ns; /* LOG_ENDS_WAIT_NS, unless the caller sets it */
    uint32_t awaited; /* how often log_ends_longest has asked its caller to wait */
};

struct log_end {
    int32_t broker_id;
    int32_t last_epoch;   /* leader epoch of the last batch; -1: the log is empty */
    int64_t offset;       /* the log end offset */
    int32_t latest_epoch; /* the highest leader epoch in the log's history, even without records; -1: unknown */
};

void log_ends_init(struct log_ends *ends);
void log_ends_deinit(struct log_ends *ends);
/* Initializes `ends` as a deep copy of `from`, for use on a worker. Release it with log_ends_deinit. */
void log_ends_copy(struct log_ends *ends, const struct log_ends *from);
void log_ends_clear(struct log_ends *ends);
/* Records a node's report, made when it saw the partition leaderless in `leader_epoch`. Ignores one of an older
 * epoch. */
void log_ends_note(struct log_ends *ends, struct uuid topic_id, int32_t partition, int32_t leader_epoch,
                   const struct log_end *end);
/* Drops all reports of the node. It visits every tracked partition. */
void log_ends_forget_node(struct log_ends *ends, int32_t broker_id);
/* Returns the node with the longest log among the replicas whose bits are set in `active`: the highest last epoch, then
 * the highest offset, then the first in the replica list. An empty log wins if it has deleted all records of that one.
 * -1: none has reported. Sets *wait if some have not reported and `wait_ns` has not passed since the first call
 * for this leader epoch. */
int32_t log_ends_longest(struct log_ends *ends, struct uuid topic_id, int32_t index,
                         const struct partition_image *partition, uint32_t active, uint64_t now_ns, bool *wait);
/* Whether that node has reported a log with records for the partition's current leader epoch. */
bool log_ends_has_records(const struct log_ends *ends, struct uuid topic_id, int32_t index,
                          const struct partition_image *partition, int32_t broker_id);
/* Whether all replicas whose bits are set in `active` have reported for the partition's current leader epoch. */
bool log_ends_are_complete(const struct log_ends *ends, struct uuid topic_id, int32_t index,
                           const struct partition_image *partition, uint32_t active);
/* The longest log, if all replicas whose bits are set in `active` have reported; the partition is then forgotten. */
MUST_USE bool log_ends_take_longest(struct log_ends *ends, struct uuid topic_id, int32_t index,
                                    const struct partition_image *partition, uint32_t active, struct log_end *longest);

#endif
