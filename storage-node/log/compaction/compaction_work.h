/* The blocking part of a compaction, which reads segments and rewrites them on a worker. The worker uses the log's
 * files and the job's own copy of its state, never struct partition_log. Private to this folder. */
#ifndef LOG_COMPACTION_WORK_H
#define LOG_COMPACTION_WORK_H

#include "common/env/env.h"
#include "storage-node/log/compaction/compact_batch.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/compaction_file.h"
#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/segment/segment.h"

/* The suffix of a rewritten file that has not replaced the original yet. */
#define SEGMENT_COMPACTED ".cleaned"

struct compaction_source {
    int64_t base_offset;
    int64_t end_offset;
    uint32_t size;
    uint32_t first_crc;   /* see first_mark.h */
    uint32_t start;       /* the bytes before are dropped unread: they end with damage below the log start offset */
    int64_t start_offset; /* the offset after that damage; 0: there is none */
    bool verified; /* a verification has accepted its leader epochs, whatever the epoch cache says */
    const struct txn_index *aborted; /* in the job's `indexes`, or NULL; with one, it is not joined with others */
};

struct compaction_job {
    struct env_job job;
    struct compaction_slot *place;
    struct partition_log *log; /* only for the loop; NULL: the log has left its loop */
    bool cancelled;            /* atomic */
    bool map_is_full;          /* the keys of later records are left to the next compaction */
    struct log_files files;    /* with the job's own file cache and copy of the path */
    struct compact_rules rules;
    struct transaction_outcomes outcomes;
    struct producer_window *producers;
    struct txn_index *indexes; /* copies of the log's aborted transaction indexes that are not empty */
    size_t index_count;
    size_t index_at;
    struct epoch_cache epochs;           /* a copy of the log's */
    struct segment_damage source_damage; /* empty; makes the cursor check the order of offsets */
    int64_t reading;                     /* the base offset of the segment whose file or index was read last */
    struct buffer sizes;                 /* of the finished targets: segment_sizes.h */
    bool records_sizes;
    struct batch_compactor compactor;
    uint32_t index_interval;
    struct compaction_state state; /* the log's state, as the job has written it to the file */
    int64_t reach_end;             /* only for the loop: no source extends beyond this offset */
    struct compaction_source *sources;
    size_t source_count;
    size_t at;           /* index of the current source */
    bool learning;
    struct file *file;   /* of the current source; NULL: not open yet */
    struct file **replaced; /* replaced .log files, for a worker to close: the last close blocks while space is freed */
    size_t replaced_count;
    struct batch_cursor cursor;
    struct buffer window; /* the cursor's read buffer */
    uint64_t size_max;   /* bytes; limits a target that joins several sources */
    struct segment *target;
    size_t first;        /* the first source of the current or last target, whose last source precedes `at` */
    bool joins_next;     /* the next source is joined into the target too */
    bool changed;        /* the target differs from its source */
    int32_t leader_epoch; /* of the last batch that was rewritten; at least 0, which no epoch precedes */
    struct buffer unwritten; /* batches of the target that are not in its file yet */
    uint64_t bytes_before;
    uint64_t bytes_after;
    uint64_t moved;         /* bytes that the last slice read and wrote, until they are charged to the throttle */
    struct env_timer pause; /* the throttle's delay between slices */
    /* A segment that this slice has completed, for the loop to swap in; or NULL. */
    struct segment *rewritten;
    bool shrunk_aborted; /* it has a new aborted transaction index, which waits beside the new .log */
    bool joined; /* .millrace_joined exists: the next slice first completes that join */
    enum status status; /* of the last slice. BUSY: another one is needed; END: finished; otherwise the failure */
};

/* Creates the job that compacts the first `count` segments. `stable_end` is the last stable offset. Call on the log's
 * loop. */
struct compaction_job *compaction_job_create(struct partition_log *log, size_t count, int64_t stable_end,
                                             int64_t now_ms, struct compaction_slot *place);
void compaction_job_destroy(struct compaction_job *job);
/* Runs one slice; the `work` function of the job. */
void compaction_work(struct env_job *job);
/* Call between two slices, after one has failed to open its source. Passes over the sources below `first_offset`, which
 * retention has deleted. False: the missing source is not among them. */
bool compaction_job_skip_deleted(struct compaction_job *job, int64_t first_offset);

#endif
