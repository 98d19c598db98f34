/* See space_reserve.h. */
#include "storage-node/log/directory/space_reserve.h"

#include "common/base/threshold.h"
#include "common/env/reserve_files.h"
#include "storage-node/log/segment/segment_name.h"
#include "storage-node/log/wal/wal_format.h"

/* Enough for the indexes of ten thousand partitions, or for what the write-ahead log gains between two fills. */
#define RESERVE_BYTES THRESHOLD("reserve.bytes", UINT64_C(128) << 20, 8, 400000)
#define GROWTH_BYTES (UINT64_C(64) << 20)
#define DISK_FRACTION 32
/* The number of the file that holds what retention has left of a piece. It is released first. */
#define REMAINDER SPACE_RESERVE_PIECES
/* A write-ahead log has two files, and each may reach twice its limit. */
#define WAL_SIZES_PER_LOG 4
#define WAL_FILE_BYTES_MIN (UINT64_C(256) << 10)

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

static uint64_t piece_size(uint64_t wanted_bytes, const struct disk_space *space)
{
    const uint64_t limit = space->total / DISK_FRACTION;

    return (wanted_bytes < limit ? wanted_bytes : limit) / SPACE_RESERVE_PIECES;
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
    size = piece_size(RESERVE_BYTES + wal.bytes / GROWTH_BYTES * GROWTH_BYTES, &space);
    status = reserve_files_fill(disk, log_directory, SPACE_RESERVE_PIECES, size, size > *piece_bytes);
    if (status == STATUS_OK && size > *piece_bytes) {
        *piece_bytes = size;
    }
    if (status == STATUS_OK) {
        (void)reserve_files_release(disk, string_of(log_directory), REMAINDER + 1, REMAINDER);
    }
    return status;
}

uint64_t space_reserve_limit_wal(struct disk *disk, const char *log_directory, uint64_t file_bytes, uint32_t logs)
{
    struct disk_space space;
    uint64_t limit;

    if (disk_space(disk, log_directory, &space) != STATUS_OK || space.total == 0) {
        return file_bytes;
    }
    limit = space.total / DISK_FRACTION / WAL_SIZES_PER_LOG / logs;
    limit = limit > WAL_FILE_BYTES_MIN ? limit : WAL_FILE_BYTES_MIN;
    return file_bytes < limit ? file_bytes : limit;
}

bool space_reserve_release(struct disk *disk, const char *log_directory)
{
    return reserve_files_release(disk, string_of(log_directory), REMAINDER + 1, 0);
}

static struct string log_directory_of(const char *partition_directory)
{
    const char *slash = strrchr(partition_directory, '/');

    return slash != NULL ? (struct string){partition_directory, (size_t)(slash - partition_directory)} : STRING(".");
}

static bool release_for_partition(struct disk *disk, const char *partition_directory, int kept)
{
    return reserve_files_release(disk, log_directory_of(partition_directory), REMAINDER + 1, kept);
}

bool space_reserve_release_for(struct disk *disk, const char *partition_directory)
{
    return release_for_partition(disk, partition_directory, 0);
}

bool space_reserve_release_for_retention(struct disk *disk, const char *partition_directory, uint64_t gain_bytes)
{
    struct disk_space space;
    const bool gains_a_piece = disk_space(disk, partition_directory, &space) == STATUS_OK &&
                               gain_bytes >= piece_size(RESERVE_BYTES, &space);

    return release_for_partition(disk, partition_directory,
                                 gains_a_piece ? SPACE_RESERVE_PIECES / 2 : SPACE_RESERVE_PIECES - 1);
}

void space_reserve_reclaim(struct disk *disk, const char *partition_directory)
{
    struct disk_space space;

    if (disk_space(disk, partition_directory, &space) == STATUS_OK) {
        reserve_files_reclaim(disk, log_directory_of(partition_directory), REMAINDER,
                              piece_size(RESERVE_BYTES, &space));
    }
}
