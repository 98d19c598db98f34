/* What every implementation of the disk shares: reference counts and whole-file helpers. */
#include "common/env/disk.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdio.h>

#define WARM_STEP ((size_t)128 << 10)

struct file *file_ref(struct file *file)
{
    const int before = __atomic_fetch_add(&file->references, 1, __ATOMIC_RELAXED);

    ASSERT(before > 0);
    return file;
}

void file_unref(struct file *file)
{
    if (file != NULL && __atomic_sub_fetch(&file->references, 1, __ATOMIC_ACQ_REL) == 0) {
        memory_free(file->backfill);
        file->ops->destroy(file);
    }
}

bool file_is_shared(const struct file *file)
{
    return __atomic_load_n(&file->references, __ATOMIC_ACQUIRE) > 1;
}

bool file_is_cached(struct file *file, uint64_t offset, uint64_t size)
{
    if (file->ops->cached == NULL || size == 0 || file->ops->cached(file, offset, size)) {
        return true;
    }
    __atomic_store_n(&file->missed, true, __ATOMIC_RELAXED);
    return false;
}

enum status file_read_cached(struct file *file, uint64_t offset, void *into, size_t size, size_t *got)
{
    if (file->ops->read_cached == NULL) {
        return file_read(file, offset, into, size, got);
    }
    *got = 0;
    while (*got < size) {
        size_t some = 0;
        const enum status status =
            file->ops->read_cached(file, offset + *got, (uint8_t *)into + *got, size - *got, &some);

        if (status != STATUS_OK) {
            __atomic_store_n(&file->missed, true, __ATOMIC_RELAXED);
            return status;
        }
        if (some == 0) {
            break;
        }
        *got += some;
    }
    return STATUS_OK;
}

/* Not only where file_is_cached finds a page missing: that is a guess, and who asks may have met what it overlooks. */
enum status file_write_sliced(struct file *file, uint64_t offset, const struct bytes *parts, size_t count,
                              uint32_t slice)
{
    uint64_t total = 0;

    for (size_t i = 0; i < count; i++) {
        total += parts[i].size;
    }
    if (slice == 0 || total <= slice) {
        return file_write(file, offset, parts, count);
    }
    struct bytes *pieces = memory_alloc(count * sizeof(*pieces));
    enum status status = STATUS_OK;
    size_t used = 0; /* of the first part */

    while (count > 0 && status == STATUS_OK) {
        const size_t room = slice - (size_t)(offset % slice);
        size_t size = 0;
        size_t taken = 0;

        while (count > 0 && size < room) {
            const size_t step = parts->size - used < room - size ? parts->size - used : room - size;

            pieces[taken++] = bytes_of(parts->data + used, step);
            size += step;
            used += step;
            if (used == parts->size) {
                parts++;
                count--;
                used = 0;
            }
        }
        status = file_write(file, offset, pieces, taken);
        offset += size;
    }
    memory_free(pieces);
    return status;
}

void file_warm(struct file *file, uint64_t offset, uint64_t size)
{
    uint8_t *scratch = memory_alloc(WARM_STEP);
    size_t got = 1;

    for (uint64_t at = 0; at < size && got > 0; at += got) {
        const size_t step = size - at < WARM_STEP ? (size_t)(size - at) : WARM_STEP;

        if (file_read(file, offset + at, scratch, step, &got) != STATUS_OK) {
            break;
        }
    }
    memory_free(scratch);
}

enum status disk_file_system(struct disk *disk, const char *path, struct file_system *found)
{
    *found = (struct file_system){.name = "memory", .sync_below = SYNC_BELOW_WORKS};
    return disk->ops->file_system != NULL ? disk->ops->file_system(disk, path, found) : STATUS_OK;
}

enum status disk_hold(struct disk *disk, const char *path, struct file **directory)
{
    struct file_system file_system;
    const enum status status = disk_file_system(disk, path, &file_system);

    if (status != STATUS_OK) {
        return status;
    }
    return file_system.sync_below == SYNC_BELOW_WORKS ? disk->ops->hold(disk, path, directory) : STATUS_UNSUPPORTED;
}

