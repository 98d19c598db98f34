/* What a log knows of its producers: from the journal or the newest snapshot, and from the batches behind it. */
#include "storage-node/log/recovery/recovery.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/producers/producer_snapshot.h"
#include "storage-node/log/segment/batch_cursor.h"

#define SNAPSHOTS_SPARE 4
/* Enough for the headers of a few small batches: what walks headers only must not read what lies between them. */
#define HEADER_BUFFER_SIZE 4096

/* Loads the producers as they were at `offset`. Not every roll leaves a snapshot, so compaction may have purged markers
 * after the newest one, and no batch would end a transaction that is open in it. Such a snapshot counts as corrupt. */
static enum status log_decode_snapshot(struct partition_log *log, struct bytes contents, int64_t offset)
{
    const enum status status = producer_snapshot_decode(contents, offset, &log->producers);

    if (status == STATUS_OK && offset < log->cleaned.purged_end &&
        producer_state_first_open(&log->producers) != OFFSET_NONE) {
        producer_state_clear(&log->producers);
        return STATUS_CORRUPT;
    }
    return status;
}

static enum status log_read_snapshot(struct partition_log *log, int64_t offset)
{
    char path[DISK_PATH_MAX];
    uint8_t *contents;
    size_t size;
    enum status status;

    segment_path(&log->files, offset, SEGMENT_SNAPSHOT, "", path);
    status = disk_read_file(log->files.disk, path, PRODUCER_SNAPSHOT_SIZE_MAX, &contents, &size);
    if (status == STATUS_OK) {
        status = log_decode_snapshot(log, bytes_of(contents, size), offset);
        memory_free(contents);
    }
    return status;
}

/* Notes the producers of all batches at and behind `offset`. */
static enum status log_scan_producers(struct partition_log *log, int64_t offset, struct space buffer)
{
    for (size_t i = log_segment_at(log, offset); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct batch_cursor cursor;
        struct batch_header header;
        struct file *file;
        uint32_t position = 0;
        enum status status;

        if (segment->size == 0 || segment->end_offset <= offset) {
            continue;
        }
        status = offset > segment->base_offset
                     ? segment_seek(&log->files, segment, offset, segment->size, &position)
                     : STATUS_OK;
        if (status == STATUS_OK) {
            status = segment_open(&log->files, segment, FILE_READ, &file);
        }
        if (status != STATUS_OK) {
            return status;
        }
        log->unsaved += segment->size - position;
        batch_cursor_init_sparse(&cursor, file, buffer, position, segment->size);
        while ((status = batch_cursor_next(&cursor, &header)) == STATUS_OK) {
            struct bytes batch = BYTES_NULL;

            if (batch_last_offset(&header) < offset || !batch_has_producer(&header)) {
                continue;
            }
            if (header.control && batch_cursor_bytes(&cursor, &batch) == STATUS_IO) {
                return STATUS_IO;
            }
            log_note_producer(log, &header, batch, header.base_offset, PRODUCER_UNSEEN);
        }
        /* What is damaged in a segment that is trusted is left out, as for epochs. */
        if (status != STATUS_END && status != STATUS_CORRUPT && status != STATUS_TRUNCATED) {
            return status;
        }
    }
    return STATUS_OK;
}

static void snapshots_name(void *context, const char *name, enum disk_kind kind)
{
    enum segment_part part;
    int64_t offset;

    if (kind == DISK_FILE && segment_name_parse(name, &offset, &part) && part == SEGMENT_SNAPSHOT) {
        offset_list_add(context, offset);
    }
}

enum status log_remove_snapshots(struct partition_log *log, int64_t offset)
{
    struct offset_list snapshots = {0};
    enum status status = disk_list(log->files.disk, log->files.directory, snapshots_name, &snapshots);

    for (size_t i = 0; i < snapshots.count && status == STATUS_OK; i++) {
        if (snapshots.offsets[i] > offset) {
            status = log_remove_snapshot(log, snapshots.offsets[i]);
        }
    }
    offset_list_free(&snapshots);
    return status;
}

/* Keeps the newest snapshot and those where a segment begins; of others a few, since removing takes time. */
static enum status log_thin_snapshots(struct partition_log *log, const struct offset_list *snapshots)
{
    const bool many = snapshots->count > log->segment_count + SNAPSHOTS_SPARE;

