/* Timestamps by offset: see record_time.h. */
#include "storage-node/server/fetch/record_time.h"

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"

/* Prefetches in flight per loop. Further ones are dropped, and the caller asks again later. */
#define WARMINGS_MAX 16

struct time_warming {
    struct env_job job;
    struct shard *shard;
    struct log_slice slice;
};

static void time_warm(struct env_job *job)
{
    const struct time_warming *warming = CONTAINER_OF(job, struct time_warming, job);

    file_warm(warming->slice.file, warming->slice.position, warming->slice.size);
}

static void time_warmed(struct env_job *job)
{
    struct time_warming *warming = CONTAINER_OF(job, struct time_warming, job);

    warming->shard->warmings--;
    file_unref(warming->slice.file);
    memory_free(warming);
}

/* Takes over the slice's file reference. */
static void time_warm_later(struct shard *shard, const struct log_slice *slice)
{
    struct time_warming *warming;

    if (shard->warmings == WARMINGS_MAX) {
        file_unref(slice->file);
        return;
    }
    warming = memory_alloc_zero(1, sizeof(*warming));
    *warming = (struct time_warming){.job = {.work = time_warm, .done = time_warmed}, .shard = shard, .slice = *slice};
    shard->warmings++;
    env_submit_to(shard->env, ENV_LANE_READ, slice->file->drive, &warming->job);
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
        time_warm_later(shard, &cold);
        return -1;
    }
    if (status != STATUS_OK || slice.file == NULL) {
        return -1;
    }
    status = file_read_cached(slice.file, slice.position, bytes, sizeof(bytes), &got);
    if (status == STATUS_COLD) {
        slice.size = sizeof(bytes);
        time_warm_later(shard, &slice);
        return -1;
    }
    file_unref(slice.file);
    if (status != STATUS_OK || batch_header_read(bytes_of(bytes, got), &header) != STATUS_OK) {
        return -1;
    }
    return time_in_batch(&header, from);
}
