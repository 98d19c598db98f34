/* See segment_sizes.h. */
#include "storage-node/log/segment/segment_sizes.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdlib.h>

#define SIZES_ENTRY_SIZE 20
#define SIZES_CRC_SIZE 4
#define SIZES_FILE_MAX (64U << 20)

void segment_sizes_add(struct buffer *sizes, int64_t base_offset, int64_t end_offset, uint32_t size)
{
    uint8_t entry[SIZES_ENTRY_SIZE];

    store_i64(entry, base_offset);
    store_i64(entry + 8, end_offset);
    store_u32(entry + 16, size);
    buffer_append(sizes, entry, sizeof(entry));
}

void segment_sizes_write(const struct log_files *files, struct buffer *sizes)
{
    char path[DISK_PATH_MAX];
    uint8_t crc[SIZES_CRC_SIZE];

    store_u32(crc, crc32c_extend(0, sizes->data, sizes->size));
    buffer_append(sizes, crc, sizeof(crc));
    log_file_path(files, SIZES_FILE_NAME, path);
    (void)!disk_write_file(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, buffer_bytes(sizes));
    sizes->size -= sizeof(crc);
}

void segment_sizes_read(const struct log_files *files, struct buffer *sizes)
{
    char path[DISK_PATH_MAX];
    uint8_t *bytes;
    size_t size;

    log_file_path(files, SIZES_FILE_NAME, path);
    if (disk_read_file(files->disk, path, SIZES_FILE_MAX, &bytes, &size) != STATUS_OK) {
        return;
    }
    if (size > SIZES_ENTRY_SIZE && size % SIZES_ENTRY_SIZE == SIZES_CRC_SIZE &&
        crc32c_extend(0, bytes, size - SIZES_CRC_SIZE) == load_u32(bytes + size - SIZES_CRC_SIZE)) {
        buffer_append(sizes, bytes, size - SIZES_CRC_SIZE);
    }
    memory_free(bytes);
}

static int sizes_compare(const void *key, const void *entry)
{
    const int64_t wanted = *(const int64_t *)key;

    return (wanted > load_i64(entry)) - (wanted < load_i64(entry));
}

static const uint8_t *sizes_find(const struct buffer *sizes, int64_t base_offset, int64_t end_offset)
{
    const size_t count = sizes->size / SIZES_ENTRY_SIZE;
    const uint8_t *entry =
        count > 0 ? bsearch(&base_offset, sizes->data, count, SIZES_ENTRY_SIZE, sizes_compare) : NULL;

    return entry != NULL && load_i64(entry + 8) == end_offset ? entry : NULL;
}

bool segment_sizes_lists(const struct buffer *sizes, int64_t base_offset, int64_t end_offset)
{
    return sizes_find(sizes, base_offset, end_offset) != NULL;
}

bool segment_sizes_exceeded(const struct buffer *sizes, int64_t base_offset, int64_t end_offset, uint32_t size)
{
    const uint8_t *entry = sizes_find(sizes, base_offset, end_offset);

    return entry != NULL && size > load_u32(entry + 16);
}
