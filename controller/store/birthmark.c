/* See birthmark.h. The file has three big-endian u64: the time, its complement, and a checksum of disk_life. */
#include "controller/store/birthmark.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdio.h>

#define MOUNT_POSITION (2 * sizeof(uint64_t)) /* a mark may end here */
#define BIRTHMARK_SIZE (3 * sizeof(uint64_t))

static const char *birthmark_path(const struct birthmark *mark, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/.birthmark", mark->directory);
    return path;
}

/* 0: unknown. */
static uint64_t birthmark_mount(const struct birthmark *mark)
{
    char life[DISK_LIFE_MAX];

    return disk_life(mark->disk, mark->directory, life) == STATUS_OK ? crc32c(life, strlen(life)) : 0;
}

static void birthmark_write(const struct birthmark *mark, bool sync)
{
    char path[DISK_PATH_MAX];
    uint8_t contents[BIRTHMARK_SIZE];
    const struct bytes whole = {contents, sizeof(contents)};
    struct file *file;

    if (disk_open(mark->disk, birthmark_path(mark, path), FILE_WRITE | FILE_CREATE, &file) != STATUS_OK) {
        return;
    }
    const uint64_t birth_ns = mark->birth_ns(mark->disk, path);

    store_u64(contents, birth_ns);
    store_u64(contents + sizeof(birth_ns), ~birth_ns);
    store_u64(contents + MOUNT_POSITION, birthmark_mount(mark));
    if (file_write(file, 0, &whole, 1) == STATUS_OK && file_truncate(file, whole.size) == STATUS_OK && sync &&
        file_sync(file) == STATUS_OK) {
        (void)!disk_sync_directory(mark->disk, mark->directory);
    }
    file_unref(file);
}

void birthmark_renew(const struct birthmark *mark)
{
    birthmark_write(mark, false);
}

enum birthmark_verdict birthmark_check(const struct birthmark *mark)
{
    char path[DISK_PATH_MAX];
    uint64_t recorded_ns = 0;
    uint64_t mount = 0;
    uint8_t *data;
    size_t size;

    if (disk_read_file(mark->disk, birthmark_path(mark, path), BIRTHMARK_SIZE, &data, &size) == STATUS_OK) {
        if (size >= MOUNT_POSITION && load_u64(data) == ~load_u64(data + sizeof(recorded_ns))) {
            recorded_ns = load_u64(data);
            mount = size == BIRTHMARK_SIZE ? load_u64(data + MOUNT_POSITION) : 0;
        }
        memory_free(data);
    }
    /* Also if the time is unknown here: the original's file system has one. */
    if (recorded_ns != 0 && mark->birth_ns(mark->disk, path) != recorded_ns) {
        return BIRTHMARK_COPIED;
    }
    if (mount != 0 && birthmark_mount(mark) != mount) {
        return BIRTHMARK_REMOUNTED;
    }
    if (recorded_ns == 0 || mount == 0) {
        birthmark_write(mark, true); /* a snapshot of the volume has only what is durable */
    }
    return BIRTHMARK_ORIGINAL;
}
