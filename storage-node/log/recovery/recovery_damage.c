/* The checks of an open that tell damage from what a crash leaves. Damage is recorded and not truncated, because the
 * records after it may be the only copy. */
#include "common/base/integers.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/recovery/recovery.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_sizes.h"
#include "storage-node/log/segment/segment_verify.h"

/* Whether a power failure has interrupted a deletion that included the segment at `offset`. */
static bool recovery_was_deleting(const struct recovery *recovery, int64_t offset)
{
    return !recovery->options->clean && !recovery->options->kept && offset_list_has(&recovery->hidden, offset);
}

static enum status recovery_add_empty(struct recovery *recovery, int64_t offset)
{
    const struct log_files *files = &recovery->log->files;
    char path[DISK_PATH_MAX];

    offset_list_add(&recovery->segments, offset);
    offset_list_sort(&recovery->segments);
    recovery->log->made.segment = true;
    segment_path(files, offset, SEGMENT_LOG, "", path);
    return path_probe(files->disk, path, FILE_WRITE | FILE_CREATE);
}

/* Completes partition_log_restart: replaces all segments with an empty one at `offset`. */
static enum status recovery_finish_restart(struct recovery *recovery, int64_t offset)
{
    const struct log_files *files = &recovery->log->files;
    struct offset_list *segments = &recovery->segments;
    enum status status = log_sync_names(files); /* the mark may be only in the page cache */

    while (status == STATUS_OK && segments->count > 0) {
        status = segment_remove_part(files, segments->offsets[--segments->count], SEGMENT_LOG, "");
    }
    status = status == STATUS_OK ? log_sync_names(files) : status;
    return status == STATUS_OK ? recovery_add_empty(recovery, offset) : status;
}

int64_t recovery_file_end(struct recovery *recovery, int64_t base_offset, const char *ending)
{
    const struct log_files *files = &recovery->log->files;
    char path[DISK_PATH_MAX];
    struct batch_cursor cursor;
    struct batch_header header;
    int64_t end = OFFSET_NONE;
    struct file *file;
    uint64_t size;

    segment_path(files, base_offset, SEGMENT_LOG, ending, path);
    if (disk_file_size(files->disk, path, &size) != STATUS_OK || size > SEGMENT_SIZE_MAX ||
        disk_open(files->disk, path, FILE_READ, &file) != STATUS_OK) {
        return OFFSET_NONE;
    }
    batch_cursor_init(&cursor, file, recovery_buffer(recovery), 0, (uint32_t)size);
    while (batch_cursor_next(&cursor, &header) == STATUS_OK) {
        end = int64_max(end, batch_last_offset(&header) + 1);
    }
    file_unref(file);
    return end;
}

/* The start mark can be deleted together with the first segments. A log does not advance its first segment without a
 * mark, so the last known start offset takes its place. Returns OFFSET_NONE if nothing shows a loss. */
static int64_t recovery_infer_start_mark(struct recovery *recovery)
{
    /* A log that an earlier release wrote has no marks at all, and its checkpoint may lag behind its retention.
     * Compaction removes the marks of segments, however, so their absence from a compacted log shows nothing. */
    const bool lags = recovery->marks.size == 0 && !recovery->log->config.compact && !recovery->options->reopened;
    const int64_t first = recovery->segments.count > 0 ? recovery->segments.offsets[0] : 0;
    int64_t start = recovery->options->log_start_offset;
    size_t deleted = recovery->hidden.count;

    if (lags || first <= start) {
        return OFFSET_NONE;
    }
    /* A power failure can undo the creation of the mark, but then the deleted segments are still there. */
    while (deleted > 0 && recovery->hidden.offsets[deleted - 1] >= first) {
        deleted--;
    }
    if (deleted > 0) {
        start = int64_max(start, recovery_file_end(recovery, recovery->hidden.offsets[deleted - 1], SEGMENT_DELETED));
    }
    return first > start ? start : OFFSET_NONE;
}

