/* A server's monitoring pages; see monitor.h. */
#include "common/http/monitor.h"

#include "common/base/memory.h"
#include "common/base/version.h"
#include "common/http/http.h"
#include "common/http/process_metrics.h"
#include "common/json/json.h"
#include "common/trace/trace.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#define IDLE_SECONDS_MAX 60

struct monitor {
    struct http_server *server;
    const struct monitor_pages *pages;
    void *context;
};

void health_add(struct health *health, const char *name, bool ok, const char *reason, ...)
{
    struct health_check *check;
    va_list arguments;

    if (health->count == HEALTH_CHECKS_MAX) {
        return;
    }
    check = &health->checks[health->count++];
    check->name = name;
    check->ok = ok;
    va_start(arguments, reason);
    (void)vsnprintf(check->reason, sizeof(check->reason), reason, arguments);
    va_end(arguments);
}

static void answer_health(const struct monitor *monitor, enum health_question question, bool verbose,
                          struct http_response *answer)
{
    struct health health = {.count = 0};
    const char *wrong = NULL;
    struct json_writer json;

    monitor->pages->health(monitor->context, question, &health);
    for (size_t i = 0; i < health.count && wrong == NULL; i++) {
        wrong = health.checks[i].ok ? NULL : health.checks[i].reason;
    }
    answer->code = wrong == NULL ? 200 : 503;
    if (!verbose) {
        buffer_append_format(answer->body, "%s\n", wrong == NULL ? "ok" : wrong);
        return;
    }
    answer->type = "application/json";
    json_writer_init(&json, answer->body);
    json_begin_object(&json);
    json_member_bool(&json, "ok", wrong == NULL);
    json_name(&json, "checks");
    json_begin_array(&json);
    for (size_t i = 0; i < health.count; i++) {
        json_begin_object(&json);
        json_member_text(&json, "name", health.checks[i].name);
        json_member_bool(&json, "ok", health.checks[i].ok);
        json_member_text(&json, "reason", health.checks[i].reason);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_object(&json);
    buffer_append(answer->body, "\n", 1);
}

static double seconds_now(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void answer_metrics(const struct monitor *monitor, const struct http_request *request, bool partitions,
                           struct http_response *answer)
{
    const bool open = strstr(request->accept, "application/openmetrics-text") != NULL;
    const struct metric_label version = {"version", STRING(MILLRACE_VERSION)};
    const double begun = seconds_now();
    struct exposition out;

    exposition_init(&out, open);
    if (partitions) {
        monitor->pages->partitions(monitor->context, &out);
    } else {
        exposition_family(&out, METRIC_GAUGE, "millrace_build_info", "Always 1; the label is the release.");
        exposition_count(&out, &version, 1, 1);
        process_metrics_write(&out);
        monitor->pages->metrics(monitor->context, &out);
        exposition_family(&out, METRIC_GAUGE, "millrace_scrape_seconds", "Time taken to generate this page.");
        exposition_number(&out, NULL, 0, seconds_now() - begun);
    }
    exposition_end(&out);
    buffer_deinit(answer->body);
    *answer->body = out.text;
    answer->type = open ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                        : "text/plain; version=0.0.4; charset=utf-8";
}

static void monitor_handle(void *context, const struct http_request *request, struct http_response *answer)
{
    static const struct {
        const char *path;
        enum health_question question;
    } healths[] = {{"/livez", HEALTH_LIVE}, {"/startupz", HEALTH_STARTED}, {"/readyz", HEALTH_READY},
                   {"/health", HEALTH_READY}};
    const struct monitor *monitor = context;

    for (size_t i = 0; i < ARRAY_COUNT(healths); i++) {
        if (strcmp(request->path, healths[i].path) == 0) {
            answer_health(monitor, healths[i].question, http_request_argument(request, "verbose") != NULL, answer);
            return;
        }
    }
    if (strcmp(request->path, "/metrics") == 0) {
        answer_metrics(monitor, request, false, answer);
    } else if (strcmp(request->path, "/metrics/partitions") == 0 && monitor->pages->partitions != NULL) {
        answer_metrics(monitor, request, true, answer);
    } else {
        answer->code = strcmp(request->path, "/") == 0 ? 200 : 404;
        buffer_append_format(answer->body, "/metrics\n%s/livez\n/startupz\n/readyz\n/health\n",
                             monitor->pages->partitions != NULL ? "/metrics/partitions\n" : "");
    }
}

struct monitor *monitor_start(const struct config *config, const struct monitor_pages *pages, void *context)
{
    const char *host = config_string(config, "http.host");
    struct monitor *monitor = memory_alloc_zero(1, sizeof(*monitor));
    const struct http_options options = {
        .host = host,
        .port = (uint16_t)config_int32(config, "http.port"),
        .connections_max = (uint32_t)config_int32(config, "http.max.connections"),
        .idle_seconds_max = IDLE_SECONDS_MAX,
        .handle = monitor_handle,
        .context = monitor,
    };
    enum status status;

    monitor->pages = pages;
    monitor->context = context;
    status = options.port == 0 ? STATUS_CLOSED : http_server_start(&options, &monitor->server);
    if (status == STATUS_OK) {
        trace_info("http_listening", T_TEXT("host", host), T_UINT("port", http_server_port(monitor->server)));
        return monitor;
    }
    if (options.port != 0) {
        trace_warn("http_not_listening", T_TEXT("host", host), T_UINT("port", options.port), T_STATUS("why", status),
                   T_TEXT("then", "the server runs without metrics and health probes"),
                   T_TEXT("to_change", "set http.port and http.host"));
    }
    memory_free(monitor);
    return NULL;
}

void monitor_stop(struct monitor *monitor)
{
    if (monitor != NULL) {
        http_server_stop(monitor->server);
        memory_free(monitor);
    }
}
