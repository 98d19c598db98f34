/* Opening a log: what a clean stop left is adopted, what a crash left is repaired.
 *
 * After a clean stop the indexes are complete, and the journal has producers and epochs; only tails are looked at.
 * Anything that is not as a clean stop leaves it makes the segment in question go through the other way:
 *
 * After a crash every segment from the one that holds the recovery point, or ends at it, is walked batch by batch from
 * its start, its indexes, epochs and aborted transactions are made anew from the batches, and at and behind the
 * recovery point each checksum is computed. The first batch that is not whole and sound ends the log: it and everything
 * behind it is cut, later segments too. Segments below the recovery point were synced with their indexes; those are
 * used if their last entries make sense, else made anew as well.
 *
 * A hole between two segments behind the recovery point also ends the log: rolls leave none, so a piece was lost. What
 * is bad or missing before the recovery point is damage (recovery_damage.c), and the batches after it stay.
 *
 * So does a log go that was being cut when its process was killed, though the page cache is still there: the end of the
 * cut was not on the disk, and a later power cut could bring the old records back behind new ones.
 *
 * Before the log is handed out everything that was walked is synced, so that a second crash finds no less than this
 * start promised (KAFKA-10101). What is not known to be on the disk is written once more before: after a sync that
 * failed the system takes its pages for clean, shows them to whoever reads, and lets the next sync succeed without
 * them. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/directory/partition_files.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/log/recovery/recovery.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_verify.h"

#define RECOVERY_BUFFER_SIZE THRESHOLD("recovery.buffer_bytes", 256U << 10, 128, 4000)
#define RECOVERY_OPEN_MAX 8

/* One name of the directory. */
static void recovery_name(void *context, const char *name, enum disk_kind kind)
{
    struct recovery *recovery = context;
    struct wal_permit permit;
    struct first_mark first;
    struct append_mark appended;
    enum segment_part part;
    int64_t offset;

    if (kind != DISK_FILE) {
        return;
    }
    if (wal_permit_name_parse(name, &permit)) {
        buffer_append(&recovery->permits, &permit, sizeof(permit));
    } else if (first_mark_parse(name, &first)) {
        buffer_append(&recovery->marks, &first, sizeof(first));
    } else if (append_mark_parse(name, &appended)) {
        log_append_times_load(recovery->log, appended);
    } else if (start_mark_parse(name, &offset)) {
        offset_list_add(&recovery->starts, offset);
    } else if (!segment_name_parse(name, &offset, &part)) {
        const enum partition_file file = partition_file_of(name);

        if (segment_name_parse_deleted(name, &offset)) {
            offset_list_add(&recovery->hidden, offset);
        }
        recovery->epochs_there = recovery->epochs_there || file == PARTITION_FILE_EPOCHS;
        recovery->cutting = recovery->cutting || file == PARTITION_FILE_CUT;
        recovery->compacted = recovery->compacted || file == PARTITION_FILE_COMPACTED;
        recovery->joined = recovery->joined || file == PARTITION_FILE_JOINED;
        recovery->log->may_lack = recovery->log->may_lack || file == PARTITION_FILE_LOST;
        recovery->log->tail_doubtful = recovery->log->tail_doubtful || file == PARTITION_FILE_DOUBT;
        recovery->trimmed = recovery->trimmed || file == PARTITION_FILE_TRIMMED;
        if (partition_file_is_leftover(name) || strcmp(name, LOG_MOVED_NAME) == 0) {
            buffer_append(&recovery->leftovers, name, strlen(name) + 1);
        }
    } else if (part == SEGMENT_LOG) {
        offset_list_add(&recovery->segments, offset);
    } else if (part == SEGMENT_SNAPSHOT) {
        offset_list_add(&recovery->snapshots, offset);
    } else {
        offset_list_add(&recovery->others, offset);
        if (part == SEGMENT_TXN_INDEX || part == SEGMENT_TXN_CHECK) {
            offset_list_add(&recovery->aborted, offset);
        } else if (part == SEGMENT_DAMAGED) {
            offset_list_add(&recovery->damaged, offset);
        }
    }
}

/* Removes what a crash left of deletions and replacements. */
static enum status recovery_remove_leftovers(struct recovery *recovery)
{
    const struct log_files *files = &recovery->log->files;
    enum status status = STATUS_OK;

