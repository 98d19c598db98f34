/* The state of a log's due index (log_due.h). Only log_due.c changes it; the simulator reads it. */
#ifndef LOG_DUE_INDEX_H
#define LOG_DUE_INDEX_H

#include "common/base/list.h"
#include "storage-node/log/due/due_scan.h"

#define DUE_RUNS_MAX 64

struct due_merge_job;
struct due_scan_job;
struct partition_log;

struct due_index {
    struct partition_log *log;
    struct due_run *runs[DUE_RUNS_MAX]; /* in log order; those in files come first */
    size_t run_count;
    struct due_run *tail;        /* NULL: empty */
    struct due_position indexed; /* the runs and the tail have all keys before this */
    /* The segments' latest_due_ms are complete up to here. It is ahead of `indexed` only while the index is stuck: time
     * retention must work on a full disk too. */
    struct due_position dated;
    int64_t wanted_end; /* committed */
    struct due_scan_job *scan;
    struct due_merge_job *merge;
    struct list queries; /* of struct due_query, waiting or with a job */
    /* After a failure that kind of job rests until the next query or log_due_maintain. */
    enum status scan_failure;
    enum status dating_failure;
    enum status merge_failure;
};

#endif
