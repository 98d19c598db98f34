/* See share_read.h. */
#include "storage-node/server/share/share_read.h"

#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/log/slice_verify.h"

#define SCAN_BYTES_MAX THRESHOLD("share.scan_bytes", 512 * 1024, 1, 2000)

static void share_prefetched(void *context)
{
    struct share_partition *share = context;

    share->prefetching = false;
    (void)share_partition_job_done(share);
}

struct cold_reads share_take_cold(struct share_partition *share, int64_t offset)
{
    struct cold_reads cold = {0};

    if (!share->prefetching && share->cold_offset == offset) {
        cold = share->cold;
        share->cold = (struct cold_reads){0};
    }
    return cold;
}

void share_prefetch(struct share_partition *share, int64_t offset, struct cold_reads *cold)
{
    if (share->prefetching) {
        cold_reads_clear(cold);
        return;
    }
    cold_reads_clear(&share->cold);
    share->cold = *cold;
    share->cold_offset = offset;
    share->prefetching = true;
    share->jobs++;
    partition_read_wait(share->shard->env, &share->cold, share_prefetched, share);
}

enum read_status share_read(struct share_partition *share, int64_t first, int64_t last, size_t bytes_max,
                            enum read_isolation isolation, bool last_attempt, struct read_result *result)
{
    const struct fetch_position position = {.offset = first};
    struct cold_reads cold = share_take_cold(share, first);
    const struct partition_fetch read = {.shard = share->shard,
                                         .partition = share->partition,
                                         .position = &position,
                                         .cold = &cold,
                                         .download = &share->download,
                                         .owner = share->owner,
                                         .isolation = isolation,
                                         .last_attempt = last_attempt,
                                         .bytes_max = bytes_max,
                                         .offset_stop = last + 1};
    enum read_status status;

    *result = read_result_of(ERROR_NONE);
    status = partition_fetch_records(&read, result);
    if (status == READ_COLD) {
        share_prefetch(share, first, &cold);
    } else {
        cold_reads_clear(&cold);
    }
    return status;
}

enum status share_slice_load(const struct log_slice *slice, struct buffer *into)
{
    enum status status;

    buffer_clear(into);
    if (!slice_reload(slice)) {
        return STATUS_CORRUPT;
    }
    status = file_read(slice->file, slice->position, buffer_reserve(into, slice->size), slice->size, &into->size);
    if (status != STATUS_OK || into->size < slice->size) {
        file_suspect(slice->file);
        return status != STATUS_OK ? status : STATUS_TRUNCATED;
    }
    return STATUS_OK;
}

/* Whether the first batch was damaged on this disk, so that another replica can deliver it. */
static bool scan_met_damage(struct bytes batches)
{
    struct bytes batch;

    return batch_next(&batches, &batch) != STATUS_OK || !batch_crc_matches(batch);
}

static void scan_work(struct env_job *job)
{
    struct share_scan *scan = CONTAINER_OF(job, struct share_scan, job);
    struct buffer batches;

    buffer_init(&batches);
    scan->walk.reached = scan->walk.last;
    if (scan->read.slice.size > 0 && (scan->status = share_slice_load(&scan->read.slice, &batches)) == STATUS_OK) {
        record_walk_run(&scan->walk, buffer_bytes(&batches), scan->read.slice.next_offset);
        if (scan->walk.misplaced || (scan->walk.damaged && scan_met_damage(buffer_bytes(&batches)))) {
            file_suspect(scan->read.slice.file);
            scan->status = STATUS_CORRUPT;
        }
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
        walk->visit != NULL ? share_read(share, walk->first, walk->last, SCAN_BYTES_MAX, isolation, false, &scan->read)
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
