/* Counts a share group's scheduled records in the due index, for the queue metrics. */
#ifndef LOG_DUE_CENSUS_H
#define LOG_DUE_CENSUS_H

#include "storage-node/log/due/due_query.h"
#include "storage-node/log/due/due_run.h"

/* Answers a query that `takes_census`. Blocks. CORRUPT: a run is damaged. After about a million keys the counts may
 * include records outside the query's offsets, and `first_unlisted` is not found. */
MUST_USE enum status due_census_take(struct due_run *const *runs, size_t count, const struct due_query *query,
                                     struct due_census *census);

#endif
