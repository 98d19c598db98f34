/* See removal_range.h. */
#include "storage-node/backup/removal_range.h"

#include "common/batch/record_batch.h"
#include "storage-node/log/compaction/compact_batch.h"

enum status removal_range_cut(struct buffer *batches, int64_t end)
{
    struct bytes rest = buffer_bytes(batches);
    struct batch_header header;
    struct bytes batch;

    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (batch_last_offset(&header) == end - 1) {
            batches->size -= rest.size;
            break;
        }
        if (batch_last_offset(&header) >= end) {
            struct batch_compactor compactor;

            batch_compactor_init(&compactor);
            const struct bytes cut = compact_batch_cut(&compactor, batch, &header, end);

            batches->size -= rest.size + batch.size;
            buffer_append(batches, cut.data, cut.size);
            batch_compactor_deinit(&compactor);
            return cut.size > 0 ? STATUS_OK : STATUS_CORRUPT;
        }
    }
    return STATUS_OK;
}

void removal_range_find_outcomes(struct outcome_search *search, struct bytes batches, struct buffer *markers)
{
    struct batch_header header;
    struct bytes batch;

    while (batch_next(&batches, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (batch_last_offset(&header) < search->from) {
            continue;
        }
        search->from = batch_last_offset(&header) + 1;
        for (size_t i = 0; header.control && batch_has_producer(&header) && i < search->open_count; i++) {
            if (search->open[i].producer_id == header.producer_id) {
                search->open[i].producer_id = PRODUCER_ID_NONE;
                buffer_append(markers, batch.data, batch.size);
                batch_assign((struct space){markers->data + markers->size - batch.size, batch.size}, search->log_end++,
                             search->leader_epoch);
            }
        }
    }
}