enum status recovery_check_head(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const int64_t found = log->integrity.start_mark;
    const int64_t mark = found != OFFSET_NONE ? found : recovery_infer_start_mark(recovery);
    const int64_t start = recovery->options->log_start_offset;
    const int64_t expected = mark > start ? mark : start;

    if (mark == OFFSET_NONE) {
        return STATUS_OK;
    }
    if (recovery->segments.count == 0 || mark > recovery->segments.offsets[recovery->segments.count - 1]) {
        return recovery->cutting ? recovery_finish_restart(recovery, mark) : log_remove_start_mark(log);
    }
    const int64_t first = recovery->segments.offsets[0];
    const bool unsynced = recovery_may_lack_head(recovery, first, start);

    if (!segment_gap_is_damage(expected, first) || recovery_was_deleting(recovery, mark) ||
        (log->config.durability != DURABILITY_FSYNC && unsynced)) {
        return log_move_start_mark(log, first);
    }
    /* A transaction that is open in an earlier snapshot may have lost its marker, and would never end. */
    for (size_t i = 0; i < recovery->snapshots.count; i++) {
        if (recovery->snapshots.offsets[i] < first) {
            (void)!segment_remove_part(&log->files, recovery->snapshots.offsets[i], SEGMENT_SNAPSHOT, "");
        }
    }
    /* An empty segment keeps the log start offset in place, and is then found to end too early. If nothing shows that
     * the log was ever synced, that is a hole like any other after the recovery point. */
    recovery->lost_head_end = unsynced && found == OFFSET_NONE ? 0 : first;
    return recovery_add_empty(recovery, expected);
}

enum status recovery_finish_deletion(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = STATUS_OK;
    size_t count = 1;

    while (status == STATUS_OK && count < log->segment_count) {
        struct segment *segment = log->segments[count - 1];

        if (segment->damage.count != 1 || segment->damage.ranges[0].position < segment->size ||
            !recovery_was_deleting(recovery, segment->damage.ranges[0].from)) {
            count++;
        } else if (log->config.durability == DURABILITY_MEMORY && !log->config.tiered) {
            /* Only such a log deletes several old segments without a sync in between. If it was a truncation instead,
             * the leader's start offset shows that. */
            status = log_delete_segments(log, 0, count, 0, false);
            recovery->first_walked -= count < recovery->first_walked ? count : recovery->first_walked;
            log->head_doubtful = true;
            count = 1;
        } else {
            segment->end_offset = segment->damage.ranges[0].from;
            segment_damage_clear(&segment->damage);
            status = log_delete_segments(log, count, log->segment_count - count, 0, false);
            recovery->first_walked = recovery->first_walked < count ? recovery->first_walked : count - 1;
            recovery->last_epoch = EPOCH_NONE;
        }
    }
    return status;
}

enum status recovery_remove_empty_stray(struct recovery *recovery, const struct segment *segment)
{
    const struct partition_log *log = recovery->log;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;
    int64_t known_end = recovery->options->clean ? recovery->options->recovery_point : 0;
    const struct segment *stray = segment;

    if (next == log->segment_count) {
        return STATUS_OK;
    }
    if (segment->size > 0 || segment->base_offset >= log->integrity.start_mark) {
        stray = log->segments[next];
        known_end = next + 1 < log->segment_count ? log->segments[next + 1]->base_offset : known_end;
        if (stray->size > 0 ||
            !segment_excludes(&log->files, segment->base_offset, segment->size, stray->base_offset, known_end)) {
            return STATUS_OK;
        }
    } else if (next > 1 || log->segments[next]->base_offset != log->integrity.start_mark) {
        return STATUS_OK;
    }
    const enum status status = segment_remove_part(&log->files, stray->base_offset, SEGMENT_LOG, "");

    recovery->suspects->added = status == STATUS_OK;
    return status == STATUS_OK ? STATUS_BUSY : status;
}

