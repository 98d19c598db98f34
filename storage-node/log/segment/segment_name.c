/* Builds and takes apart the names of a partition's files. */
#include "storage-node/log/segment/segment_name.h"

#include "common/base/assert.h"
#include "storage-node/log/segment/log_slice.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define OFFSET_DIGITS 20

static const char *const part_suffix[SEGMENT_PART_COUNT] = {
    [SEGMENT_LOG] = ".log",
    [SEGMENT_OFFSET_INDEX] = ".index",
    [SEGMENT_TIME_INDEX] = ".timeindex",
    [SEGMENT_TXN_INDEX] = ".txnindex",
    [SEGMENT_TXN_CHECK] = ".txncheck",
    [SEGMENT_DAMAGED] = ".damaged",
    [SEGMENT_PRODUCERS] = ".producers",
    [SEGMENT_SNAPSHOT] = ".snapshot",
};

void segment_path(const struct log_files *files, int64_t offset, enum segment_part part, const char *ending,
                  char path[DISK_PATH_MAX])
{
    const int size =
        snprintf(path, DISK_PATH_MAX, "%s/%020" PRId64 "%s%s", files->directory, offset, part_suffix[part], ending);

    ASSERT(offset >= 0);
    ASSERT(size < DISK_PATH_MAX);
}

enum status path_join(const char *directory, const char *name, char path[DISK_PATH_MAX])
{
    return snprintf(path, DISK_PATH_MAX, "%s/%s", directory, name) < DISK_PATH_MAX ? STATUS_OK : STATUS_TOO_LARGE;
}

void log_file_path(const struct log_files *files, const char *name, char path[DISK_PATH_MAX])
{
    const enum status status = path_join(files->directory, name, path);

    ASSERT(status == STATUS_OK);
}

/* Whether `name` is an offset followed by `suffix`. */
static bool name_parse(const char *name, const char *suffix, int64_t *offset)
{
    int64_t value = 0;

    for (size_t i = 0; i < OFFSET_DIGITS; i++) {
        const int digit = name[i] - '0';

        if (digit < 0 || digit > 9 || value > (LOG_OFFSET_MAX - digit) / 10) {
            return false;
        }
        value = value * 10 + digit;
    }
    *offset = value;
    return strcmp(name + OFFSET_DIGITS, suffix) == 0;
}

bool segment_name_parse(const char *name, int64_t *offset, enum segment_part *part)
{
    for (size_t i = 0; i < SEGMENT_PART_COUNT; i++) {
        if (name_parse(name, part_suffix[i], offset)) {
            *part = (enum segment_part)i;
            return true;
        }
    }
    return false;
}

bool segment_name_parse_deleted(const char *name, int64_t *offset)
{
    return name_parse(name, ".log" SEGMENT_DELETED, offset);
}

void start_mark_path(const struct log_files *files, int64_t offset, char path[DISK_PATH_MAX])
{
    const int size = snprintf(path, DISK_PATH_MAX, "%s/" START_MARK_PREFIX "%020" PRId64, files->directory, offset);

    ASSERT(offset >= 0 && size < DISK_PATH_MAX);
}

bool start_mark_parse(const char *name, int64_t *offset)
{
    const size_t size = strlen(START_MARK_PREFIX);

    return strncmp(name, START_MARK_PREFIX, size) == 0 && name_parse(name + size, "", offset);
}

enum status path_remove(struct disk *disk, const char *path)
{
    const enum status status = disk_remove(disk, path);

    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status log_file_remove(const struct log_files *files, const char *name)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    log_file_path(files, name, path);
    return path_remove(files->disk, path);
}

enum status segment_remove_part(const struct log_files *files, int64_t offset, enum segment_part part,
                                const char *ending)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    segment_path(files, offset, part, ending, path);
    return path_remove(files->disk, path);
}

enum status segment_rename_part(const struct log_files *files, int64_t offset, enum segment_part part,
                                const char *from_ending, const char *to_ending)
{
    UNINITIALIZED char from[DISK_PATH_MAX];
    UNINITIALIZED char to[DISK_PATH_MAX];

    segment_path(files, offset, part, from_ending, from);
    segment_path(files, offset, part, to_ending, to);
    return disk_rename(files->disk, from, to);
}

enum status segment_write_part(const struct log_files *files, int64_t offset, enum segment_part part,
                               struct bytes contents)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    segment_path(files, offset, part, "", path);
    return disk_write_file(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, contents);
}

enum status log_file_write(const struct log_files *files, const char *name, const char *text)
{
    char path[DISK_PATH_MAX];
    enum status status;

    log_file_path(files, name, path);
    status = disk_write_file(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, bytes_of(text, strlen(text)));
    if (status == STATUS_OK) {
        status = disk_sync_file(files->disk, path);
    }
    return status == STATUS_OK ? disk_sync_directory(files->disk, files->directory) : status;
}

enum status path_probe(struct disk *disk, const char *path, unsigned flags)
{
    struct file *file;
    const enum status status = disk_open(disk, path, flags, &file);

    if (status == STATUS_OK) {
        file_unref(file);
    }
    return status;
}
