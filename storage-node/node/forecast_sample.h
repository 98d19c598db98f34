/* The part of a load sample (load_reports.c) that predicts when the node's disks will be full. */
#ifndef NODE_FORECAST_SAMPLE_H
#define NODE_FORECAST_SAMPLE_H

#include "common/base/buffer.h"
#include "common/env/disk.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/replica/partition.h"

/* What the replicas of one shard contribute, by log directory. A zeroed one is empty. */
struct forecast_sample {
    struct buffer growing[DIRECTORIES_MAX]; /* of struct log_growth */
    bool known[DIRECTORIES_MAX];            /* the growth of one of its replicas is known */
    bool unknown[DIRECTORIES_MAX];          /* that of one is not */
};

/* On the partition's loop. */
void forecast_sample_add(struct forecast_sample *sample, struct partition *partition);
/* Moves the contents of `part` to `sample`, which leaves `part` without anything to free. */
void forecast_sample_merge(struct forecast_sample *sample, struct forecast_sample *part);
/* The forecast for the disk of directory `index`, including the other directories on that disk. `spaces` has `count`
 * elements, which are all zero where unknown. Both times are -1 if the space is unknown, or the disk has replicas but
 * none whose growth is known. Takes time in proportion to the replicas. */
struct disk_forecast forecast_sample_predict(const struct forecast_sample *sample, const struct disk_space *spaces,
                                             size_t count, size_t index);
void forecast_sample_deinit(struct forecast_sample *sample);

#endif
