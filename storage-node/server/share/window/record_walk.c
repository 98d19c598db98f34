/* See record_walk.h. */
#include "storage-node/server/share/window/record_walk.h"

#include "common/base/memory.h"
#include "common/batch/consumer.h"

static enum consumer_verdict walk_emit(void *context, const struct batch_header *batch, const struct record *record)
{
    struct record_walk *walk = context;

    (void)batch;
    return walk->visit(walk, record) ? CONSUMER_MORE : CONSUMER_ENOUGH;
}

/* The checksum does not cover a base offset, and one that is too high looks like the end of a gap. So the batches are
 * cut before one that follows a gap, unless the next batch shows that it fits. The log has checked the first one. */
static struct bytes batches_in_place(struct bytes batches, int64_t first, int64_t next_offset)
{
    struct bytes rest = batches;
    struct bytes batch;
    struct batch_header header;
    struct batch_header next;
    size_t size = 0;

    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        const int64_t last = batch_last_offset(&header);

        if (header.base_offset > first &&
            (header.base_offset >= next_offset ||
             (batch_header_read(rest, &next) == STATUS_OK ? last >= next.base_offset : size > 0))) {
            return bytes_of(batches.data, size);
        }
        first = last < INT64_MAX ? last + 1 : last;
        size += batch.size;
    }
    return batches;
}

void record_walk_run(struct record_walk *walk, struct bytes batches, int64_t next_offset)
{
    /* Not limited by the topic's max.decompressed.message.bytes, which may have been higher when a batch was written.
     * Such a batch would count as damaged, and be delivered regardless of its keys and due times. */
    struct consumer_limits limits = {
        .check_crcs = true, .offset_stop = walk->last + 1, .aborted_count = walk->aborted_count};
    struct batch_header header;
    struct consumer consumer;
    int64_t next = walk->first;

    batches = batches_in_place(batches, walk->first, next_offset);
    walk->misplaced = batches.size == 0;
    if (walk->misplaced) {
        return;
    }
    if (walk->aborted_count > 0) {
        limits.aborted = memory_alloc_zero(walk->aborted_count, sizeof(*limits.aborted));
    }
    for (size_t i = 0; i < walk->aborted_count; i++) {
        limits.aborted[i] = (struct aborted_transaction){walk->aborted[i].producer_id, walk->aborted[i].first_offset};
    }
    consumer_init(&consumer);
    /* A batch that cannot be read ends this walk, and is the first of the next, which then makes no progress. */
    (void)!consumer_read(&consumer, batches, &limits, &next, walk_emit, walk);
    consumer_deinit(&consumer);
    memory_free(limits.aborted);
    walk->damaged = next == walk->first;
    if (walk->damaged) {
        const bool known = batch_header_read(batches, &header) == STATUS_OK &&
                           batch_last_offset(&header) >= walk->first && batch_last_offset(&header) < next_offset;

        next = known ? batch_last_offset(&header) + 1 : next_offset;
        next = next > walk->first ? next : walk->first + 1; /* `next_offset` may stem from the damaged header */
    }
    walk->reached = next <= walk->last ? next - 1 : walk->last;
}
