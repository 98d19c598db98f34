/* Completes or reverts a join of segments that a crash interrupted; see join_file.h. */
#include "storage-node/log/recovery/recovery.h"

#include "storage-node/log/directory/join_file.h"

/* Sets *end to the offset after the last batch in the segment's file, or to its base offset if there is none. */
static enum status join_find_end(struct recovery *recovery, int64_t base_offset, int64_t *end)
{
    const struct log_files *files = &recovery->log->files;
    struct batch_cursor cursor;
    struct batch_header header;
    char path[DISK_PATH_MAX];
    struct file *file;
    uint64_t size;
    enum status status;

    *end = base_offset;
    segment_path(files, base_offset, SEGMENT_LOG, "", path);
    status = disk_file_size(files->disk, path, &size);
    if (status == STATUS_OK) {
        status = disk_open(files->disk, path, FILE_READ, &file);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    batch_cursor_init(&cursor, file, recovery_buffer(recovery), 0, size);
    while ((status = batch_cursor_next(&cursor, &header)) == STATUS_OK) {
        *end = batch_last_offset(&header) + 1;
    }
    file_unref(file);
    return status == STATUS_IO ? status : STATUS_OK;
}

/* Deletes the other segments of the range, whose records are in the first. Only each .log is deleted here; recovery
 * removes the remaining files as orphans. */
static enum status join_drop_others(struct recovery *recovery, const struct joined_range *range)
{
    const struct log_files *files = &recovery->log->files;
    struct offset_list *segments = &recovery->segments;
    enum status status = STATUS_OK;
    size_t kept = 0;

    for (size_t i = 0; i < segments->count; i++) {
        const int64_t offset = segments->offsets[i];
        char path[DISK_PATH_MAX];

        if (offset <= range->base_offset || offset >= range->end_offset) {
            segments->offsets[kept++] = offset;
        } else if (status == STATUS_OK) {
            segment_path(files, offset, SEGMENT_LOG, "", path);
            status = disk_remove(files->disk, path);
        }
    }
    segments->count = kept;
    return status;
}

/* Gives the other segments their names back, because the first does not have their records. Their indexes are
 * rebuilt. */
static enum status join_restore_others(struct recovery *recovery, const struct joined_range *range)
{
    const struct log_files *files = &recovery->log->files;
    enum status status = STATUS_OK;

    for (size_t at = 0; status == STATUS_OK && at < recovery->leftovers.size;) {
        const char *name = (const char *)recovery->leftovers.data + at;
        const size_t size = strlen(name);
        char plain[SEGMENT_NAME_ROOM];
        enum segment_part part;
        int64_t offset;

        at += size + 1;
        if (size >= sizeof(plain) || size <= strlen(SEGMENT_JOINED) ||
            strcmp(name + size - strlen(SEGMENT_JOINED), SEGMENT_JOINED) != 0) {
            continue;
        }
        memcpy(plain, name, size - strlen(SEGMENT_JOINED));
        plain[size - strlen(SEGMENT_JOINED)] = '\0';
        if (segment_name_parse(plain, &offset, &part) && part == SEGMENT_LOG && offset > range->base_offset &&
            offset < range->end_offset) {
            status = segment_rename_part(files, offset, SEGMENT_LOG, SEGMENT_JOINED, "");
            offset_list_add(&recovery->segments, offset);
        }
    }
    return status;
}

enum status recovery_end_join(struct recovery *recovery)
{
    struct joined_range range;
    int64_t end;
    enum status status = STATUS_OK;

    if (join_file_read(&recovery->log->files, &range)) {
        status = join_find_end(recovery, range.base_offset, &end);
        if (status == STATUS_IO) {
            status = join_find_end(recovery, range.base_offset, &end);
        }
        /* A lasting read error is damage, which a later step records. The others may have the unreadable records. */
        if (status == STATUS_OK || status == STATUS_IO) {
            status = end >= range.end_offset ? join_drop_others(recovery, &range)
                                             : join_restore_others(recovery, &range);
        }
    }
    return status == STATUS_OK ? join_file_end(&recovery->log->files, NULL, 0) : status;
}
