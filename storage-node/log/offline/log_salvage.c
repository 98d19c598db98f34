/* See log_salvage.h. Planning, rewriting and indexing are each one walk over the intact batches and damaged ranges. */
#include "storage-node/log/offline/log_salvage.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/device_reader.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_sizes.h"

#include <stdio.h>

#define SALVAGE_WRITE_BYTES ((size_t)1 << 20)
/* Exists until the aborted transaction indexes match the rewritten segments. */
#define SALVAGING_FILE_NAME ".millrace_salvaging" RENEWED_ENDING

struct walk {
    struct log_salvage *salvage;
    const struct log_files *files;
    struct inspected_segment *segment;
    enum status (*on_batch)(struct walk *walk, const struct batch_header *header, struct bytes batch);
    enum status (*on_range)(struct walk *walk, const struct damaged_range *range);
    /* Planning and indexing. */
    struct producer_state producers;
    struct buffer aborted; /* of struct txn_index_entry: the segment's */
    /* Rewriting. */
    struct epoch_cache epochs;
    struct file *file;
    struct buffer unwritten;
    uint64_t written;
    struct batch_header previous; /* the last batch that was kept */
    int64_t kept_end;             /* the offset after it */
    int64_t lost_end;             /* if above `kept_end`, the offsets between still need their replacement */
};

/* The batch was intact a moment ago, but a failing device may return something else each time. */
static enum status walk_batch(struct walk *walk, struct file *file, uint32_t *position, struct buffer *scratch)
{
    uint8_t start[RECORD_BATCH_HEADER_SIZE];
    struct batch_header header;
    size_t got;

    if (file_read(file, *position, start, sizeof(start), &got) != STATUS_OK ||
        batch_header_read(bytes_of(start, got), &header) != STATUS_OK ||
        batch_size(&header) > walk->segment->size - *position) {
        return STATUS_IO;
    }
    const size_t size = batch_size(&header);
    uint8_t *batch = buffer_reserve(scratch, size);

    if (file_read(file, *position, batch, size, &got) != STATUS_OK || got < size ||
        !batch_crc_matches(bytes_of(batch, size))) {
        return STATUS_IO;
    }
    *position += (uint32_t)size;
    return walk->on_batch(walk, &header, bytes_of(batch, size));
}

static enum status walk_segment(struct walk *walk)
{
    const struct segment_damage *damage = &walk->segment->damage;
    struct device_reader reader;
    struct buffer scratch = {0};
    char path[DISK_PATH_MAX];
    uint32_t position = 0;
    uint32_t next = 0;

    segment_path(walk->files, walk->segment->base_offset, SEGMENT_LOG, "", path);
    enum status status = device_reader_open(&reader, walk->files->disk, path);

    if (status != STATUS_OK) {
        return status;
    }
    while (status == STATUS_OK && (position < walk->segment->size || next < damage->count)) {
        if (next < damage->count && damage->ranges[next].position <= position) {
            const struct damaged_range *range = &damage->ranges[next++];

            position = range->end_position;
            status = range->from < range->to ? walk->on_range(walk, range) : STATUS_OK;
        } else {
            status = walk_batch(walk, &reader.view, &position, &scratch);
        }
    }
    buffer_deinit(&scratch);
    device_reader_close(&reader);
    return status;
}

/* --- transactions --- */

/* The producer's transaction that has met a damaged range and no marker yet; NULL: none. */
static struct salvaged_transaction *salvage_find_open(const struct log_salvage *salvage, int64_t producer_id)
{
    for (size_t i = 0; i < salvage->transaction_count; i++) {
        if (salvage->transactions[i].producer_id == producer_id && salvage->transactions[i].outcome == SALVAGE_OPEN) {
            return &salvage->transactions[i];
        }
    }
    return NULL;
}

static void replay_marker(struct walk *walk, const struct batch_header *header, enum marker_kind kind)
{
    struct salvaged_transaction *open = salvage_find_open(walk->salvage, header->producer_id);
    struct completed_transaction completed;

    if (producer_state_note_marker(&walk->producers, header, header->base_offset, kind, -1, 0, &completed) &&
        kind == MARKER_ABORT) {
        const int64_t first_open = producer_state_first_open(&walk->producers);
        const struct txn_index_entry entry = {
            .producer_id = header->producer_id,
            .first_offset = completed.first_offset,
            .last_offset = header->base_offset,
            .last_stable_offset = first_open != OFFSET_NONE ? first_open : header->base_offset + 1};

        buffer_append(&walk->aborted, &entry, sizeof(entry));
    }
    if (open != NULL && header->base_offset >= open->end_offset) {
        open->outcome = kind == MARKER_ABORT ? SALVAGE_ABORTED : SALVAGE_COMMITTED;
    }
}

