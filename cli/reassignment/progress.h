/* Measures the progress of reassignments by comparing the sizes of new and existing replicas (DescribeLogDirs). */
#ifndef CLI_REASSIGNMENT_PROGRESS_H
#define CLI_REASSIGNMENT_PROGRESS_H

#include "cli/client/session.h"
#include "wire/describe_cluster.h"
#include "wire/list_partition_reassignments.h"

/* Of one partition; in the order of the moves, topic by topic. */
struct reassignment_progress {
    int64_t copied; /* bytes, by all joining replicas together */
    int64_t total;  /* that they will have */
    bool unknown;   /* no replica to copy from has reported its size, so `total` is only a lower bound */
};

/* Rows for all partitions of `moves`, for memory_free. A node that does not respond counts as having copied nothing. */
struct reassignment_progress *reassignments_measure(struct cli *cli, const struct describe_cluster_response *cluster,
                                                    const struct list_partition_reassignments_response *moves,
                                                    size_t *count);

/* The seconds until the copies are complete, from two samples that are `interval_ns` apart. New writes count against
 * the rate. 0: no more remains than was written in the interval. -1: the remainder is not shrinking. */
int64_t reassignment_seconds_left(struct reassignment_progress before, struct reassignment_progress now,
                                  uint64_t interval_ns);

#endif
