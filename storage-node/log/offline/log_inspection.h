/* Verifies the segments of a partition directory without opening its log, for `millrace log`. All calls block, and
 * none changes a file. */
#ifndef LOG_LOG_INSPECTION_H
#define LOG_LOG_INSPECTION_H

#include "common/base/buffer.h"
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/segment/segment_verify.h"

struct log_inspection {
    struct log_files files;
    char log_directory[DISK_PATH_MAX];
    struct offset_list segments; /* base offsets, ascending; the first has no file if `lacks_head` */
    struct offset_list snapshots;
    bool is_partition; /* otherwise the segments may be any selection, and need not be contiguous */
    bool lacks_head;
    bool replicated; /* the last checkpoint shows that the partition has other replicas */
    bool settled; /* the node has shut down cleanly, and its next start has nothing to complete */
    int64_t start_offset; /* by the checkpoint */

    /* Private. */
    struct buffer sizes;
    struct buffer marks; /* array of struct first_mark */
    int64_t end_offset; /* by the checkpoint; 0: unknown */
};

struct inspected_segment {
    int64_t base_offset;
    int64_t end_offset;
    uint32_t size; /* without the padding after the last batch */
    uint32_t first_crc; /* of its first mark: first_mark.h */
    struct segment_damage damage;
    struct txn_index aborted;
    bool index_wrong;   /* the .txnindex contradicts its .txncheck or the markers */
    bool transactional; /* an intact batch belongs to a transaction */
};

/* `directory` is an absolute path without a trailing slash. Call log_inspection_deinit after a failure too. */
MUST_USE enum status log_inspection_init(struct log_inspection *log, struct disk *disk, const char *directory);
void log_inspection_deinit(struct log_inspection *log);
/* Verifies the segment at `index` of log->segments. Damage is no failure. Free `segment` after a failure too. */
MUST_USE enum status log_inspect_segment(const struct log_inspection *log, size_t index,
                                         struct inspected_segment *segment);
void inspected_segment_deinit(struct inspected_segment *segment);

#endif
