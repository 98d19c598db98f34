/* Lists the aborted transactions that overlap a fetched slice. A read_committed consumer receives their records too,
 * and uses the list to drop them (KIP-98). */
#include "common/base/memory.h"
#include "storage-node/server/fetch/fetch.h"
#include "wire/fetch.h"

#include <stdlib.h>

static void aborted_add(void *context, int64_t producer_id, int64_t first_offset)
{
    struct fetch_item *item = context;
    const int32_t count = item->aborted_count;

    if ((count & (count - 1)) == 0) {
        item->aborted = memory_resize(item->aborted, count == 0 ? 1 : (size_t)count * 2, sizeof(*item->aborted));
    }
    item->aborted[item->aborted_count++] =
        (struct fetch_aborted){.producer_id = producer_id, .first_offset = first_offset};
}

static int aborted_compare(const void *a, const void *b)
{
    const int64_t left = ((const struct fetch_aborted *)a)->first_offset;
    const int64_t right = ((const struct fetch_aborted *)b)->first_offset;

    return (left > right) - (left < right);
}

void fetch_find_aborted(struct fetch_item *item, struct partition *partition)
{
    const bool may_wait = item->part->warmings >= FETCH_WARMINGS_MAX;
    struct log_slice cold;
    enum status status;

    partition_log_avoid_disk(partition->log, may_wait ? NULL : &cold);
    status = partition_log_aborted(partition->log, item->fetch_offset, item->slice.next_offset, aborted_add, item);
    partition_log_avoid_disk(partition->log, NULL);
    if (status == STATUS_COLD) {
        fetch_drop_slice(item);
        item->cold = true;
        item->slice = cold;
        return;
    }
    if (status != STATUS_OK) {
        /* Without the list the consumer would treat aborted records as committed. */
        fetch_drop_slice(item);
        item->error = shard_error_of(status);
        return;
    }
    if (item->aborted_count > 1) {
        /* The log lists transactions by their last offset, but clients process them by their first. */
        qsort(item->aborted, (size_t)item->aborted_count, sizeof(*item->aborted), aborted_compare);
    }
}
