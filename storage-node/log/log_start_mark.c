/* The start mark: an empty file whose name has the base offset of the first segment. It tells recovery whether earlier
 * segments were deleted or lost. Renaming it needs no free space, and precedes each deletion. A power failure may undo
 * the rename alone, but then the deleted segment is still there as .log.deleted: that name is removed only after a
 * sync of the directory.
 *
 * A log gets the mark with its second segment. Until then, a lost first segment is a lost end. */
#include "storage-node/log/log_state.h"

enum status log_remove_start_mark(struct partition_log *log)
{
    char path[DISK_PATH_MAX];

    if (log->integrity.start_mark == OFFSET_NONE) {
        return STATUS_OK;
    }
    start_mark_path(&log->files, log->integrity.start_mark, path);
    const enum status status = path_remove(log->files.disk, path);

    if (status == STATUS_OK) {
        log->integrity.start_mark = OFFSET_NONE;
        log_mark_dirty(log, DIRTY_NAMES);
    }
    return status;
}

enum status log_move_start_mark(struct partition_log *log, int64_t offset)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];

    if (log->integrity.start_mark == OFFSET_NONE || log->integrity.start_mark >= offset) {
        return STATUS_OK;
    }
    start_mark_path(&log->files, log->integrity.start_mark, from);
    start_mark_path(&log->files, offset, to);
    if (disk_rename(log->files.disk, from, to) != STATUS_OK) {
        return log_remove_start_mark(log); /* maintenance creates it again */
    }
    log->integrity.start_mark = offset;
    log_mark_dirty(log, DIRTY_NAMES);
    return STATUS_OK;
}

void log_create_start_mark(struct partition_log *log)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    if (log->config.integrity && log->integrity.start_mark == OFFSET_NONE && log->segment_count > 1) {
        start_mark_path(&log->files, log->segments[0]->base_offset, path);
        if (path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE) == STATUS_OK) {
            log->integrity.start_mark = log->segments[0]->base_offset;
            log_mark_dirty(log, DIRTY_NAMES);
        }
    }
}
