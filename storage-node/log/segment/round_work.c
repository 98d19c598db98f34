/* See round_work.h. */
#include "storage-node/log/segment/round_work.h"

#include "common/env/disk_queue.h"

uint32_t round_slice_cost(const struct round_slice *slice)
{
    return slice->size > DISK_SLICE_MIN / 4 ? slice->size : DISK_SLICE_MIN / 4;
}

static void slice_await(struct round_slice *slice)
{
    slice->status = file_await_writeback(slice->file, slice->position, slice->size);
}

void round_write_back(struct round_slice *slices, size_t count, uint64_t window)
{
    uint64_t in_flight = 0;
    size_t oldest = 0;

    for (size_t i = 0; i < count; i++) {
        in_flight += round_slice_cost(&slices[i]);
        for (; oldest < i && in_flight > window; oldest++) {
            slice_await(&slices[oldest]);
            in_flight -= round_slice_cost(&slices[oldest]);
        }
        file_start_writeback(slices[i].file, slices[i].position, slices[i].size);
    }
    /* The last one first, so that the worker sleeps once. */
    for (size_t i = count; i > oldest; i--) {
        slice_await(&slices[i - 1]);
    }
}

void round_sync(struct disk *disk, struct list *jobs, struct list *finished, uint64_t write_ns)
{
    bool committed = false;
    uint64_t waited_ns = 0;

    while (waited_ns <= write_ns && !list_empty(jobs)) {
        struct env_job *job = LIST_ENTRY(list_take_first(jobs), struct env_job, link);
        const uint64_t began_ns = disk_clock_ns(disk);
        const uint64_t sleeps = disk_sleeps(disk);

        job->work(job);
        const uint64_t took_ns = disk_clock_ns(disk) - began_ns;

        if (took_ns > write_ns || disk_sleeps(disk) != sleeps) {
            waited_ns += committed ? took_ns : 0;
            committed = true;
        }
        list_append(finished, &job->link);
    }
}
