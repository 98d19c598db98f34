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
};

/* Rows for all partitions of `moves`, for memory_free. A node that does not respond counts as having copied nothing. */
struct reassignment_progress *reassignments_measure(struct cli *cli, const struct describe_cluster_response *cluster,
                                                    const struct list_partition_reassignments_response *moves,
                                                    size_t *count);

#endif
