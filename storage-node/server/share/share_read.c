/* See share_read.h. */
#include "storage-node/server/share/share_read.h"

#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/log/segment/backfill.h"
#include "storage-node/server/fetch/fetch.h"

#define SCAN_BYTES_MAX THRESHOLD("share.scan_bytes", 512 * 1024, 1, 2000)

static void share_prefetched(void *context)
{
    struct share_partition *share = context;

    share->prefetching = false;
    (void)share_partition_job_done(share);
}

void share_prefetch(struct share_partition *share, const struct log_slice *cold)
{
    if (share->prefetching) {
        file_unref(cold->file);
        return;
    }
    share->prefetching = true;
    share->prefetches++;
    share->jobs++;
    prefetch_slice(share->shard->env, cold, share_prefetched, share);
}

bool share_may_block(const struct share_partition *share)
{
    return share->prefetches >= (uint32_t)FETCH_WARMINGS_MAX;
}

enum read_status share_read(struct share_partition *share, int64_t first, int64_t last, size_t bytes_max,
                            enum read_isolation isolation, struct read_result *result)
{
    const struct fetch_position position = {.offset = first};
    const struct partition_read read = {.shard = share->shard,
                                        .partition = share->partition,
                                        .position = &position,
                                        .isolation = isolation,
                                        .bytes_max = bytes_max,
                                        .offset_stop = last + 1,
                                        .may_block = share_may_block(share)};
    enum read_status status;

    *result = read_result_of(ERROR_NONE);
    status = partition_read_records(&read, result);
    if (status == READ_COLD) {
        share_prefetch(share, &result->slice);
        result->slice = (struct log_slice){0};
    } else if (!share->prefetching) {
        share->prefetches = 0;
    }
    return status;
}

enum status share_slice_load(const struct log_slice *slice, struct buffer *into)
{
    enum status status;

    buffer_clear(into);
    if (prefetch_is_needed(slice)) {
        backfill_load(slice->file, slice->position, slice->size);
    }
    status = file_read(slice->file, slice->position, buffer_reserve(into, slice->size), slice->size, &into->size);
    return status == STATUS_OK && into->size < slice->size ? STATUS_TRUNCATED : status;
}

static void scan_work(struct env_job *job)
{
    struct share_scan *scan = CONTAINER_OF(job, struct share_scan, job);
    struct buffer batches;

    buffer_init(&batches);
    scan->walk.reached = scan->walk.last;
    if (scan->read.slice.size > 0 && (scan->status = share_slice_load(&scan->read.slice, &batches)) == STATUS_OK) {
        record_walk_run(&scan->walk, buffer_bytes(&batches), scan->read.slice.next_offset);
        scan->status = scan->walk.misplaced ? STATUS_CORRUPT : STATUS_OK;
    }
    if (scan->status == STATUS_OK && scan->conclude != NULL) {
        scan->conclude(scan);
    }
    buffer_deinit(&batches);
}

static void scan_done(struct env_job *job)
{
    struct share_scan *scan = CONTAINER_OF(job, struct share_scan, job);

    read_result_release(&scan->read);
    scan->done(scan, share_partition_job_done(scan->share));
}

enum read_status share_scan_start(struct share_partition *share, struct share_scan *scan, enum read_isolation isolation)
{
    struct record_walk *walk = &scan->walk;
    const enum read_status status =
        walk->visit != NULL ? share_read(share, walk->first, walk->last, SCAN_BYTES_MAX, isolation, &scan->read)
                            : READ_OK;

    if (status != READ_OK) {
        read_result_release(&scan->read);
        return status;
    }
    scan->share = share;
    walk->aborted = scan->read.aborted;
    walk->aborted_count = (size_t)scan->read.aborted_count;
    scan->job.work = scan_work;
    scan->job.done = scan_done;
    share->jobs++;
    env_submit_to(share->shard->env, ENV_LANE_READ, replica_drive(share->partition->directory), &scan->job);
    return READ_OK;
}
