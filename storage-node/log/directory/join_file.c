/* See join_file.h. */
#include "storage-node/log/directory/join_file.h"

#include "common/base/memory.h"
#include "storage-node/log/directory/text_fields.h"

#include <inttypes.h>
#include <stdio.h>

#define TEXT_SIZE_MAX 64

enum status join_file_write(const struct log_files *files, const struct joined_range *range)
{
    char text[TEXT_SIZE_MAX];

    snprintf(text, sizeof(text), "%" PRId64 " %" PRId64 "\n", range->base_offset, range->end_offset);
    return log_file_write(files, JOINED_FILE_NAME, text);
}

bool join_file_read(const struct log_files *files, struct joined_range *range)
{
    char path[DISK_PATH_MAX];
    struct string rest;
    uint8_t *text;
    size_t size;
    bool whole;

    log_file_path(files, JOINED_FILE_NAME, path);
    if (disk_read_file(files->disk, path, TEXT_SIZE_MAX, &text, &size) != STATUS_OK) {
        return false;
    }
    rest = (struct string){(const char *)text, size};
    whole = text_take_number(&rest, ' ', INT64_MAX, &range->base_offset) &&
            text_take_number(&rest, '\n', INT64_MAX, &range->end_offset);
    memory_free(text);
    return whole;
}

enum status join_file_hide(const struct log_files *files, int64_t base_offset)
{
    enum status status = STATUS_OK;

    for (enum segment_part part = SEGMENT_LOG; part <= SEGMENT_SNAPSHOT && status == STATUS_OK; part++) {
        status = segment_rename_part(files, base_offset, part, "", SEGMENT_JOINED);
        if (status == STATUS_NO_SPACE) {
            /* The longer name needs another directory block. Deleting the file instead is safe once the rename of the
             * joined segment is durable, so sync first. Blocking the loop is acceptable on a full disk. */
            status = disk_sync_directory(files->disk, files->directory);
            status = status == STATUS_OK ? segment_remove_part(files, base_offset, part, "") : status;
        }
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return status;
}

enum status join_file_end(const struct log_files *files, const int64_t *others, size_t count)
{
    enum status status = disk_sync_directory(files->disk, files->directory);

    if (status != STATUS_OK) {
        return status;
    }
    for (size_t i = 0; i < count; i++) {
        for (int part = SEGMENT_LOG; part <= SEGMENT_SNAPSHOT; part++) {
            /* A file that remains is deleted at the next start. */
            (void)!segment_remove_part(files, others[i], (enum segment_part)part, SEGMENT_JOINED);
        }
    }
    status = log_file_remove(files, JOINED_FILE_NAME);
    /* Sync the removal: recovery would misread the file if it reappeared after the segment was truncated or
     * rewritten. */
    return status == STATUS_OK ? disk_sync_directory(files->disk, files->directory) : status;
}
