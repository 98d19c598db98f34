/* A server's monitoring pages; see monitor.h. */
#include "common/http/monitor.h"

#include "common/audit/audit_log.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/version.h"
#include "common/config/cluster/http_login.h"
#include "common/config/http_access.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/server_config.h"
#include "common/http/basic_auth.h"
#include "common/http/certificate_metrics.h"
#include "common/http/http.h"
#include "common/http/process_metrics.h"
#include "common/http/snapshot_handoff.h"
#include "common/json/json.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"
#include "common/trace/trace.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>

#define IDLE_SECONDS_MAX 60

struct monitor {
    struct http_server *server;
    const struct monitor_pages *pages;
    void *context;
    struct monitor_server parts;
    struct basic_auth *auth;
    double boot_time;
};

void health_add(struct health *health, const char *name, bool ok, const char *reason, ...)
{
    struct health_check *check;
    va_list arguments;

    ASSERT(health->count < HEALTH_CHECKS_MAX);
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

void monitor_write_staleness(const struct handoffs *handoffs, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_scrape_stale_seconds",
                      "0 if this page is current. If an event loop did not report in time, the age of its values.");
    exposition_number(out, NULL, 0, (double)handoffs_stale_ns(handoffs) / 1e9);
}

void monitor_write_cluster(const struct config *config, const char *id, struct exposition *out)
{
    const struct string name = monitoring_config_cluster_name(config);
    const struct string known_id = string_of(id);
    const struct metric_label labels[] = {{"millrace_cluster", name.size > 0 ? name : known_id},
                                          {"millrace_cluster_id", known_id}};

    exposition_family(out, METRIC_GAUGE, "millrace_cluster_info",
                      "Always 1; the labels are cluster.name, or else the id, and the cluster's id once it is known.");
    exposition_count(out, labels, ARRAY_COUNT(labels), 1);
}

