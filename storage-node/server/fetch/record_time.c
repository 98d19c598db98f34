/* Timestamps by offset: see record_time.h. */
#include "storage-node/server/fetch/record_time.h"

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "storage-node/replica/partition_read.h"

/* Prefetches in flight per loop. Further ones are dropped, and the caller asks again later. */
#define PREFETCHES_MAX 16
/* The markers and aborted batches that one lookup passes. */
#define SKIPPED_BATCHES_MAX 64

struct time_prefetch {
    struct shard *shard;
    struct cold_reads cold;
};

static void time_prefetched(void *context)
{
    struct time_prefetch *prefetch = context;

    prefetch->shard->warmings--;
    cold_reads_clear(&prefetch->cold);
    memory_free(prefetch);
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

struct examined_batch {
    struct batch_header header;
    bool aborted;
};

static void note_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    struct examined_batch *batch = context;

    if (producer_id == batch->header.producer_id && first_offset <= batch->header.base_offset) {
        batch->aborted = true;
    }
}

/* Examines the batch that has the offset, or the next one. False if that is not possible now. */
static bool examine(struct shard *shard, const struct partition *partition, int64_t offset,
                    struct examined_batch *batch)
{
    const struct partition_read read = {.offset = offset,
                                        .end = partition->high_watermark,
                                        .header = &batch->header,
                                        .aborted = note_aborted,
                                        .context = batch,
                                        .verification = VERIFY_NOTHING};
    struct time_prefetch missed = {.shard = shard};
    struct log_slice slice;

    if (partition_read(partition, &read, &missed.cold, &slice) == STATUS_COLD && shard->warmings < PREFETCHES_MAX) {
        struct time_prefetch *prefetch = memory_copy(&missed, sizeof(missed));

        shard->warmings++;
        partition_read_wait(shard->env, &prefetch->cold, time_prefetched, prefetch);
        return false;
    }
    cold_reads_clear(&missed.cold);
    file_unref(slice.file);
    return slice.size > 0;
}

int64_t record_time(struct shard *shard, const struct partition *partition, int64_t offset)
{
    return record_time_before(shard, partition, offset, partition->high_watermark);
}

int64_t record_time_before(struct shard *shard, const struct partition *partition, int64_t offset, int64_t end)
{
    const int64_t start = partition_start_offset(partition);
    int64_t from = offset > start ? offset : start;

    if (from < partition_log_start_offset(partition->log)) {
        /* A single last offset may be a transaction's marker, which is no lag. */
        return from + 1 < partition->high_watermark ? partition_estimate_time(partition, from) : -1;
    }
    for (int skipped = 0; skipped < SKIPPED_BATCHES_MAX && from < end; skipped++) {
        struct examined_batch batch = {.aborted = false};

        if (!examine(shard, partition, from, &batch)) {
            return -1;
        }
        if (!batch.header.control && !batch.aborted && batch.header.record_count > 0) {
            return time_in_batch(&batch.header, from);
        }
        from = batch_last_offset(&batch.header) + 1;
        if (from >= end) {
            return RECORD_TIME_NONE;
        }
    }
    return -1;
}
