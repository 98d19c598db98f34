/* Both indexes of a segment, from the loop to a worker and back. */
#include "storage-node/log/segment/index_flush.h"

void index_errand_begin(struct index_errand *errand, struct log_files *files, struct segment *segment, uint16_t due)
{
    *errand = (struct index_errand){0};
    if (!segment_entries_wait(segment, due)) {
        return;
    }
    errand->status = index_file_copy(files, &segment->times.file, &errand->times);
    if (errand->status == STATUS_OK) {
        errand->status = index_file_copy(files, &segment->offsets.file, &errand->offsets);
    }
}

/* Times first, as ever: segment.c. */
void index_errand_run(struct index_errand *errand)
{
    if (errand->status == STATUS_OK) {
        errand->status = index_copy_write(&errand->times);
    }
    if (errand->status == STATUS_OK) {
        errand->status = index_copy_write(&errand->offsets);
    }
}

enum status index_errand_end(struct index_errand *errand, struct segment *segment)
{
    if (errand->status == STATUS_OK) {
        index_file_note_copy(&segment->times.file, &errand->times);
        index_file_note_copy(&segment->offsets.file, &errand->offsets);
    }
    index_errand_drop(errand);
    return errand->status;
}

void index_errand_drop(struct index_errand *errand)
{
    index_copy_deinit(&errand->times);
    index_copy_deinit(&errand->offsets);
}
