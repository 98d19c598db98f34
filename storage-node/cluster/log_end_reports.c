/* See log_end_reports.h. */
#include "storage-node/cluster/log_end_reports.h"

#include "common/base/arena.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "wire/broker_heartbeat.h"

#include <string.h>

#define TOLD_AT_ONCE THRESHOLD("reports.log_ends", 1000, 1, 3)

void log_end_reports_deinit(struct log_end_reports *told)
{
    memory_free(told->ends);
    *told = (struct log_end_reports){0};
}

/* Drops the older half of the delivered reports. */
static void log_end_reports_forget(struct log_end_reports *told)
{
    const size_t gone = told->told / 2;

    memmove(told->ends, told->ends + gone, (told->count - gone) * sizeof(*told->ends));
    told->count -= gone;
    told->told -= gone;
}

void log_end_reports_add(struct log_end_reports *told, const struct log_end_report *end)
{
    if (told->count >= LOG_END_REPORTS_MAX) {
        log_end_reports_forget(told);
    }
    if (told->count == told->capacity) {
        told->capacity = told->capacity > 0 ? told->capacity * 2 : 16;
        told->ends = memory_resize(told->ends, told->capacity, sizeof(*told->ends));
    }
    told->ends[told->count++] = *end;
}

void log_end_reports_fill(struct log_end_reports *told, struct arena *arena, struct broker_heartbeat_request *request)
{
    const size_t left = told->count - told->told;

    told->asked = left < TOLD_AT_ONCE ? left : TOLD_AT_ONCE;
    request->log_ends = arena_need(arena, told->asked, sizeof(*request->log_ends));
    request->log_ends_count = (int32_t)told->asked;
    for (size_t i = 0; i < told->asked; i++) {
        const struct log_end_report *end = &told->ends[told->told + i];

        broker_heartbeat_request_log_ends_init(&request->log_ends[i]);
        request->log_ends[i].topic_id = end->topic_id;
        request->log_ends[i].partition = end->partition;
        request->log_ends[i].leader_epoch = end->leader_epoch;
        request->log_ends[i].last_epoch = end->last_epoch;
        request->log_ends[i].end_offset = end->offset;
    }
}

void log_end_reports_on_response(struct log_end_reports *told, bool taken)
{
    told->told += taken ? told->asked : 0;
    told->asked = 0;
}

void log_end_reports_resend(struct log_end_reports *told)
{
    told->told = 0;
    told->asked = 0;
}