enum status recovery_load_aborted(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < log->segment_count && status == STATUS_OK; i++) {
        if (offset_list_has(&recovery->aborted, log->segments[i]->base_offset)) {
            status = txn_index_load(&log->files, &log->segments[i]->aborted);
        }
    }
    return status;
}

void recovery_doubt_restored(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    bool restored = false;

    /* A missing segment counts as damage of the one before it, and nothing records how many were missing. */
    for (size_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];

        restored |= segment->damage.count == 0 && offset_list_has(&recovery->damaged, segment->base_offset);
        if (restored && segment->aborted.count == 0) {
            segment->aborted.state = TXN_INDEX_DAMAGED;
        }
        restored &= segment->damage.count == 0;
    }
}

bool recovery_must_verify(const struct recovery *recovery, const struct segment *segment)
{
    return offset_list_has(&recovery->suspects->segments, segment->base_offset) ||
           offset_list_has(&recovery->damaged, segment->base_offset);
}

/* The leader epoch before the segment at `index`. A damaged epoch file must not make its first batch look flipped. */
static int32_t recovery_epoch_before(struct partition_log *log, size_t index)
{
    const int32_t cached = epoch_cache_of(&log->epochs, log->segments[index]->base_offset - 1);
    struct segment *previous = index > 0 ? log->segments[index - 1] : NULL;
    int32_t last;

    if (previous == NULL || previous->end_offset <= previous->base_offset ||
        recovery_read_epoch(&log->files, previous, previous->end_offset - 1, &last) != STATUS_OK) {
        return cached;
    }
    return last < cached ? last : cached;
}

static void recovery_note_loss(struct partition_log *log)
{
    log->may_lack = true;
    (void)!log_file_write(&log->files, LOST_FILE_NAME, "");
}

enum status recovery_verify(struct recovery *recovery, struct segment *segment, int64_t whole_end, uint32_t *torn)
{
    struct partition_log *log = recovery->log;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;
    const int64_t point = recovery->options->recovery_point;
    struct segment_verify verify = {
        .base_offset = segment->base_offset,
        .end_offset = next < log->segment_count ? log->segments[next]->base_offset : recovery->suspects->log_end,
        .size = segment->size,
        .epoch = recovery_epoch_before(log, next - 1)};
    const enum status status = segment_verify(&log->files, &verify, UINT64_MAX);

    segment_damage_clear(&segment->damage);
    segment->damage.verified = true;
    *torn = segment->size;
    for (uint32_t i = 0; i < verify.found.count; i++) {
        struct damaged_range range = verify.found.ranges[i];
        const bool last = range.end_position == segment->size;

        /* Neither a read error nor bad bytes after a clean shutdown are a torn write. Their offsets stay taken. */
        if (last && verify.end_offset == SEGMENT_END_UNKNOWN &&
            (range.kind == DAMAGE_UNREADABLE ||
             (range.kind == DAMAGE_CORRUPT && recovery->options->clean && point > range.from))) {
            range.to = point > range.from ? point : range.from + 1;
            log->tail_doubtful |= !recovery->options->clean; /* the range may hold more offsets than that */
        }
        if (range.from < whole_end && recovery_is_replay_hole(recovery, segment, &range)) {
            recovery_note_loss(log);
            whole_end = range.from;
        }
        if ((range.from >= whole_end && range.kind != DAMAGE_UNREADABLE && range.to != recovery->suspects->log_end) ||
            (last && range.to == range.from)) {
            *torn = range.position;
            break;
        }
        segment_damage_add(&segment->damage, range);
        log->integrity.met_damage = true;
    }
    segment_damage_clear(&verify.found);
    return status == STATUS_END ? STATUS_OK : status;
}

static void note_intact(void *context, const struct batch_header *header, uint32_t position)
{
    struct segment_tail *tail = context;

    if (position < tail->position) {
        tail->offset = header->base_offset;
        tail->position = position;
    }
}