enum status disk_read_file(struct disk *disk, const char *path, size_t size_max, uint8_t **data, size_t *size)
{
    struct file *file;
    uint64_t file_bytes;
    enum status status = disk_open(disk, path, FILE_READ, &file);

    if (status != STATUS_OK) {
        return status;
    }
    *data = NULL;
    status = file_size(file, &file_bytes);
    if (status == STATUS_OK && file_bytes > size_max) {
        status = STATUS_TOO_LARGE;
    }
    if (status == STATUS_OK) {
        *data = memory_alloc((size_t)file_bytes + 1);
        status = file_read(file, 0, *data, (size_t)file_bytes, size);
    }
    file_unref(file);
    if (status != STATUS_OK) {
        memory_free(*data);
        *data = NULL;
        return status;
    }
    (*data)[*size] = 0;
    return STATUS_OK;
}

enum status disk_sync_file(struct disk *disk, const char *path)
{
    struct file *file;
    enum status status = disk_open(disk, path, FILE_READ, &file);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_sync(file);
    file_unref(file);
    return status == STATUS_OK ? STATUS_OK : STATUS_IO;
}

/* The directory part of `path` in `directory`; false if the path is too long. */
static bool disk_parent(const char *path, char directory[DISK_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    const size_t size = slash == NULL ? 0 : (size_t)(slash - path);

    if (size + 2 > DISK_PATH_MAX) {
        return false;
    }
    if (size == 0) {
        memcpy(directory, slash == NULL ? "." : "/", 2);
    } else {
        memcpy(directory, path, size);
        directory[size] = '\0';
    }
    return true;
}

enum status disk_sync_parent(struct disk *disk, const char *path)
{
    char directory[DISK_PATH_MAX];

    return disk_parent(path, directory) ? disk_sync_directory(disk, directory) : STATUS_TOO_LARGE;
}

enum status disk_write_file(struct disk *disk, const char *path, unsigned flags, struct bytes contents)
{
    struct file *file;
    enum status status = disk_open(disk, path, flags, &file);

    if (status == STATUS_OK) {
        status = file_write(file, 0, &contents, 1);
        file_unref(file);
    }
    return status;
}

enum status disk_replace_file(struct disk *disk, const char *path, struct bytes contents)
{
    char temporary[DISK_PATH_MAX];
    struct file *file;
    enum status status;

    if (snprintf(temporary, sizeof(temporary), "%s.tmp", path) >= (int)sizeof(temporary)) {
        return STATUS_TOO_LARGE;
    }
    status = disk_open(disk, temporary, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = file_write(file, 0, &contents, 1);
    if (status == STATUS_OK) {
        status = file_sync(file);
    }
    file_unref(file);
    if (status == STATUS_OK) {
        status = disk_rename(disk, temporary, path);
    }
    return status == STATUS_OK ? disk_sync_parent(disk, path) : status;
}

enum status disk_make_directories(struct disk *disk, const char *path)
{
    char parent[DISK_PATH_MAX];
    enum status status = disk_make_directory(disk, path);

    if (status == STATUS_EXISTS) {
        return STATUS_OK;
    }
    if (!disk_parent(path, parent)) {
        return STATUS_TOO_LARGE;
    }
    if (status == STATUS_NOT_FOUND && strcmp(parent, ".") != 0 && strcmp(parent, "/") != 0) {
        status = disk_make_directories(disk, parent);
        if (status == STATUS_OK) {
            status = disk_make_directory(disk, path);
            status = status == STATUS_EXISTS ? STATUS_OK : status; /* another process has created it meanwhile */
        }
    }
    if (status == STATUS_OK) {
        status = disk_sync_directory(disk, parent);
    }
    return status;
}

enum status disk_take_directory(struct disk *disk, const char *path)
{
    enum status status = disk_make_directories(disk, path);

    if (status == STATUS_OK) {
        status = disk_sync_parent(disk, path);
        /* What this user may not open he has made nothing in. */
        status = status == STATUS_DENIED ? STATUS_OK : status;
    }
    return status;
}
