/* Giving up a partition's directory: renamed at once, removed later or kept for the operator. */
#include "storage-node/log/directory/partition_directory.h"

#include "common/base/buffer.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/segment/segment_name.h"

#include <stdio.h>

/* Kafka's names put the id of the deletion in 32 hexadecimal digits. */
#define UNIQUE_DIGITS 32
/* A directory's name has at most so many characters. */
#define NAME_MAX_SIZE 255

enum status partition_directory_name(const char *directory, struct uuid unique, const char *ending,
                                     char renamed[4096])
{
    char digits[UNIQUE_DIGITS + 1];
    const char *name = strrchr(directory, '/');
    size_t keep = strlen(directory);
    int size;

    if (name == NULL || name == directory) {
        return STATUS_INVALID;
    }
    /* Long topic names lose their end: the name has to stay a valid one. */
    if (strlen(name + 1) + 1 + UNIQUE_DIGITS + strlen(ending) > NAME_MAX_SIZE) {
        keep = (size_t)(name + 1 - directory) + NAME_MAX_SIZE - 1 - UNIQUE_DIGITS - strlen(ending);
    }
    for (size_t i = 0; i < sizeof(unique.data); i++) {
        snprintf(digits + 2 * i, 3, "%02x", unique.data[i]);
    }
    size = snprintf(renamed, DISK_PATH_MAX, "%.*s.%s%s", (int)keep, directory, digits, ending);
    return size < DISK_PATH_MAX ? STATUS_OK : STATUS_TOO_LARGE;
}

enum status partition_directory_retire(struct disk *disk, const char *directory, struct uuid unique,
                                       const char *ending, char renamed[4096])
{
    const enum status status = partition_directory_name(directory, unique, ending, renamed);

    return status == STATUS_OK ? disk_rename(disk, directory, renamed) : status;
}

struct record_search {
    struct disk *disk;
    const char *directory;
    bool found;
    enum status status;
};

static void search_name(void *context, const char *name, enum disk_kind kind)
{
    struct record_search *search = context;
    uint8_t start[RECORD_BATCH_HEADER_SIZE];
    char path[DISK_PATH_MAX];
    enum segment_part part;
    struct file *file;
    int64_t offset;
    size_t got = 0;
    bool unreadable = false;

    if (kind != DISK_FILE || !segment_name_parse(name, &offset, &part) || part != SEGMENT_LOG ||
        search->status != STATUS_OK || search->found) {
        return;
    }
    search->status = path_join(search->directory, name, path);
    if (search->status != STATUS_OK) {
        return;
    }
    search->status = disk_open(search->disk, path, FILE_READ, &file);
    if (search->status == STATUS_OK) {
        unreadable = file_read(file, 0, start, sizeof(start), &got) != STATUS_OK;
        file_unref(file);
    }
    /* What was only reserved for it is zeros. A log that begins elsewhere than at 0 says so by its name. */
    search->found = offset > 0 || unreadable;
    for (size_t i = 0; i < got; i++) {
        search->found = search->found || start[i] != 0;
    }
}

enum status partition_directory_has_records(struct disk *disk, const char *directory, bool *has)
{
    struct record_search search = {.disk = disk, .directory = directory};
    const enum status status = disk_list(disk, directory, search_name, &search);

    *has = search.found;
    return status == STATUS_OK ? search.status : status;
}

static void remember_name(void *context, const char *name, enum disk_kind kind)
{
    if (kind != DISK_DIRECTORY && strcmp(name, PARTITION_METADATA_NAME) != 0) {
        buffer_append(context, name, strlen(name) + 1);
    }
}

struct shrink {
    struct disk *disk;
    const char *directory;
    bool may_truncate;
    bool more; /* a segment is left */
    uint64_t freed;
    enum status status;
};

/* NOT_FOUND: the file has a hard link, perhaps in a backup, and must be deleted whole. That frees no blocks. */
static enum status shrink_file(struct disk *disk, const char *path, uint64_t size)
{
    struct file *file;
    enum status status = disk_open(disk, path, FILE_WRITE, &file);

    if (status != STATUS_OK) {
        return status;
    }
    size = (size - 1) / PARTITION_DIRECTORY_STEP * PARTITION_DIRECTORY_STEP;
    status = file_is_linked(file) ? STATUS_NOT_FOUND : file_truncate(file, size);
    status = status == STATUS_OK ? file_sync(file) : status;
    file_unref(file);
    return status;
}

static void shrink_name(void *context, const char *name, enum disk_kind kind)
{
    struct shrink *shrink = context;
    char path[DISK_PATH_MAX];
    uint64_t size = 0;

    if (kind != DISK_FILE || strstr(name, ".log") == NULL || shrink->more || shrink->status != STATUS_OK) {
        return;
    }
    shrink->status = path_join(shrink->directory, name, path);
    shrink->status = shrink->status == STATUS_OK ? disk_file_size(shrink->disk, path, &size) : shrink->status;
    if (shrink->status != STATUS_OK) {
        return;
    }
    shrink->more = shrink->freed + size > PARTITION_DIRECTORY_STEP;
    if (shrink->more && shrink->freed == 0 && shrink->may_truncate) {
        shrink->status = shrink_file(shrink->disk, path, size);
    }
    if (!shrink->more || shrink->status == STATUS_NOT_FOUND) {
        shrink->status = path_remove(shrink->disk, path);
        shrink->freed += size;
    }
}

enum status partition_directory_shrink(struct disk *disk, const char *directory, bool may_truncate)
{
    struct shrink shrink = {.disk = disk, .directory = directory, .may_truncate = may_truncate};
    const enum status status = disk_list(disk, directory, shrink_name, &shrink);

    if (status != STATUS_OK || shrink.status != STATUS_OK) {
        return status != STATUS_OK ? status : shrink.status;
    }
    if (!shrink.more) {
        return STATUS_END;
    }
    return shrink.freed > 0 ? disk_sync_directory(disk, directory) : STATUS_OK;
}

enum status partition_directory_remove(struct disk *disk, const char *directory)
{
    struct buffer names;
    enum status status;

    buffer_init(&names);
    /* The new name first: a power cut that brings the old one back must find all files under it, or nobody knows whose
     * they were. */
    status = disk_sync_parent(disk, directory);
    if (status == STATUS_OK) {
        status = disk_list(disk, directory, remember_name, &names);
    }
    /* Last of all, so that what a removal leaves that gets no further still says whose it is. */
    buffer_append(&names, PARTITION_METADATA_NAME, sizeof(PARTITION_METADATA_NAME));
    for (size_t at = 0; status == STATUS_OK && at < names.size;) {
        const char *name = (const char *)names.data + at;
        char path[DISK_PATH_MAX];

        at += strlen(name) + 1;
        status = path_join(directory, name, path);
        if (status == STATUS_OK) {
            status = path_remove(disk, path);
        }
    }
    buffer_deinit(&names);
    if (status == STATUS_OK) {
        status = disk_remove_directory(disk, directory);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
