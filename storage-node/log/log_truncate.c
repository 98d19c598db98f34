/* Cutting the end of a log off, synced before it returns: what is appended next takes the place of what was cut, and
 * must never be found in front of an old tail after a power cut. That takes its time, so a worker does it to a log that
 * was taken from its loop.
 *
 * Order: later segments go first, the newest before the older ones, then the segment that holds the place. A crash in
 * between leaves a longer log, as if the cut had come later. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/directory/text_fields.h"
#include "storage-node/log/segment/first_mark.h"

#include <inttypes.h>
#include <stdio.h>

/* CUT_FILE_NAME is empty, or one line with a decimal offset. */
#define CUT_TEXT_SIZE_MAX 32

/* Says that a cut has begun, until it is durable. If the process is killed in between, the next start finds a log in
 * the page cache that the disk does not know yet, and must not go on from there: recovery.c. */
static enum status log_begin_cut(struct partition_log *log)
{
    /* Segments that became one must not come back from behind it when it has been cut. */
    enum status status = log_end_join(log);
    char path[DISK_PATH_MAX];

    if (status == STATUS_OK) {
        status = log_disown_producers(log);
    }
    if (status == STATUS_OK) {
        status = log_revoke_permit(log);
    }
    if (status == STATUS_OK && log->compacted.state.compacted_end > 0) {
        status = log_file_remove(&log->files, SIZES_FILE_NAME);
    }
    log_file_path(&log->files, CUT_FILE_NAME, path);
    return status == STATUS_OK ? path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE) : status;
}

int64_t log_cut_point(const struct log_files *files)
{
    char path[DISK_PATH_MAX];
    int64_t offset;
    uint8_t *text;
    size_t size;
    bool valid;

    log_file_path(files, CUT_FILE_NAME, path);
    if (disk_read_file(files->disk, path, CUT_TEXT_SIZE_MAX, &text, &size) != STATUS_OK) {
        return INT64_MAX;
    }
    valid = size > 0 && text_number((struct string){(const char *)text, size - 1}, INT64_MAX, &offset);
    memory_free(text);
    return valid ? offset : INT64_MAX; /* an empty one is of a cut that did not come to its end */
}

enum status log_write_cut_point(const struct log_files *files, int64_t offset)
{
    char text[CUT_TEXT_SIZE_MAX];

    snprintf(text, sizeof(text), "%" PRId64 "\n", offset);
    return log_file_write(files, CUT_FILE_NAME, text);
}

int64_t partition_log_checkpoint(struct partition_log *log, uint64_t number, uint64_t written)
{
    if (log->cut.marked && log->cut.checkpoint > 0 && written >= log->cut.checkpoint) {
        log->cut.checkpointed_end = log->sync.durable_end;
        log->cut.marked = log_end_cut(log) != STATUS_OK; /* else the next one tries again */
    } else if (!log->cut.marked) {
        log->cut.checkpointed_end = log->sync.durable_end;
    } else if (log->cut.checkpoint == 0) {
        log->cut.checkpoint = number;
    }
    return log->sync.durable_end;
}

enum status log_end_cut(struct partition_log *log)
{
    if (log->cut.checkpointed_end > log->log_end) {
        /* The checkpoints call offsets durable that lie after the new end: a start must check what replaces them. */
        const enum status status = log_write_cut_point(&log->files, log->log_end);

        log->cut.marked = status == STATUS_OK;
        log->cut.checkpoint = 0;
        return status;
    }
    log->cut.marked = false;
    return log_file_remove(&log->files, CUT_FILE_NAME); /* may be missing: a cut that has become a restart ends twice */
}

/* Ends a truncation whose steps gave `status`. After any failure the state of the files is unknown, so the log goes
 * offline. */
static enum status log_finish_cut(struct partition_log *log, enum status status)
{
    status = status == STATUS_OK ? log_end_cut(log) : status;
    if (status != STATUS_OK) {
        log_fail(log, STATUS_IO);
    }
    return status;
}

/* Where the log is to end: at a batch's start. */
struct cut_place {
    size_t segment;
    uint32_t position;
    int64_t offset;
};

