/* Timestamps by offset: see record_time.h. */
#include "storage-node/server/fetch/record_time.h"

#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "storage-node/server/fetch/prefetch.h"

/* Prefetches in flight per loop. Further ones are dropped, and the caller asks again later. */
#define PREFETCHES_MAX 16

static void time_prefetched(void *context)
{
    struct shard *shard = context;

    shard->warmings--;
}

/* Takes over the slice's file reference. */
static void time_prefetch(struct shard *shard, const struct log_slice *slice)
{
    if (shard->warmings == PREFETCHES_MAX) {
        file_unref(slice->file);
        return;
    }
    shard->warmings++;
    prefetch_slice(shard->env, slice, time_prefetched, shard);
}

static int64_t time_in_batch(const struct batch_header *header, int64_t offset)
{
    const int64_t first = header->base_timestamp;
    const int64_t latest = header->max_timestamp;

    if (header->timestamp_type == TIMESTAMP_LOG_APPEND_TIME || header->delete_horizon || first > latest || first < 0) {
        return latest;
    }
    return offset <= header->base_offset || header->last_offset_delta <= 0
               ? first
               : first + (int64_t)((double)(latest - first) * (double)(offset - header->base_offset) /
                                   (double)header->last_offset_delta);
}

int64_t record_time(struct shard *shard, const struct partition *partition, int64_t offset)
{
    const int64_t start = partition_log_start_offset(partition->log);
    const int64_t from = offset > start ? offset : start;
    uint8_t bytes[RECORD_BATCH_HEADER_SIZE];
    struct batch_header header;
    struct log_slice slice = {0};
    struct log_slice cold = {0};
    enum status status;
    size_t got = 0;

    if (from >= partition->high_watermark) {
        return -1;
    }
    partition_log_avoid_disk(partition->log, &cold);
    status = partition_log_read(partition->log, from, partition->high_watermark, 1, true, &slice);
    partition_log_avoid_disk(partition->log, NULL);
    if (status == STATUS_COLD) {
        time_prefetch(shard, &cold);
        return -1;
    }
    if (status != STATUS_OK || slice.file == NULL) {
        return -1;
    }
    status = file_read_cached(slice.file, slice.position, bytes, sizeof(bytes), &got);
    if (status == STATUS_COLD) {
        slice.size = sizeof(bytes);
        time_prefetch(shard, &slice);
        return -1;
    }
    file_unref(slice.file);
    if (status != STATUS_OK || batch_header_read(bytes_of(bytes, got), &header) != STATUS_OK) {
        return -1;
    }
    return time_in_batch(&header, from);
}
