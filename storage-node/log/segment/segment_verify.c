/* See segment_verify.h. A batch's checksum covers neither its base offset nor its leader epoch, so those are compared
 * with the neighbouring batches. After a damaged batch, every following byte is tried as the start of an intact one. */
#include "storage-node/log/segment/segment_verify.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "storage-node/log/segment/batch_cursor.h"
#include "storage-node/log/segment/device_reader.h"

#define VERIFY_BUFFER_SIZE (64U << 10)
#define NO_RECORDS INT64_MAX

struct verifier {
    const struct log_files *files;
    struct segment_verify *verify;
    struct device_reader reader;
    struct batch_cursor cursor;
    struct map open;      /* of struct txn_index_entry by producer id: the transactions with records in this step */
    struct buffer aborts; /* of struct txn_index_entry; first_offset is NO_RECORDS if this step has seen none */
    size_t compared;      /* how many of them have been compared with the index */
};

/* --- batches --- */

static bool verifier_header(struct verifier *verifier, uint64_t position, struct batch_header *header)
{
    verifier->cursor.position = position;
    verifier->cursor.next = position;
    return position < verifier->cursor.end && batch_cursor_next(&verifier->cursor, header) == STATUS_OK;
}

/* Whether the two batches after the one at the cursor have lower epochs. One alone could be the damaged one. */
static bool verifier_successors_are_older(struct verifier *verifier, int32_t epoch)
{
    struct batch_header next;
    bool older = true;

    for (int i = 0; i < 2 && older; i++) {
        older = verifier_header(verifier, verifier->cursor.next, &next) && next.partition_leader_epoch >= 0 &&
                next.partition_leader_epoch < epoch;
    }
    return older;
}

struct previous_search {
    int64_t below;
    int64_t found; /* the highest base offset below that; -1: none */
};

static void previous_note(void *context, const char *name, enum disk_kind kind)
{
    struct previous_search *search = context;
    enum segment_part part;
    int64_t offset;

    if (kind == DISK_FILE && segment_name_parse(name, &offset, &part) && part == SEGMENT_LOG &&
        offset < search->below && offset > search->found) {
        search->found = offset;
    }
}

/* Whether the batch before the segment, or the one after it, has this epoch. Slow, so only for a batch in doubt. */
static bool verifier_neighbour_has_epoch(const struct verifier *verifier, bool before, int32_t epoch)
{
    const struct log_files *files = verifier->files;
    struct previous_search search = {.below = verifier->verify->base_offset, .found = -1};
    uint8_t buffer[RECORD_BATCH_HEADER_SIZE];
    char path[DISK_PATH_MAX];
    struct batch_cursor cursor;
    struct batch_header header;
    struct file *file;
    bool has = false;

    if (before && (disk_list(files->disk, files->directory, previous_note, &search) != STATUS_OK || search.found < 0)) {
        return false;
    }
    segment_path(files, before ? search.found : verifier->verify->end_offset, SEGMENT_LOG, "", path);
    if (disk_open(files->disk, path, FILE_READ, &file) != STATUS_OK) {
        return false;
    }
    batch_cursor_init(&cursor, file, (struct space){buffer, sizeof(buffer)}, 0, INT32_MAX);
    while ((before || cursor.next == 0) && batch_cursor_next(&cursor, &header) == STATUS_OK) {
        has = header.partition_leader_epoch == epoch;
    }
    file_unref(file);
    return has;
}

/* Whether the batch at the cursor fits before its successor. Epochs may descend after controllers were put back from a
 * copy, so only an epoch outside two ordered neighbours is wrong. */
static bool verifier_fits_successor(struct verifier *verifier, const struct batch_header *header)
{
    const struct segment_verify *verify = verifier->verify;
    const int32_t epoch = header->partition_leader_epoch;
    const bool gap = header->base_offset > verify->next_offset;
    const bool first = verifier->cursor.position == 0;
    const bool last = verifier->cursor.next == verify->size;
    int32_t next_epoch = verify->epoch_end > 0 ? verify->epoch_end - 1 : INT32_MAX;
    struct batch_header next;

    if (!gap && epoch == verify->epoch) {
        /* Recovery may have taken a flipped epoch from this very batch. */
        return !first || !verify->starts_epoch || !verifier_successors_are_older(verifier, epoch) ||
               verifier_neighbour_has_epoch(verifier, true, epoch);
    }
    if (verifier_header(verifier, verifier->cursor.next, &next)) {
        if (gap && next.base_offset <= batch_last_offset(header) && next.base_offset > verify->next_offset) {
            return false;
        }
        next_epoch = next.partition_leader_epoch;
    }
    return epoch == -1 || next_epoch < verify->epoch || (epoch >= verify->epoch && epoch <= next_epoch) ||
           (first && (epoch > next_epoch || !verify->starts_epoch) &&
            verifier_neighbour_has_epoch(verifier, true, epoch)) ||
           (last && verifier_neighbour_has_epoch(verifier, false, epoch));
}

