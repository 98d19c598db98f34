/* Takes a request from the listener to its handler; see console.h. */
#include "controller/console/console.h"

#include "common/base/memory.h"
#include "common/base/version.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/server_config.h"
#include "common/runtime/runtime.h"
#include "controller/console/admission.h"
#include "controller/console/api/schemas.h"
#include "controller/console/assets.h"
#include "controller/console/logins.h"
#include "controller/console/routes.h"

#include <strings.h>

#define BODY_MAX (2 << 20)
/* Memory for a parsed body. It suffices for the largest strings, but not for hundreds of thousands of values. */
#define BODY_TREE_MAX (8 << 20)

struct console {
    struct api_service service;
    struct http_application application;
    struct admission admission;
    struct logins *logins;
    struct assets *assets;
    struct link *links[REQUEST_WORKERS];
    struct arena arena;
    bool started;
};

static bool claims(const struct http_request *request)
{
    return strncmp(request->path, "/api/", strlen("/api/")) == 0 || assets_claim(request);
}

static uint64_t caller_of(void *context, const struct http_request *request)
{
    return logins_caller(((struct console *)context)->logins, request);
}

static bool is_json(const char *type)
{
    static const char json[] = "application/json";

    return type != NULL && strncasecmp(type, json, strlen(json)) == 0 && strchr("; ", type[strlen(json)]) != NULL;
}

/* Ignoring ?count=1 or ?validate_only=true would change more than the caller means to. */
static bool query_lacks_members(struct request *request, const struct route *route)
{
    const char *names = route->members;

    for (size_t size; (size = strcspn(names, " ")) > 0; names += size + strspn(names + size, " ")) {
        const char *name = arena_format(request->arena, "%.*s", (int)size, names).data;
        /* There, the query has the dead letter's partition, and the body that of its copy. */
        const bool in_both = strcmp(route->path, "/queue/dead-letter") == 0 && strcmp(name, "partition") == 0;

        if (!in_both && http_request_argument_bytes(request->http, name, 0).data != NULL) {
            return request_invalid(request, "%s belongs in the body, not in the query.", name);
        }
    }
    return true;
}

/* A page of another site cannot send this content type without a preflight request, which is never granted. */
static bool read_body(struct request *request, const struct route *route, struct arena *tree)
{
    const struct bytes body = request->http->body;
    struct json_value *value = NULL;
    size_t error_at = 0;
    enum status status;

    if (route->members == NULL) {
        return true;
    }
    if (!is_json(http_request_header(request->http, "Content-Type"))) {
        return request_fail(request, 415, "INVALID_REQUEST", "The body must have Content-Type: application/json.");
    }
    status = json_read(body.size > 0 ? (struct string){(const char *)body.data, body.size} : STRING(""), tree, &value,
                       &error_at);
    if (status == STATUS_TOO_LARGE) {
        return request_fail(request, 413, "TOO_LARGE", "The body has more than %d levels or too many values.",
                            JSON_DEPTH_MAX);
    }
    if (status != STATUS_OK) {
        return request_invalid(request, "The body is not JSON, at byte %zu.", error_at);
    }
    request->body = value;
    return value_has_only(request, value, route->members) && query_lacks_members(request, route);
}

/* Finds out who the caller is, and what the listener offers it. */
static struct caller identify(struct console *console, struct request *request, const struct route *route)
{
    struct caller caller = {.login_required = admission_requires_login(&console->admission, request->loop.image)};

    caller.token_login = logins_accept_tokens(console->logins);
    if (!caller.login_required) {
        caller.access = admission_anonymous_access(&console->admission, request->http, &caller.note);
        request_act_as(request, PRINCIPAL_ANONYMOUS, STRING_NULL);
    } else {
        logins_warn_of_plaintext(console->logins);
        caller.has_session = route->action == LOG_IN;
        caller.user = route->action == LOG_IN
                          ? logins_log_in(console->logins, request, &caller.groups)
                          : logins_identify(console->logins, request, &caller.groups, &caller.has_session);
    }
    if (caller.user.data != NULL) {
        request_act_as(request, arena_format(request->arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(caller.user)),
                       caller.groups);
        caller.access = admission_user_access(&console->admission, request, &caller.note);
    }
    if (caller.access <= ACCESS_METRICS) {
        request->viewer.sight = SIGHT_METRICS;
    }
    return caller;
}

static void write_session(struct request *request, const struct caller *caller)
{
    static const char *const levels[] = {"none", "metrics", "read", "write"};
    const struct string name = monitoring_config_cluster_name(request->service->config);
    struct json_writer *json = request->json;

    json_begin_object(json);
    json_member_bool(json, "login_required", caller->login_required);
    json_member_bool(json, "token_login", caller->token_login);
    json_member_string(json, "user", caller->user);
    json_member_bool(json, "has_session", caller->has_session);
    json_name(json, "groups");
    json_begin_array(json);
    for (struct string rest = caller->groups; rest.size > 0;) {
        json_string(json, acl_groups_take(&rest));
    }
    json_end_array(json);
    json_member_text(json, "access", levels[caller->access]);
    json_member_string(json, "access_note", string_of(caller->note));
    json_member_bool(json, "authorizer", caller->access > ACCESS_METRICS && request->acls.enabled);
    member_operations(request, "cluster_operations", ACL_CLUSTER, ACL_CLUSTER_NAME);
    json_member_string(json, "cluster_id",
                       caller->access > ACCESS_METRICS ? string_of(request->service->cluster_id) : STRING_NULL);
    /* Also before the login, so that users see where they enter their password. */
    json_member_string(json, "cluster_name", name.size > 0 ? name : STRING_NULL);
    json_member_bool(json, "no_quorum", caller->access != ACCESS_NONE && request->loop.active < 0);
    json_member_number(json, "controller_id", request->service->id);
    json_member_text(json, "version", MILLRACE_VERSION);
    json_end_object(json);
}

