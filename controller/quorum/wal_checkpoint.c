/* See wal_checkpoint.h. */
#include "controller/quorum/wal_checkpoint.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdio.h>

#define VALUES_SIZE (2 * sizeof(uint64_t))
#define FILE_SIZE (VALUES_SIZE + sizeof(uint32_t))

static const char *file_path(const char *directory, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/checkpoint", directory);
    return path;
}

struct wal_checkpoint wal_checkpoint_load(struct disk *disk, const char *directory)
{
    struct wal_checkpoint checkpoint = {0};
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;
    const enum status status = disk_read_file(disk, file_path(directory, path), FILE_SIZE, &data, &size);

    if (status == STATUS_OK) {
        if (size == FILE_SIZE && load_u32(data + VALUES_SIZE) == crc32c(data, VALUES_SIZE)) {
            checkpoint = (struct wal_checkpoint){load_u64(data), load_u64(data + sizeof(uint64_t))};
        }
        memory_free(data);
    } else if (status == STATUS_IO || status == STATUS_TOO_LARGE) {
        (void)!disk_remove(disk, path); /* overwriting would not repair it */
    }
    return checkpoint;
}

enum status wal_checkpoint_store(struct disk *disk, const char *directory, struct wal_checkpoint checkpoint, bool sync)
{
    char path[DISK_PATH_MAX];
    uint8_t data[FILE_SIZE];

    store_u64(data, checkpoint.sequence);
    store_u64(data + sizeof(uint64_t), checkpoint.committed_index);
    store_u32(data + VALUES_SIZE, crc32c(data, VALUES_SIZE));
    enum status status = disk_write_file(disk, file_path(directory, path), FILE_WRITE, bytes_of(data, sizeof(data)));

    if (status == STATUS_NOT_FOUND) {
        status = disk_replace_file(disk, path, bytes_of(data, sizeof(data)));
    } else if (status == STATUS_OK && sync) {
        status = disk_sync_file(disk, path);
    }
    /* Running out of space or descriptors must not stop a controller whose log can still be written. */
    return status == STATUS_IO ? status : STATUS_OK;
}
