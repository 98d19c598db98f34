/* Saves and loads the producer state. It is saved in OFFSET.snapshot at every roll. In between and at a clean stop it
 * goes, with the epochs, into the journal of the log directory, which costs no file of its own. Recovery and truncation
 * load the newest usable copy and replay the batches after it, so a copy only saves time.
 *
 * A stale log saves nothing: its producer state includes batches and markers that a worker has failed to write. Nor
 * does a log whose replay has skipped damage, because the copy would outlive the damage and pass for complete. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/producers/producer_snapshot.h"
#include "storage-node/log/segment/batch_cursor.h"

/* The journal hears of a log when so many index entries' bytes, ... */
#define UNSAVED_ENTRIES THRESHOLD("journal.unsaved_entries", 16, 0, 2)
/* ... and so many times what the entry may take, have been written. */
#define UNSAVED_FACTOR 16
#define PRODUCER_SAVED_SIZE (PRODUCER_WINDOW * 46)

/* More producers than this are not written down at every roll, but once in a while. */
#define SNAPSHOT_PRODUCERS_FEW THRESHOLD("producers.snapshot_few", 256, 0, 2)
#define SNAPSHOT_PAUSE_MS 60000

#define SNAPSHOTS_SPARE 4
/* Enough for the headers of a few small batches: what walks headers only must not read what lies between them. */
#define HEADER_BUFFER_SIZE 4096

static bool log_may_save(const struct partition_log *log)
{
    return !log->offload.stale && !log->integrity.skipped_damage;
}

/* Clients make up as many producers as they like, and the times and offsets that have a log roll: going through all of
 * them again and again would hold up the loop. The next start looks at the batches of a minute more. */
static bool log_snapshot_may_wait(const struct partition_log *log)
{
    int64_t age_ms;

    if (log->producers.producers.count <= SNAPSHOT_PRODUCERS_FEW || log->saved.snapshot_offset == OFFSET_NONE) {
        return false;
    }
    /* A segment began with it. */
    age_ms = log_now(log) - log->segments[log_segment_at(log, log->saved.snapshot_offset)]->created_ms;
    return age_ms >= 0 && age_ms < SNAPSHOT_PAUSE_MS;
}

enum status log_write_snapshot(struct partition_log *log, int64_t offset)
{
    struct buffer contents;
    enum status status;

    if (offset == 0 || !log_may_save(log) || log_snapshot_may_wait(log) || partition_log_forgot_producers(log)) {
        return STATUS_OK;
    }
    buffer_init(&contents);
    producer_snapshot_encode(&log->producers, &contents);
    status = segment_write_part(&log->files, offset, SEGMENT_SNAPSHOT, buffer_bytes(&contents));
    buffer_deinit(&contents);
    if (status == STATUS_OK) {
        log->saved.snapshot_offset = offset;
        log->saved.bytes_since = 0;
        log_mark_dirty(log, DIRTY_NAMES);
    }
    return status;
}

void log_note_unsaved(struct partition_log *log, uint64_t size)
{
    log->saved.bytes_since += size;
}

bool partition_log_unsaved(const struct partition_log *log)
{
    const uint64_t size = (uint64_t)log->producers.producers.count * PRODUCER_SAVED_SIZE;
    const uint64_t unsaved = log->saved.bytes_since;

    return log->failure == STATUS_OK && log->made.segment && unsaved > 0 &&
           unsaved >= UNSAVED_ENTRIES * (uint64_t)log->config.index_interval_bytes + UNSAVED_FACTOR * size;
}

static void log_save(struct partition_log *log, const struct segment_rest *last, struct buffer *out)
{
    ASSERT(log->producers.undo_count == 0);
    log_journal_encode(&(struct log_journal_entry){.topic_id = log->topic_id,
                                                   .partition = log->partition,
                                                   .epoch = epoch_cache_of(&log->epochs, log->written_end - 1),
                                                   .offset = log->written_end,
                                                   .last = *last},
                       &log->epochs, &log->producers, out);
    log->saved.journal_offset = log->written_end;
    log->saved.bytes_since = 0;
}

void partition_log_save_producers(struct partition_log *log, bool again, struct buffer *out)
{
    static const struct segment_rest grows = {.base_offset = OFFSET_NONE};
    const bool saved = log->saved.journal_offset > log->saved.snapshot_offset; /* OFFSET_NONE is below all */

    if (log->queue.count == 0 && log->offload.writer == NULL && log_may_save(log) &&
        (partition_log_unsaved(log) || (again && saved && log->failure == STATUS_OK))) {
        log_save(log, &grows, out);
    }
}

