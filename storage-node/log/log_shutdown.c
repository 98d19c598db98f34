/* A clean stop: everything synced, what waited for the indexes written; producers and epochs at the log's end go to
 * the journal of the log directory. A log that nothing was appended to since it was opened has all that and costs
 * nothing. */
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/first_mark.h"

#include "common/env/disk.h"

/* What an open on another thread needs at a time. */
#define SHUTDOWN_OPEN_MAX 8

static enum status log_sync_all(struct partition_log *log)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < log->segment_count && status == STATUS_OK; i++) {
        struct segment *segment = log->segments[i];

        /* A segment may have been durable up to its end before it was sealed, without its other files. */
        if (segment->end_offset <= log->sync.settled_end && segment != log_active(log)) {
            if (segment->aborted.check_written) {
                status = log_sync_part(&log->files, segment->base_offset, SEGMENT_TXN_CHECK);
            }
            continue;
        }
        status = segment_sync(&log->files, segment);
        if (status == STATUS_OK) {
            status = log_sync_aborted(&log->files, segment->base_offset);
        }
        if (status == STATUS_OK) {
            status = log_sync_part(&log->files, segment->base_offset, SEGMENT_SNAPSHOT);
        }
    }
    return status == STATUS_OK ? log_sync_complete(log, true) : status;
}

/* Everything to the files that is still in memory. */
static enum status log_write_out(struct partition_log *log, bool sync)
{
    enum status status = partition_log_flush(log);

    if (status != STATUS_OK || !partition_log_unsettled(log)) {
        return status;
    }
    /* Where many logs stop together the next start takes the epochs of the last segment from the journal, or its
     * batches: replacing thousands of small files is the slowest thing a stop could do. */
    if (sync || log->sync.settled_end < log_active(log)->base_offset) {
        status = log_write_epochs(log);
    }
    if (status == STATUS_OK) {
        status = segment_trim(&log->files, log_active(log));
    }
    return status == STATUS_OK ? segment_write_waiting(&log->files, log_active(log)) : status;
}

void partition_log_settle(struct partition_log *log)
{
    log_sync_reset(log);
    log_mark_clean(log, DIRTY_NAMES | DIRTY_IDENTITY | DIRTY_SINCE_OPEN);
}

bool partition_log_unsettled(const struct partition_log *log)
{
    return log->failure == STATUS_OK && log_is_dirty(log, DIRTY_SINCE_OPEN) && log->made.segment;
}

enum status partition_log_shutdown(struct partition_log *log, bool sync)
{
    const bool detached = log->files.cache == NULL;
    enum status status = log->failure;

    if (detached) {
        log->files.cache = file_cache_create(log->files.disk, SHUTDOWN_OPEN_MAX);
    }
    if (status == STATUS_OK) {
        status = log_write_out(log, sync);
    }
    if (status == STATUS_OK && sync && partition_log_unsettled(log)) {
        status = log_sync_all(log);
        log_mark_clean(log, status == STATUS_OK ? DIRTY_SINCE_OPEN : 0);
    }
    log_fail_if_fatal(log, status);
    if (detached) {
        log_destroy_cache(log);
    }
    return status;
}
