/* Log compaction (KIP-58): retains only the newest record of each key. A worker rewrites the sealed segments in short
 * slices, so that other jobs can use its thread in between:
 *
 *     learn    reads the keys of the segments that are not compacted yet, until the key map is full
 *     rewrite  copies each segment, from the oldest up to that point, to a temporary file, and syncs it
 *     swap     on the loop: renames the new file over the old one atomically, so that a crash leaves either of them
 *
 * Adjacent segments that fit into one are joined (join_file.h). A rewritten segment keeps its offset range and the
 * start of each leader epoch: its last batch and each epoch's first batch are retained, if necessary without records.
 * replica/replica_compaction.c decides which log is compacted next. */
#ifndef LOG_COMPACTION_H
#define LOG_COMPACTION_H

#include "common/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct partition_log;

/* The outcome of a compaction. */
struct compaction_result {
    const char *directory; /* of the partition; borrowed for the call */
    enum status status;
    int64_t end; /* on success, the log is compacted up to this offset */
    uint64_t bytes_before;
    uint64_t bytes_after;
    int64_t pause_ms; /* the minimum time until the log's next compaction */
};

/* The compaction slot that the logs of one loop share, so that one is compacted at a time. Must outlive every
 * compaction. */
struct compaction_slot {
    size_t map_size;  /* the most bytes for the key map */
    int64_t pause_ms; /* between two compactions of a log; a failure has its own back-off */
    int64_t kept_end; /* for the next compaction: the committed records below it are hidden, and await their backup */
    bool taken;
    /* Throttles: called on the loop after a slice that read and wrote `moved` bytes. Returns 0 if the next slice may
     * start, or else the nanoseconds until it is called again, with `moved` 0. NULL: no throttle. */
    uint64_t (*rest_ns)(struct compaction_slot *place, uint64_t moved);
    /* Called on the loop with the outcome, unless the compaction was cancelled or the log has left the loop. */
    void (*ended)(struct compaction_slot *place, const struct compaction_result *result);
    /* Called on the loop as the last step, however the compaction ended; the next one may start. `moved`: the bytes of
     * the last slice, which were not passed to rest_ns. May be NULL. */
    void (*released)(struct compaction_slot *place, uint64_t moved);
};

enum compaction_need {
    COMPACTION_NONE,  /* nothing to do until more is appended or the records age */
    COMPACTION_LATER, /* a compaction is running, or the pause after the last one has not passed */
    COMPACTION_NOW
};

/* Tombstones and transaction markers at or after `offset` are kept, because a replica may lack them. Applies to
 * compactions that start later. Until the first call the log counts as the only replica. */
void partition_log_set_replicated_end(struct partition_log *log, int64_t offset);
/* Whether the log should be compacted below `committed_end`: its dirty ratio is high enough, an uncompacted record is
 * older than max.compaction.lag.ms, or a tombstone or marker can be purged. */
enum compaction_need partition_log_compaction_need(const struct partition_log *log, int64_t now_ms,
                                                   int64_t committed_end);
/* Whether a compaction may become necessary by `until_ms` (wall clock) without another append: because time passes, the
 * high watermark advances or a replica catches up. */
bool partition_log_compaction_expected(const struct partition_log *log, int64_t until_ms);
/* Before a truncation to `offset`: cancels a compaction that reaches beyond it. True while that compaction has not
 * ended; its worker could overwrite what the truncation records in .millrace_compacted. */
bool partition_log_cancel_compaction(struct partition_log *log, int64_t offset);
/* Starts a compaction of a log whose need is COMPACTION_NOW. `place` must be free, and is taken until the last job
 * ends. */
void partition_log_compact(struct partition_log *log, int64_t now_ms, int64_t committed_end,
                           struct compaction_slot *place);

#endif
