/* See log_end_reports.h. */
#include "storage-node/cluster/log_end_reports.h"

#include "common/base/arena.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "wire/broker_heartbeat.h"

#include <string.h>

#define REPORTS_AT_ONCE THRESHOLD("reports.log_ends", 1000, 1, 3)

void log_end_reports_deinit(struct log_end_reports *queue)
{
    memory_free(queue->ends);
    *queue = (struct log_end_reports){0};
}

/* Drops the older half of the delivered reports. */
static void log_end_reports_forget(struct log_end_reports *queue)
{
    const size_t gone = queue->delivered / 2;

    memmove(queue->ends, queue->ends + gone, (queue->count - gone) * sizeof(*queue->ends));
    queue->count -= gone;
    queue->delivered -= gone;
}

void log_end_reports_add(struct log_end_reports *queue, const struct log_end_report *end, size_t replicas)
{
    if (queue->count >= LOG_END_REPORTS_MAX + 2 * replicas) {
        log_end_reports_forget(queue);
    }
    MEMORY_GROW(queue->ends, queue->capacity, queue->count + 1);
    queue->ends[queue->count++] = *end;
}

void log_end_reports_fill(struct log_end_reports *queue, struct arena *arena, struct broker_heartbeat_request *request)
{
    const size_t left = queue->count - queue->delivered;

    queue->in_flight = left < REPORTS_AT_ONCE ? left : REPORTS_AT_ONCE;
    request->log_ends = arena_need(arena, queue->in_flight, sizeof(*request->log_ends));
    request->log_ends_count = (int32_t)queue->in_flight;
    for (size_t i = 0; i < queue->in_flight; i++) {
        const struct log_end_report *end = &queue->ends[queue->delivered + i];

        broker_heartbeat_request_log_ends_init(&request->log_ends[i]);
        request->log_ends[i].topic_id = end->topic_id;
        request->log_ends[i].partition = end->partition;
        request->log_ends[i].leader_epoch = end->leader_epoch;
        request->log_ends[i].last_epoch = end->last_epoch;
        request->log_ends[i].latest_epoch = end->latest_epoch;
        request->log_ends[i].end_offset = end->offset;
    }
}

void log_end_reports_on_response(struct log_end_reports *queue, bool taken)
{
    queue->delivered += taken ? queue->in_flight : 0;
    queue->in_flight = 0;
}

void log_end_reports_resend(struct log_end_reports *queue)
{
    queue->delivered = 0;
    queue->in_flight = 0;
}