static enum status replay_batch(struct walk *walk, const struct batch_header *header, struct bytes batch)
{
    if (!header->transactional || !batch_has_producer(header)) {
        return STATUS_OK;
    }
    const enum control_type type = transaction_marker_read(header, batch).type;

    if (!header->control) {
        producer_state_note(&walk->producers, header, header->base_offset, 0);
    } else if (type == CONTROL_ABORT || type == CONTROL_COMMIT) {
        replay_marker(walk, header, type == CONTROL_ABORT ? MARKER_ABORT : MARKER_COMMIT);
    }
    producer_state_commit(&walk->producers);
    return STATUS_OK;
}

static void replay_decide(struct walk *walk, const struct producer *producer, enum salvage_outcome outcome,
                          int64_t offset)
{
    struct log_salvage *salvage = walk->salvage;
    struct salvaged_transaction *transaction = salvage_find_open(salvage, producer->id);
    const struct batch_header marker = {
        .base_offset = offset, .producer_id = producer->id, .producer_epoch = producer->epoch};

    if (transaction == NULL) {
        salvage->transactions =
            memory_resize(salvage->transactions, salvage->transaction_count + 1, sizeof(*transaction));
        transaction = &salvage->transactions[salvage->transaction_count++];
    }
    *transaction = (struct salvaged_transaction){.producer_id = producer->id,
                                                 .first_offset = producer->txn_first_offset,
                                                 .end_offset = offset,
                                                 .producer_epoch = producer->epoch,
                                                 .outcome = outcome};
    if (outcome != SALVAGE_OPEN) {
        replay_marker(walk, &marker, MARKER_ABORT);
    }
}

/* A range at the segment's end may include missing segments, whose aborts this segment's index never listed. */
static bool index_covers(const struct inspected_segment *segment, const struct damaged_range *range)
{
    return range->end_position < segment->size || (range->kind == DAMAGE_CORRUPT && range->to - range->from == 1);
}

static enum status replay_range(struct walk *walk, const struct damaged_range *range)
{
    const struct inspected_segment *segment = walk->segment;
    const bool listed = !segment->index_wrong && index_covers(segment, range);
    const struct producer *next = walk->producers.first_open;
    struct txn_index_entry *entries = NULL;
    size_t count = 0;
    const enum status status = listed ? txn_index_read(walk->files, &segment->aborted, &entries, &count) : STATUS_OK;

    while (status == STATUS_OK && next != NULL) {
        const struct producer *producer = next;
        size_t i = 0;

        next = producer->opened_after;
        while (i < count && (entries[i].producer_id != producer->id || entries[i].last_offset < range->from)) {
            i++;
        }
        if (i < count && entries[i].last_offset < range->to && entries[i].first_offset < range->from) {
            replay_decide(walk, producer, SALVAGE_ABORT_RESTORED, entries[i].last_offset);
        } else {
            replay_decide(walk, producer, listed ? SALVAGE_OPEN : SALVAGE_DISCARDED, range->from);
        }
    }
    producer_state_commit(&walk->producers);
    memory_free(entries);
    return status;
}

static enum status replay_write_index(struct walk *walk)
{
    struct txn_index *index = &walk->segment->aborted;
    enum status status = txn_index_write_beside(walk->files, index, RENEWED_ENDING, (const void *)walk->aborted.data,
                                                walk->aborted.size / sizeof(struct txn_index_entry));

    status = status == STATUS_OK ? txn_index_swap(walk->files, index, RENEWED_ENDING) : status;
    if (status == STATUS_OK) {
        index->state = TXN_INDEX_INTACT;
        txn_index_save(walk->files, index, false);
        status = log_sync_part(walk->files, index->base_offset, SEGMENT_TXN_CHECK);
    }
    return status;
}

/* Follows the log's transactions. `index`: the damage is gone, and the aborted transaction indexes are rewritten. */
static enum status salvage_replay(struct log_salvage *salvage, bool index)
{
    struct walk walk = {
        .salvage = salvage, .files = &salvage->log->files, .on_batch = replay_batch, .on_range = replay_range};
    enum status status = STATUS_OK;