bool partition_log_ends_unsaved(const struct partition_log *log)
{
    return partition_log_unsettled(log) && log->queue.count == 0 && log_may_save(log);
}

void partition_log_save_end(struct partition_log *log, struct buffer *out)
{
    const struct segment *segment = log_active(log);
    const struct index_file *offsets = &segment->offsets.file;
    const struct index_file *times = &segment->times.file;
    /* A disk that has lost a truncation and the following writes can have other batches in a file of the same size. The
     * next start must therefore read the last batch's epoch. */
    const bool known =
        !log->cut.since_open && offsets->stored != INDEX_COUNT_UNKNOWN && times->stored != INDEX_COUNT_UNKNOWN;
    /* As the stop will leave it, which writes what waits for the indexes. */
    const struct segment_rest last = {.base_offset = known ? segment->base_offset : OFFSET_NONE,
                                      .max_timestamp = segment->max_timestamp,
                                      .max_timestamp_offset = segment->max_timestamp_offset,
                                      .first_timestamp = segment->first_timestamp,
                                      .size = segment->size,
                                      .unindexed = segment->unindexed,
                                      .offset_entries = offsets->stored + offsets->waiting_count,
                                      .time_entries = times->stored + times->waiting_count};

    ASSERT(partition_log_ends_unsaved(log));
    log_save(log, &last, out);
}

void log_forget_journal(struct partition_log *log)
{
    log->saved.journal_offset = OFFSET_NONE;
}

enum status log_disown_producers(struct partition_log *log)
{
    const char *slash = strrchr(log->files.directory, '/');
    const size_t size = slash != NULL ? (size_t)(slash - log->files.directory) : 0;
    char directory[DISK_PATH_MAX];

    log_forget_journal(log);
    if (size == 0 || size >= DISK_PATH_MAX) {
        return STATUS_OK; /* the partition's directory lies in no log directory */
    }
    memcpy(directory, log->files.directory, size);
    directory[size] = '\0';
    return log_journal_remove(log->files.disk, directory);
}

/* Loads the producers as they were at `offset`. Not every roll leaves a snapshot, so compaction may have purged markers
 * after the newest one, and no batch would end a transaction that is open in it. Such a snapshot counts as corrupt. */
static enum status log_decode_snapshot(struct partition_log *log, struct bytes contents, int64_t offset)
{
    const enum status status = producer_snapshot_decode(contents, offset, &log->producers);

