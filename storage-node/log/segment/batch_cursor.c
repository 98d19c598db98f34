/* The buffer always holds a run of the file; when the bytes asked for are not all in it, it is filled anew from their
 * first one. */
#include "storage-node/log/segment/batch_cursor.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/cold_read.h"
#include "storage-node/log/segment/log_slice.h"
#include "storage-node/log/segment/segment_damage.h"

#include <zlib.h>

/* Of batches larger than this each header is read alone: copying what lies between them costs more than a call. */
#define SPARSE_BATCH_MIN THRESHOLD("log.sparse_batch_bytes", 2048, 64, 400)
/* So many batches of the last one's size are read ahead if they are smaller. */
#define SPARSE_AHEAD 8

/* What the checksum covers starts behind base offset, length, leader epoch, magic and the checksum itself. */
#define CRC_START 21

/* Of messages of magic 0 and 1: offset i64, size of what follows i32, CRC-32 of what follows it u32, magic i8,
 * attributes i8, with magic 1 a timestamp, key and value, each with its size in front. */
#define OLD_SIZE_AT 8
#define OLD_CRC_AT 12
#define OLD_MAGIC_AT 16
#define OLD_SIZE_MIN 26

void batch_cursor_init(struct batch_cursor *cursor, struct file *file, struct space buffer, uint64_t position,
                       uint64_t end)
{
    ASSERT(buffer.size >= RECORD_BATCH_HEADER_SIZE);
    *cursor = (struct batch_cursor){
        .file = file, .buffer = buffer, .position = position, .next = position, .end = end, .loaded_from = position};
}

/* How much a read that must bring `size` bytes should bring. */
static size_t batch_cursor_ahead(const struct batch_cursor *cursor, size_t size)
{
    const uint64_t last = cursor->next - cursor->position;
    size_t ahead = cursor->buffer.size;

    if (cursor->sparse) {
        ahead = last > 0 && last < SPARSE_BATCH_MIN ? (size_t)last * SPARSE_AHEAD : size;
        ahead = ahead < cursor->buffer.size ? ahead : cursor->buffer.size;
    }
    return ahead > size ? ahead : size;
}

/* The end of the bytes from `position` on that are not known to be damaged. */
static uint64_t batch_cursor_intact_end(const struct batch_cursor *cursor, uint64_t position)
{
    for (uint32_t i = 0; cursor->damage != NULL && i < cursor->damage->count; i++) {
        if (cursor->damage->ranges[i].position > position && cursor->damage->ranges[i].position < cursor->end) {
            return cursor->damage->ranges[i].position;
        }
    }
    return cursor->end;
}

/* Makes [position, position + size) part of the buffer; `*at` is its first byte. `size` fits the buffer and the
 * file. */
static enum status batch_cursor_load(struct batch_cursor *cursor, uint64_t position, size_t size, const uint8_t **at)
{
    if (position < cursor->loaded_from || position + size > cursor->loaded_from + cursor->loaded_size) {
        const uint64_t left = batch_cursor_intact_end(cursor, position) - position;
        const size_t ahead = batch_cursor_ahead(cursor, size);
        const size_t wanted = left < ahead ? (size_t)left : ahead;
        const struct cold_file from = {cursor->file, cursor->file_id, cursor->end};
        enum status status;

        cursor->loaded_from = position;
        cursor->loaded_size = 0;
        status = cold_read(cursor->cold, from, position, cursor->buffer.data, wanted, &cursor->loaded_size);
        if (status != STATUS_OK) {
            cursor->loaded_size = 0;
            if (status == STATUS_IO && cursor->damage != NULL) {
                cursor->damage->read_failed = true;
            }
            return status;
        }
        if (cursor->loaded_size < size) {
            return STATUS_TRUNCATED;
        }
    }
    *at = cursor->buffer.data + (position - cursor->loaded_from);
    return STATUS_OK;
}

static enum status batch_cursor_read(struct batch_cursor *cursor, struct batch_header *header)
{
    const uint64_t left = cursor->end - cursor->next;
    const uint8_t *at;
    enum status status;

    if (left == 0) {
        return STATUS_END;
    }
    if (left < RECORD_BATCH_HEADER_SIZE) {
        return STATUS_TRUNCATED;
    }
    status = batch_cursor_load(cursor, cursor->next, RECORD_BATCH_HEADER_SIZE, &at);
    if (status != STATUS_OK) {
        return status;
    }
    status = batch_header_read(bytes_of(at, RECORD_BATCH_HEADER_SIZE), header);
    if (status != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    if (header->base_offset < 0 || header->last_offset_delta < 0 ||
        header->base_offset > LOG_OFFSET_MAX - 1 - header->last_offset_delta) {
        return STATUS_CORRUPT;
    }
    if (cursor->damage != NULL &&
        (header->base_offset < cursor->offset_min || header->record_count - INT64_C(1) > header->last_offset_delta)) {
        return STATUS_CORRUPT;
    }
    if (batch_size(header) > left) {
        return STATUS_TRUNCATED;
    }
    cursor->position = cursor->next;
    cursor->next += batch_size(header);
    cursor->offset_min = batch_last_offset(header) + 1;
    return STATUS_OK;
}

enum status batch_cursor_next(struct batch_cursor *cursor, struct batch_header *header)
{
    struct segment_damage *damage = cursor->damage;