    if (recovery->hidden.count > 0 && !recovery->trimmed && recovery->log->config.durability == DURABILITY_FSYNC) {
        log_note_trimmed(files);
    }
    if (recovery->hidden.count > 0) {
        status = log_sync_names(files); /* see log_start_mark.c */
    }
    for (size_t at = 0; status == STATUS_OK && at < recovery->leftovers.size;) {
        const char *name = (const char *)recovery->leftovers.data + at;
        int64_t offset;

        at += strlen(name) + 1;
        if (segment_name_parse_deleted(name, &offset) && recovery->segments.count > 0 &&
            offset > recovery->segments.offsets[0]) {
            log_deleted_push(recovery->log, offset, 0, false); /* removed last: the name may explain a hole */
        } else if (strlen(name) < SEGMENT_NAME_ROOM) {
            status = log_file_remove(files, name); /* may be missing: one of these was written again since */
        }
    }
    return status;
}

/* The same for what this recovery has cut off. */
static enum status recovery_remove_dropped(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = log->deleted.count > 0 ? log_sync_names(&log->files) : STATUS_OK;

    for (size_t i = 0; i < log->deleted.count; i++) {
        const int64_t offset = log->deleted.segments[i].base_offset;

        for (int part = SEGMENT_LOG; part <= SEGMENT_SNAPSHOT && status == STATUS_OK; part++) {
            status = segment_remove_part(&log->files, offset, (enum segment_part)part, SEGMENT_DELETED);
        }
    }
    log_deleted_clear(log);
    return status;
}

/* Index files without their segment. After a clean shutdown that segment is lost, and may be put back from a copy: its
 * .txncheck then shows that the transaction index is missing. */
static enum status recovery_remove_strays(struct recovery *recovery)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < recovery->others.count; i++) {
        const int64_t offset = recovery->others.offsets[i];
        const bool stray = !offset_list_has(&recovery->segments, offset);
        const bool lost = recovery->options->clean && offset >= recovery->options->log_start_offset;

        for (int part = SEGMENT_OFFSET_INDEX; stray && part <= SEGMENT_PRODUCERS && status == STATUS_OK; part++) {
            if (part != SEGMENT_TXN_CHECK || !lost) {
                status = segment_remove_part(&recovery->log->files, offset, (enum segment_part)part, "");
            }
        }
    }
    return status;
}

/* Makes segment objects for the files, nothing of them read but the size. */
static enum status recovery_find_segments(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;

    for (size_t i = 0; i < recovery->segments.count; i++) {
        struct segment *segment;
        char path[DISK_PATH_MAX];
        uint64_t size;
        enum status status;

        segment_path(&log->files, recovery->segments.offsets[i], SEGMENT_LOG, "", path);
        status = disk_file_size(log->files.disk, path, &size);
        if (status != STATUS_OK) {
            return status;
        }
        if (size > SEGMENT_SIZE_MAX) {
            return STATUS_TOO_LARGE;
        }
        segment = segment_create(recovery->segments.offsets[i], recovery->options->now_ms);
        segment->size = (uint32_t)size;
        segment->sent = true; /* perhaps, by an earlier process */
        log_segments_push(log, segment);
    }
    return STATUS_OK;
}

/* Epochs as the batches tell them replace what the file says of the same place. */
void log_note_epoch(struct partition_log *log, const struct batch_header *header)
{
    const int32_t epoch = header->partition_leader_epoch;

    if (epoch != EPOCH_NONE && epoch < epoch_cache_of(&log->epochs, header->base_offset - 1)) {
        log->segments[log_segment_at(log, header->base_offset)]->damage.suspect = true;
    }
    if (epoch >= 0 &&
        (epoch_cache_of(&log->epochs, header->base_offset) != epoch ||
         epoch_cache_of(&log->epochs, batch_last_offset(header)) != epoch) &&
        epoch_cache_start(&log->epochs, epoch, header->base_offset)) {
        log_mark_dirty(log, DIRTY_EPOCHS);
        log->integrity.guessed_epoch |= log_damage_precedes(log, 0, header->base_offset);
    }
}

