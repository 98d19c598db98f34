/* Replaces the implied offsets of an OffsetFetch response (coordinator/group/baselines.h), which are 0, with the log
 * start offsets of their partitions. Retention may have moved a start, and a consumer that is sent below it resets its
 * position, by default to the end.
 *
 * Each leader is asked once, and all of them together get a second. An offset whose leader has not answered stays 0: a
 * partition without a working leader must not keep a consumer from its other partitions. */
#ifndef SERVER_LOG_START_LOOKUP_H
#define SERVER_LOG_START_LOOKUP_H

#include "storage-node/server/shard/group_request.h"

struct log_start_lookup;

/* Collects the implied offsets of `answer`, the response for the current group of `visit`, whose coordinator must be
 * valid. The result lives in the request's arena and borrows both arguments; NULL if there are no such offsets. */
struct log_start_lookup *log_start_lookup_prepare(struct group_request *visit,
                                                  struct offset_fetch_response_groups *answer);
/* Asks the leaders, and calls group_request_next later. Call on the loop of log_start_lookup_prepare. */
void log_start_lookup_run(struct log_start_lookup *lookup);

#endif
