/* See earlier_producers.h. */
#include "storage-node/log/earlier_producers.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/producers/producer_snapshot.h"

bool partition_log_lacks_producers(const struct partition_log *log)
{
    return log->earlier.missing && log->segment_count == 1 && log->segments[0]->base_offset == log->log_end;
}

bool partition_log_forgot_producers(const struct partition_log *log)
{
    return log->config.tiered && log->earlier.incomplete_end > 0 && log->earlier.incomplete_end == log->log_end;
}

static enum status log_prepend_producers(struct partition_log *log, struct bytes contents)
{
    struct producer_state earlier;

    producer_state_init(&earlier);
    const enum status status = producer_snapshot_decode(contents, INT64_MAX, &earlier);

    producer_state_prepend(&log->producers, &earlier, log->segments[0]->base_offset);
    producer_state_deinit(&earlier);
    return status;
}

void partition_log_recall_producers(struct partition_log *log, struct bytes contents)
{
    ASSERT(log->env == NULL && partition_log_forgot_producers(log));
    if (log_prepend_producers(log, contents) == STATUS_OK) {
        log->earlier = (struct log_earlier){.kept = log->earlier.kept, .unsaved = true};
    }
}

void partition_log_keep_producers(struct partition_log *log, bool keep)
{
    log->earlier.kept = keep;
}

void partition_log_encode_earlier_producers(const struct partition_log *log, int64_t offset, size_t size_max,
                                            struct buffer *out)
{
    producer_snapshot_encode_before(&log->producers, offset,
                                    size_max < PRODUCER_SNAPSHOT_SIZE_MAX ? size_max : PRODUCER_SNAPSHOT_SIZE_MAX, out);
}

enum status log_write_earlier_producers(struct partition_log *log, int64_t offset)
{
    struct buffer contents;
    bool released = false;

    ASSERT(!partition_log_forgot_producers(log));
    log_drop_doubtful_producers(log, offset);
    buffer_init(&contents);
    partition_log_encode_earlier_producers(log, offset, SIZE_MAX, &contents);
    enum status status = segment_write_part(&log->files, offset, SEGMENT_PRODUCERS, buffer_bytes(&contents));

    /* However small the segment is, its producers are worth all of the reserve that retention may use. */
    while (status == STATUS_NO_SPACE && partition_log_producer_count(log) > 0 &&
           space_reserve_release_for_retention(log->files.disk, log->files.directory, UINT64_MAX)) {
        released = true;
        status = segment_write_part(&log->files, offset, SEGMENT_PRODUCERS, buffer_bytes(&contents));
    }
    if (released) {
        space_reserve_reclaim(log->files.disk, log->files.directory);
    }
    buffer_deinit(&contents);
    log->earlier.missing = false; /* the log has had records, and may know more than a later leader */
    return status;
}

enum status log_load_earlier_producers(struct partition_log *log)
{
    const int64_t offset = log->segments[0]->base_offset;
    char path[DISK_PATH_MAX];
    uint8_t *contents;
    size_t size;

    log->earlier.missing = false;
    log->earlier.incomplete_end = 0;
    /* Without a snapshot, the state that the file was to hold is gone. */
    log->earlier.unsaved = log->earlier.unsaved && offset > 0 && log->saved.snapshot_offset != OFFSET_NONE;
    if (offset == 0 || log->saved.snapshot_offset != OFFSET_NONE) {
        return STATUS_OK;
    }
    segment_path(&log->files, offset, SEGMENT_PRODUCERS, "", path);
    enum status status = disk_read_file(log->files.disk, path, PRODUCER_SNAPSHOT_SIZE_MAX, &contents, &size);

    if (status == STATUS_OK) {
        if (log->saved.journal_offset == OFFSET_NONE) {
            status = producer_snapshot_decode(bytes_of(contents, size), offset, &log->producers);
        } else {
            status = log_prepend_producers(log, bytes_of(contents, size)); /* the entry may predate a recall */
        }
        memory_free(contents);
    }
    log->earlier.missing =
        status == STATUS_NOT_FOUND || status == STATUS_CORRUPT || status == STATUS_TOO_LARGE || status == STATUS_IO;
    if (log->earlier.missing && log->log_end > offset) {
        log->earlier.incomplete_end = log->log_end;
    }
    return log->earlier.missing ? STATUS_OK : status;
}

enum status partition_log_adopt_producers(struct partition_log *log, struct bytes contents)
{
    ASSERT(log->env == NULL && partition_log_lacks_producers(log));
    enum status status = STATUS_OK;

    /* No batch can restore this state, so the snapshot is a second copy against damage. */
    for (enum segment_part part = SEGMENT_PRODUCERS; part <= SEGMENT_SNAPSHOT && status == STATUS_OK; part++) {
        status = segment_write_part(&log->files, log->log_end, part, contents);
        status = status == STATUS_OK ? log_sync_part(&log->files, log->log_end, part) : status;
    }
    if (status == STATUS_OK) {
        status = log_sync_names(&log->files);
    }
    if (status == STATUS_OK) {
        return log_load_producers(log, log->log_end);
    }
    return log_failure_passes(status) ? STATUS_OK : status;
}
