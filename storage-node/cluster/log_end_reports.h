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
#define TOLD_ENDS_MAX 10000

struct told_end {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch; /* since which nobody leads it */
    int32_t last_epoch;   /* of the last batch, -1: there is none */
    int64_t offset;       /* behind it */
};

struct told_ends {
    struct told_end *ends; /* in the order of their coming */
    size_t count;
    size_t capacity;
    size_t told;  /* the first so many were */
    size_t asked; /* so many more are in the heartbeat under way */
};

void told_ends_deinit(struct told_ends *told);
void told_ends_add(struct told_ends *told, const struct told_end *end);
/* Puts the next ones into a heartbeat. */
void told_ends_fill(struct told_ends *told, struct arena *arena, struct broker_heartbeat_request *request);
/* It was taken, or not. */
void told_ends_answered(struct told_ends *told, bool taken);
/* Another controller: it knows nothing. */
void told_ends_begin_anew(struct told_ends *told);
static inline bool told_ends_waiting(const struct told_ends *told)
{
    return told->count > told->told;
}

#endif