    producer_state_init(&walk.producers);
    for (size_t i = 0; i < salvage->log->segments.count && status == STATUS_OK; i++) {
        walk.segment = &salvage->segments[i];
        buffer_clear(&walk.aborted);
        if (walk.segment->transactional || walk.producers.first_open != NULL) {
            status = walk_segment(&walk);
        }
        status = status == STATUS_OK && index ? replay_write_index(&walk) : status;
    }
    producer_state_deinit(&walk.producers);
    buffer_deinit(&walk.aborted);
    return status;
}

enum status log_salvage_plan(struct log_salvage *salvage, const struct log_inspection *log)
{
    enum status status = STATUS_OK;
    char path[DISK_PATH_MAX];

    ASSERT(log->settled);
    log_file_path(&log->files, SALVAGING_FILE_NAME, path);
    *salvage = (struct log_salvage){.log = log,
                                    .needed = path_probe(log->files.disk, path, FILE_READ) == STATUS_OK,
                                    .segments = memory_alloc_zero(log->segments.count, sizeof(*salvage->segments))};
    for (size_t i = 0; i < log->segments.count && status == STATUS_OK; i++) {
        status = log_inspect_segment(log, i, &salvage->segments[i]);
        salvage->needed |= salvage->segments[i].damage.count > 0 || salvage->segments[i].index_wrong;
    }
    return status == STATUS_OK && salvage->needed ? salvage_replay(salvage, false) : status;
}

/* --- rewriting a segment --- */

/* Whether records in [from, to) of the producer, or of any with PRODUCER_ID_NONE, are to be discarded. */
static bool salvage_discards(const struct log_salvage *salvage, int64_t producer_id, int64_t from, int64_t to)
{
    for (size_t i = 0; i < salvage->transaction_count; i++) {
        const struct salvaged_transaction *transaction = &salvage->transactions[i];

        if (transaction->outcome == SALVAGE_DISCARDED && transaction->first_offset < to &&
            transaction->end_offset > from &&
            (producer_id == PRODUCER_ID_NONE || producer_id == transaction->producer_id)) {
            return true;
        }
    }
    return false;
}

/* The transaction with the first restored marker in [from, to); NULL: none. */
static const struct salvaged_transaction *salvage_next_marker(const struct log_salvage *salvage, int64_t from,
                                                              int64_t to)
{
    const struct salvaged_transaction *first = NULL;

    for (size_t i = 0; i < salvage->transaction_count; i++) {
        const struct salvaged_transaction *transaction = &salvage->transactions[i];

        if (transaction->outcome == SALVAGE_ABORT_RESTORED && transaction->end_offset >= from &&
            transaction->end_offset < to) {
            first = transaction;
            to = transaction->end_offset;
        }
    }
    return first;
}

/* Replaces the lost offsets with their abort markers and an empty batch. That has only the last offset, because a
 * follower's log or the uploaded records may end inside the range, and cannot continue inside a batch. */
static void rewrite_fill(struct walk *walk, int32_t next_epoch)
{
    while (walk->kept_end < walk->lost_end) {
        const struct salvaged_transaction *aborted = salvage_next_marker(walk->salvage, walk->kept_end, walk->lost_end);
        const int64_t offset = aborted != NULL ? aborted->end_offset : walk->lost_end - 1;
        const size_t size = aborted != NULL ? TRANSACTION_MARKER_SIZE : RECORD_BATCH_HEADER_SIZE;
        const struct space batch = {buffer_reserve(&walk->unwritten, size), size};
        const int64_t timestamp = walk->previous.max_timestamp;
        int32_t epoch = epoch_cache_of(&walk->epochs, offset);

        epoch = epoch < next_epoch ? epoch : next_epoch;
        epoch = epoch > walk->previous.partition_leader_epoch ? epoch : walk->previous.partition_leader_epoch;
        if (aborted != NULL) {
            transaction_marker_write(&(struct transaction_marker){.producer_id = aborted->producer_id,
                                                                  .producer_epoch = aborted->producer_epoch,
                                                                  .coordinator_epoch = -1,
                                                                  .timestamp = timestamp},
                                     batch.data);
        } else {
            batch_header_write(&(struct batch_header){.batch_length = RECORD_BATCH_HEADER_SIZE - RECORD_BATCH_OVERHEAD,
                                                      .magic = RECORD_BATCH_MAGIC,
                                                      .base_timestamp = timestamp,
                                                      .max_timestamp = timestamp,
                                                      .producer_id = PRODUCER_ID_NONE,
                                                      .producer_epoch = -1,
                                                      .base_sequence = -1},
                               batch);
            batch_set_crc(batch);
        }
        batch_assign(batch, offset, epoch);
        walk->unwritten.size += size;
        walk->kept_end = offset + 1;
    }
}

