/* The part of a compaction that blocks: reads segments and writes them anew. Touches nothing of the log but files. */
#ifndef LOG_COMPACTION_WORK_H
#define LOG_COMPACTION_WORK_H

#include "common/env/env.h"
#include "storage-node/log/compaction/compact_batch.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/compaction_file.h"
#include "storage-node/log/segment/segment.h"

/* Behind the name of a .log that was written anew and waits to take the old one's place. */
#define SEGMENT_COMPACTED ".cleaned"

struct compaction_source {
    int64_t base_offset;
    int64_t end_offset;
    uint32_t size;
    bool aborted; /* it has an index of aborted transactions, or may have: it stays alone */
};

struct compaction_job {
    struct env_job job;
    struct compaction_place *place;
    struct partition_log *log; /* the loop's; NULL: gone */
    bool cancelled;            /* atomic */
    struct log_files files;    /* a cache and a directory name of its own */
    struct compact_rules rules;
    struct transaction_outcomes outcomes;
    struct producer_window *producers;
    int64_t *indexes; /* base offsets of segments that may have an index of aborted transactions */
    size_t index_count;
    size_t index_at;
    size_t noted;     /* source up to which it is known whether it has one */
    struct batch_compactor compactor;
    uint32_t index_interval;
    struct compaction_state state; /* the log's, as the job has written it to the file */
    int64_t reach_end;             /* the loop's: no source extends beyond this offset */
    struct compaction_source *sources;
    size_t source_count;
    size_t at;           /* the present one */
    bool learning;
    struct file *file;   /* of the present one; NULL: to be opened */
    struct file **replaced; /* .logs that the loop gives up: the last to close one waits while its blocks are freed */
    size_t replaced_count;
    struct batch_cursor cursor;
    struct buffer window; /* the cursor's */
    uint64_t size_max;   /* of a target that takes several sources */
    struct segment *target;
    size_t first;        /* source that the target, or the last one, began with; `at` is behind its last one */
    bool goes_on;        /* the next source goes into the target, too */
    bool changed;        /* the target differs from its source */
    int32_t leader_epoch; /* of the last batch that was rewritten; at least 0, which no epoch precedes */
    struct buffer unwritten; /* behind what the target's file has */
    uint64_t bytes_before;
    uint64_t bytes_after;
    uint64_t moved;         /* bytes that the last slice has read and written, until they are paid for */
    struct env_timer pause; /* between slices */
    /* The result of this slice, if it is one: for the loop to swap in. Its `aborted` is UNSEEN if the index of aborted
     * transactions stays, MISSING if it goes, THERE if a new one waits as the .log does. */
    struct segment *rewritten;
    bool joined; /* .millrace_joined is there: the next slice begins with its end */
    enum status status; /* BUSY: another slice; END: all is done */
};

/* For the first `count` segments. */
struct compaction_job *compaction_job_create(struct partition_log *log, size_t count, int64_t now_ms,
                                             struct compaction_place *place);
void compaction_job_destroy(struct compaction_job *job);
/* A slice, as the job's `work`. */
void compaction_work(struct env_job *job);

#endif