struct space recovery_buffer(struct recovery *recovery)
{
    if (recovery->buffer.data == NULL) {
        recovery->buffer = (struct space){memory_alloc(RECOVERY_BUFFER_SIZE), RECOVERY_BUFFER_SIZE};
    }
    return recovery->buffer;
}

/* Bytes of a segment. */
struct extent {
    uint32_t unproven; /* from here on batches may be in the cache only */
    uint32_t sound;    /* the walk ends here at the latest; then: the first batch that is not whole and sound */
    bool after_gap;    /* the last batch before that follows a gap in the offsets */
    bool verified;     /* recovery_verify has computed the checksums */
};

/* Extends the segment over a damaged range at its end. */
static void recovery_pass_damage(struct segment *segment)
{
    for (uint32_t i = 0; i < segment->damage.count; i++) {
        if (segment->damage.ranges[i].position == segment->size) {
            segment->size = segment->damage.ranges[i].end_position;
            segment->end_offset = segment->damage.ranges[i].to;
        }
    }
}

/* Walks a segment from its start and makes its indexes anew. Batches that end at or after `check_from` may be
 * torn. UNSUPPORTED: it has messages of an old format, which are no damage. */
static enum status recovery_walk(struct recovery *recovery, struct segment *segment, int64_t check_from,
                                 struct extent *extent)
{
    struct partition_log *log = recovery->log;
    const uint32_t size = segment->size;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;
    const int64_t end_max = next < log->segment_count ? log->segments[next]->base_offset : INT64_MAX;
    struct segment_damage known = segment->damage; /* a copy, because a torn write makes no segment suspect */
    struct batch_cursor cursor;
    struct batch_header header;
    struct file *file;
    enum status status = segment_open(&log->files, segment, FILE_READ, &file);

    if (status != STATUS_OK) {
        return status;
    }
    file = file_ref(file);
    extent->unproven = size;
    batch_cursor_init(&cursor, file, recovery_buffer(recovery), 0, extent->sound);
    /* Before anything of it is touched. */
    status = batch_cursor_at_old_message(&cursor) ? STATUS_UNSUPPORTED : segment_reset(&log->files, segment);
    cursor.damage = &known;
    recovery_pass_damage(segment);
    while (status == STATUS_OK && (status = batch_cursor_next(&cursor, &header)) == STATUS_OK) {
        const struct batch_place place = batch_place_of(cursor.position, &header);

        if (place.base_offset < segment->end_offset || place.last_offset - segment->base_offset > INT32_MAX ||
            (segment->end_offset < check_from && place.last_offset >= end_max)) {
            status = STATUS_CORRUPT;
        } else if (place.last_offset >= check_from) {
            extent->unproven = place.position < extent->unproven ? place.position : extent->unproven;
            status = batch_cursor_check(&cursor, &header);
        } else if (!extent->verified && next < log->segment_count) {
            /* Keeps a damaged timestamp out of the time index. Not in the active segment, whose damaged last batch
             * would be truncated as a torn write. */
            status = batch_cursor_check(&cursor, &header);
        }
        if (status == STATUS_OK) {
            log_note_epoch(log, &header);
            extent->after_gap = place.base_offset > segment->end_offset;
            recovery_note_batch(recovery, segment, &place);
            recovery->last_epoch = next == log->segment_count ? header.partition_leader_epoch : EPOCH_NONE;
            status = segment_note(&log->files, segment, &place, log->config.index_interval_bytes, INDEX_WAITING_DUE);
            recovery_pass_damage(segment);
        }
    }
    segment->damage.read_failed = known.read_failed;
    if ((status == STATUS_CORRUPT || status == STATUS_TRUNCATED) && batch_cursor_at_old_message(&cursor)) {
        status = STATUS_UNSUPPORTED;
    }
    file_unref(file);
    extent->sound = segment->size;
    segment->size = size;
    recovery->repaired = true;
    return status == STATUS_END || status == STATUS_TRUNCATED || status == STATUS_CORRUPT ? STATUS_OK : status;
}

