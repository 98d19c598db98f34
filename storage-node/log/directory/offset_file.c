/* An offset file is one line with a decimal number. */
#include "storage-node/log/directory/offset_file.h"

#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/text_fields.h"

#include <inttypes.h>
#include <stdio.h>

#define TEXT_SIZE_MAX 32

enum status text_file_write(const struct log_files *files, const char *name, struct string text)
{
    char path[DISK_PATH_MAX];
    enum status status;

    log_file_path(files, name, path);
    status = disk_write_file(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, bytes_of_string(text));
    if (status == STATUS_OK) {
        status = disk_sync_file(files->disk, path);
    }
    return status == STATUS_OK ? disk_sync_directory(files->disk, files->directory) : status;
}

enum status offset_file_write(const struct log_files *files, const char *name, int64_t offset)
{
    char text[TEXT_SIZE_MAX];
    const int size = snprintf(text, sizeof(text), "%" PRId64 "\n", offset);

    return text_file_write(files, name, (struct string){text, (size_t)size});
}

int64_t offset_file_read(const struct log_files *files, const char *name)
{
    char path[DISK_PATH_MAX];
    int64_t offset = -1;
    uint8_t *text;
    size_t size;

    log_file_path(files, name, path);
    if (disk_read_file(files->disk, path, TEXT_SIZE_MAX, &text, &size) == STATUS_OK) {
        if (size < 2 || !text_number((struct string){(const char *)text, size - 1}, INT64_MAX, &offset)) {
            offset = -1;
        }
        memory_free(text);
    }
    return offset;
}