static bool verifier_is_intact(struct verifier *verifier, uint64_t position, struct batch_header *header)
{
    const struct segment_verify *verify = verifier->verify;

    return verifier_header(verifier, position, header) && header->base_offset >= verify->next_offset &&
           batch_last_offset(header) < verify->end_offset &&
           batch_last_offset(header) - verify->base_offset <= INT32_MAX &&
           header->record_count - INT64_C(1) <= header->last_offset_delta &&
           batch_cursor_check(&verifier->cursor, header) == STATUS_OK && verifier_fits_successor(verifier, header);
}

/* Whether a zeroed block ends inside the base offset of the batch at `position`, which follows damage. The batch would
 * claim the offsets of the damaged ones, and leave what looks like a gap from compaction. */
static bool verifier_offset_is_zeroed(struct verifier *verifier, uint64_t position, const struct batch_header *header)
{
    struct batch_header next;
    const int64_t end = verifier_header(verifier, position + batch_size(header), &next) ? next.base_offset
                                                                                       : verifier->verify->end_offset;
    const int64_t expected = end - header->last_offset_delta - 1;
    bool zeroed = header->base_offset == 0;

    for (int bits = 8; bits < 64 && end != SEGMENT_END_UNKNOWN && expected > header->base_offset; bits += 8) {
        zeroed |= expected % (INT64_C(1) << bits) == header->base_offset;
    }
    return zeroed;
}

/* The position of the first intact batch after the damaged one at verify->position; the segment's size if there is
 * none. The damaged batch's own length is tried first, because a record's value may look like a batch. */
static uint32_t verifier_find_intact(struct verifier *verifier, struct batch_header *header)
{
    const struct segment_verify *verify = verifier->verify;

    if (verifier_header(verifier, verify->position, header)) {
        const uint64_t next = verifier->cursor.next;
        const int64_t expected = verify->next_offset + header->last_offset_delta + 1;

        if (verifier_is_intact(verifier, next, header) && header->base_offset == expected) {
            return (uint32_t)next;
        }
    }
    for (uint64_t at = verify->position + 1; at + RECORD_BATCH_HEADER_SIZE <= verifier->cursor.end; at++) {
        if (verifier_is_intact(verifier, at, header) && !verifier_offset_is_zeroed(verifier, at, header)) {
            return (uint32_t)at;
        }
    }
    return verify->size;
}

/* Records the damage that begins at verify->position, and moves to the intact batch after it, which has `header`. */
static void verifier_pass_damage(struct verifier *verifier, struct batch_header *header)
{
    struct segment_verify *verify = verifier->verify;
    struct damaged_range range = {.from = verify->next_offset, .to = verify->next_offset, .position = verify->position};

    range.end_position = verifier_find_intact(verifier, header);
    if (range.end_position < verify->size) {
        range.to = header->base_offset;
    } else if (verify->end_offset != SEGMENT_END_UNKNOWN) {
        range.to = verify->end_offset;
    }
    if (range.position < verifier->reader.failed_to && range.end_position > verifier->reader.failed_from) {
        range.kind = DAMAGE_UNREADABLE;
    } else if (range.end_position == verify->size) {
        verifier->cursor.position = range.position;
        verifier->cursor.next = range.position;
        if (range.position >= verifier->cursor.end ||
            batch_cursor_next(&verifier->cursor, header) == STATUS_TRUNCATED) {
            range.kind = DAMAGE_MISSING;
        }
    }
    segment_damage_add(&verify->found, range);
    verify->position = range.end_position;
}

/* --- aborted transactions --- */

static bool entry_has_producer(const void *value, const void *key)
{
    return ((const struct txn_index_entry *)value)->producer_id == *(const int64_t *)key;
}

static bool verifier_at_abort(struct verifier *verifier)
{
    struct batch_header header;
    struct bytes batch;

    return verifier_header(verifier, verifier->verify->position, &header) &&
           batch_cursor_bytes(&verifier->cursor, &batch) == STATUS_OK &&
           transaction_marker_read(&header, batch).type == CONTROL_ABORT;
}

static void verifier_note_transaction(struct verifier *verifier, const struct batch_header *header)
{
    const uint64_t hash = hash_u64((uint64_t)header->producer_id);
    struct txn_index_entry *open = map_find(&verifier->open, hash, entry_has_producer, &header->producer_id);
    struct txn_index_entry entry = {.producer_id = header->producer_id, .first_offset = header->base_offset};

    if (!header->control) {
        if (open == NULL && header->record_count > 0) {
            map_insert(&verifier->open, hash, memory_copy(&entry, sizeof(entry)));
        }
        return;
    }
    if (verifier_at_abort(verifier)) {
        entry.first_offset = open != NULL ? open->first_offset : NO_RECORDS;
        entry.last_offset = header->base_offset;
        buffer_append(&verifier->aborts, &entry, sizeof(entry));
    }
    if (open != NULL) {
        (void)map_remove(&verifier->open, hash, open);
        memory_free(open);
    }
}