void recovery_judge_cut(struct recovery *recovery, const struct segment *segment, uint32_t position)
{
    struct partition_log *log = recovery->log;
    struct segment_tail tail = {.base_offset = segment->base_offset, .position = segment->size, .size = segment->size};
    struct segment_verify verify = {.base_offset = segment->base_offset,
                                    .end_offset = SEGMENT_END_UNKNOWN,
                                    .size = segment->size,
                                    .intact = note_intact,
                                    .context = &tail,
                                    .position = position,
                                    .next_offset = position > 0 ? segment->end_offset : segment->base_offset};
    enum status status = STATUS_OK;

    /* In the other classes a power failure makes the replica ineligible anyway. */
    if (log->config.durability != DURABILITY_FSYNC) {
        return;
    }
    while (status == STATUS_OK && tail.position == tail.size) {
        status = segment_verify(&log->files, &verify, 1);
    }
    segment_damage_clear(&verify.found);
    if (tail.position == tail.size) {
        return;
    }
    log->tail_doubtful = true;
    (void)!log_file_write(&log->files, DOUBT_FILE_NAME, ""); /* otherwise only this process knows */
    if (recovery->options->aside != NULL) {
        /* A torn write is far likelier than damage, so a full disk does not stop the recovery. */
        recovery->options->aside->incomplete |=
            tail_directory_copy(recovery->options->aside, &log->files, tail) != STATUS_OK;
    }
}

bool partition_log_tail_is_doubtful(const struct partition_log *log)
{
    return log->tail_doubtful;
}

bool partition_log_doubt_tail(struct partition_log *log)
{
    char path[DISK_PATH_MAX];

    log->tail_doubtful = true;
    log_file_path(&log->files, DOUBT_FILE_NAME, path);
    log_mark_dirty(log, DIRTY_NAMES | DIRTY_SINCE_OPEN); /* the shutdown syncs the name, if the log has a segment */
    return log->made.segment && path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE) == STATUS_OK;
}

void partition_log_trust_tail(struct partition_log *log)
{
    log->tail_doubtful = false;
    (void)!log_file_remove(&log->files, DOUBT_FILE_NAME); /* otherwise the next start has the doubt again */
    log_mark_dirty(log, DIRTY_NAMES | DIRTY_SINCE_OPEN);
}

void recovery_note_batch(struct recovery *recovery, const struct segment *segment, const struct batch_place *place)
{
    const struct partition_log_options *options = recovery->options;
    const int64_t gap = place->base_offset - segment->end_offset;
    const int64_t end = place->last_offset + 1 - gap;
    const bool has_gaps = options->mirrored || options->config.compact || recovery->compacted;
    const bool flipped = gap_is_one_bit(segment->end_offset, place->base_offset) &&
                         place->last_offset + 1 != options->recovery_point &&
                         (!has_gaps || gap >= FLIPPED_GAP_MIN ||
                          (end == options->recovery_point && end != options->log_start_offset));

    recovery->unflipped_end = flipped && segment == log_active(recovery->log) ? end : 0;
}

/* Where the log should end, whatever its last batch says. */
static int64_t recovery_true_end(const struct recovery *recovery)
{
    const struct partition_log *log = recovery->log;

    if (recovery->unflipped_end > log_active(log)->base_offset && recovery->unflipped_end < log->log_end) {
        return recovery->unflipped_end;
    }
    return log->log_end;
}

bool recovery_add_suspects(struct recovery *recovery, enum status status)
{
    const struct partition_log *log = recovery->log;
    struct recovery_suspects *suspects = recovery->suspects;
    const size_t before = suspects->segments.count;

    if (status != STATUS_OK && status != STATUS_CORRUPT && status != STATUS_TRUNCATED && status != STATUS_IO) {
        return false;
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        /* STATUS_IO may also be a failed sync, which must not be tried again. */
        const bool suspect = status == STATUS_IO ? segment->damage.read_failed : segment->damage.suspect;

        if (suspect && !segment->damage.verified && !recovery_must_verify(recovery, segment)) {
            offset_list_add(&suspects->segments, segment->base_offset);
            offset_list_sort(&suspects->segments);
        }
    }
    if (status == STATUS_OK && suspects->log_end == SEGMENT_END_UNKNOWN &&
        recovery_true_end(recovery) != log->log_end) {
        suspects->log_end = recovery_true_end(recovery);
        offset_list_add(&suspects->segments, log_active(log)->base_offset);
        offset_list_sort(&suspects->segments);
    }
    suspects->added = suspects->added || suspects->segments.count > before;
    return suspects->added;
}

