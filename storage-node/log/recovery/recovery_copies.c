/* Recognizes what a file-by-file copy of a running node leaves (docs/decisions/0071-damage.md). A second pass over such
 * a copy brings every current file, but may keep those that retention or compaction has removed in between. */
#include "common/base/assert.h"
#include "storage-node/log/recovery/recovery.h"
#include "storage-node/log/segment/segment_sizes.h"
#include "storage-node/log/segment/segment_verify.h"

/* Removes the .log files of recovery->segments in [from, to). Their other files then count as strays. */
static enum status copies_remove_segments(struct recovery *recovery, int64_t from, int64_t to)
{
    struct offset_list *segments = &recovery->segments;
    enum status status = STATUS_OK;
    size_t kept = 0;

    ASSERT(offset_list_has(segments, to)); /* the end of the log stays */
    for (size_t i = 0; i < segments->count; i++) {
        const int64_t offset = segments->offsets[i];

        if (offset < from || offset >= to) {
            segments->offsets[kept++] = offset;
        } else if (status == STATUS_OK) {
            status = segment_remove_part(&recovery->log->files, offset, SEGMENT_LOG, "");
        }
    }
    segments->count = kept;
    return status == STATUS_OK ? log_sync_names(&recovery->log->files) : status;
}

enum status recovery_remove_expired(struct recovery *recovery)
{
    const struct partition_log_options *options = recovery->options;
    struct partition_log *log = recovery->log;
    struct offset_list *marks = &recovery->starts;
    enum status status = STATUS_OK;
    char path[DISK_PATH_MAX];

    if (marks->count == 0) {
        return STATUS_OK;
    }
    offset_list_sort(marks);
    const int64_t mark = marks->offsets[marks->count - 1];
    /* The mark alone deletes nothing. After a crash the checkpoint may be too old, but only a copy has two marks. */
    const bool confirmed = mark <= options->log_start_offset || (marks->count > 1 && !options->clean);

    log->integrity.start_mark = mark;
    if (confirmed && offset_list_has(&recovery->segments, mark) && recovery->segments.offsets[0] < mark) {
        status = copies_remove_segments(recovery, 0, mark);
    }
    for (size_t i = 0; i + 1 < marks->count && status == STATUS_OK; i++) {
        start_mark_path(&log->files, marks->offsets[i], path);
        status = path_remove(log->files.disk, path);
    }
    return status;
}

/* Whether an intact segment really passes `next_base`. No checksum covers the offset of its last batch. */
static bool copies_overlap_is_proven(const struct log_files *files, const struct segment_verify *verify,
                                     int64_t next_base)
{
    const int64_t overlap = verify->next_offset - next_base;
    struct buffer sizes = {0};

    if (overlap > verify->last_gap || !gap_is_one_bit(0, overlap)) {
        return true;
    }
    segment_sizes_read(files, &sizes);
    const bool listed = segment_sizes_lists(&sizes, verify->base_offset, verify->next_offset);

    buffer_deinit(&sizes);
    return listed;
}

enum status recovery_remove_merged(struct recovery *recovery, const struct segment *segment, uint32_t sound)
{
    const struct partition_log *log = recovery->log;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;
    struct segment_verify verify = {
        .base_offset = segment->base_offset, .end_offset = SEGMENT_END_UNKNOWN, .size = segment->size};

    if (next == log->segment_count || !(recovery->compacted || log->config.compact)) {
        return STATUS_OK;
    }
    const int64_t next_base = log->segments[next]->base_offset;

    if (segment->damage.count == 0 && sound == segment->size && segment->end_offset <= next_base) {
        return STATUS_OK;
    }
    enum status status = segment_verify(&log->files, &verify, UINT64_MAX);
    const bool merged = status == STATUS_END && verify.found.count == 0 && verify.next_offset > next_base &&
                        offset_list_has(&recovery->segments, verify.next_offset) &&
                        copies_overlap_is_proven(&log->files, &verify, next_base);

    segment_damage_clear(&verify.found);
    if (!merged) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    status = copies_remove_segments(recovery, next_base, verify.next_offset);
    recovery->suspects->added = status == STATUS_OK;
    return status == STATUS_OK ? STATUS_BUSY : status;
}

static bool copies_take_first_marker(void *offset, const struct txn_index_entry *entry)
{
    *(int64_t *)offset = entry->last_offset;
    return false;
}

void recovery_doubt_purged(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;

    for (size_t i = 0; i < log->segment_count && log->segments[i]->base_offset < log->compacted.state.purged_end; i++) {
        struct segment *segment = log->segments[i];
        struct batch_header header;
        struct batch_place place;
        int64_t marker = OFFSET_NONE;

        if (segment->aborted.count > 0 && segment->damage.count == 0 &&
            txn_index_walk(&log->files, &segment->aborted, 0, 0, copies_take_first_marker, &marker) == STATUS_OK &&
            marker >= log->log_start && segment_find(&log->files, segment, marker, &place) == STATUS_OK &&
            segment_read_header(&log->files, segment, place.position, &header) == STATUS_OK &&
            (header.base_offset != marker || header.record_count == 0)) {
            segment->aborted.state = TXN_INDEX_DAMAGED;
        }
    }
}

bool recovery_is_replay_hole(struct recovery *recovery, struct segment *segment, const struct damaged_range *range)
{
    struct partition_log *log = recovery->log;

    /* A block that a disk has zeroed rarely both begins and ends where batches do. */
    return !recovery->options->clean && recovery->permits.size > 0 && segment == log_active(log) &&
           !offset_list_has(&recovery->damaged, segment->base_offset) && range->kind == DAMAGE_CORRUPT &&
           range->end_position < segment->size && range->end_position - range->position >= SEGMENT_MARK_SIZE &&
           segment_is_marked(&log->files, segment, range->position) &&
           segment_is_marked(&log->files, segment, range->end_position - SEGMENT_MARK_SIZE);
}
