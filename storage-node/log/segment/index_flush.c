/* See index_flush.h. */
#include "storage-node/log/segment/index_flush.h"

void index_flush_begin(struct index_flush *flush, struct log_files *files, struct segment *segment, uint16_t due)
{
    *flush = (struct index_flush){0};
    if (!segment_entries_wait(segment, due)) {
        return;
    }
    flush->status = index_file_copy(files, &segment->times.file, &flush->times);
    if (flush->status == STATUS_OK) {
        flush->status = index_file_copy(files, &segment->offsets.file, &flush->offsets);
    }
}

/* The time index goes first: recovery assumes that its file covers every batch that the offset index's file does. */
void index_flush_run(struct index_flush *flush)
{
    if (flush->status == STATUS_OK) {
        flush->status = index_copy_write(&flush->times);
    }
    if (flush->status == STATUS_OK) {
        flush->status = index_copy_write(&flush->offsets);
    }
}

enum status index_flush_end(struct index_flush *flush, struct segment *segment)
{
    if (flush->status == STATUS_OK) {
        index_file_note_copy(&segment->times.file, &flush->times);
        index_file_note_copy(&segment->offsets.file, &flush->offsets);
    }
    index_flush_drop(flush);
    return flush->status;
}

void index_flush_drop(struct index_flush *flush)
{
    index_copy_deinit(&flush->times);
    index_copy_deinit(&flush->offsets);
}
