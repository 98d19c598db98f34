/* Reports the log end offsets of this node's replicas of leaderless partitions to the controllers, which use them to
 * choose the longest log in an unclean election (controller/state/partitions/log_ends.h). The reports travel in
 * heartbeats, and are sent again when another controller becomes active. A zeroed struct log_end_reports is empty. */
#ifndef CLUSTER_LOG_END_REPORTS_H
#define CLUSTER_LOG_END_REPORTS_H

#include "common/base/uuid.h"

#include <stdbool.h>
#include <stddef.h>

struct arena;
struct broker_heartbeat_request;

/* Delivered reports are retained for the next controller. At this many reports and two for each of the node's
 * replicas, the oldest delivered ones are dropped. A restore waits for a report of every replica. */
#define LOG_END_REPORTS_MAX 10000

struct log_end_report {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch; /* the epoch in which the partition has no leader */
    int32_t last_epoch;   /* leader epoch of the last batch; -1: the log is empty */
    int32_t latest_epoch; /* the highest leader epoch in the log's history, even without records; -1: unknown */
    int64_t offset;       /* the log end offset */
};

struct log_end_reports {
    struct log_end_report *ends; /* oldest first */
    size_t count;
    size_t capacity;
    size_t delivered; /* how many of the first reports were delivered */
    size_t in_flight; /* how many of the following ones are in the heartbeat in flight */
};

void log_end_reports_deinit(struct log_end_reports *queue);
void log_end_reports_add(struct log_end_reports *queue, const struct log_end_report *end, size_t replicas);
/* Adds the next undelivered reports to a heartbeat request, allocating from `arena`. */
void log_end_reports_fill(struct log_end_reports *queue, struct arena *arena, struct broker_heartbeat_request *request);
/* The heartbeat has ended. Unless the controller accepted it (`taken`), its reports are sent again. */
void log_end_reports_on_response(struct log_end_reports *queue, bool taken);
/* Marks all reports as undelivered, because another controller has become active. */
void log_end_reports_resend(struct log_end_reports *queue);
static inline bool log_end_reports_waiting(const struct log_end_reports *queue)
{
    return queue->count > queue->delivered;
}

#endif
