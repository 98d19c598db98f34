/* See device_reader.h. */
#include "storage-node/log/segment/device_reader.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"

#include <string.h>

#define BLOCK_SIZE ((size_t)FILE_DIRECT_ALIGNMENT)
#define WINDOW_BYTES (THRESHOLD("verify.window_blocks", (size_t)64, 1, 3) * BLOCK_SIZE)
/* A device may take seconds for each failed read. After this many, the rest of a window counts as unreadable. */
#define WINDOW_FAILURES_MAX 8

static void reader_note_failure(struct device_reader *reader, uint64_t position, uint8_t *block, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        block[i] = (uint8_t)hash_u64(position + i);
    }
    reader->failed_from = position < reader->failed_from ? position : reader->failed_from;
    reader->failed_to = position + size > reader->failed_to ? position + size : reader->failed_to;
}

static void reader_load(struct device_reader *reader, uint64_t position)
{
    size_t got = BLOCK_SIZE;
    int failures = 0;

    reader->window_position = position;
    if (file_read(reader->file, position, reader->window, WINDOW_BYTES, &reader->window_size) == STATUS_OK) {
        return;
    }
    reader->window_size = 0;
    while (got == BLOCK_SIZE && reader->window_size < WINDOW_BYTES && position < reader->size) {
        uint8_t *block = reader->window + reader->window_size;

        if (failures >= WINDOW_FAILURES_MAX ||
            file_read(reader->file, position, block, BLOCK_SIZE, &got) != STATUS_OK) {
            failures++;
            got = reader->size - position < BLOCK_SIZE ? (size_t)(reader->size - position) : BLOCK_SIZE;
            reader_note_failure(reader, position, block, got);
        }
        reader->window_size += got;
        position += got;
    }
}

static enum status reader_read(struct file *view, uint64_t offset, void *into, size_t size, size_t *got)
{
    struct device_reader *reader = CONTAINER_OF(view, struct device_reader, view);

    for (*got = 0; *got < size && offset < reader->size;) {
        if (offset < reader->window_position || offset >= reader->window_position + reader->window_size) {
            reader_load(reader, offset - (offset % BLOCK_SIZE));
        }
        const size_t skipped = (size_t)(offset - reader->window_position);

        if (skipped >= reader->window_size) {
            break;
        }
        const size_t part = reader->window_size - skipped < size - *got ? reader->window_size - skipped : size - *got;

        memcpy((uint8_t *)into + *got, reader->window + skipped, part);
        *got += part;
        offset += part;
    }
    return STATUS_OK;
}

enum status device_reader_open(struct device_reader *reader, struct disk *disk, const char *path)
{
    static const struct file_ops OPS = {.read = reader_read};
    struct file *file = NULL;
    enum status status = disk_open(disk, path, FILE_READ | FILE_DIRECT, &file);

    *reader = (struct device_reader){.view = {.ops = &OPS, .references = 1}, .failed_from = UINT64_MAX};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_size(file, &reader->size);
    if (status != STATUS_OK) {
        file_unref(file);
        return status;
    }
    reader->file = file;
    reader->memory = memory_alloc(WINDOW_BYTES + BLOCK_SIZE);
    reader->window = reader->memory + (BLOCK_SIZE - ((uintptr_t)reader->memory % BLOCK_SIZE));
    return STATUS_OK;
}

void device_reader_close(struct device_reader *reader)
{
    file_unref(reader->file);
    memory_free(reader->memory);
}