static double seconds_now(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Otherwise fills `answer` with the refusal. */
static bool may_read_metrics(const struct monitor *monitor, const struct http_request *request,
                             struct http_response *answer)
{
    static const struct {
        unsigned code;
        const char *text;
    } refusals[] = {
        [BASIC_AUTH_FAILED] = {401, "metrics require a valid user name and password"},
        [BASIC_AUTH_FORBIDDEN] = {403, "metrics require Describe on the cluster"},
        [BASIC_AUTH_TOO_SOON] = {429, "too many failed authentications; try again in a second"},
    };
    enum basic_auth_result result = BASIC_AUTH_FAILED;

    if (request->user != NULL) {
        const struct image *image = monitor->pages->image(monitor->context);
        const struct basic_auth_request check = {request->user, request->password, request->address, image,
                                                 (uint64_t)(seconds_now() * 1e9)};

        result = basic_auth_check(monitor->auth, &check);
    }
    if (result != BASIC_AUTH_ALLOWED) {
        answer->code = refusals[result].code;
        buffer_append_format(answer->body, "%s\n", refusals[result].text);
    }
    return result == BASIC_AUTH_ALLOWED;
}

static void answer_metrics(const struct monitor *monitor, const struct http_request *request, bool partitions,
                           struct http_response *answer)
{
    const bool open = strstr(request->accept, "application/openmetrics-text") != NULL;
    const struct metric_label version = {"version", STRING(MILLRACE_VERSION)};
    const double begun = seconds_now();
    const bool guarded = http_access_is_basic(monitor->parts.config);
    struct exposition out;

    if (guarded && !may_read_metrics(monitor, request, answer)) {
        return;
    }
    exposition_init(&out, open);
    if (partitions) {
        monitor->pages->partitions(monitor->context, &out);
    } else {
        exposition_family(&out, METRIC_GAUGE, "millrace_build_info", "Always 1; the label is the release.");
        exposition_count(&out, &version, 1, 1);
        process_metrics_write(monitor->boot_time, &out);
        monitor->pages->metrics(monitor->context, &out);
        certificate_metrics_write(monitor->parts.config, monitor->parts.keystore, &out);
        audit_log_metrics(monitor->parts.audit, &out);
        exposition_family(&out, METRIC_GAUGE, "millrace_scrape_seconds", "Time taken to generate this page.");
        exposition_number(&out, NULL, 0, seconds_now() - begun);
    }
    /* Decided after the page is written, from the same metadata, so that a node that registers meanwhile counts. */
    if (!guarded && monitor->pages->written_image != NULL &&
        http_login_guards_metrics(monitor->parts.config, monitor->pages->written_image(monitor->context)) &&
        !may_read_metrics(monitor, request, answer)) {
        exposition_deinit(&out);
        return;
    }
    if (!partitions) {
        *monitor->parts.scraped_ms = (int64_t)time(NULL) * 1000;
    }
    exposition_end(&out);
    buffer_deinit(answer->body);
    *answer->body = out.text;
    answer->type = open ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                        : "text/plain; version=0.0.4; charset=utf-8";
}

/* False if `path` is not that of a probe. */
static bool serve_probe(const struct monitor *monitor, struct string path, bool verbose, struct http_response *answer)
{
    static const struct {
        const char *path;
        enum health_question question;
    } healths[] = {{"/livez", HEALTH_LIVE}, {"/startupz", HEALTH_STARTED}, {"/readyz", HEALTH_READY},
                   {"/health", HEALTH_READY}};

    for (size_t i = 0; i < ARRAY_COUNT(healths); i++) {
        if (string_is(path, healths[i].path)) {
            answer_health(monitor, healths[i].question, verbose, answer);
            return true;
        }
    }
    return false;
}

static bool monitor_handle_plain(void *context, const char *target, struct http_response *answer)
{
    const struct string path = {target, strcspn(target, "?")};

    return serve_probe(context, path, strstr(target + path.size, "verbose") != NULL, answer);
}

static void monitor_handle(void *context, const struct http_request *request, struct http_response *answer)
{
    const struct monitor *monitor = context;

    if (serve_probe(monitor, string_of(request->path), http_request_argument(request, "verbose") != NULL, answer)) {
        return;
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

/* The user with which the server authenticates to the controllers, else that of its first listener with one. */
static const struct sasl_identity *member_identity(const struct monitor_server *server)
{
    const struct sasl_identity *identity = credentials_to_controllers(server->credentials);
    const struct config_listener *listeners;
    struct arena arena;
    size_t count;

    arena_init(&arena, SIZE_MAX / 2);
    listeners = server_config_listeners(server->config, &arena, &count);
    for (size_t i = 0; i < count && identity == NULL; i++) {
        identity = credentials_identity(server->credentials, listeners[i].name);
    }
    arena_deinit(&arena);
    return identity;
}

/* NULL if no listener has any. */
static const struct jaas *plain_users(const struct monitor_server *server)
{
    const struct sasl_rules *const *rules = credentials_rules(server->credentials);
    const struct jaas *users = NULL;
    struct arena arena;
    size_t count;

    arena_init(&arena, SIZE_MAX / 2);
    (void)server_config_listeners(server->config, &arena, &count);
    arena_deinit(&arena);
    for (size_t i = 0; i < count && users == NULL; i++) {
        users = rules[i] != NULL && rules[i]->offered[SASL_PLAIN] ? rules[i]->plain : NULL;
    }
    return users;
}

struct basic_auth *monitor_auth_create(const struct monitor_server *server)
{
    const struct sasl_identity *member = member_identity(server);
    struct basic_auth *auth = memory_alloc_zero(1, sizeof(*auth));

    if (member != NULL) {
        auth->member.name = member->name;
        auth->member.password = member->password;
        auth->member.alternate = member->alternate;
    }
    auth->plain = plain_users(server);
    auth->members = string_of(config_string(server->config, "cluster.members"));
    auth->acls = members_acl_settings(server->config);
    auth->audit = server->audit;
    ASSERT(getrandom(auth->secret, sizeof(auth->secret), 0) == (ssize_t)sizeof(auth->secret));
    return auth;
}

void monitor_use_tls(const struct monitor_server *server, struct http_options *options)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct string name = http_access_tls_listener(server->config, &arena);
    const struct config_value *versions = &config_of_listener(server->config, name, "ssl.enabled.protocols")->value;

    options->tls = keystore_of_listener(server->keystore, name);
    options->tls_1_2 = versions->item_count == 0 || config_value_has(versions, STRING("TLSv1.2"));
    options->tls_1_3 = versions->item_count == 0 || config_value_has(versions, STRING("TLSv1.3"));
    options->tls_suites_listed = config_of_listener(server->config, name, "ssl.cipher.suites")->value.item_count > 0;
    ASSERT(options->tls != NULL);
    arena_deinit(&arena);
}

struct monitor *monitor_start(const struct monitor_server *server, const struct monitor_pages *pages, void *context)
{
    const struct config *config = server->config;
    const char *host = config_string(config, "http.host");
    struct monitor *monitor = memory_alloc_zero(1, sizeof(*monitor));
    struct http_options options = {
        .host = host,
        .port = (uint16_t)config_int32(config, "http.port"),
        .costly_paths = "/metrics",
        .connections_max = (uint32_t)config_int32(config, "http.max.connections"),
        .idle_seconds_max = IDLE_SECONDS_MAX,
        .handle = monitor_handle,
        .plain = monitor_handle_plain,
        .context = monitor,
        .application = server->application,
    };
    enum status status;

    monitor->pages = pages;
    monitor->context = context;
    monitor->parts = *server;
    monitor->boot_time = process_metrics_boot_time();
    if (monitoring_config_http_tls(config)) {
        monitor_use_tls(server, &options);
    }
    monitor->auth = monitor_auth_create(server);
    monitor->auth->metrics_password = string_of(config_string(config, "http.metrics.password"));
    status = options.port == 0 ? STATUS_CLOSED : http_server_start(&options, &monitor->server);
    if (status == STATUS_ADDRESS_IN_USE && server->spare_port != 0 && !config_is_given(config, "http.port")) {
        options.port = server->spare_port;
        status = http_server_start(&options, &monitor->server);
    }
    if (status == STATUS_OK) {
        trace_info("http_listening", T_TEXT("host", host), T_UINT("port", http_server_port(monitor->server)));
        if (monitoring_config_warns_of_plaintext(config)) {
            trace_warn("http_passwords_in_plaintext", T_TEXT("to_do", "set http.ssl.enable=true"));
        }
        return monitor;
    }
    if (options.port != 0) {
        trace_warn("http_not_listening", T_TEXT("host", host), T_UINT("port", options.port), T_STATUS("why", status),
                   T_TEXT("then", "the server runs without metrics and health probes"),
                   T_TEXT("to_change", "set http.port and http.host"));
    }
    monitor_stop(monitor);
    return NULL;
}

uint16_t monitor_port(const struct monitor *monitor)
{
    return monitor != NULL ? http_server_port(monitor->server) : 0;
}

void monitor_stop(struct monitor *monitor)
{
    if (monitor != NULL) {
        http_server_stop(monitor->server);
        memory_free(monitor->auth);
        memory_free(monitor);
    }
}