static enum status rewrite_flush(struct walk *walk)
{
    const struct bytes part = buffer_bytes(&walk->unwritten);
    const enum status status = part.size > 0 ? file_write(walk->file, walk->written, &part, 1) : STATUS_OK;

    walk->written += part.size;
    buffer_clear(&walk->unwritten);
    return status;
}

static enum status rewrite_batch(struct walk *walk, const struct batch_header *header, struct bytes batch)
{
    const int64_t end_offset = batch_last_offset(header) + 1;

    if (header->transactional && batch_has_producer(header) &&
        salvage_discards(walk->salvage, header->producer_id, header->base_offset, end_offset)) {
        walk->lost_end = end_offset;
        return STATUS_OK;
    }
    rewrite_fill(walk, header->partition_leader_epoch);
    buffer_append(&walk->unwritten, batch.data, batch.size);
    walk->previous = *header;
    walk->kept_end = end_offset;
    return walk->unwritten.size >= SALVAGE_WRITE_BYTES ? rewrite_flush(walk) : STATUS_OK;
}

static enum status rewrite_range(struct walk *walk, const struct damaged_range *range)
{
    walk->lost_end = range->to;
    return range->to - 1 - walk->segment->base_offset > INT32_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

/* Makes the file durable unless `status` is a failure, in which case it is removed. */
static enum status rewrite_close(struct walk *walk, const char *path, enum status status)
{
    status = status == STATUS_OK ? rewrite_flush(walk) : status;
    status = status == STATUS_OK ? file_sync(walk->file) : status;
    if (status != STATUS_OK && walk->file != NULL) {
        (void)!path_remove(walk->files->disk, path);
    }
    file_unref(walk->file);
    walk->file = NULL;
    walk->written = 0;
    return status;
}

/* A copy, because a crash after a rename would leave the log without the segment. */
static enum status rewrite_keep_original(struct walk *walk)
{
    struct device_reader reader;
    char ending[SEGMENT_NAME_ROOM];
    char path[DISK_PATH_MAX];
    unsigned number = 0;

    segment_path(walk->files, walk->segment->base_offset, SEGMENT_LOG, "", path);
    enum status status = device_reader_open(&reader, walk->files->disk, path);

    if (status != STATUS_OK) {
        return status;
    }
    do {
        (void)snprintf(ending, sizeof(ending), SALVAGE_ORIGINAL "%u", ++number);
        segment_path(walk->files, walk->segment->base_offset, SEGMENT_LOG, ending, path);
        status = disk_open(walk->files->disk, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &walk->file);
    } while (status == STATUS_EXISTS);
    for (size_t got = 1; status == STATUS_OK && got > 0;) {
        status = file_read(&reader.view, walk->written, buffer_reserve(&walk->unwritten, SALVAGE_WRITE_BYTES),
                           SALVAGE_WRITE_BYTES, &got);
        walk->unwritten.size = got;
        status = status == STATUS_OK ? rewrite_flush(walk) : status;
    }
    device_reader_close(&reader);
    return rewrite_close(walk, path, status);
}

static enum status rewrite_segment(struct walk *walk)
{
    const struct log_files *files = walk->files;
    const int64_t base = walk->segment->base_offset;
    const uint32_t first_crc = walk->segment->first_crc;
    enum status status = walk->segment->size > 0 ? rewrite_keep_original(walk) : STATUS_OK;
    char path[DISK_PATH_MAX];

