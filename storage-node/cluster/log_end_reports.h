/* What a node tells the controllers of its replicas that nobody leads: how long their logs are. Part of its heartbeats;
 * a controller that becomes active hears it again. */
#ifndef CLUSTER_LOG_END_REPORTS_H
#define CLUSTER_LOG_END_REPORTS_H

#include "common/base/uuid.h"

#include <stdbool.h>
#include <stddef.h>

struct arena;
struct broker_heartbeat_request;

/* Kept for the next controller; beyond that the oldest are forgotten. */
#define LOG_END_REPORTS_MAX 10000

struct log_end_report {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch; /* since which nobody leads it */
    int32_t last_epoch;   /* of the last batch, -1: there is none */
    int64_t offset;       /* behind it */
};

struct log_end_reports {
    struct log_end_report *ends; /* in the order of their coming */
    size_t count;
    size_t capacity;
    size_t told;  /* the first so many were */
    size_t asked; /* so many more are in the heartbeat under way */
};

void log_end_reports_deinit(struct log_end_reports *told);
void log_end_reports_add(struct log_end_reports *told, const struct log_end_report *end);
/* Puts the next ones into a heartbeat. */
void log_end_reports_fill(struct log_end_reports *told, struct arena *arena, struct broker_heartbeat_request *request);
/* It was taken, or not. */
void log_end_reports_on_response(struct log_end_reports *told, bool taken);
/* Another controller: it knows nothing. */
void log_end_reports_resend(struct log_end_reports *told);
static inline bool log_end_reports_waiting(const struct log_end_reports *told)
{
    return told->count > told->told;
}

#endif
