/* .millrace_compacted: what compaction has to remember of a log across restarts. */
#ifndef LOG_COMPACTION_FILE_H
#define LOG_COMPACTION_FILE_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "storage-node/log/segment/segment_name.h"

#include <stdint.h>

/* The compacted end of a log whose segments are being deleted for a restart. The next open completes that. */
#define COMPACTED_END_DISCARDED INT64_MAX

/* To purge is to remove a tombstone or a transaction marker whose delete horizon has passed. All zeros describe a log
 * that was never compacted. */
struct compaction_state {
    int64_t compacted_end; /* no key occurs twice below this offset */
    int64_t purged_end;    /* everything purged from this log, or from one that it was copied from, lies below */
    int64_t purge_due_ms;  /* wall clock: a compaction from then on finds something to purge; 0: nothing is pending */
    int64_t held_end;      /* something below this offset was kept only because a replica lacks it; 0: nothing was */
    int64_t begun_end;     /* an unfinished pass, or a leader's, has used the records below; 0: none */
    int32_t purged_epoch;  /* purged_end refers to records of this leader epoch and earlier ones */
    int32_t recopy_epoch;  /* see partition_log_recopy_epoch */
};

enum compaction_file_kind {
    COMPACTION_FILE_NONE,        /* missing or damaged: the state is all zeros */
    COMPACTION_FILE_OFFSET_ONLY, /* written by release 1 or 2: only compacted_end is known */
    COMPACTION_FILE_FULL
};

/* Replaces the file atomically and durably. Blocks. */
MUST_USE enum status compaction_file_write(const struct log_files *files, const struct compaction_state *state);
/* Blocks. Fails only if the disk cannot be read. */
MUST_USE enum status compaction_file_read(const struct log_files *files, struct compaction_state *state,
                                          enum compaction_file_kind *kind);

#endif