    if (status == STATUS_OK && offset < log->compacted.state.purged_end &&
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
    return status == STATUS_IO ? STATUS_CORRUPT : status;
}

/* Notes the producers of all batches at and behind `offset`. */
static enum status log_scan_producers(struct partition_log *log, int64_t offset, struct space buffer)
{
    for (size_t i = log_segment_at(log, offset); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct batch_cursor cursor;
        struct batch_header header;
        uint32_t position = 0;
        enum status status;

        log->integrity.skipped_damage |= segment_damage_from(&segment->damage, offset) != NULL;
        if (segment->size == 0 || segment->end_offset <= offset) {
            continue;
        }
        status = offset > segment->base_offset ? segment_seek(&log->files, segment, offset, &position) : STATUS_OK;
        if (status == STATUS_OK) {
            status = segment_cursor(&log->files, segment, buffer, position, &cursor);
        }
        if (status != STATUS_OK) {
            return status;
        }
        log->saved.bytes_since += segment->size - position;
        cursor.sparse = true;
        while ((status = batch_cursor_next(&cursor, &header)) == STATUS_OK) {
            struct bytes batch = BYTES_NULL;

            if (batch_last_offset(&header) < offset || !batch_has_producer(&header)) {
                continue;
            }
            if (header.control && batch_cursor_bytes(&cursor, &batch) == STATUS_IO) {
                return STATUS_IO;
            }
            /* One bit turns an abort marker into a commit marker. */
            if (batch.size > 0 && !batch_crc_matches(batch)) {
                segment->damage.suspect = true;
                return STATUS_CORRUPT;
            }
            log_note_producer(log, &header, batch, header.base_offset, PRODUCER_UNSEEN);
        }
        if (status != STATUS_END) {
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

enum status log_remove_snapshots(struct partition_log *log)
{
    struct offset_list snapshots = {0};
    enum status status = disk_list(log->files.disk, log->files.directory, snapshots_name, &snapshots);

    for (size_t i = 0; i < snapshots.count && status == STATUS_OK; i++) {
        status = segment_remove_part(&log->files, snapshots.offsets[i], SEGMENT_SNAPSHOT, "");
    }
    offset_list_free(&snapshots);
    return status;
}

/* Keeps the newest snapshot and those where a segment begins; of others a few, since removing takes time. */
static enum status log_thin_snapshots(struct partition_log *log, const struct offset_list *snapshots)
{
    const bool many = snapshots->count > log->segment_count + SNAPSHOTS_SPARE;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < snapshots->count && status == STATUS_OK; i++) {
        const int64_t offset = snapshots->offsets[i];
        const bool segment_start = log->segments[log_segment_at(log, offset)]->base_offset == offset;
        const bool stray = offset < log->segments[0]->base_offset || offset > log->log_end;

        if (stray || (many && !segment_start && offset < log->saved.snapshot_offset)) {
            status = segment_remove_part(&log->files, offset, SEGMENT_SNAPSHOT, "");
        }
    }
    return status;
}

/* The newest of the snapshots in the list that can be used; *from is where batches tell more. */
static enum status log_load_snapshot(struct partition_log *log, int64_t snapshot_max,
                                     const struct offset_list *snapshots, int64_t *from)
{
    enum status status = STATUS_OK;

    for (size_t i = snapshots->count; i > 0 && status == STATUS_OK && log->saved.snapshot_offset == OFFSET_NONE; i--) {
        const int64_t offset = snapshots->offsets[i - 1];

        if (offset > snapshot_max || offset > log->log_end) {
            continue;
        }
        if (offset < log->segments[0]->base_offset) {
            break; /* batches behind it were deleted: it would know too little of its producers */
        }
        /* A tiered log may have recalled producers between an entry and a snapshot of the same offset. */
        if (offset < log->saved.journal_offset || (offset == log->saved.journal_offset && !log->config.tiered)) {
            log->saved.snapshot_offset = offset;
            break; /* the journal knows more */
        }
        producer_state_clear(&log->producers);
        log->saved.journal_offset = OFFSET_NONE;
        status = log_read_snapshot(log, offset);
        if (status == STATUS_OK) {
            log->saved.snapshot_offset = offset;
            *from = offset;
        } else if (status == STATUS_CORRUPT || status == STATUS_NOT_FOUND || status == STATUS_TOO_LARGE) {
            status = segment_remove_part(&log->files, offset, SEGMENT_SNAPSHOT, "");
        }
    }
    return status;
}

/* If the last batches are destroyed, a replay ends with sequences that their producers may have passed. Without a
 * repair, those would refuse the producers for ever. A transactional producer recovers by itself, with a new epoch. */
static void log_doubt_sequences(struct partition_log *log)
{
    struct log_damage damage;

    if (partition_log_damage(log, &damage) && damage.to >= log->log_end && damage.kind != DAMAGE_UNREADABLE) {
        producer_state_forget_idempotent(&log->producers, log->log_end);
    }
}

void log_drop_doubtful_producers(struct partition_log *log, int64_t start)
{
    if (log->integrity.skipped_damage && log_damage_from(log, start) == NULL) {
        producer_state_end_transactions_before(&log->producers, start);
        producer_state_forget_idempotent(&log->producers, start);
        log->integrity.skipped_damage = false;
    }
}

enum status log_load_producers_from(struct partition_log *log, const struct log_journal_entry *entry,
                                    int64_t snapshot_max, struct offset_list *snapshots)
{
    uint8_t headers[HEADER_BUFFER_SIZE];
    /* Also what DeleteRecords has hidden: its producers may have had no answer, and send it again. */
    int64_t from = log->segments[0]->base_offset;
    enum status status;

    log->saved = (struct log_saved){.snapshot_offset = OFFSET_NONE, .journal_offset = OFFSET_NONE};
    log->integrity.skipped_damage = false;
    if (entry != NULL && log_decode_snapshot(log, entry->snapshot, entry->offset) == STATUS_OK) {
        log->saved.journal_offset = entry->offset;
    }
    offset_list_sort(snapshots);
    status = log_load_snapshot(log, snapshot_max, snapshots, &from);
    if (log->saved.journal_offset != OFFSET_NONE) {
        from = log->saved.journal_offset;
    }
    if (status == STATUS_OK) {
        status = log_load_earlier_producers(log);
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
    log_doubt_sequences(log);
    log_drop_doubtful_producers(log, log->log_start);
    return status;
}

enum status log_load_producers(struct partition_log *log, int64_t snapshot_max)
{
    struct offset_list snapshots = {0};
    enum status status = disk_list(log->files.disk, log->files.directory, snapshots_name, &snapshots);

    if (status == STATUS_OK) {
        producer_state_clear(&log->producers);
        status = log_load_producers_from(log, NULL, snapshot_max, &snapshots);
    }
    offset_list_free(&snapshots);
    return status;
}