/* Writes the bytes in [extent->unproven, extent->sound) where they are. */
static enum status recovery_write_again(struct recovery *recovery, struct segment *segment,
                                        const struct extent *extent)
{
    const struct space buffer = recovery_buffer(recovery);
    uint32_t position = extent->unproven;
    enum status status = STATUS_OK;
    struct file *file;

    while (status == STATUS_OK && position < extent->sound) {
        const size_t left = extent->sound - position;
        const size_t size = left < buffer.size ? left : buffer.size;
        size_t got = 0;

        status = segment_open(&recovery->log->files, segment, FILE_WRITE, &file);
        if (status == STATUS_OK) {
            status = file_read(file, position, buffer.data, size, &got);
        }
        if (status == STATUS_OK) {
            const struct bytes part = {buffer.data, got};

            status = got == size ? file_write(file, position, &part, 1) : STATUS_IO;
        }
        position += (uint32_t)size;
    }
    return status;
}

/* Walks a segment. It is verified first if it is suspect, or if a walk ends where no crash explains that. */
static enum status recovery_examine(struct recovery *recovery, struct segment *segment, int64_t check_from,
                                    struct extent *extent)
{
    struct partition_log *log = recovery->log;
    const size_t next = log_segment_at(log, segment->base_offset) + 1;
    /* Only a power failure or an interrupted truncation leaves bad bytes before intact ones. */
    const bool all_written = (recovery->options->clean || recovery->options->kept) && !recovery->cutting;
    const int64_t whole_end = all_written ? INT64_MAX : check_from;
    enum status status;

    if (!recovery_must_verify(recovery, segment)) {
        status = recovery_walk(recovery, segment, check_from, extent);
        const bool early = extent->sound < segment->size ||
                           (next < log->segment_count && segment->end_offset != log->segments[next]->base_offset);

        /* After a gap, the last batch of the walk may itself be the one with wrong offsets. */
        if (status != STATUS_OK || !early || (segment->end_offset >= whole_end && !extent->after_gap)) {
            return status;
        }
    }
    status = recovery_verify(recovery, segment, whole_end, &extent->sound);
    extent->verified = true;
    return status == STATUS_OK ? recovery_walk(recovery, segment, check_from, extent) : status;
}

/* Walks a segment whose indexes cannot be used, and truncates what a crash has left at its end. */
static enum status recovery_repair(struct recovery *recovery, struct segment *segment, int64_t check_from, bool *cut)
{
    struct partition_log *log = recovery->log;
    struct extent extent = {.sound = segment->size};
    enum status status = recovery_remove_empty_stray(recovery, segment);

    status = status == STATUS_OK ? recovery_examine(recovery, segment, check_from, &extent) : status;
    status = status == STATUS_OK ? recovery_remove_merged(recovery, segment, extent.sound) : status;
    *cut = false;
    if (status != STATUS_OK) {
        return status;
    }
    if (extent.sound < segment->size) {
        *cut = true;
        recovery->shortened = true;
        if (!segment_is_marked(&log->files, segment, extent.sound)) {
            log->cut_bytes += segment->size - extent.sound;
        }
        recovery_judge_cut(recovery, segment, extent.sound);
        segment->size = extent.sound;
        status = segment_cut(&log->files, segment);
    }
    if (status == STATUS_OK && segment->damage.count == 0) {
        status = recovery_write_again(recovery, segment, &extent);
    }
    if (status == STATUS_OK) {
        status = segment_seal(&log->files, segment);
    }
    if (status == STATUS_OK) {
        status = segment_sync(&log->files, segment);
    }
    if (status == STATUS_OK) {
        status = segment_replace_indexes(&log->files, segment);
    }
    return status;
}

/* Drops segments from `first` on: they lie behind a cut. */
static enum status recovery_drop_behind(struct recovery *recovery, size_t first)
{
    struct partition_log *log = recovery->log;

    if (first >= log->segment_count) {
        return STATUS_OK;
    }
    for (size_t i = first; i < log->segment_count; i++) {
        log->cut_bytes += log->segments[i]->size;
    }
    recovery->repaired = true;
    return log_delete_segments(log, first, log->segment_count - first, 0, false);
}

/* Loads what lies below the recovery point, or everything after a clean stop. */
enum status recovery_load(struct recovery *recovery, size_t i)
{
    struct partition_log *log = recovery->log;
    struct segment *segment = log->segments[i];
    const bool active = i + 1 == log->segment_count;
    bool cut;
    enum status status = STATUS_CORRUPT;

