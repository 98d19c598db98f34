/* See known_history.h. */
#include "storage-node/cluster/known_history.h"

#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TEXT_SIZE 64
#define HEXADECIMAL 16

static const char *file_path(const struct known_history *history, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/" KNOWN_HISTORY_FILE, history->directory);
    return path;
}

static struct bytes encode(const struct known_history *history, char text[TEXT_SIZE])
{
    const size_t size = (size_t)snprintf(text, TEXT_SIZE, "%016" PRIx64 " %016" PRIx64 " ", history->id,
                                         (uint64_t)history->restored_offset);

    (void)snprintf(text + size, TEXT_SIZE - size, "%08" PRIx32 "\n", crc32c(text, size));
    return bytes_of(text, strlen(text));
}

/* `file` is followed by a zero byte. */
static enum status decode(struct known_history *history, struct bytes file)
{
    struct known_history found = *history;
    char text[TEXT_SIZE];
    char *end;

    found.id = strtoull((const char *)file.data, &end, HEXADECIMAL);
    found.restored_offset = (int64_t)strtoull(end, NULL, HEXADECIMAL);
    if (!bytes_equal(encode(&found, text), file)) {
        return STATUS_CORRUPT;
    }
    *history = found;
    return STATUS_OK;
}

static void warn(const char *path, enum status why)
{
    trace_warn("history_file_failed", T_TEXT("path", path), T_STATUS("why", why));
}

void known_history_load(struct known_history *history, struct disk *disk, const char *directory)
{
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;

    *history = (struct known_history){.restored_offset = -1, .disk = disk, .directory = directory};
    if (directory == NULL) {
        return;
    }
    enum status status = disk_read_file(disk, file_path(history, path), TEXT_SIZE, &data, &size);

    if (status == STATUS_OK) {
        status = decode(history, bytes_of(data, size));
        memory_free(data);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        warn(path, status);
    }
}

void known_history_note(struct known_history *history, const struct image *image)
{
    const uint64_t id = image_history_id(image);
    const int64_t restored_offset = image_restored_offset(image);
    char path[DISK_PATH_MAX];
    char text[TEXT_SIZE];

    /* The first batches of a log may precede its id. */
    if (id == 0 || (id == history->id && restored_offset == history->restored_offset && !history->unsaved)) {
        return;
    }
    history->id = id;
    history->restored_offset = restored_offset;
    if (history->directory == NULL) {
        return;
    }
    const enum status status = disk_replace_file(history->disk, file_path(history, path), encode(history, text));

    if (status != STATUS_OK && !history->unsaved) {
        warn(path, status);
    }
    history->unsaved = status != STATUS_OK;
}
