/* Slices for consumers, without runs of empty batches.
 *
 * Compaction leaves empty batches where a producer's sequence numbers or a segment's offset range must survive.
 * Followers need all of them. Consumers need none, except one to move past the end of a run, and kafka-go crashes on
 * two in a row. A slice is one range of a file, so it begins after the leading empty batches and ends before the next
 * run. */
#include "storage-node/log/log_state.h"

#include "common/base/threshold.h"
#include "common/env/disk.h"

/* Batch headers that one read inspects at most, on a loop that serves other clients: a megabyte of tiny batches. */
#define HEADERS_MAX THRESHOLD("log.read_headers", 16384, 2, 200)
/* Looking up one more slice costs about as much as this many headers. */
#define LOOKUP_COST 64

static enum status slice_narrow(struct partition_log *log, struct log_slice *slice, int *budget, bool *found)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct segment *segment = log_segment_of(log, slice);
    const enum status status = segment_cursor(&log->files, segment, (struct space){buffer, sizeof(buffer)},
                                              (uint32_t)slice->position, &cursor);

    return log_read_failed(log, segment, status == STATUS_OK ? batch_cursor_narrow(&cursor, slice, budget, found)
                                                             : status);
}

/* One look-up, narrowed. Leaves `slice` empty on failure. */
static enum status log_read_narrowed(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                     struct log_slice *slice, int *budget, bool *found)
{
    enum status status = partition_log_read(log, offset, offset_max, size_max, true, slice);

    if (status != STATUS_OK || slice->size == 0 || slice->first_offset >= log->compacted.empty_batches_end) {
        *found = true;
        return status;
    }
    status = slice_narrow(log, slice, budget, found);
    if (status != STATUS_OK) {
        file_unref(slice->file);
        *slice = (struct log_slice){.first_offset = offset, .next_offset = offset};
    }
    return status;
}

enum status partition_log_read_records(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                       struct log_slice *slice)
{
    int budget = HEADERS_MAX;
    bool found = false;
    enum status status = log_read_narrowed(log, offset, offset_max, size_max, slice, &budget, &found);

    while (status == STATUS_OK && !found && (budget -= LOOKUP_COST) > 0) {
        struct log_slice next;

        status = log_read_narrowed(log, slice->next_offset, offset_max, size_max, &next, &budget, &found);
        if (status != STATUS_OK || next.size > 0) {
            file_unref(slice->file);
            *slice = next;
        }
    }
    return status;
}
