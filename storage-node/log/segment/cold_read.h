/* File reads of look-ups on a loop, which must not wait for the disk. A look-up that needs uncached bytes notes their
 * range and ends with STATUS_COLD. A worker prefetches the range into the page cache, and the look-up is repeated.
 *
 * If it then misses the same range, the pages were evicted or the file system cannot tell what is cached. The worker
 * now reads the missing pages into memory that the reader owns. Each repetition thus gets further than the last. */
#ifndef LOG_COLD_READ_H
#define LOG_COLD_READ_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "common/env/env.h"
#include "storage-node/log/segment/log_slice.h"

#include <stdbool.h>

/* Work that a look-up waits for in the place of a plain prefetch. Embedded in its owner, which sets the callbacks. */
struct cold_task {
    struct env_job job;                      /* run by cold_reads_load and cold_reads_loaded */
    void (*release)(struct cold_task *task); /* called by cold_reads_clear, even if the job has not run */
    struct cold_task *next;
};

/* What one look-up has missed in its attempts so far. All zero at first. */
struct cold_reads {
    struct cold_range *ranges; /* the newest first */
    struct cold_task *tasks;   /* likewise; each also has an empty range */
    struct file *file;         /* a reference to the newest range's file, until that range is loaded */
};

/* A file as a look-up sees it. */
struct cold_file {
    struct file *file;
    uint64_t id;  /* outlasts the descriptor, but not a change of the bytes below `end`: file_slot_id */
    uint64_t end; /* bytes from here on may still be written */
};

/* As file_read if `cold` is NULL. Otherwise STATUS_COLD if the bytes are not in memory. */
MUST_USE enum status cold_read(struct cold_reads *cold, struct cold_file from, uint64_t position, void *into,
                               size_t size, size_t *got);
/* Whether the slice has bytes that are probably not in the page cache. */
bool cold_slice(const struct log_slice *slice);
/* Takes over `task`, which reads `file`, as the next thing to load. */
void cold_reads_add_task(struct cold_reads *cold, struct file *file, struct cold_task *task);
/* After STATUS_COLD: whether the look-up waits for a task. Otherwise it has missed a page. */
bool cold_reads_await_task(const struct cold_reads *cold);
/* On a worker, while the loop leaves `cold` alone: loads the newest range. A repeated look-up reports a failure. */
void cold_reads_load(struct cold_reads *cold);
/* On the loop, after that. */
void cold_reads_loaded(struct cold_reads *cold);
void cold_reads_clear(struct cold_reads *cold);

#endif