    for (size_t i = 0; i < snapshots->count; i++) {
        const int64_t offset = snapshots->offsets[i];
        const bool segment_start = log->segments[log_segment_at(log, offset)]->base_offset == offset;
        const bool stray = offset < log->segments[0]->base_offset || offset > log->log_end;
        enum status status = STATUS_OK;

        if (stray || (many && !segment_start && offset < log->snapshot_offset)) {
            status = log_remove_snapshot(log, offset);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

/* The newest of the snapshots in the list that can be used; *from is where batches tell more. */
static enum status log_load_snapshot(struct partition_log *log, int64_t snapshot_max,
                                     const struct offset_list *snapshots, int64_t *from)
{
    enum status status = STATUS_OK;

    for (size_t i = snapshots->count; i > 0 && status == STATUS_OK && log->snapshot_offset == OFFSET_NONE; i--) {
        const int64_t offset = snapshots->offsets[i - 1];

        if (offset > snapshot_max || offset > log->log_end) {
            continue;
        }
        if (offset < log->segments[0]->base_offset) {
            break; /* batches behind it were deleted: it would know too little of its producers */
        }
        if (offset <= log->saved_offset) {
            log->snapshot_offset = offset;
            break; /* the journal knows more */
        }
        producer_state_clear(&log->producers);
        log->saved_offset = OFFSET_NONE;
        status = log_read_snapshot(log, offset);
        if (status == STATUS_OK) {
            log->snapshot_offset = offset;
            *from = offset;
        } else if (status == STATUS_CORRUPT || status == STATUS_NOT_FOUND || status == STATUS_TOO_LARGE) {
            status = log_remove_snapshot(log, offset);
        }
    }
    return status;
}

/* As log_load_producers, of the snapshots in the list. What the journal said of the log is loaded, if there was
 * anything. */
static enum status log_load_producers_from(struct partition_log *log, int64_t snapshot_max,
                                           struct offset_list *snapshots)
{
    uint8_t headers[HEADER_BUFFER_SIZE];
    /* Also what DeleteRecords has hidden: its producers may have had no answer, and send it again. */
    int64_t from = log->segments[0]->base_offset;
    enum status status;

    log->snapshot_offset = OFFSET_NONE;
    log->unsaved = 0;
    offset_list_sort(snapshots);
    status = log_load_snapshot(log, snapshot_max, snapshots, &from);
    if (log->saved_offset != OFFSET_NONE) {
        from = log->saved_offset;
    }
    if (status == STATUS_OK) {
        status = log_thin_snapshots(log, snapshots);
    }
    if (status != STATUS_OK || from >= log->log_end) {
        return status;
    }
    log_transactions_cut(log, from);
    status = log_scan_producers(log, from, (struct space){headers, sizeof(headers)});
    producer_state_commit(&log->producers);
    return status;
}

enum status log_load_producers(struct partition_log *log, int64_t snapshot_max)
{
    struct offset_list snapshots = {0};
    enum status status = disk_list(log->files.disk, log->files.directory, snapshots_name, &snapshots);

    if (status == STATUS_OK) {
        producer_state_clear(&log->producers);
        log->saved_offset = OFFSET_NONE;
        status = log_load_producers_from(log, snapshot_max, &snapshots);
    }
    offset_list_free(&snapshots);
    return status;
}

/* Loads the journal's entry. One that speaks of more than there is would speak of other batches once the log has grown
 * again. */
static enum status recovery_take_saved(struct recovery *recovery)
{
    const struct log_journal_entry *saved = recovery->options->producers;
    struct partition_log *log = recovery->log;

    if (saved == NULL) {
        return STATUS_OK;
    }
    if (!(recovery->resumed || recovery->options->clean) || saved->offset > log->log_end) {
        return log_disown_producers(log);
    }
    if (recovery->saved && log_decode_snapshot(log, saved->snapshot, saved->offset) == STATUS_OK) {
        log->saved_offset = saved->offset;
    }
    return STATUS_OK;
}

enum status recovery_producers(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    int64_t snapshot_max = log->log_end;
    enum status status;

    if (recovery->first_walked < log->segment_count) {
        snapshot_max = log->segments[recovery->first_walked]->base_offset;
    }
    status = recovery_take_saved(recovery);
    if (status == STATUS_OK) {
        status = log_load_producers_from(log, snapshot_max, &recovery->snapshots);
    }
    for (size_t i = recovery->first_walked; i < log->segment_count && status == STATUS_OK; i++) {
        status = log_renew_aborted(log, log->segments[i]);
    }
    return status;
}