static void recovery_check_sizes(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    struct buffer sizes;

    buffer_init(&sizes);
    segment_sizes_read(&log->files, &sizes);
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        struct segment *segment = log->segments[i];

        if (segment_sizes_exceeded(&sizes, segment->base_offset, segment->end_offset, segment->size)) {
            segment_damage_outdate(&segment->damage, segment->base_offset, segment->end_offset, segment->size);
        }
    }
    buffer_deinit(&sizes);
}

enum status recovery_check_first_marks(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const struct first_mark *marks = (const void *)recovery->marks.data;
    enum status status = STATUS_OK;
    bool removed = false;

    for (size_t i = 0; i < recovery->marks.size / sizeof(*marks) && status == STATUS_OK; i++) {
        const struct first_mark *mark = &marks[i];
        struct segment *segment = log->segments[log_segment_at(log, mark->base_offset)];
        const bool violated = first_mark_is_violated(&log->files, mark->base_offset, mark->crc);

        /* A copy in two passes keeps the marks that a compaction has removed, even one that did not finish. */
        if (segment->base_offset != mark->base_offset || (segment->size == 0 && segment == log_active(log)) ||
            segment->first_crc != FIRST_CRC_NONE || mark->base_offset < log->compacted.state.compacted_end ||
            (violated && log->config.compact && segment != log_active(log))) {
            status = first_mark_remove(&log->files, mark->base_offset, mark->crc);
            removed = true;
            continue;
        }
        segment->first_crc = mark->crc;
        if (violated) {
            segment_damage_outdate(&segment->damage, segment->base_offset, segment->end_offset, segment->size);
        }
    }
    return status == STATUS_OK && removed ? log_sync_names(&log->files) : status;
}

/* Whether damage may hide where the log ended, which the checkpoints are too old to tell after a crash: its last bytes
 * are unreadable, or damage that was known has gone with what looked like a torn write or an unsynced file. */
static bool recovery_end_is_damaged(const struct recovery *recovery)
{
    const struct offset_list *marked = &recovery->damaged;
    const struct segment *active = log_active(recovery->log);
    const int64_t last_marked = marked->count > 0 ? marked->offsets[marked->count - 1] : OFFSET_NONE;

    if (active->damage.count > 0) {
        const struct damaged_range *last = &active->damage.ranges[active->damage.count - 1];

        if (last->kind == DAMAGE_UNREADABLE && last->end_position == active->size) {
            return true;
        }
    }
    return last_marked > active->base_offset ||
           (last_marked == active->base_offset && (recovery->shortened || active->size == 0));
}

void recovery_record_damage(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const struct offset_list *marked = &recovery->damaged;

    if (recovery->compacted) {
        recovery_check_sizes(recovery);
    }
    if (!recovery->options->clean && recovery_end_is_damaged(recovery)) {
        recovery_note_loss(log);
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];

        segment->damage.suspect = false;
        log->integrity.opened_damaged |= segment->damage.count > 0;
        if (segment->damage.count > 0 || offset_list_has(marked, segment->base_offset)) {
            log_note_damage(log, segment);
        }
        if (segment->aborted.count > 0 && !segment->aborted.has_check) {
            txn_index_save(&log->files, &segment->aborted, true);
            log_mark_dirty(log, segment->aborted.check_written ? DIRTY_SINCE_OPEN : 0);
        }
    }
    log_create_start_mark(log);
}