    walk->kept_end = base;
    segment_path(files, base, SEGMENT_LOG, RENEWED_ENDING, path);
    if (status == STATUS_OK) {
        status = disk_open(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &walk->file);
    }
    status = status == STATUS_OK ? walk_segment(walk) : status;
    rewrite_fill(walk, INT32_MAX);
    walk->segment->size = (uint32_t)(walk->written + walk->unwritten.size);
    segment_damage_clear(&walk->segment->damage);
    status = rewrite_close(walk, path, status);
    status = status == STATUS_OK ? segment_remove_part(files, base, SEGMENT_OFFSET_INDEX, "") : status;
    status = status == STATUS_OK ? segment_remove_part(files, base, SEGMENT_TIME_INDEX, "") : status;
    /* After a crash, the mark must neither condemn the rewritten segment nor be missing beside one of another log. */
    if (status == STATUS_OK && !first_mark_is_violated(files, base, first_crc)) {
        status = first_mark_remove(files, base, first_crc);
    }
    status = status == STATUS_OK ? log_sync_names(files) : status;
    status = status == STATUS_OK ? segment_rename_part(files, base, SEGMENT_LOG, RENEWED_ENDING, "") : status;
    status = status == STATUS_OK ? log_sync_names(files) : status;
    status = status == STATUS_OK ? first_mark_remove(files, base, first_crc) : status;
    return status == STATUS_OK ? segment_remove_part(files, base, SEGMENT_DAMAGED, "") : status;
}

/* In ascending order, so that a transaction's records are gone before the damage that condemns them. */
static enum status salvage_rewrite(struct log_salvage *salvage)
{
    struct walk walk = {.salvage = salvage,
                        .files = &salvage->log->files,
                        .on_batch = rewrite_batch,
                        .on_range = rewrite_range,
                        .previous = {.partition_leader_epoch = EPOCH_NONE, .max_timestamp = TIMESTAMP_NONE}};
    enum status status = STATUS_OK;
    char path[DISK_PATH_MAX];
    uint8_t *text;
    size_t size;

    log_file_path(walk.files, EPOCH_FILE_NAME, path);
    if (disk_read_file(walk.files->disk, path, EPOCH_FILE_SIZE_MAX, &text, &size) == STATUS_OK) {
        (void)!epoch_cache_decode(bytes_of(text, size), &walk.epochs); /* otherwise the previous batch decides */
        memory_free(text);
    }
    for (size_t i = 0; i < salvage->log->segments.count && status == STATUS_OK; i++) {
        walk.segment = &salvage->segments[i];
        if (walk.segment->damage.count > 0 ||
            salvage_discards(salvage, PRODUCER_ID_NONE, walk.segment->base_offset, walk.segment->end_offset)) {
            status = rewrite_segment(&walk);
        }
    }
    epoch_cache_deinit(&walk.epochs);
    buffer_deinit(&walk.unwritten);
    return status;
}

/* A rewritten segment may grow, and must not look outdated after a crash. One that is outdated must stay so. */
static enum status salvage_reduce_sizes(const struct log_salvage *salvage)
{
    const struct log_files *files = &salvage->log->files;
    struct buffer sizes = {0};
    char path[DISK_PATH_MAX];

    for (size_t i = 0; i < salvage->log->segments.count; i++) {
        const struct inspected_segment *segment = &salvage->segments[i];

        if (segment->damage.count > 0 && segment->damage.ranges[0].kind == DAMAGE_OUTDATED) {
            segment_sizes_add(&sizes, segment->base_offset, segment->end_offset, RECORD_BATCH_HEADER_SIZE);
        }
    }
    if (sizes.size == 0) {
        return log_file_remove(files, SIZES_FILE_NAME);
    }
    segment_sizes_write(files, &sizes);
    buffer_deinit(&sizes);
    log_file_path(files, SIZES_FILE_NAME, path);
    return disk_sync_file(files->disk, path);
}

enum status log_salvage_apply(struct log_salvage *salvage)
{
    const struct log_inspection *log = salvage->log;
    /* The saved producer state includes the lost batches, so the next start has to derive it from the others. */
    enum status status = log_journal_remove(log->files.disk, log->log_directory);

    for (size_t i = 0; i < log->snapshots.count && status == STATUS_OK; i++) {
        status = segment_remove_part(&log->files, log->snapshots.offsets[i], SEGMENT_SNAPSHOT, "");
    }
    status = status == STATUS_OK ? disk_sync_parent(log->files.disk, log->files.directory) : status;
    status = status == STATUS_OK ? log_file_write(&log->files, SALVAGING_FILE_NAME, "") : status;
    status = status == STATUS_OK ? salvage_reduce_sizes(salvage) : status;
    status = status == STATUS_OK ? salvage_rewrite(salvage) : status;
    status = status == STATUS_OK ? salvage_replay(salvage, true) : status;
    status = status == STATUS_OK ? log_file_remove(&log->files, SIZES_FILE_NAME) : status;
    status = status == STATUS_OK ? log_sync_names(&log->files) : status;
    status = status == STATUS_OK ? log_file_remove(&log->files, SALVAGING_FILE_NAME) : status;
    return status == STATUS_OK ? log_sync_names(&log->files) : status;
}

void log_salvage_deinit(struct log_salvage *salvage)
{
    for (size_t i = 0; i < salvage->log->segments.count; i++) {
        inspected_segment_deinit(&salvage->segments[i]);
    }
    memory_free(salvage->segments);
    memory_free(salvage->transactions);
}
