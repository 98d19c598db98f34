/* Stops retention by time at a queue's first unfinished job (common/config/cluster/queue_retention.h). Whenever records
 * have expired, the leader asks the share coordinator for the queue's stored position. It remembers no answer, so
 * restarts, elections and seeks need no care, and no worker has to be connected. */
#ifndef SERVER_SHARE_UNFINISHED_JOBS_H
#define SERVER_SHARE_UNFINISHED_JOBS_H

#include <stdbool.h>

struct partition;
struct share_service;

/* For replica_set_options.holds_expiry; `context` is the shard. */
bool unfinished_jobs_hold_expiry(void *context, const struct partition *partition);
/* Cancels the look-ups in flight. */
void unfinished_jobs_stop(struct share_service *service);

#endif