    for (uint32_t i = 0; damage != NULL && i < damage->count; i++) {
        if (cursor->next >= damage->ranges[i].position && cursor->next < damage->ranges[i].end_position) {
            cursor->next = damage->ranges[i].end_position < cursor->end ? damage->ranges[i].end_position : cursor->end;
        }
    }
    const enum status status = batch_cursor_read(cursor, header);

    if (damage != NULL && (status == STATUS_CORRUPT || status == STATUS_TRUNCATED || status == STATUS_IO)) {
        damage->suspect = true;
    }
    return status;
}

enum status batch_cursor_bytes(struct batch_cursor *cursor, struct bytes *batch)
{
    const uint64_t size = cursor->next - cursor->position;
    const uint8_t *at;
    enum status status;

    if (size > cursor->buffer.size) {
        return STATUS_TOO_LARGE;
    }
    status = batch_cursor_load(cursor, cursor->position, (size_t)size, &at);
    if (status == STATUS_OK) {
        *batch = bytes_of(at, (size_t)size);
    }
    return status;
}

enum status batch_cursor_check(struct batch_cursor *cursor, const struct batch_header *header)
{
    uint64_t position = cursor->position + CRC_START;
    uint32_t crc = 0;
    struct bytes batch;
    enum status status = batch_cursor_bytes(cursor, &batch);

    if (status == STATUS_OK) {
        return batch_crc_matches(batch) ? STATUS_OK : STATUS_CORRUPT;
    }
    if (status != STATUS_TOO_LARGE) {
        return status;
    }
    while (position < cursor->next) {
        const uint64_t left = cursor->next - position;
        const size_t size = left < cursor->buffer.size ? (size_t)left : cursor->buffer.size;
        const uint8_t *at;

        status = batch_cursor_load(cursor, position, size, &at);
        if (status != STATUS_OK) {
            return status;
        }
        crc = crc32c_extend(crc, at, size);
        position += size;
    }
    return crc == header->crc ? STATUS_OK : STATUS_CORRUPT;
}

bool batch_cursor_at_old_message(struct batch_cursor *cursor)
{
    const uint64_t left = cursor->end - cursor->next;
    uint64_t position = cursor->next + OLD_MAGIC_AT;
    uint64_t end = cursor->next + OLD_CRC_AT;
    uint32_t expected;
    uLong crc = 0;
    const uint8_t *at;

    if (left < OLD_SIZE_MIN || batch_cursor_load(cursor, cursor->next, OLD_SIZE_MIN, &at) != STATUS_OK ||
        at[OLD_MAGIC_AT] > 1 || load_u32(at + OLD_SIZE_AT) < OLD_SIZE_MIN - OLD_CRC_AT ||
        load_u32(at + OLD_SIZE_AT) > left - OLD_CRC_AT) {
        return false;
    }
    end += load_u32(at + OLD_SIZE_AT);
    expected = load_u32(at + OLD_CRC_AT);
    while (position < end) {
        const uint64_t rest = end - position;
        const size_t size = rest < cursor->buffer.size ? (size_t)rest : cursor->buffer.size;

        if (batch_cursor_load(cursor, position, size, &at) != STATUS_OK) {
            return false;
        }
        crc = crc32(crc, at, (uInt)size);
        position += size;
    }
    return crc == expected;
}

enum status batch_cursor_narrow(struct batch_cursor *cursor, struct log_slice *slice, int *budget, bool *found)
{
    struct batch_header header;
    bool after_empty = false;
    enum status status;

    cursor->end = slice->position + slice->size;
    cursor->sparse = true;
    do {
        status = batch_cursor_next(cursor, &header);
        if (status != STATUS_OK || (*found && after_empty && header.record_count == 0)) {
            break;
        }
        if (!*found) {
            slice->position = cursor->position;
            slice->first_offset = header.base_offset;
        }
        slice->size = (size_t)(cursor->next - slice->position);
        slice->next_offset = batch_last_offset(&header) + 1;
        after_empty = header.record_count == 0;
        *found = *found || !after_empty;
    } while (--*budget > 0);
    return status == STATUS_END ? STATUS_OK : status;
}
