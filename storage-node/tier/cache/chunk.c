/* See chunk.h. */
#include "storage-node/tier/cache/chunk.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/env/heap_file.h"
#include "storage-node/log/segment/batch_cursor.h"

#include <limits.h>
#include <string.h>

/* The least distance between two marks, so that one read brings all headers between them. */
#define MARK_BYTES THRESHOLD("tier.mark_bytes", (uint32_t)CURSOR_BUFFER_SMALL - RECORD_BATCH_HEADER_SIZE, 1, 500)
/* With less free space than this, the disk is left to the logs. */
#define FREE_BYTES_MIN THRESHOLD("tier.cache_free_bytes", UINT64_C(1) << 30, 0, 100000)
#define VERIFY_READ_BYTES ((size_t)256 << 10)

/* Describes the batches from `position` up to the next mark. */
struct chunk_mark {
    int64_t base_offset;
    int64_t max_timestamp;
    uint32_t position;
    uint32_t crc_before; /* CRC-32C of the bytes below `position`; only for a file on a disk */
};

bool span_search_passes(struct span_search *search, int64_t base_offset, int64_t end_offset, int64_t max_timestamp)
{
    if (end_offset <= search->offset) {
        return true;
    }
    if (max_timestamp >= search->timestamp) {
        if (!search->largest || base_offset < search->offset) {
            return false;
        }
        search->timestamp = max_timestamp;
    }
    search->offset = end_offset;
    return true;
}

static enum status chunk_index(struct cached_chunk *chunk, struct bytes batches)
{
    struct chunk_mark *mark = NULL;
    int64_t end_offset = 0;

    chunk->marks = memory_alloc_zero(batches.size / MARK_BYTES + 2, sizeof(*chunk->marks));
    for (size_t position = 0; position < batches.size;) {
        const struct bytes rest = bytes_of(batches.data + position, batches.size - position);
        struct batch_header header;

        if (batch_header_read(rest, &header) != STATUS_OK || batch_size(&header) > rest.size ||
            header.base_offset < end_offset || header.base_offset > LOG_OFFSET_MAX || header.last_offset_delta < 0) {
            return STATUS_CORRUPT;
        }
        if (mark == NULL || position - mark->position >= MARK_BYTES) {
            mark = &chunk->marks[chunk->mark_count++];
            *mark = (struct chunk_mark){
                .base_offset = header.base_offset, .max_timestamp = INT64_MIN, .position = (uint32_t)position};
        }
        mark->max_timestamp = header.max_timestamp > mark->max_timestamp ? header.max_timestamp : mark->max_timestamp;
        chunk->has_empty_batches |= header.record_count == 0;
        end_offset = batch_last_offset(&header) + 1;
        position += batch_size(&header);
    }
    chunk->marks[chunk->mark_count] =
        (struct chunk_mark){.base_offset = end_offset, .position = (uint32_t)batches.size};
    return STATUS_OK;
}

/* NULL after a failure. */
static struct file *chunk_write(struct bytes batches, const struct chunk_target *target)
{
    struct file *file = NULL;

    if (disk_open(target->disk, target->path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &file) != STATUS_OK) {
        return NULL;
    }
    if (disk_remove(target->disk, target->path) != STATUS_OK || file_write(file, 0, &batches, 1) != STATUS_OK) {
        file_unref(file);
        return NULL;
    }
    file->drive = target->drive;
    return file;
}

static bool target_is_cramped(const struct chunk_target *target)
{
    char *directory = memory_copy_text(target->path, (size_t)(strrchr(target->path, '/') - target->path));
    struct disk_space space = {0};
    const enum status status = disk_space(target->disk, directory, &space);

    memory_free(directory);
    return status != STATUS_OK || space.usable < FREE_BYTES_MIN;
}

enum status cached_chunk_create(struct cached_chunk *chunk, struct buffer *batches, const struct chunk_target *target)
{
    ASSERT(batches->size > 0 && chunk->file == NULL && chunk->marks == NULL);
    const enum status status = chunk_index(chunk, buffer_bytes(batches));

    if (status != STATUS_OK) {
        cached_chunk_deinit(chunk);
        return status;
    }
    chunk->file = target != NULL && !target_is_cramped(target) ? chunk_write(buffer_bytes(batches), target) : NULL;
    chunk->in_memory = chunk->file == NULL;
    if (chunk->in_memory) {
        chunk->file = heap_file_create(batches);
        return STATUS_OK;
    }
    for (struct chunk_mark *mark = chunk->marks; mark < chunk->marks + chunk->mark_count; mark++) {
        mark[1].crc_before =
            crc32c_extend(mark->crc_before, batches->data + mark->position, mark[1].position - mark->position);
    }
    return STATUS_OK;
}

void cached_chunk_deinit(struct cached_chunk *chunk)
{
    file_unref(chunk->file);
    memory_free(chunk->marks);
    *chunk = (struct cached_chunk){0};
}

/* Compares the file with what was downloaded, from the mark `first` up to the first mark at or after `end`. The
 * batches' own checksums would leave out their offsets and lengths. */
