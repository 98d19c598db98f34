/* See lost_records.h. */
#include "storage-node/log/lost_records.h"

#include "common/base/assert.h"
#include "storage-node/log/log_state.h"

int64_t partition_log_first_present(const struct partition_log *log)
{
    int64_t first = log->log_start;
    const struct damaged_range *range = log_damage_from(log, first);

    while (range != NULL && range->kind == DAMAGE_MISSING && range->from <= first) {
        first = range->to;
        range = log_damage_from(log, first);
    }
    return first;
}

bool partition_log_checks_suspect(const struct partition_log *log)
{
    return log->integrity.checks_suspect;
}

void partition_log_note_skipped_head(struct partition_log *log)
{
    char path[DISK_PATH_MAX];

    if (partition_log_first_present(log) == log->log_start) {
        return;
    }
    log_file_path(&log->files, SKIPPED_FILE_NAME, path);
    if (path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE) == STATUS_OK) {
        log_mark_dirty(log, DIRTY_NAMES);
    }
}

enum status partition_log_skip_to(struct partition_log *log, int64_t end, int32_t leader_epoch)
{
    /* The batch is short, because a copy in the store may end among the skipped offsets and cannot continue inside a
     * batch. But a start would take a gap of one bit for a flipped offset. */
    int64_t from = end - 1;

    ASSERT(end > log->log_end);
    if (log->failure != STATUS_OK || log->offload.stale || end > LOG_OFFSET_MAX) {
        return STATUS_IO;
    }
    while (gap_is_one_bit(log->log_end, from)) {
        from--;
    }
    return log_append_empty(log, from, end, leader_epoch);
}
