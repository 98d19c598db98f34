/* The start mark: an empty file whose name has the base offset of the first segment. It tells recovery whether earlier
 * segments were deleted or lost. Renaming it needs no free space, and precedes each deletion. A power failure may undo
 * the rename alone, but then the deleted segment is still there as .log.deleted: that name is removed only after a
 * sync of the directory.
 *
 * A log needs no mark while its only segment begins at offset 0: the loss of that segment is a lost end.
 * With class fsync the mark also waits for the first sync, so that no power failure explains a missing segment. */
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

enum status log_set_start_mark(struct partition_log *log, int64_t offset)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    enum status status = STATUS_OK;

    start_mark_path(&log->files, offset, to);
    if (log->integrity.start_mark == OFFSET_NONE) {
        status = path_probe(log->files.disk, to, FILE_WRITE | FILE_CREATE);
    } else if (log->integrity.start_mark != offset) {
        start_mark_path(&log->files, log->integrity.start_mark, from);
        status = disk_rename(log->files.disk, from, to);
    }
    if (status != STATUS_OK) {
        return log_remove_start_mark(log); /* maintenance creates it again */
    }
    log->integrity.start_mark = offset;
    log_mark_dirty(log, DIRTY_NAMES);
    return STATUS_OK;
}

enum status log_move_start_mark(struct partition_log *log, int64_t offset)
{
    const int64_t mark = log->integrity.start_mark;

    return mark != OFFSET_NONE && mark < offset ? log_set_start_mark(log, offset) : STATUS_OK;
}

void log_create_start_mark(struct partition_log *log)
{
    const int64_t first = log->segments[0]->base_offset;
    const bool synced =
        log->config.durability != DURABILITY_FSYNC || log->sync.durable_end > first || log->log_end == first;

    if (log->integrity.start_mark == OFFSET_NONE && log->made.segment && synced &&
        (log->segment_count > 1 || first > 0)) {
        (void)!log_set_start_mark(log, first);
    }
}
