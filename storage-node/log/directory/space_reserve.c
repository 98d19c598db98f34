/* See space_reserve.h. */
#include "storage-node/log/directory/space_reserve.h"

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"

#include <stdio.h>

/* Enough to replay both write-ahead log files of a loop, or to create the indexes of ten thousand partitions. */
#define RESERVE_BYTES THRESHOLD("reserve.bytes", UINT64_C(128) << 20, 8, 400000)
#define RESERVE_DISK_FRACTION 32
#define FILLER_WORDS 8192

static bool piece_path(struct string log_directory, int piece, char path[DISK_PATH_MAX])
{
    return snprintf(path, DISK_PATH_MAX, "%.*s/.millrace_reserve.%d", STRING_ARGS(log_directory), piece) <
           DISK_PATH_MAX;
}

/* For file systems without fallocate. The bytes are random because some file systems compress or deduplicate. */
static enum status piece_write(struct file *file, int piece, uint64_t size)
{
    uint64_t *words = memory_alloc(FILLER_WORDS * sizeof(*words));
    uint64_t position = 0;
    struct prng prng;
    enum status status = file_size(file, &position);

    prng_init(&prng, position + (uint64_t)piece);
    while (status == STATUS_OK && position < size) {
        const uint64_t left = size - position;
        const struct bytes part =
            bytes_of(words, left < FILLER_WORDS * sizeof(*words) ? (size_t)left : FILLER_WORDS * sizeof(*words));

        for (size_t i = 0; i < FILLER_WORDS; i++) {
            words[i] = prng_next(&prng);
        }
        status = file_write(file, position, &part, 1);
        position += part.size;
    }
    memory_free(words);
    return status;
}

static enum status piece_allocate(struct disk *disk, const char *path, unsigned flags, int piece, uint64_t size)
{
    struct file *file;
    enum status status = disk_open(disk, path, flags, &file);

    if (status != STATUS_OK) {
        return status;
    }
    status = file_allocate(file, 0, size);
    if (status == STATUS_UNSUPPORTED) {
        status = piece_write(file, piece, size);
    }
    if (status == STATUS_OK) {
        status = file_sync(file);
    }
    file_unref(file);
    return status;
}

static enum status piece_create(struct disk *disk, const char *path, int piece, uint64_t size)
{
    enum status status = piece_allocate(disk, path, FILE_WRITE | FILE_CREATE, piece, size);

    if (status == STATUS_OK) {
        status = disk_sync_parent(disk, path);
    }
    if (status != STATUS_OK) {
        (void)!disk_remove(disk, path); /* otherwise it would count as complete */
    }
    return status;
}

static enum status piece_fill(struct disk *disk, const char *log_directory, int piece, bool verify)
{
    char path[DISK_PATH_MAX];
    struct disk_space space;
    uint64_t size;
    enum status found;
    enum status status;

    found = piece_path(string_of(log_directory), piece, path) ? disk_file_size(disk, path, &size) : STATUS_TOO_LARGE;
    if (found != STATUS_NOT_FOUND && !(found == STATUS_OK && verify)) {
        return found;
    }
    status = disk_space(disk, log_directory, &space);
    if (status != STATUS_OK) {
        return status;
    }
    size = space.total / RESERVE_DISK_FRACTION < RESERVE_BYTES ? space.total / RESERVE_DISK_FRACTION : RESERVE_BYTES;
    size /= SPACE_RESERVE_PIECES;
    /* The margin keeps a refill from taking back what a recovery has just released. */
    if (size == 0 || space.usable < 2 * size) {
        return STATUS_NO_SPACE;
    }
    return found == STATUS_OK ? piece_allocate(disk, path, FILE_WRITE, piece, size)
                              : piece_create(disk, path, piece, size);
}

enum status space_reserve_fill(struct disk *disk, const char *log_directory, bool verify)
{
    enum status status = STATUS_OK;

    for (int piece = 0; piece < SPACE_RESERVE_PIECES && status == STATUS_OK; piece++) {
        status = piece_fill(disk, log_directory, piece, verify);
    }
    return status;
}

/* From the last piece down, so that the first, which is refilled first, goes last. */
static bool reserve_release(struct disk *disk, struct string log_directory)
{
    char path[DISK_PATH_MAX];

    for (int piece = SPACE_RESERVE_PIECES - 1; piece >= 0; piece--) {
        if (piece_path(log_directory, piece, path) && disk_remove(disk, path) == STATUS_OK) {
            return true;
        }
    }
    return false;
}

bool space_reserve_release(struct disk *disk, const char *log_directory)
{
    return reserve_release(disk, string_of(log_directory));
}

bool space_reserve_release_for(struct disk *disk, const char *partition_directory)
{
    const char *slash = strrchr(partition_directory, '/');

    return slash != NULL &&
           reserve_release(disk, (struct string){partition_directory, (size_t)(slash - partition_directory)});
}