    if (active) {
        status = recovery_resume_active(recovery);
    } else if (!recovery_must_verify(recovery, segment)) {
        status = segment_load_sealed(&log->files, segment, log->segments[i + 1]->base_offset);
        if (status == STATUS_OK && segment->end_offset != log->segments[i + 1]->base_offset) {
            return recovery_remove_empty_stray(recovery, segment);
        }
    }
    if (status != STATUS_CORRUPT) {
        return status;
    }
    /* A clean stop's tail is whole, so if something is wrong with it nothing is taken on trust. */
    recovery->last_epoch = EPOCH_NONE;
    return recovery_repair(recovery, segment, active ? segment->base_offset : INT64_MAX, &cut);
}

static enum status recovery_segments(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const int64_t marked = recovery->cutting ? log_cut_point(&log->files) : INT64_MAX;
    const int64_t checkpointed = recovery->options->recovery_point;
    const int64_t trusted = checkpointed > recovery->lost_head_end ? checkpointed : recovery->lost_head_end;
    const int64_t point = marked < trusted ? marked : trusted;
    enum status status;
    size_t i = 0;

    recovery->first_walked = log->segment_count;
    if (recovery->options->kept && !recovery->options->clean && !recovery->cutting) {
        status = recovery_resume(recovery);
        if (status != STATUS_CORRUPT) {
            return status;
        }
    }
    status = recovery_renew_identity(recovery);
    if (status != STATUS_OK) {
        return status;
    }
    for (; i < log->segment_count; i++) {
        const bool active = i + 1 == log->segment_count;

        if (!recovery->options->clean && (active || log->segments[i + 1]->base_offset >= point)) {
            break;
        }
        status = recovery_load(recovery, i);
        if (status != STATUS_OK) {
            return status;
        }
    }
    recovery->first_walked = i;
    for (; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        bool cut;

        status = recovery_repair(recovery, segment, point, &cut);
        if (status == STATUS_OK && i + 1 < log->segment_count) {
            const int64_t hole = log->segments[i + 1]->base_offset - segment->end_offset;

            /* A cut without a hole took only what was in the file before: recycle.c. */
            if (hole < 0 || (segment->end_offset >= point && hole > 0 && (cut || hole <= INT32_MAX))) {
                for (size_t later = i + 1; later < log->segment_count; later++) {
                    recovery_judge_cut(recovery, log->segments[later], 0);
                }
                status = recovery_drop_behind(recovery, i + 1);
            }
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

static enum status recovery_load_epochs(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    char path[DISK_PATH_MAX];
    uint8_t *text;
    size_t size;
    enum status status;

    if (!recovery->epochs_there) {
        return STATUS_OK;
    }
    log_file_path(&log->files, EPOCH_FILE_NAME, path);
    status = disk_read_file(log->files.disk, path, EPOCH_FILE_SIZE_MAX, &text, &size);
    if (status == STATUS_OK) {
        status = epoch_cache_decode(bytes_of(text, size), &log->epochs);
        memory_free(text);
    }
    if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT || status == STATUS_TOO_LARGE || status == STATUS_IO) {
        status = STATUS_OK;
    }
    return status;
}

/* A log without a file. */
static void log_begin(struct partition_log *log, int64_t start, int64_t now_ms)
{
    struct segment *segment = segment_create(start, now_ms);

    segment->offsets.file.stored = 0;
    segment->times.file.stored = 0;
    log_segments_push(log, segment);
    log->made.segment = false;
    log->log_start = start;
    log->log_end = start;
    log->written_end = start;
    log_sync_reset(log);
}

/* Whether the log may end in front of what was promised of it: only if a power cut could take what was not synced. */
static bool recovery_may_lack_tail(const struct recovery *recovery)
{
    return !recovery->options->clean && !recovery->options->kept &&
           recovery->log->config.durability != DURABILITY_FSYNC;
}

/* Whether a power cut may have taken the first segments of a log that starts later than its checkpoint says.
 *
 * With class fsync that is possible only before the first sync, which makes the first segment's name durable. A
 * recovery point above the checkpointed start proves such a sync. So does a deleted segment: only synced records are
 * committed, and only committed ones expire. The distinction matters because such a replica stays in the ISR over a
 * power cut, and a follower discards a log that lacks its head. */
bool recovery_may_lack_head(const struct recovery *recovery, int64_t first, int64_t start)
{
    const struct partition_log_options *options = recovery->options;
    const struct partition_log *log = recovery->log;

    if (log->config.durability == DURABILITY_FSYNC &&
        (options->recovery_point > start || recovery->hidden.count > 0 || recovery->trimmed)) {
        return false;
    }
    return !options->clean && !options->kept && first > start && first > options->recovery_point;
}

/* The log's start and end from segments and the checkpointed start. */
static enum status recovery_set_bounds(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    int64_t start = recovery->options->log_start_offset;
    enum status status = STATUS_OK;

    if (log->segment_count > 0 && log_active(log)->end_offset < start && !recovery_may_lack_tail(recovery)) {
        start = 0; /* it is not this log's, and no reason to delete records */
    } else if (log->segment_count > 0 && log_active(log)->end_offset < start) {
        const uint64_t cut_bytes = log->cut_bytes;

        /* All there is was deleted before; what the start promises begins behind it. */
        status = recovery_drop_behind(recovery, 0);
        log->cut_bytes = cut_bytes; /* nobody misses them */
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (log->segment_count == 0) {
        /* Made with the first write. */
        log_begin(log, start, recovery->options->now_ms);
        return STATUS_OK;
    }
    log_measure(log); /* files may have been longer than what was found in them */
    log->log_start = log->segments[0]->base_offset > start ? log->segments[0]->base_offset : start;
    log->head_doubtful = log->head_doubtful || recovery_may_lack_head(recovery, log->log_start, start);
    log->log_end = log_active(log)->end_offset;
    log->written_end = log->log_end;
    if (recovery->resumed) {
        log_sync_resume(log, recovery->options->recovery_point, recovery->options->now_ms);
    } else {
        log_sync_reset(log);
    }
    if (recovery->compacted || log->config.compact) {
        log_note_empty_batches(log, log->log_end);
    }
    /* The process may have ended between an entry and its marker. */
    log_doubt_aborted(log, offset_list_has(&recovery->aborted, log_active(log)->base_offset));
    return log_fit_aborted(log);
}

/* Fits the epochs to the log that was found. Their file has no checksum and may be outdated, so the batches decide. */
static enum status recovery_fit_epochs(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const enum status status = recovery_resume_epochs(recovery);

    log_truncate_epochs(log, log->log_end + 1);
    log_trim_epochs(log);
    return status;
}

static bool recovery_found_abort(void *found, const struct txn_index_entry *entry)
{
    (void)entry;
    *(bool *)found = true;
    return false;
}

/* In a file copy of a running node, the active segment can be newer than both its aborted transaction index and the
 * checksum of that. Entries are only appended, so the index is complete if it has the last abort that was replayed.
 * Returns whether it must be rebuilt. */
static bool recovery_check_last_abort(struct partition_log *log)
{
    const struct completed_transaction *completed = log->transactions.completed;
    struct txn_index *index = &log_active(log)->aborted;
    size_t end = log->transactions.count;
    bool found = false;

    while (end > 0 && !completed[end - 1].aborted) {
        end--;
    }
    if (end == 0 || completed[end - 1].marker_offset < index->base_offset || index->state != TXN_INDEX_INTACT) {
        return false;
    }
    if (index->count == 0 ||
        txn_index_walk(&log->files, index, 0, completed[end - 1].marker_offset, recovery_found_abort, &found) !=
            STATUS_OK ||
        !found) {
        index->state = TXN_INDEX_DAMAGED;
    }
    return index->state == TXN_INDEX_DAMAGED;
}

/* Rebuilds the producer state, and the aborted transaction indexes of the segments that were walked. */
static enum status recovery_producers(struct recovery *recovery)
{
    const struct log_journal_entry *entry = recovery->options->producers;
    struct partition_log *log = recovery->log;
    int64_t snapshot_max = log->log_end;
    enum status status = STATUS_OK;

    recovery_doubt_restored(recovery);
    recovery_doubt_purged(recovery);
    if (recovery->first_walked < log->segment_count) {
        snapshot_max = log->segments[recovery->first_walked]->base_offset;
    }
    /* A journal entry that covers more than the log holds would describe other batches once the log has grown again. */
    if (entry != NULL && (!(recovery->resumed || recovery->options->clean) || entry->offset > log->log_end)) {
        status = log_disown_producers(log);
    }
    if (status == STATUS_OK) {
        status = log_load_producers_from(log, recovery->saved ? entry : NULL, snapshot_max, &recovery->snapshots);
    }
    for (size_t i = recovery->first_walked; i < log->segment_count && status == STATUS_OK; i++) {
        status = log_renew_aborted(log, log->segments[i]);
    }
    const bool lacks_abort =
        status == STATUS_OK && recovery->first_walked >= log->segment_count && recovery_check_last_abort(log);

    status = status == STATUS_OK ? log_reindex(log) : status;
    /* That is no damage either. If compaction has removed a transaction's records, a replay from a snapshot still finds
     * its abort, but an earlier recovery that replayed the whole log did not. */
    if (lacks_abort && log->integrity.reindexed > 0) {
        log->integrity.reindexed--;
    }
    if (!recovery->options->clean) {
        log->integrity.reindexed = 0; /* no damage: a crash can come between the writes of an index and its checksum */
    }
    return status;
}

/* When the active segment was begun is not on disk; its first batch tells about it. */
static enum status recovery_guess_age(struct recovery *recovery)
{
    struct segment *segment = log_active(recovery->log);
    enum status status = segment_load_first_timestamp(&recovery->log->files, segment);

    if (status == STATUS_OK && segment->size > 0 && segment->first_timestamp > TIMESTAMP_NONE &&
        segment->first_timestamp < segment->created_ms) {
        segment->created_ms = segment->first_timestamp;
    }
    return status;
}

/* Keeps a permit of the active segment, unless bytes were cut that the write-ahead log may still have. */
static enum status recovery_take_permit(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    const struct wal_permit *permits = (const void *)recovery->permits.data;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < recovery->permits.size / sizeof(*permits) && status == STATUS_OK; i++) {
        if (log->wal.permit.id == 0 && permits[i].segment == log_active(log)->base_offset && !recovery->shortened) {
            log_set_permit(log, permits[i]);
        } else {
            status = log_remove_permit(&log->files, permits[i]);
        }
    }
    return status;
}

/* What was repaired is durable before the log is handed out, and so is all of a log that promises it. */
static enum status recovery_settle(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = recovery_take_permit(recovery);

    if (status != STATUS_OK) {
        return status;
    }
    if (recovery->resumed) {
        return recovery_resume_sync(recovery);
    }
    if (recovery->repaired) {
        status = log_write_epochs(log);
    }
    return status == STATUS_OK ? log_sync_complete(log, recovery->repaired) : status;
}

/* The first steps of an open, which find the segments and their ends. */
static enum status recovery_find(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = disk_list(log->files.disk, log->files.directory, recovery_name, recovery);

    log->made.directory = status != STATUS_NOT_FOUND;
    status = log->made.directory ? status : STATUS_OK;
    log->made.segment = recovery->segments.count > 0;
    if (status == STATUS_OK && log->made.directory) {
        status = recovery_check_identity(recovery);
    }
    if (status == STATUS_OK && recovery->joined) {
        status = recovery_end_join(recovery);
    }
    offset_list_sort(&recovery->segments);
    offset_list_sort(&recovery->aborted);
    offset_list_sort(&recovery->damaged);
    offset_list_sort(&recovery->hidden);
    if (status == STATUS_OK) {
        status = recovery_remove_expired(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_check_head(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_remove_leftovers(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_remove_strays(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_find_segments(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_load_epochs(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_load_aborted(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_segments(recovery);
    }
    return status == STATUS_OK ? recovery_finish_deletion(recovery) : status;
}

/* The steps of an open, in order. */
static enum status recovery_run(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    enum status status = recovery_find(recovery);

    if (status == STATUS_OK) {
        status = recovery_set_bounds(recovery);
    }
    if (status == STATUS_OK && log->head_doubtful && recovery->trimmed) {
        /* It is from an earlier time of class fsync, and would end the doubt at the next start. */
        status = log_file_remove(&log->files, TRIMMED_FILE_NAME);
    }
    if (status == STATUS_OK) {
        status = recovery_fit_epochs(recovery);
    }
    if (status == STATUS_OK && recovery->compacted) {
        status = log_load_compaction(log, recovery->options->now_ms);
    }
    if (status == STATUS_OK) {
        status = recovery_producers(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_guess_age(recovery);
    }
    if (recovery_add_suspects(recovery, status)) {
        return STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        status = recovery_check_first_marks(recovery);
    }
    if (status == STATUS_OK) {
        recovery_record_damage(recovery);
        status = recovery_remove_dropped(recovery);
    }
    if (status == STATUS_OK) {
        status = recovery_settle(recovery);
    }
    if (status == STATUS_OK && recovery->options->successor) {
        /* To the checkpoints, this log is the earlier one truncated to its start. */
        log->cut.checkpointed_end = INT64_MAX;
        status = log_make(log);
    }
    return status == STATUS_OK && (recovery->cutting || recovery->options->successor) ? log_end_cut(log) : status;
}

/* What holds for every log that an open hands out, whatever its files were like. */
static void recovery_assert_invariants(const struct partition_log *log)
{
    ASSERT(log->segment_count > 0 && log->segments[0]->base_offset <= log->log_start);
    ASSERT(log->log_start <= log->log_end && log->log_end == log_active(log)->end_offset);
    ASSERT(log->written_end == log->log_end && log->sync.durable_end <= log->log_end);
    ASSERT(log->queue.count == 0 && log->deleted.count == 0 && log->producers.undo_count == 0);
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];

        ASSERT(segment->base_offset <= segment->end_offset && !segment->damage.suspect);
        ASSERT(i == 0 || log->segments[i - 1]->end_offset <= segment->base_offset);
        ASSERT(segment->damage.count == 0 || log->integrity.met_damage);
    }
}

static enum status recovery_open(struct disk *disk, const struct partition_log_options *options,
                                 struct recovery_suspects *suspects, struct partition_log **result)
{
    struct recovery recovery = {.suspects = suspects, .options = options, .last_epoch = EPOCH_NONE};
    struct partition_log *log = log_create(disk, options);
    enum status status;

    /* Of its own: this runs in a job, and a loop's cache belongs to the loop. */
    log->files.cache = file_cache_create(disk, RECOVERY_OPEN_MAX);
    recovery.log = log;
    buffer_init(&recovery.leftovers);
    buffer_init(&recovery.permits);
    buffer_init(&recovery.marks);
    status = recovery_run(&recovery);
    memory_free(recovery.buffer.data);
    offset_list_free(&recovery.segments);
    offset_list_free(&recovery.others);
    offset_list_free(&recovery.snapshots);
    offset_list_free(&recovery.aborted);
    offset_list_free(&recovery.damaged);
    offset_list_free(&recovery.hidden);
    offset_list_free(&recovery.starts);
    buffer_deinit(&recovery.leftovers);
    buffer_deinit(&recovery.permits);
    buffer_deinit(&recovery.marks);
    log_destroy_cache(log);
    if (status != STATUS_OK) {
        log_free(log);
        return status;
    }
    recovery_assert_invariants(log);
    if (log->compacted.state.compacted_end == COMPACTED_END_DISCARDED) {
        status = partition_log_cut(log, log->log_start, true, options->now_ms);
    }
    if (status != STATUS_OK) {
        partition_log_close(log);
        return status;
    }
    *result = log;
    return STATUS_OK;
}

enum status partition_log_open(struct disk *disk, const struct partition_log_options *options,
                               struct partition_log **result)
{
    struct recovery_suspects suspects = {.log_end = SEGMENT_END_UNKNOWN};
    enum status status;

    ASSERT(options->recovery_point >= 0);
    ASSERT(options->log_start_offset >= 0);
    if (strlen(options->directory) + SEGMENT_NAME_ROOM > DISK_PATH_MAX) {
        return STATUS_TOO_LARGE;
    }
    if (options->fresh) {
        *result = log_create(disk, options);
        log_begin(*result, options->log_start_offset, options->now_ms);
        return STATUS_OK;
    }
    /* A successor has no records yet, so it waits for space like a producer. */
    do {
        suspects.added = false;
        status = recovery_open(disk, options, &suspects, result);
    } while (suspects.added ||
             (status == STATUS_NO_SPACE && !options->successor && space_reserve_release_for(disk, options->directory)));
    offset_list_free(&suspects.segments);
    return status;
}
