/* A share-partition's reads of its log, which must be online: slices for hand-outs, and scans of records on workers. */
#ifndef SERVER_SHARE_READ_H
#define SERVER_SHARE_READ_H

#include "storage-node/server/fetch/partition_fetch.h"
#include "storage-node/server/share/share_partition.h"
#include "storage-node/server/share/window/record_walk.h"

/* Finds the batches from the one that holds `first` up to the one that holds `last`, as far as they fit into
 * `bytes_max` and one segment, and at least one. Offsets before the slice have no records; if it is empty, none up to
 * the reader's bound has. READ_COLD or READ_PENDING: a prefetch or download is under way, and will wake the
 * share-partition. The caller releases `result`. `last_attempt`: as in struct partition_fetch. */
enum read_status share_read(struct share_partition *share, int64_t first, int64_t last, size_t bytes_max,
                            enum read_isolation isolation, bool last_attempt, struct read_result *result);
/* Takes what earlier attempts to read at `offset` have missed, for the next attempt. */
struct cold_reads share_take_cold(struct share_partition *share, int64_t offset);
/* Takes over `cold` from a read at `offset` that has to wait, and wakes the share-partition to repeat it. Only one read
 * is prefetched for at a time. */
void share_prefetch(struct share_partition *share, int64_t offset, struct cold_reads *cold);
/* On a worker: replaces the contents of `into` by those of the slice. */
MUST_USE enum status share_slice_load(const struct log_slice *slice, struct buffer *into);

/* A walk over records on a worker, which may cover only a prefix of its range. Embedded in its owner, which zeroes it
 * and sets the callbacks and the walk's range. Without a `visit` nothing is read, and the whole range is covered. */
struct share_scan {
    struct record_walk walk;
    void (*conclude)(struct share_scan *scan); /* on the worker, after the last visit; may be NULL */
    /* On the loop, and frees the owner. `open`: the share-partition is not closed. */
    void (*done)(struct share_scan *scan, bool open);
    enum status status; /* unless OK, the log is unreadable and the walk has no results */
    /* Private. */
    struct share_partition *share;
    struct env_job job;
    struct read_result read;
};

/* Unless it returns READ_OK, the scan has not started and `done` is not called. */
enum read_status share_scan_start(struct share_partition *share, struct share_scan *scan,
                                  enum read_isolation isolation);

#endif