static enum status chunk_verify(const struct cached_chunk *chunk, const struct chunk_mark *first, uint64_t end,
                                struct cold_reads *cold)
{
    const struct chunk_mark *last = first;
    enum status status = STATUS_OK;
    uint32_t crc = first->crc_before;

    if (chunk->in_memory || end <= first->position) {
        return STATUS_OK;
    }
    while (last->position < end) {
        last++;
    }
    const struct cold_file file = {chunk->file, chunk->id, chunk->marks[chunk->mark_count].position};
    const size_t total = last->position - first->position;
    const size_t capacity = total < VERIFY_READ_BYTES ? total : VERIFY_READ_BYTES;
    uint8_t *buffer = memory_alloc(capacity);

    for (size_t done = 0; done < total && status == STATUS_OK; done += capacity) {
        const size_t size = total - done < capacity ? total - done : capacity;
        size_t got = 0;

        status = cold_read(cold, file, first->position + done, buffer, size, &got);
        status = status == STATUS_OK && got < size ? STATUS_TRUNCATED : status;
        crc = status == STATUS_OK ? crc32c_extend(crc, buffer, size) : crc;
    }
    memory_free(buffer);
    return status == STATUS_OK && crc != last->crc_before ? STATUS_CORRUPT : status;
}

static struct batch_cursor chunk_cursor(const struct cached_chunk *chunk, struct space buffer, uint64_t position,
                                        uint64_t end, struct cold_reads *cold)
{
    struct batch_cursor cursor;

    batch_cursor_init(&cursor, chunk->file, buffer, position, end);
    cursor.cold = cold;
    cursor.file_id = chunk->id;
    return cursor;
}

enum status cached_chunk_find(const struct cached_chunk *chunk, struct span_search *search, struct cold_reads *cold,
                              struct log_slice *slice, struct batch_header *header)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];

    for (const struct chunk_mark *mark = chunk->marks; mark < chunk->marks + chunk->mark_count; mark++) {
        if (span_search_passes(search, mark->base_offset, mark[1].base_offset, mark->max_timestamp)) {
            continue;
        }
        enum status status = chunk_verify(chunk, mark, mark[1].position, cold);

        if (status != STATUS_OK) {
            return status;
        }
        struct batch_cursor cursor =
            chunk_cursor(chunk, (struct space){buffer, sizeof(buffer)}, mark->position, mark[1].position, cold);

        while ((status = batch_cursor_next(&cursor, header)) == STATUS_OK) {
            const int64_t end_offset = batch_last_offset(header) + 1;

            /* A batch has no smaller spans, so it counts as a whole even if it begins below the search's offset. */
            if (!span_search_passes(search, search->offset, end_offset, header->max_timestamp)) {
                *slice = (struct log_slice){.position = cursor.position,
                                            .size = batch_size(header),
                                            .first_offset = header->base_offset,
                                            .next_offset = end_offset};
                return STATUS_OK;
            }
        }
        if (status != STATUS_END) {
            return status;
        }
    }
    return STATUS_NOT_FOUND;
}

enum status cached_chunk_extend(const struct cached_chunk *chunk, const struct partition_read *read,
                                struct cold_reads *cold, struct log_slice *slice)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    const struct space space = {buffer, sizeof(buffer)};
    const struct chunk_mark *last = &chunk->marks[chunk->mark_count];
    const int64_t stop = read->offset_stop > 0 ? read->offset_stop : INT64_MAX;
    struct batch_header header;
    enum status status = STATUS_OK;

    ASSERT(read->kind == READ_BATCHES || read->kind == READ_RECORDS);
    for (const struct chunk_mark *mark = chunk->marks; mark <= last; mark++) {
        if (mark->position > slice->position + slice->size && mark->position - slice->position <= read->bytes_max &&
            mark->base_offset <= read->end && mark->base_offset < stop) {
            slice->size = (size_t)(mark->position - slice->position);
            slice->next_offset = mark->base_offset;
        }
    }
    struct batch_cursor cursor = chunk_cursor(chunk, space, slice->position + slice->size, last->position, cold);

    while (slice->next_offset < stop && (status = batch_cursor_next(&cursor, &header)) == STATUS_OK &&
           batch_last_offset(&header) < read->end && cursor.next - slice->position <= read->bytes_max) {
        slice->size = (size_t)(cursor.next - slice->position);
        slice->next_offset = batch_last_offset(&header) + 1;
    }
    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    const struct chunk_mark *unverified = chunk->marks; /* cached_chunk_find has verified the first batch's span */

    while (unverified->position <= slice->position) {
        unverified++;
    }
    status = chunk_verify(chunk, unverified, slice->position + slice->size, cold);
    if (status != STATUS_OK || read->kind != READ_RECORDS || !chunk->has_empty_batches) {
        return status;
    }
    int budget = INT_MAX; /* the chunk's size limits the walk */
    bool found = false;

    cursor = chunk_cursor(chunk, space, slice->position, last->position, cold);
    return batch_cursor_narrow(&cursor, slice, &budget, &found);
}
