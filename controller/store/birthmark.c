/* See birthmark.h. The file has the time and its complement, both as big-endian u64. */
#include "controller/store/birthmark.h"

#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdio.h>

#define BIRTHMARK_SIZE (2 * sizeof(uint64_t))

static const char *birthmark_path(const struct birthmark *mark, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/.birthmark", mark->directory);
    return path;
}

void birthmark_renew(const struct birthmark *mark)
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
    if (file_write(file, 0, &whole, 1) == STATUS_OK) {
        (void)!file_truncate(file, whole.size);
    }
    file_unref(file);
}

bool birthmark_shows_copy(const struct birthmark *mark)
{
    char path[DISK_PATH_MAX];
    uint64_t recorded_ns = 0;
    uint8_t *data;
    size_t size;

    if (disk_read_file(mark->disk, birthmark_path(mark, path), BIRTHMARK_SIZE, &data, &size) == STATUS_OK) {
        if (size == BIRTHMARK_SIZE && load_u64(data) == ~load_u64(data + sizeof(recorded_ns))) {
            recorded_ns = load_u64(data);
        }
        memory_free(data);
    }
    if (recorded_ns == 0) {
        birthmark_renew(mark);
        return false;
    }
    /* Also if the time is unknown here: the original's file system has one. */
    return mark->birth_ns(mark->disk, path) != recorded_ns;
}
