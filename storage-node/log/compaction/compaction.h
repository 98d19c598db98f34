/* Compaction of a log (KIP-58): of each key only the newest record stays. Sealed segments are rewritten by a worker, in
 * slices, so that others who wait for its threads get their turn:
 *
 *     learn    reads the segments that were not compacted yet, up to where the map of keys is full
 *     rewrite  each segment from the oldest up to there, into a file beside it, synced
 *     swap     on the loop: the new file takes the old one's name, in one step, so that a crash finds one or the other
 *
 * Segments that fit into one become one (join_file.h). Each keeps its range of offsets: the last batch stays, if only
 * as an empty one. */
#ifndef LOG_COMPACTION_H
#define LOG_COMPACTION_H

#include "common/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct partition_log;

/* What became of a compaction. */
struct compaction_result {
    const char *directory; /* of the partition; borrowed for the call */
    enum status status;
    int64_t end; /* if all went well: compacted up to here */
    uint64_t bytes_before;
    uint64_t bytes_after;
    int64_t pause_ms; /* until the next one at the earliest */
};

/* What the logs of one loop share: one of them is compacted at a time. Lives longer than any compaction. */
struct compaction_place {
    size_t map_size;  /* bytes for the map of keys */
    int64_t pause_ms; /* between two compactions of a log; after failures it gets longer */
    bool taken;
    /* On the loop, after a slice that has read and written so many bytes: 0 if the next one may begin, else
     * nanoseconds until it is asked again, for no bytes. NULL: it always may. */
    uint64_t (*rest_ns)(struct compaction_place *place, uint64_t moved);
    /* On the loop; not called if the log has left it meanwhile. */
    void (*ended)(struct compaction_place *place, const struct compaction_result *result);
    /* On the loop, last of all, however the compaction ended: the next one may start. `moved`: bytes of the last slice,
     * which rest_ns was not told of. May be NULL. */
    void (*released)(struct compaction_place *place, uint64_t moved);
};

enum compaction_need {
    COMPACTION_NONE,  /* until more is appended, or older */
    COMPACTION_LATER, /* one is under way, or has just ended; after a failure that takes longer each time */
    COMPACTION_NOW
};

/* Tombstones and transaction markers at or after `offset` are kept, because a replica may lack them. Applies to
 * compactions that start later. Until the first call the log counts as the only replica. */
void partition_log_set_replicated_end(struct partition_log *log, int64_t offset);
/* Whether the log should be compacted below `committed_end`: enough of it is new, something new is older than
 * max.compaction.lag.ms, or a tombstone or marker can be purged. */
enum compaction_need partition_log_compaction_need(const struct partition_log *log, int64_t now_ms,
                                                   int64_t committed_end);
/* Whether a compaction may become necessary by `until_ms` (wall clock) without another append: because time passes, the
 * high watermark advances or a replica catches up. */
bool partition_log_compaction_expected(const struct partition_log *log, int64_t until_ms);
/* Before a truncation to `offset`: cancels a compaction that reaches beyond it. True while that compaction has not
 * ended; its worker could overwrite what the truncation records in .millrace_compacted. */
bool partition_log_cancel_compaction(struct partition_log *log, int64_t offset);
/* Starts one that is needed now; the place must be free, and is taken until the last job has ended. */
void partition_log_compact(struct partition_log *log, int64_t now_ms, int64_t committed_end,
                           struct compaction_place *place);

#endif
