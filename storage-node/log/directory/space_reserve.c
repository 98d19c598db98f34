/* See space_reserve.h. */
#include "storage-node/log/directory/space_reserve.h"

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/segment_name.h"
#include "storage-node/log/wal/wal_format.h"

#include <stdio.h>

/* Enough for the indexes of ten thousand partitions, or for what the write-ahead log gains between two fills. */
#define RESERVE_BYTES THRESHOLD("reserve.bytes", UINT64_C(128) << 20, 8, 400000)
#define GROWTH_BYTES (UINT64_C(64) << 20)
#define DISK_FRACTION 32
/* A loop has two files, and each may reach twice its limit. */
#define WAL_SIZES_PER_LOOP 4
#define WAL_FILE_BYTES_MIN (UINT64_C(256) << 10)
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

static enum status piece_fill(struct disk *disk, const char *log_directory, int piece, uint64_t size, bool enlarge)
{
    char path[DISK_PATH_MAX];
    struct disk_space space;
    uint64_t length;
    enum status found;
    enum status status;

    found = piece_path(string_of(log_directory), piece, path) ? disk_file_size(disk, path, &length) : STATUS_TOO_LARGE;
    if (found != STATUS_NOT_FOUND && !(found == STATUS_OK && enlarge)) {
        return found;
    }
    status = disk_space(disk, log_directory, &space);
    if (status != STATUS_OK) {
        return status;
    }
    /* The margin keeps a refill from taking back what a recovery has just released. */
    if (size == 0 || space.usable < 2 * size) {
        return STATUS_NO_SPACE;
    }
    return found == STATUS_OK ? piece_allocate(disk, path, FILE_WRITE, piece, size)
                              : piece_create(disk, path, piece, size);
}

struct wal_measure {
    struct disk *disk;
    const char *log_directory;
    uint64_t bytes;
};

static void measure_wal_file(void *context, const char *name, enum disk_kind kind)
{
    struct wal_measure *measure = context;
    char path[DISK_PATH_MAX];
    uint64_t size;
    uint64_t id;

    if (kind == DISK_FILE && wal_file_name_parse(name, &id) &&
        path_join(measure->log_directory, name, path) == STATUS_OK &&
        disk_file_size(measure->disk, path, &size) == STATUS_OK) {
        measure->bytes += size;
    }
}

enum status space_reserve_fill(struct disk *disk, const char *log_directory, uint64_t *piece_bytes)
{
    struct wal_measure wal = {.disk = disk, .log_directory = log_directory};
    struct disk_space space;
    uint64_t size;
    enum status status = disk_space(disk, log_directory, &space);

    if (status != STATUS_OK) {
        return status;
    }
    (void)!disk_list(disk, log_directory, measure_wal_file, &wal); /* without it the reserve grows later */
    size = RESERVE_BYTES + wal.bytes / GROWTH_BYTES * GROWTH_BYTES;
    size = (size < space.total / DISK_FRACTION ? size : space.total / DISK_FRACTION) / SPACE_RESERVE_PIECES;
    for (int piece = 0; piece < SPACE_RESERVE_PIECES && status == STATUS_OK; piece++) {
        status = piece_fill(disk, log_directory, piece, size, size > *piece_bytes);
    }
    if (status == STATUS_OK && size > *piece_bytes) {
        *piece_bytes = size;
    }
    return status;
}

uint64_t space_reserve_limit_wal(struct disk *disk, const char *log_directory, uint64_t file_bytes, uint32_t loops)
{
    struct disk_space space;
    uint64_t limit;

    if (disk_space(disk, log_directory, &space) != STATUS_OK || space.total == 0) {
        return file_bytes;
    }
    limit = space.total / DISK_FRACTION / WAL_SIZES_PER_LOOP / loops;
    limit = limit > WAL_FILE_BYTES_MIN ? limit : WAL_FILE_BYTES_MIN;
    return file_bytes < limit ? file_bytes : limit;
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
