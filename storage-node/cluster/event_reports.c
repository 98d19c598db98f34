/* See event_reports.h. */
#include "storage-node/cluster/event_reports.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/events/change_events.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "wire/incremental_alter_configs.h"

/* The history keeps less than this of all nodes together. */
#define WAITING_BYTES_MAX THRESHOLD("events.waiting_bytes", 8 * 1024 * 1024, 100000, 200000)
#define REQUEST_BYTES THRESHOLD("events.request_bytes", 128 * 1024, 1, 1000)
/* Between two requests, so that a flood of changes costs the controllers ten commits a second. */
#define PAUSE_NS (100 * NS_PER_MS)
#define RETRY_NS (500 * NS_PER_MS)
#define REQUEST_VERSION 1

/* The events of one change. */
struct report {
    struct env_message message;
    struct list link;
    struct event_reports *reports;
    struct arena arena;
    struct event_list list;
    size_t stored; /* the number of its events that the controllers have */
};

struct event_reports {
    struct env *env;
    struct controller_link *link; /* NULL: not started, or stopped */
    uint32_t timeout_ms;
    struct list waiting; /* of struct report, the oldest first */
    size_t waiting_bytes;
    size_t in_flight; /* the number of events in the request; 0: there is none */
    struct rpc_call call;
    struct env_timer timer;
};

static void report_destroy(struct report *report)
{
    arena_deinit(&report->arena);
    memory_free(report);
}

static void remove_first(struct event_reports *reports)
{
    struct report *report = LIST_ENTRY(list_take_first(&reports->waiting), struct report, link);

    reports->waiting_bytes -= report->arena.total;
    report_destroy(report);
}

static void on_reported(struct rpc_call *call)
{
    struct event_reports *reports = call->context;
    const struct incremental_alter_configs_response *response = call->response;
    /* A controller that fails the request, or whose release keeps no history, responds without a result. */
    const bool stored =
        call->status == STATUS_OK && response->responses_count == 1 && response->responses->error_code == ERROR_NONE;

    for (; stored && reports->in_flight > 0; reports->in_flight--) {
        struct report *first = LIST_ENTRY(reports->waiting.next, struct report, link);

        if (++first->stored == first->list.count) {
            remove_first(reports);
        }
    }
    reports->in_flight = 0;
    rpc_call_deinit(call);
    if (reports->link != NULL) {
        env_timer_start(reports->env, &reports->timer, stored ? PAUSE_NS : RETRY_NS);
    }
}

static void take_events(const struct event_reports *reports, struct event_list *taken)
{
    size_t size = 0;

    for (const struct list *link = reports->waiting.next; link != &reports->waiting; link = link->next) {
        const struct report *report = LIST_ENTRY(link, struct report, link);

        for (size_t i = report->stored; i < report->list.count; i++) {
            const struct cluster_event *event = &report->list.events[i];

            if (size >= REQUEST_BYTES) {
                return;
            }
            *event_list_add(taken, "", 0) = *event;
            size += sizeof(*event) + event->text.size + event->details.size;
        }
    }
}

static void send_events(void *context)
{
    struct event_reports *reports = context;
    struct rpc_client *client = controller_link_client(reports->link);
    struct incremental_alter_configs_request request;
    struct arena arena;
    struct event_list taken = {.arena = &arena};

    if (list_empty(&reports->waiting)) {
        return;
    }
    if (client == NULL ||
        rpc_client_version(client, API_INCREMENTAL_ALTER_CONFIGS, REQUEST_VERSION) < REQUEST_VERSION) {
        env_timer_start(reports->env, &reports->timer, RETRY_NS);
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    take_events(reports, &taken);
    incremental_alter_configs_request_init(&request);
    request.events = taken.events;
    request.events_count = (int32_t)taken.count;
    reports->in_flight = taken.count;
    rpc_call_init(&reports->call, on_reported, reports);
    rpc_client_call(client, &reports->call, API_INCREMENTAL_ALTER_CONFIGS, REQUEST_VERSION, &request,
                    reports->timeout_ms);
    arena_deinit(&arena);
}

static void send_soon(struct event_reports *reports)
{
    if (reports->link != NULL && reports->in_flight == 0 && !env_timer_active(&reports->timer)) {
        send_events(reports);
    }
}

static void report_arrived(struct env_message *message)
{
    struct report *report = CONTAINER_OF(message, struct report, message);
    struct event_reports *reports = report->reports;

    if (reports->waiting_bytes >= WAITING_BYTES_MAX) {
        trace_warn("events_dropped", T_UINT("count", report->list.count));
        report_destroy(report);
        return;
    }
    reports->waiting_bytes += report->arena.total;
    list_append(&reports->waiting, &report->link);
    send_soon(reports);
}

void event_reports_add(void *reports, struct string description, int64_t time_ms)
{
    struct report *report = memory_alloc_zero(1, sizeof(*report));

    report->reports = reports;
    report->message.deliver = report_arrived;
    report->list.arena = &report->arena;
    list_init(&report->link);
    arena_init(&report->arena, SIZE_MAX / 2);
    change_events_add(&report->list, description, time_ms);
    if (report->list.count > 0) {
        env_post(report->reports->env, &report->message);
    } else {
        report_destroy(report);
    }
}

struct event_reports *event_reports_create(struct env *env)
{
    struct event_reports *reports = memory_alloc_zero(1, sizeof(*reports));

    reports->env = env;
    list_init(&reports->waiting);
    env_timer_init(&reports->timer, send_events, reports);
    return reports;
}

void event_reports_start(struct event_reports *reports, struct controller_link *link, uint32_t timeout_ms)
{
    reports->link = link;
    reports->timeout_ms = timeout_ms;
}

void event_reports_stop(struct event_reports *reports)
{
    reports->link = NULL;
    env_timer_stop(reports->env, &reports->timer);
}

void event_reports_destroy(struct event_reports *reports)
{
    ASSERT(reports->in_flight == 0 && reports->link == NULL);
    while (!list_empty(&reports->waiting)) {
        remove_first(reports);
    }
    memory_free(reports);
}
