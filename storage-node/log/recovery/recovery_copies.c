/* Recognizes what a file-by-file copy of a running node leaves (docs/decisions/0071-damage.md). A second pass over such
 * a copy brings every current file, but may keep those that retention or compaction has removed in between.
 *
 * Other surplus segments were put back after the log had given up their offsets. They may be the only copy, and are set
 * aside. */
#include "common/base/assert.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/recovery/recovery.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_sizes.h"
#include "storage-node/log/segment/segment_verify.h"

/* Why the log has no place for a segment. */
enum surplus {
    SURPLUS_BELOW_START,
    SURPLUS_MERGED,  /* compaction has merged it into an earlier one */
    SURPLUS_SKIPPED, /* an earlier one leaves its offsets unused */
};

/* Whether the log itself has deleted a segment below its start mark. An interrupted deletion leaves the segment's first
 * mark, and a copy in two passes also an older start mark. A log that gives up a missing segment keeps neither, but an
 * operator may put them back too, so in such a log an older start mark proves nothing. */
static bool copies_was_deleted(const struct recovery *recovery, int64_t offset)
{
    const struct first_mark *marks = (const void *)recovery->marks.data;
    char path[DISK_PATH_MAX];

    if (recovery->starts.offsets[0] <= offset) {
        log_file_path(&recovery->log->files, SKIPPED_FILE_NAME, path);
        return path_probe(recovery->log->files.disk, path, FILE_READ) == STATUS_NOT_FOUND;
    }
    for (size_t i = 0; i < recovery->marks.size / sizeof(*marks); i++) {
        if (marks[i].base_offset == offset) {
            return true;
        }
    }
    return false;
}

static enum status copies_remove_segment(struct recovery *recovery, int64_t offset, enum surplus why)
{
    const struct log_files *files = &recovery->log->files;
    struct tail_directory *aside = recovery->options->aside;
    const bool put_back = why == SURPLUS_BELOW_START ? !copies_was_deleted(recovery, offset) : why == SURPLUS_SKIPPED;
    char path[DISK_PATH_MAX];
    uint64_t size;

    segment_path(files, offset, SEGMENT_LOG, "", path);
    if (!put_back || aside == NULL || (disk_file_size(files->disk, path, &size) == STATUS_OK && size == 0)) {
        return path_remove(files->disk, path);
    }
    aside->put_back = true;
    return tail_directory_move(aside, files, offset);
}

/* Takes the .log files of recovery->segments in [from, to) out of the log. Their other files then count as strays. */
static enum status copies_remove_segments(struct recovery *recovery, int64_t from, int64_t to, enum surplus why)
{
    struct offset_list *segments = &recovery->segments;
    enum status status = STATUS_OK;
    size_t kept = 0;

    ASSERT(why == SURPLUS_SKIPPED || to <= segments->offsets[segments->count - 1]); /* the end of the log stays */
    for (size_t i = 0; i < segments->count; i++) {
        const int64_t offset = segments->offsets[i];

        if (offset < from || offset >= to) {
            segments->offsets[kept++] = offset;
        } else if (status == STATUS_OK) {
            status = copies_remove_segment(recovery, offset, why);
        }
    }
    segments->count = kept;
    return status == STATUS_OK ? log_sync_names(&recovery->log->files) : status;
}

/* Whether there are segments on both sides of `mark`, and none that spans it. The one at the mark may be missing. */
static bool copies_end_at_mark(struct recovery *recovery, int64_t mark)
{
    const struct offset_list *segments = &recovery->segments;
    size_t below = 0;

    while (below < segments->count && segments->offsets[below] < mark) {
        below++;
    }
    return below > 0 && below < segments->count &&
           (segments->offsets[below] == mark || recovery_file_end(recovery, segments->offsets[below - 1], "") == mark);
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
    if (confirmed && copies_end_at_mark(recovery, mark)) {
        status = copies_remove_segments(recovery, 0, mark, SURPLUS_BELOW_START);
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

/* Finds what shared_loss_skip_end writes in the place of lost records: markers, the last without a producer, and an
 * empty batch if more offsets are lost. */
struct skip_search {
    int64_t offset; /* that those batches must span */
    bool in_run;    /* only markers and empty batches have followed a marker at or below `offset` */
    int64_t end;    /* of the skipped offsets; at most `offset`: there are none */
};

static void copies_note_skip(void *context, const struct batch_header *header, uint32_t position)
{
    struct skip_search *search = context;

    (void)position;
    search->in_run = header->control ? search->in_run || header->base_offset <= search->offset
                                     : search->in_run && header->record_count == 0;
    if (search->in_run && !batch_has_producer(header)) {
        search->end = batch_last_offset(header) + 1;
    }
}

/* Compaction leaves such batches too. */
static bool copies_is_compacted(const struct recovery *recovery, int64_t offset)
{
    struct compaction_state state;
    enum compaction_file_kind kind;

    return recovery->compacted && compaction_file_read(&recovery->log->files, &state, &kind) == STATUS_OK &&
           offset < state.compacted_end;
}

enum status recovery_remove_merged(struct recovery *recovery, const struct segment *segment, uint32_t sound)
{
    const struct partition_log *log = recovery->log;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;

    if (next == log->segment_count) {
        return STATUS_OK;
    }
    const int64_t next_base = log->segments[next]->base_offset;
    struct skip_search skip = {.offset = next_base};
    struct segment_verify verify = {.base_offset = segment->base_offset,
                                    .end_offset = SEGMENT_END_UNKNOWN,
                                    .size = segment->size,
                                    .intact = copies_note_skip,
                                    .context = &skip};

    if (segment->damage.count == 0 && sound == segment->size && segment->end_offset <= next_base) {
        return STATUS_OK;
    }
    enum status status = segment_verify(&log->files, &verify, UINT64_MAX);
    const bool overlaps = status == STATUS_END && verify.found.count == 0 && verify.next_offset > next_base &&
                          copies_overlap_is_proven(&log->files, &verify, next_base);

    segment_damage_clear(&verify.found);
    if (overlaps && skip.end > next_base && !copies_is_compacted(recovery, next_base)) {
        status = copies_remove_segments(recovery, next_base, verify.next_offset, SURPLUS_SKIPPED);
    } else if (overlaps && (recovery->compacted || log->config.compact) &&
               offset_list_has(&recovery->segments, verify.next_offset)) {
        status = copies_remove_segments(recovery, next_base, verify.next_offset, SURPLUS_MERGED);
    } else {
        return status == STATUS_END ? STATUS_OK : status;
    }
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
