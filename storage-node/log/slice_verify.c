/* See slice_verify.h. */
#include "storage-node/log/slice_verify.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/backfill.h"
#include "storage-node/log/segment/batch_cursor.h"
#include "storage-node/log/segment/cold_read.h"
#include "storage-node/log/segment/segment_damage.h"

/* Small enough to stay in the processor's cache between the copy and the checksum. */
#define SLICE_BUFFER_MAX ((size_t)256 << 10)

/* The epochs begin at the log start offset, which DeleteRecords can move into a batch. */
static bool batch_has_epoch(const struct epoch_cache *epochs, const struct batch_header *header)
{
    const bool straddles = epochs->count > 0 && header->base_offset < epochs->starts[0].offset;

    return epoch_cache_allows(epochs, straddles ? batch_last_offset(header) : header->base_offset,
                              header->partition_leader_epoch);
}

/* A batch counts once the next header has confirmed its offsets: a raised base offset would overlap that batch. */
static enum status slice_verify_batches(struct slice_verify *verify, struct batch_cursor *cursor)
{
    struct batch_header header;
    enum status status = batch_cursor_next(cursor, &header);

    while (status == STATUS_OK && verify->intact.end < verify->wanted_end) {
        const struct verified_range extended = {verify->intact.start, (uint32_t)cursor->next,
                                                batch_last_offset(&header) + 1};

        verify->wrong_epoch = !batch_has_epoch(&verify->epochs, &header);
        if (verify->wrong_epoch || extended.next_offset > verify->end_offset) {
            return STATUS_CORRUPT;
        }
        status = batch_cursor_check(cursor, &header);
        cursor->sparse = extended.end >= verify->wanted_end;
        status = status == STATUS_OK ? batch_cursor_next(cursor, &header) : status;
        if (status == STATUS_OK || status == STATUS_END) {
            verify->intact = extended;
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}

enum status slice_verify(struct slice_verify *verify)
{
    const uint32_t start = verify->intact.end;

    ASSERT(start < verify->wanted_end && verify->wanted_end <= verify->limit);
    const size_t wanted = verify->wanted_end - start;
    const size_t size = wanted < SLICE_BUFFER_MAX ? wanted + RECORD_BATCH_HEADER_SIZE : SLICE_BUFFER_MAX;
    struct segment_damage none = {0};
    struct batch_cursor cursor;

    batch_cursor_init(&cursor, verify->file, (struct space){memory_alloc(size), size}, start, verify->limit);
    cursor.damage = &none; /* makes the cursor require ascending offsets */
    cursor.offset_min = verify->intact.next_offset;
    const enum status status = slice_verify_batches(verify, &cursor);

    memory_free(cursor.buffer.data);
    return status;
}

bool slice_reload(const struct log_slice *slice)
{
    const uint32_t start = (uint32_t)slice->position;
    const uint32_t end = start + (uint32_t)slice->size;
    struct slice_verify verify = {.file = slice->file,
                                  .wanted_end = end,
                                  .limit = end,
                                  .end_offset = slice->next_offset,
                                  .intact = {start, start, slice->first_offset}};

    if (!cold_slice(slice)) {
        return true;
    }
    backfill_survey(slice->file, start, slice->size);
    if (slice_verify(&verify) != STATUS_OK) {
        file_suspect(slice->file);
        return false;
    }
    return true;
}
