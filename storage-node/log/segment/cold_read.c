/* See cold_read.h. */
#include "storage-node/log/segment/cold_read.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/backfill.h"

#include <string.h>

/* A search continues nearby, so prefetching this much on either side saves attempts. */
#define COLD_AROUND THRESHOLD("log.cold_bytes", (uint64_t)64 << 10, 64, 4096)
/* A long walk doubles that amount after every so many ranges, and at most so many times. */
#define COLD_DOUBLINGS 8U
#define COPY_ALIGNMENT 4096U

struct cold_range {
    struct cold_range *next;
    uint64_t file_id;
    uint64_t position;
    size_t size;
    bool copies;        /* into `data`; otherwise the range is only prefetched */
    enum status status; /* of the copy; STATUS_COLD: there is none */
    size_t got;
    uint8_t data[];
};

static void cold_reads_add(struct cold_reads *cold, struct cold_file from, uint64_t start, uint64_t end, bool copies)
{
    const size_t size = (size_t)(end - start);
    struct cold_range *range = memory_alloc(sizeof(*range) + (copies ? size : 0));

    *range = (struct cold_range){.next = cold->ranges, .file_id = from.id, .position = start, .size = size,
                                 .copies = copies, .status = STATUS_COLD};
    file_unref(cold->file);
    *cold = (struct cold_reads){.ranges = range, .tasks = cold->tasks, .file = file_ref(from.file)};
}

enum status cold_read(struct cold_reads *cold, struct cold_file from, uint64_t position, void *into, size_t size,
                      size_t *got)
{
    const uint64_t end = position + size;
    bool prefetched = false;
    unsigned count = 0;

    if (cold == NULL) {
        return file_read(from.file, position, into, size, got);
    }
    const enum status status = file_read_cached(from.file, position, into, size, got);

    if (status != STATUS_COLD) {
        return status;
    }
    for (const struct cold_range *range = cold->ranges; range != NULL; range = range->next, count++) {
        if (range->file_id != from.id || position < range->position || end > range->position + range->size) {
            continue;
        }
        if (range->status != STATUS_COLD) {
            const size_t skipped = (size_t)(position - range->position);
            const size_t left = range->got > skipped ? range->got - skipped : 0;

            *got = left < size ? left : size;
            memcpy(into, range->data + skipped, *got);
            return range->status;
        }
        prefetched = true;
    }
    if (prefetched) {
        const uint64_t page_end = (end + COPY_ALIGNMENT - 1) / COPY_ALIGNMENT * COPY_ALIGNMENT;
        const uint64_t limit = from.end > end ? from.end : end;

        cold_reads_add(cold, from, position - (position % COPY_ALIGNMENT), page_end < limit ? page_end : limit, true);
    } else {
        const unsigned doublings = count / COLD_DOUBLINGS < COLD_DOUBLINGS ? count / COLD_DOUBLINGS : COLD_DOUBLINGS;

        cold_reads_add(cold, from, position - (position % COLD_AROUND), end + (COLD_AROUND << doublings), false);
    }
    return STATUS_COLD;
}

bool cold_slice(const struct log_slice *slice)
{
    return slice->size > 0 && !file_is_cached(slice->file, slice->position, slice->size);
}

void cold_reads_add_task(struct cold_reads *cold, struct file *file, struct cold_task *task)
{
    cold_reads_add(cold, (struct cold_file){.file = file}, 0, 0, false);
    task->next = cold->tasks;
    cold->tasks = task;
}

bool cold_reads_await_task(const struct cold_reads *cold)
{
    return cold->ranges->size == 0;
}

void cold_reads_load(struct cold_reads *cold)
{
    struct cold_range *range = cold->ranges;

    if (cold_reads_await_task(cold)) {
        cold->tasks->job.work(&cold->tasks->job);
    } else if (range->copies) {
        range->got = 0;
        range->status = file_read(cold->file, range->position, range->data, range->size, &range->got);
    } else {
        backfill_load(cold->file, range->position, range->size);
    }
}

void cold_reads_loaded(struct cold_reads *cold)
{
    if (cold_reads_await_task(cold)) {
        cold->tasks->job.done(&cold->tasks->job);
    }
    file_unref(cold->file);
    cold->file = NULL;
}

void cold_reads_clear(struct cold_reads *cold)
{
    while (cold->tasks != NULL) {
        struct cold_task *task = cold->tasks;

        cold->tasks = task->next;
        task->release(task);
    }
    while (cold->ranges != NULL) {
        struct cold_range *range = cold->ranges;

        cold->ranges = range->next;
        memory_free(range);
    }
    file_unref(cold->file);
    cold->file = NULL;
}