/* Passes the abort markers below `offset`, which the index does not list, and returns the next one or NULL. */
static const struct txn_index_entry *verifier_pass_unlisted(struct verifier *verifier, int64_t offset)
{
    const struct txn_index_entry *aborts = (const void *)verifier->aborts.data;

    for (; verifier->compared < verifier->aborts.size / sizeof(*aborts); verifier->compared++) {
        if (aborts[verifier->compared].last_offset >= offset) {
            return &aborts[verifier->compared];
        }
        verifier->verify->index_wrong |= aborts[verifier->compared].first_offset != NO_RECORDS;
    }
    return NULL;
}

static bool verifier_compare(void *context, const struct txn_index_entry *entry)
{
    struct verifier *verifier = context;

    if (entry->last_offset >= verifier->verify->next_offset) {
        return false;
    }
    const struct txn_index_entry *marker = verifier_pass_unlisted(verifier, entry->last_offset);

    verifier->compared++;
    verifier->verify->index_wrong |= marker == NULL || marker->last_offset != entry->last_offset ||
                                     marker->producer_id != entry->producer_id ||
                                     marker->first_offset < entry->first_offset;
    return true;
}

static enum status verifier_check_index(struct verifier *verifier, const struct log_files *files, int64_t from)
{
    struct segment_verify *verify = verifier->verify;
    const enum status status = txn_index_walk(files, verify->aborted, 0, from, verifier_compare, verifier);

    if (status == STATUS_OK) {
        (void)verifier_pass_unlisted(verifier, INT64_MAX);
    }
    verify->index_wrong |= status == STATUS_CORRUPT;
    return status == STATUS_CORRUPT ? STATUS_OK : status;
}

/* --- steps --- */

static void verifier_run(struct verifier *verifier, uint64_t bytes_max)
{
    struct segment_verify *verify = verifier->verify;
    const uint32_t start = verify->position;
    struct batch_header header = {0};

    while (verify->position < verify->size && verify->position - start < bytes_max) {
        if (!verifier_is_intact(verifier, verify->position, &header)) {
            verifier_pass_damage(verifier, &header);
        }
        if (verify->position == verify->size) {
            return;
        }
        if (verify->aborted != NULL && (header.transactional || header.control)) {
            verifier_note_transaction(verifier, &header);
        }
        if (verify->intact != NULL) {
            verify->intact(verify->context, &header, verify->position);
        }
        verify->position += (uint32_t)batch_size(&header);
        verify->last_gap = header.base_offset - verify->next_offset;
        verify->next_offset = batch_last_offset(&header) + 1;
        verify->epoch = header.partition_leader_epoch;
    }
    if (verify->position == verify->size && verify->end_offset != SEGMENT_END_UNKNOWN &&
        segment_gap_is_damage(verify->next_offset, verify->end_offset)) {
        verifier_pass_damage(verifier, &header);
    }
}

enum status segment_verify(const struct log_files *files, struct segment_verify *verify, uint64_t bytes_max)
{
    struct verifier verifier = {.files = files, .verify = verify};
    const uint32_t ranges = verify->found.count;
    char path[DISK_PATH_MAX];
    size_t at = 0;

    ASSERT(verify->position <= verify->size && verify->base_offset <= verify->end_offset && bytes_max > 0);
    segment_path(files, verify->base_offset, SEGMENT_LOG, "", path);
    enum status status = device_reader_open(&verifier.reader, files->disk, path);

    if (status != STATUS_OK) {
        return status;
    }
    const int64_t from = verify->position > 0 ? verify->next_offset : verify->base_offset;
    const struct space buffer = {memory_alloc(VERIFY_BUFFER_SIZE), VERIFY_BUFFER_SIZE};

    verify->next_offset = from;
    map_init(&verifier.open);
    buffer_init(&verifier.aborts);
    batch_cursor_init(&verifier.cursor, &verifier.reader.view, buffer, 0,
                      verifier.reader.size < verify->size ? verifier.reader.size : verify->size);
    verifier_run(&verifier, bytes_max);
    device_reader_close(&verifier.reader);
    /* A marker may lie in a damaged range. */
    if (verify->aborted != NULL && verify->found.count == ranges && ranges < SEGMENT_DAMAGE_MAX) {
        status = verifier_check_index(&verifier, files, from);
    }
    for (void *open = map_next(&verifier.open, &at); open != NULL; open = map_next(&verifier.open, &at)) {
        memory_free(open);
    }
    map_deinit(&verifier.open);
    buffer_deinit(&verifier.aborts);
    memory_free(buffer.data);
    return status == STATUS_OK && verify->position == verify->size ? STATUS_END : status;
}

bool segment_excludes(const struct log_files *files, int64_t base_offset, uint32_t size, int64_t offset,
                      int64_t known_end)
{
    struct segment_verify verify = {.base_offset = base_offset, .end_offset = SEGMENT_END_UNKNOWN, .size = size};
    const enum status status = segment_verify(files, &verify, UINT64_MAX);
    const bool whole = verify.found.count == 0 && known_end > 0 && verify.next_offset == known_end;

    segment_damage_clear(&verify.found);
    /* A gap before the last batch may be a flipped bit. */
    return status == STATUS_END && (whole ? known_end != offset : verify.next_offset - verify.last_gap > offset);
}
