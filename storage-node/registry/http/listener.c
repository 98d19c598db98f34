/* See listener.h. */
#include "storage-node/registry/http/listener.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/config/monitoring_config.h"
#include "common/trace/trace.h"
#include "storage-node/registry/http/callers.h"
#include "storage-node/registry/http/parsers.h"

#include <strings.h>

/* Two of them may wait for the keys of OAuth tokens. */
#define LISTENER_WORKERS 4
#define LISTENER_CONNECTIONS_MAX 4096
/* The listener takes one descriptor of so many. Further clients wait to be accepted. */
#define LISTENER_DESCRIPTOR_SHARE 25
/* Longer than clients and balancers keep a connection idle, so that they close it first. */
#define LISTENER_IDLE_SECONDS 120

/* In the order of preference. */
static const char *const MEDIA_TYPES[] = {"application/vnd.schemaregistry.v1+json",
                                          "application/vnd.schemaregistry+json", "application/json"};

struct registry_listener {
    struct registry_service *service;
    struct registry_callers *callers;
    struct registry_analyzer *parsers;
    struct http_application application;
    struct http_server *server;
};

/* The first of MEDIA_TYPES that the header names, or NULL. */
static const char *listener_find_type(const char *header)
{
    for (size_t i = 0; i < ARRAY_COUNT(MEDIA_TYPES); i++) {
        if (strcasestr(header, MEDIA_TYPES[i]) != NULL) {
            return MEDIA_TYPES[i];
        }
    }
    return NULL;
}

/* A page of another site can make a browser send a form, or a body without a type, but no JSON. */
static bool listener_takes_body(const struct http_request *request)
{
    const char *type = http_request_header(request, "Content-Type");
    const char *json = type != NULL ? listener_find_type(type) : NULL;
    const char *expected = json != NULL ? json : "application/octet-stream";

    return request->body.size == 0 || (type != NULL ? strncasecmp(type, expected, strlen(expected)) == 0
                                                    : http_request_header(request, "Origin") == NULL);
}

static void listener_respond(struct registry_call *base)
{
    struct http_call *call = CONTAINER_OF(base, struct http_call, call);
    const struct http_request *request = call->request;
    const char *type = listener_find_type(request->accept);

    call->answer->code = base->exchange.response.status;
    call->answer->type = type != NULL ? type : MEDIA_TYPES[0];
    *call->answer->body = base->exchange.response.body;
    buffer_init(&base->exchange.response.body);
    registry_exchange_deinit(&base->exchange);
    arena_deinit(&call->arena);
    image_unref(call->image);
    memory_free(call);
    http_request_finish(request);
}

/* False: the call has its response. */
static bool listener_admits(const struct registry_listener *listener, struct http_call *call)
{
    struct registry_response *response = &call->call.exchange.response;

    if (call->image == NULL) {
        registry_response_fail(response, REGISTRY_UNAVAILABLE, STRING("The node is starting."));
    } else if (!listener_takes_body(call->request)) {
        registry_response_fail(response, REGISTRY_WRONG_MEDIA_TYPE,
                               STRING("HTTP 415 Unsupported Media Type: send Content-Type: application/json."));
    } else if (registry_callers_identify(listener->callers, call)) {
        return true;
    }
    registry_service_count(listener->service, response->status);
    return false;
}

static void listener_handle(void *context, unsigned worker UNUSED, const struct http_request *request,
                            struct http_response *answer)
{
    const struct registry_listener *listener = context;
    struct http_call *call = memory_alloc_zero(1, sizeof(*call));

    registry_exchange_init(&call->call.exchange,
                           &(struct registry_request){.method = string_of(request->method),
                                                      .target = string_of(request->target),
                                                      .body = {(const char *)request->body.data, request->body.size}});
    arena_init(&call->arena, SIZE_MAX / 2);
    call->call.done = listener_respond;
    call->request = request;
    call->answer = answer;
    call->image = registry_service_image(listener->service);
    http_request_defer(request);
    if (!listener_admits(listener, call) || registry_service_try(listener->service, &call->call, call->image) ||
        !registry_service_submit(listener->service, &call->call)) {
        listener_respond(&call->call);
    }
}

static bool listener_claims(const struct http_request *request UNUSED)
{
    return true;
}

enum status registry_listener_start(struct registry_service *service, const struct monitor_server *server,
                                    uint64_t descriptor_limit, struct registry_listener **listener,
                                    struct config_problem *problem)
{
    struct registry_listener *made = memory_alloc(sizeof(*made));
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct config_listener *wanted = monitoring_config_registry(server->config, &arena);
    struct http_options options = {
        .host = arena_format(&arena, "%.*s", STRING_ARGS(wanted->address.host)).data,
        .port = wanted->address.port,
        .connections_max =
            (uint32_t)int64_min((int64_t)(descriptor_limit / LISTENER_DESCRIPTOR_SHARE), LISTENER_CONNECTIONS_MAX),
        .idle_seconds_max = LISTENER_IDLE_SECONDS,
        .application = &made->application};

    *made = (struct registry_listener){.service = service,
                                       .callers = registry_callers_create(server, registry_service_env(service)),
                                       .parsers = registry_parsers_create(),
                                       .application = {.claims = listener_claims,
                                                       .handle = listener_handle,
                                                       .context = made,
                                                       .workers = LISTENER_WORKERS,
                                                       .body_max = REGISTRY_BODY_MAX,
                                                       .exclusive = true}};
    *listener = made;
    registry_service_set_analyzer(service, made->parsers);
    if (wanted->protocol == SECURITY_SSL) {
        monitor_use_tls(server, &options);
        options.asks_for_certificates = registry_callers_take_certificates(made->callers);
    } else if (registry_callers_need_login(made->callers)) {
        trace_warn("http_passwords_in_plaintext", T_TEXT("to_do", "use https:// in " REGISTRY_LISTENER));
    }
    const enum status status = http_server_start(&options, &made->server);

    if (status == STATUS_OK) {
        trace_info("registry_listening", T_TEXT("host", options.host), T_UINT("port", http_server_port(made->server)));
    } else {
        config_problem_set(problem, REGISTRY_LISTENER ": cannot listen on %s:%u: %s; choose another address or port",
                           options.host, options.port, status_text(status));
    }
    arena_deinit(&arena);
    return status;
}

void registry_listener_stop(struct registry_listener *listener)
{
    if (listener != NULL) {
        http_server_stop(listener->server);
        registry_parsers_destroy(listener->parsers);
    }
}

void registry_listener_destroy(struct registry_listener *listener)
{
    if (listener != NULL) {
        registry_callers_destroy(listener->callers);
        memory_free(listener);
    }
}