static void run_route(struct console *console, struct request *request, const struct route *route, struct arena *tree)
{
    if (route->action == LOG_IN && !read_body(request, route, tree)) {
        return;
    }
    if (route->action == LOG_OUT) {
        logins_log_out(console->logins, request);
        respond_done(request);
        return;
    }
    const struct caller caller = identify(console, request, route);

    if (route->action == LOG_IN && !caller.login_required) {
        (void)request_fail(request, 409, "SECURITY_DISABLED", "The cluster has no authentication.");
    } else if (request->failed) {
        return;
    } else if (route->action != HANDLE) {
        write_session(request, &caller);
    } else if (caller.access == ACCESS_NONE) {
        (void)request_fail(request, 401, "LOGIN_REQUIRED", "Log in, or send a user and password with HTTP Basic%s.",
                           caller.token_login ? ", or a token in Authorization: Bearer" : "");
    } else if (caller.access < route->access) {
        (void)request_fail(request, 403, "ACCESS_DISABLED", "%s", caller.note);
    } else if ((route->needs == 0 || request_authorize(request, route->needs, ACL_CLUSTER, ACL_CLUSTER_NAME)) &&
               read_body(request, route, tree) && request_within_quota(request, API_METADATA)) {
        sampler_wake(console->service.sampler, caller.access > ACCESS_METRICS);
        route->handle(request);
    }
}

static void handle(void *context, unsigned worker, const struct http_request *http, struct http_response *answer)
{
    struct console *console = context;
    const struct route *route = NULL;
    struct request request;
    struct arena tree;

    admission_add_headers(answer);
    request_init(&request, &console->service, console->links[worker], http, answer);
    arena_init(&tree, BODY_TREE_MAX);
    if (admission_admits(&console->admission, &request) && !assets_serve(console->assets, &request)) {
        route = route_find(&request);
    }
    if (route != NULL && request.loop.image == NULL) {
        (void)request_fail(&request, 503, "UNAVAILABLE",
                           "This controller has not loaded the current metadata: it is starting, or no controller has "
                           "been active since its start.");
    } else if (route != NULL) {
        run_route(console, &request, route, &tree);
    }
    if (answer->code == 401) {
        /* Not Basic, for which a browser would open a dialog of its own. */
        http_response_add_header(answer, "WWW-Authenticate", "Session realm=\"millrace\"");
    }
    request_deinit(&request);
    arena_deinit(&tree);
}

uint64_t console_descriptors(const struct config *config, uint64_t limit)
{
    return config_boolean(config, "console.enable") && config_int32(config, "http.port") != 0 ? limit / 8 : 0;
}

struct console *console_create(const struct console_options *options)
{
    const struct config *config = options->server.config;

    if (options->descriptors == 0) {
        return NULL;
    }
    struct console *console = memory_alloc_zero(1, sizeof(*console));
    struct api_service *service = &console->service;

    arena_init(&console->arena, SIZE_MAX / 2);
    console->application =
        (struct http_application){claims, handle, console, REQUEST_WORKERS, BODY_MAX, caller_of, false};
    console->assets = assets_create();
    console->logins = logins_create(&options->server, options->env, options->cluster_id);
    admission_init(&console->admission, config, &console->arena);
    if (console->admission.authenticates && !console->admission.loopback) {
        logins_warn_of_plaintext(console->logins);
    }
    *service = (struct api_service){
        .config = config,
        .links = {.keystore = options->server.keystore,
                  .credentials = options->server.credentials,
                  .members = *options->members,
                  .members_lock = PTHREAD_MUTEX_INITIALIZER,
                  .protocol = server_config_controller_protocol(config),
                  .node_listener = string_of(config_string(config, "console.node.listener.name")),
                  .workers = runtime_workers_create(NULL)},
        .schemas = schemas_copy_create(),
        .audit = options->server.audit,
        .acls = members_acl_settings(config),
        .members = logins_members(console->logins, &console->arena),
        .cluster_id = options->cluster_id,
        .id = config_int32(config, "node.id")};
    atomic_init(&service->links.descriptors, (long)options->descriptors);
    pthread_mutex_init(&service->throttle_lock, NULL);
    service->sampler =
        sampler_create(&(struct sampler_options){
            config, &service->links, options->env, options->look, options->context});
    for (int i = 0; i < REQUEST_WORKERS; i++) {
        console->links[i] = link_create(&service->links);
    }
    console->started = sampler_start(service->sampler);
    return console;
}

void console_set_members(struct console *console, const struct quorum_members *members)
{
    if (console != NULL) {
        pthread_mutex_lock(&console->service.links.members_lock);
        console->service.links.members = *members;
        pthread_mutex_unlock(&console->service.links.members_lock);
    }
}

const struct http_application *console_application(const struct console *console)
{
    return console != NULL && console->started ? &console->application : NULL;
}

void console_stop(struct console *console)
{
    if (console != NULL) {
        atomic_store(&console->service.links.stopping, true);
        sampler_stop(console->service.sampler);
    }
}

void console_destroy(struct console *console)
{
    if (console == NULL) {
        return;
    }
    for (int i = 0; i < REQUEST_WORKERS; i++) {
        link_destroy(console->links[i]);
    }
    sampler_destroy(console->service.sampler);
    schemas_copy_destroy(console->service.schemas);
    runtime_workers_destroy(console->service.links.workers);
    pthread_mutex_destroy(&console->service.throttle_lock);
    logins_destroy(console->logins);
    assets_destroy(console->assets);
    arena_deinit(&console->arena);
    memory_free(console);
}
