/* See scrub_file.h. */
#include "storage-node/scrub/scrub_file.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/env/disk.h"

#include <stdio.h>

#define SCRUB_FILE_VERSION 1

/* Byte positions. Numbers are big-endian, and the CRC-32C covers everything before it. */
enum {
    AT_VERSION = 0,
    AT_HAS_COMPLETED = 1,
    AT_RUNNING = 2,
    AT_REQUESTED = 3,
    AT_SKIPPED = 4,
    AT_BEGAN = 5,
    AT_COMPLETED = 13,
    AT_TOPIC_ID = 21,
    AT_PARTITION = 37,
    AT_OFFSET = 41,
    AT_END = 49,
    AT_CHECKSUM = 57,
    SCRUB_FILE_SIZE = 61
};

enum status scrub_file_read(struct disk *disk, const char *directory, int64_t clock_offset_ms,
                            struct scrub_progress *progress)
{
    uint8_t data[SCRUB_FILE_SIZE];
    char path[DISK_PATH_MAX];
    struct file *file;
    size_t size = 0;
    enum status status;

    (void)snprintf(path, sizeof(path), "%s/" SCRUB_FILE, directory);
    status = disk_open(disk, path, FILE_READ, &file);
    if (status != STATUS_OK) {
        return status;
    }
    /* Any further bytes are ignored, because a write does not remove them. */
    status = file_read(file, 0, data, sizeof(data), &size);
    file_unref(file);
    if (status != STATUS_OK) {
        return status;
    }
    if (size != sizeof(data) || data[AT_VERSION] != SCRUB_FILE_VERSION ||
        load_u32(data + AT_CHECKSUM) != crc32c(data, AT_CHECKSUM)) {
        return STATUS_CORRUPT;
    }
    *progress = (struct scrub_progress){.began_ms = load_i64(data + AT_BEGAN) - clock_offset_ms,
                                        .completed_ms = load_i64(data + AT_COMPLETED) - clock_offset_ms,
                                        .completed = data[AT_HAS_COMPLETED] != 0,
                                        .running = data[AT_RUNNING] != 0,
                                        .requested = data[AT_REQUESTED] != 0,
                                        .skipped = data[AT_SKIPPED] != 0,
                                        .position = {.partition = load_i32(data + AT_PARTITION),
                                                     .offset = load_i64(data + AT_OFFSET),
                                                     .end = load_i64(data + AT_END)}};
    memcpy(progress->position.topic_id.data, data + AT_TOPIC_ID, sizeof(struct uuid));
    return STATUS_OK;
}

enum status scrub_file_write(struct disk *disk, const char *directory, int64_t clock_offset_ms,
                             const struct scrub_progress *progress)
{
    uint8_t data[SCRUB_FILE_SIZE] = {[AT_VERSION] = SCRUB_FILE_VERSION,
                                     [AT_HAS_COMPLETED] = progress->completed,
                                     [AT_RUNNING] = progress->running,
                                     [AT_REQUESTED] = progress->requested,
                                     [AT_SKIPPED] = progress->skipped};
    char path[DISK_PATH_MAX];

    store_i64(data + AT_BEGAN, progress->began_ms + clock_offset_ms);
    store_i64(data + AT_COMPLETED, progress->completed_ms + clock_offset_ms);
    memcpy(data + AT_TOPIC_ID, progress->position.topic_id.data, sizeof(struct uuid));
    store_i32(data + AT_PARTITION, progress->position.partition);
    store_i64(data + AT_OFFSET, progress->position.offset);
    store_i64(data + AT_END, progress->position.end);
    store_u32(data + AT_CHECKSUM, crc32c(data, AT_CHECKSUM));
    (void)snprintf(path, sizeof(path), "%s/" SCRUB_FILE, directory);
    return disk_write_file(disk, path, FILE_WRITE | FILE_CREATE, bytes_of(data, sizeof(data)));
}
