/* See first_mark.h. */
#include "storage-node/log/segment/first_mark.h"

#include "storage-node/log/segment/batch_cursor.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_MARK_PREFIX ".millrace_first."

static void mark_name(int64_t base_offset, uint32_t crc, char name[SEGMENT_NAME_ROOM])
{
    (void)snprintf(name, SEGMENT_NAME_ROOM, FIRST_MARK_PREFIX "%020" PRId64 ".%08" PRIx32, base_offset, crc);
}

bool first_mark_parse(const char *name, struct first_mark *mark)
{
    char canonical[SEGMENT_NAME_ROOM];
    char *rest;

    if (strncmp(name, FIRST_MARK_PREFIX, strlen(FIRST_MARK_PREFIX)) != 0) {
        return false;
    }
    mark->base_offset = strtoll(name + strlen(FIRST_MARK_PREFIX), &rest, 10);
    mark->crc = *rest == '.' ? (uint32_t)strtoul(rest + 1, NULL, 16) : FIRST_CRC_NONE;
    mark_name(mark->base_offset, mark->crc, canonical);
    return mark->base_offset >= 0 && mark->crc != FIRST_CRC_NONE && strcmp(name, canonical) == 0;
}

void first_mark_create(const struct log_files *files, int64_t base_offset, uint32_t crc)
{
    UNINITIALIZED char path[DISK_PATH_MAX];
    char name[SEGMENT_NAME_ROOM];

    if (crc != FIRST_CRC_NONE) {
        mark_name(base_offset, crc, name);
        log_file_path(files, name, path);
        (void)!path_probe(files->disk, path, FILE_WRITE | FILE_CREATE);
    }
}

enum status first_mark_remove(const struct log_files *files, int64_t base_offset, uint32_t crc)
{
    char name[SEGMENT_NAME_ROOM];

    mark_name(base_offset, crc, name);
    return crc != FIRST_CRC_NONE ? log_file_remove(files, name) : STATUS_OK;
}

bool first_mark_is_violated(const struct log_files *files, int64_t base_offset, uint32_t crc)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    UNINITIALIZED char path[DISK_PATH_MAX];
    struct batch_cursor cursor;
    struct batch_header header;
    struct file *file;

    segment_path(files, base_offset, SEGMENT_LOG, "", path);
    if (crc == FIRST_CRC_NONE || disk_open(files->disk, path, FILE_READ, &file) != STATUS_OK) {
        return false;
    }
    batch_cursor_init(&cursor, file, (struct space){buffer, sizeof(buffer)}, 0, INT32_MAX);
    cursor.sparse = true;
    /* After a power failure, a recycled file may still begin with a batch of its earlier segment. */
    const bool violated = batch_cursor_next(&cursor, &header) == STATUS_OK && header.crc != crc &&
                          header.base_offset >= base_offset && batch_cursor_check(&cursor, &header) == STATUS_OK;

    file_unref(file);
    return violated;
}