/* A log must end with an intact batch: a start would take damage at its end for a torn write. */
static void cut_exclude_damage(const struct segment_damage *damage, struct cut_place *cut)
{
    for (uint32_t i = damage->count; i > 0; i--) {
        if (damage->ranges[i - 1].end_position == cut->position && damage->ranges[i - 1].from <= cut->offset) {
            cut->position = damage->ranges[i - 1].position;
            cut->offset = damage->ranges[i - 1].from;
        }
    }
}

static enum status log_find_cut(struct partition_log *log, int64_t offset, struct cut_place *cut)
{
    size_t i = log_segment_at(log, offset);
    struct segment *segment = log->segments[i];
    const struct damaged_range *range = segment_damage_from(&segment->damage, offset - 1);
    struct batch_place place;

    *cut = (struct cut_place){.segment = i, .offset = segment->base_offset};
    if (offset == segment->base_offset) {
        return STATUS_OK;
    }
    if (range != NULL && range->from <= offset) {
        *cut = (struct cut_place){.segment = i, .position = range->position, .offset = range->from};
        return STATUS_OK;
    }
    const enum status status = segment_find(&log->files, segment, offset, &place);

    *cut = (struct cut_place){.segment = i, .position = segment->size, .offset = offset};
    if (status == STATUS_OK) {
        cut->position = place.position;
        /* In the middle of a batch all of it goes. */
        cut->offset = place.base_offset < offset ? place.base_offset : offset;
        if (range == NULL || range->position != place.position + place.size) {
            return log_confirm_place(log, segment, &place);
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Puts all ends at `offset` and forgets what lay behind it. */
static enum status log_set_end(struct partition_log *log, int64_t offset)
{
    log->cut.since_open = true;
    log->log_end = offset;
    log->written_end = offset;
    log_sync_cut(log, offset);
    log_due_cut(log, offset);
    log_forget_positions(log);
    log_transactions_cut(log, offset);
    const bool damaged = log_damage_from(log, log->log_start) != NULL;

    log->integrity.opened_damaged |= damaged; /* the snapshot may be missing */
    log->integrity.guessed_epoch &= damaged;  /* a repair has cut the damage, and the guess after it */
    return log_load_producers(log, offset);
}

/* The log ends in front of a gap that compaction left, and the cut was behind it. An empty batch takes the gap's place,
 * as compaction leaves one where a producer's last record was: no file would tell of the offsets else, the next start
 * would end the log in front of them, and give them again, or show what DeleteRecords had hidden up to there. */
static enum status log_fill_gap(struct partition_log *log, int64_t offset)
{
    enum status status;

    if (offset - log->log_end > INT32_MAX) {
        return STATUS_OK; /* no batch spans that many offsets, so the log ends before the gap */
    }
    status = log_append_empty(log, log->log_end, offset, epoch_cache_latest(&log->epochs));
    /* Without room for it the log ends earlier, which is a cut too. */
    return log_failure_passes(status) ? STATUS_OK : status;
}

/* Keeps fetch responses in flight from seeing the batches that will replace those from `position` on. A response refers
 * to a range of the file until it is sent, and sendfile leaves the pages themselves in the socket until the peer reads
 * them. Truncating in place zeroes the rest of the page at `position`, and later appends would fill the range again.
 *
 * A follower verifies checksums, so zeros or a short file only make it fetch again: it is enough never to append to
 * this file. A consumer may not verify anything, so its file stays untouched and the log continues in a copy. That is
 * expensive, but consumers read only committed records, which only an unclean election truncates. An empty segment
 * cannot be rolled, and is free to copy. */
static void log_protect_responses(struct partition_log *log, struct segment *segment, uint32_t position)
{
    const bool consumed = segment->sent_end > position;

    /* A damaged file is replaced too: the log may hold a descriptor of one that has lost its name. */
    if (segment->damage.count == 0 && (position >= segment->size || (!consumed && segment->lent == 0))) {
        return;
    }
    if ((consumed || position == 0) && segment_replace_with_prefix(&log->files, segment, position) == STATUS_OK) {
        return;
    }
    segment->retired = true; /* also if the copy failed: a full disk must not prevent the truncation */
}

/* Deletes the segments after the one at index `last`. Durably, or a power failure could bring them back after a
 * segment that was truncated since. */
static enum status log_delete_after(struct partition_log *log, size_t last)
{
    if (last + 1 == log->segment_count) {
        return STATUS_OK;
    }
    const enum status status = log_delete_segments(log, last + 1, log->segment_count - last - 1, log_now(log), false);

    return status == STATUS_OK ? disk_sync_directory(log->files.disk, log->files.directory) : status;
}

/* Forgets the damage that a truncation has removed from `segment`. */
static void log_cut_damage(struct partition_log *log, struct segment *segment)
{
    struct segment_damage *damage = &segment->damage;

    while (damage->count > 0 && damage->ranges[damage->count - 1].position >= segment->size) {
        damage->count--;
    }
    if (damage->count == 0) {
        segment_damage_clear(damage);
    }
    if (damage->count == 0 && segment->aborted.state == TXN_INDEX_PARTIAL) {
        segment->aborted.state = TXN_INDEX_DAMAGED; /* it can be rebuilt completely now */
    }
    log_note_damage(log, segment);
}

static enum status log_cut(struct partition_log *log, int64_t offset)
{
    struct segment *segment;
    struct cut_place cut;
    enum status status = log_find_cut(log, offset, &cut);

    cut_exclude_damage(&log->segments[cut.segment]->damage, &cut);
    if (status == STATUS_OK && cut.offset < log->log_start) {
        /* The batch holds the log's start too, so nothing stays. */
        return partition_log_restart(log, cut.offset);
    }
    if (status == STATUS_OK) {
        status = log_uncompact_from(log, cut.offset);
    }
    if (status == STATUS_OK) {
        status = log_delete_after(log, cut.segment);
    }
    if (status != STATUS_OK) {
        return status;
    }
    segment = log->segments[cut.segment];
    log_protect_responses(log, segment, cut.position);
    status = segment_truncate(&log->files, segment, cut.position, cut.offset);
    if (status == STATUS_OK) {
        status = txn_index_truncate(&log->files, &segment->aborted, cut.offset);
    }
    if (status == STATUS_OK && segment->damage.count > 0) {
        log_cut_damage(log, segment);
    }
    if (status == STATUS_OK && segment->end_offset < log->log_start) {
        return partition_log_restart(log, cut.offset); /* the start lies in a gap, and nothing behind it stays */
    }
    if (status == STATUS_OK) {
        log_truncate_epochs(log, cut.offset);
        status = log_set_end(log, segment->end_offset);
    }
    if (status == STATUS_OK) {
        status = segment_sync(&log->files, segment);
    }
    if (status == STATUS_OK) {
        status = disk_sync_directory(log->files.disk, log->files.directory);
    }
    /* Only now: a crash must not leave a segment of another log without the mark that reveals it. */
    if (status == STATUS_OK && segment->size == 0 && segment->first_crc != FIRST_CRC_NONE) {
        status = first_mark_remove(&log->files, segment->base_offset, segment->first_crc);
        status = status == STATUS_OK ? log_sync_names(&log->files) : status;
        segment->first_crc = FIRST_CRC_NONE;
    }
    return status == STATUS_OK && log->log_end < cut.offset ? log_fill_gap(log, cut.offset) : status;
}

enum status partition_log_truncate(struct partition_log *log, int64_t offset)
{
    enum status status;

    ASSERT(offset >= 0);
    status = partition_log_flush(log);
    if (status != STATUS_OK || offset >= log->log_end) {
        return status;
    }
    if (offset < log->log_start) {
        return partition_log_restart(log, offset);
    }
    status = log_begin_cut(log);
    return log_finish_cut(log, status == STATUS_OK ? log_cut(log, offset) : status);
}

/* Deletes all segments durably. If no offset below the start mark is wanted, the mark outlasts them, and an open after
 * a crash begins there. The log would otherwise end below its checkpointed high watermark, and report the records that
 * the leader has deleted as lost. */
static enum status log_delete_for_restart(struct partition_log *log, int64_t offset)
{
    const bool forward = offset > log_active(log)->base_offset;
    const bool empty = log->segments[0]->base_offset == log->log_end && !log->head_doubtful;
    enum status status = STATUS_OK;
    int64_t mark = OFFSET_NONE;

    if (forward || empty) {
        status = log_set_start_mark(log, forward ? offset : log->log_end);
        status = status == STATUS_OK ? log_sync_names(&log->files) : status;
        mark = log->integrity.start_mark;
        log->integrity.start_mark = OFFSET_NONE; /* hides it from the deletion */
    }
    /* The first segment goes last: a log without it would look as if retention had deleted its oldest records. */
    status = status == STATUS_OK ? log_delete_after(log, 0) : status;
    status = status == STATUS_OK ? log_delete_segments(log, 0, 1, log_now(log), false) : status;
    status = status == STATUS_OK ? log_remove_snapshots(log) : status;
    status = status == STATUS_OK ? disk_sync_directory(log->files.disk, log->files.directory) : status;
    log->integrity.start_mark = mark;
    return status == STATUS_OK ? log_set_start_mark(log, offset) : status;
}

/* A follower whose records have all expired frees a full disk in no other way, so it borrows space like retention. */
static enum status log_begin_restart(struct partition_log *log)
{
    enum status status = log_begin_cut(log);

    while (status == STATUS_NO_SPACE &&
           space_reserve_release_for_retention(log->files.disk, log->files.directory, partition_log_size(log))) {
        status = log_begin_cut(log);
        if (status != STATUS_NO_SPACE) {
            space_reserve_reclaim(log->files.disk, log->files.directory);
        }
    }
    return status;
}

enum status partition_log_restart(struct partition_log *log, int64_t offset)
{
    enum status status;

    ASSERT(offset >= 0);
    if (offset > LOG_OFFSET_MAX) {
        return STATUS_OUT_OF_RANGE;
    }
    status = partition_log_flush(log);
    if (status == STATUS_OK) {
        status = log_make(log);
    }
    if (status == STATUS_OK) {
        status = log_begin_restart(log);
    }
    if (status != STATUS_OK) {
        return status;
    }
    log_spare_drop(log, log_now(log));
    status = log_discard_compacted(log, offset);
    if (status == STATUS_OK) {
        status = log_delete_for_restart(log, offset);
    }
    if (status == STATUS_OK) {
        status = log_uncompact_from(log, offset);
    }
    if (status == STATUS_OK) {
        status = log_add_segment(log, offset, log_now(log));
    }
    if (status == STATUS_OK) {
        log->log_start = offset;
        partition_log_trust_head(log);
        epoch_cache_clear(&log->epochs);
        log_mark_dirty(log, DIRTY_EPOCHS);
        log_transactions_cut(log, 0);
        status = log_set_end(log, offset);
        log_sync_reset(log);
    }
    if (status == STATUS_OK) {
        status = log_write_epochs(log);
        status = status == STATUS_BUSY ? STATUS_OK : status;
    }
    if (status == STATUS_OK) {
        /* A follower reports `offset` as durable, so a new directory must name its topic after a power failure. */
        status = log_sync_complete(log, true);
    }
    return log_finish_cut(log, status);
}

/* Files that a cut may hold open: of two segments. */
#define CUT_OPEN_MAX 16

enum status partition_log_cut(struct partition_log *log, int64_t offset, bool restart, int64_t now_ms)
{
    enum status status;

    ASSERT(log->env == NULL);
    log->cut.now_ms = now_ms;
    log->files.cache = file_cache_create(log->files.disk, CUT_OPEN_MAX);
    status = restart ? partition_log_restart(log, offset) : partition_log_truncate(log, offset);
    status = log_leave_suspects(log, status);
    log_destroy_cache(log);
    log->cut.now_ms = 0;
    return status;
}

enum status partition_log_set_aside(struct partition_log *log, int64_t offset, struct tail_directory *aside)
{
    const int64_t from = offset > log->log_start ? offset : log->log_start;
    struct cut_place cut;

    ASSERT(log->env == NULL && from < log->log_end);
    log->files.cache = file_cache_create(log->files.disk, CUT_OPEN_MAX);
    enum status status = log_find_cut(log, from, &cut);
    const struct segment *first = log->segments[cut.segment];
    const struct segment_tail tail = {first->base_offset, cut.offset, cut.position, first->size};

    status = status == STATUS_OK ? tail_directory_copy(aside, &log->files, tail) : status;
    status = status == STATUS_OK ? log_begin_cut(log) : status;
    /* The newest segment goes first, so that a crash leaves no hole. */
    for (size_t i = log->segment_count - 1; i > cut.segment && status == STATUS_OK; i--) {
        status = tail_directory_move(aside, &log->files, log->segments[i]->base_offset);
    }
    status = log_leave_suspects(log, status);
    log_destroy_cache(log);
    return status;
}

void partition_log_drop_empty_epoch(struct partition_log *log)
{
    log_truncate_epochs(log, log->log_end);
}
