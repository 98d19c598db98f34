/* See audit.h. */
#include "common/rpc/server/audit/audit.h"

#include "common/audit/audit_log.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/error_response.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "wire/incremental_alter_configs.h"

/* The record of a request with more elements or memory than this is written on a worker. */
#define LARGE_ELEMENTS 500
#define LARGE_BYTES THRESHOLD("audit.large_request_bytes", 128 * 1024, 200, 8000)

/* A completed change on its way to the log; in the request's arena. */
struct completion {
    struct rpc_request *request;
    struct audit_record record;
    enum change_effect effect;
    struct env_message stored;
    int64_t time_ms;
};

static struct audit_log *log_of(const struct rpc_connection *connection)
{
    return connection->server->options.audit;
}

static struct audit_actor actor_of(const struct rpc_request *request)
{
    return (struct audit_actor){request->principal, request->address, rpc_request_sender_client_id(request)};
}

void rpc_audit_find_problems(const struct rpc_request *request, struct problems *problems)
{
    problems_add_audit(problems, log_of(request->connection));
}

/* --- denials --- */

void rpc_audit_user_denial(const struct rpc_server *server, const struct audit_actor *user, const char *api,
                           const struct rpc_need *need)
{
    const struct audit_denial denial = {*user, api, acl_operation_name(need->operation),
                                        acl_resource_type_name(need->type), need->name};

    trace_info("operation_denied", T_STRING("principal", user->principal), T_STRING("address", user->address),
               T_TEXT("api", denial.api), T_TEXT("operation", denial.operation),
               T_TEXT("resource_type", denial.resource_type), T_STRING("resource", need->name));
    audit_log_denial(server->options.audit, &denial);
}

void rpc_audit_acl_denial(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                          struct string name)
{
    const struct audit_actor user = actor_of(request);

    rpc_audit_user_denial(request->connection->server, &user, request->api->name,
                          &(struct rpc_need){operation, type, name});
}

void rpc_audit_role_denial(const struct rpc_request *request)
{
    audit_log_denial(log_of(request->connection),
                     &(struct audit_denial){.actor = actor_of(request), .api = request->api->name});
}

/* --- authentications --- */

void rpc_audit_login(const struct rpc_request *request, const char *mechanism, struct string groups)
{
    const struct audit_authentication login = {.actor = actor_of(request), .mechanism = mechanism,
                                               .by_token = request->connection->by_token, .groups = groups};

    audit_log_authentication(log_of(request->connection), &login);
}

void rpc_audit_login_failure(struct rpc_request *request, const char *mechanism, struct string user)
{
    struct audit_authentication login = {
        .actor = actor_of(request),
        .mechanism = mechanism,
        .failure = mechanism != NULL ? "invalid credentials" : "unsupported mechanism",
    };

    login.actor.principal =
        user.data != NULL ? arena_format(&request->arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(user)) : STRING_NULL;
    audit_log_authentication(log_of(request->connection), &login);
}

void rpc_audit_certificate(const struct rpc_connection *connection, const char *failure)
{
    const struct audit_authentication handshake = {
        .actor = {.principal = connection->principal, .address = string_of(connection->address)},
        .mechanism = "certificate",
        .failure = failure,
    };

    audit_log_authentication(log_of(connection), &handshake);
}

void rpc_audit_closed(const struct rpc_connection *connection, enum status why)
{
    const bool handshaking = connection->principal.data == NULL && connection->frame_last == 0;

    /* A missing certificate is a STATUS_TLS_FAILED. */
    if (handshaking && (why == STATUS_UNTRUSTED || why == STATUS_EXPIRED || why == STATUS_TLS_FAILED)) {
        rpc_audit_certificate(connection, status_text(why));
    }
}

/* --- changes --- */

/* A session of the console, or a node's events: their server has recorded them, and nothing else changes. */
static bool stores_for_member(const struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;

    return request->api->key == API_INCREMENTAL_ALTER_CONFIGS && rpc_request_is_from_member(request) &&
           (body->session_id.size > 0 || body->events_count > 0) && body->resources_count == 0 &&
           body->mirror_task_count == 0;
}

void rpc_audit_note_change(struct rpc_request *request)
{
    request->audited = request->audited || request->connection->server->options.changes.note != NULL;
}

bool rpc_audit_describe_decided(const struct rpc_request *request, const struct image *before,
                                struct buffer *description)
{
    const struct audit_actor actor = actor_of(request);
    struct audit_record record;

    if (!audit_is_change(request) || stores_for_member(request)) {
        return false;
    }
    audit_record_begin(&record, &actor);
    (void)audit_describe_change(request, before, &record);
    json_end_object(&record.json);
    *description = record.text;
    return true;
}

bool rpc_audit_begin_change(struct rpc_request *request)
{
    struct audit_log *log = log_of(request->connection);

    if (!audit_is_change(request) || stores_for_member(request)) {
        return true;
    }
    if (log == NULL) {
        rpc_audit_note_change(request);
        return true;
    }
    /* A sender that no ACL restricts could as well delete all data, and must be able to repair the cluster. */
    if (rpc_is_restricted(request) && !audit_log_has_room_for(log, request->principal)) {
        trace_warn("audit_part_used_up", T_STRING("principal", request->principal), T_TEXT("api", request->api->name));
        rpc_refuse(request, ERROR_POLICY_VIOLATION,
                   "This user's changes have filled its part of the server's audit log; try again later.");
        return false;
    }
    if (audit_log_allows_change(log)) {
        request->audited = true;
        request->logged = true;
        return true;
    }
    trace_warn("change_refused", T_STRING("principal", request->principal), T_TEXT("api", request->api->name));
    rpc_refuse(request, ERROR_KAFKA_STORAGE_ERROR,
               "The server cannot write its audit log, so it accepts no administrative changes.");
    return false;
}

bool rpc_audit_admits(struct rpc_request *request)
{
    return !request->route->api->audit->by_node || rpc_audit_begin_change(request);
}

static void record_stored(struct env_message *message)
{
    rpc_request_complete(CONTAINER_OF(message, struct completion, stored)->request);
}

static void submit(struct rpc_request *request)
{
    struct completion *completion = request->completion;
    struct audit_log *log = log_of(request->connection);
    const struct audit_actor actor = actor_of(request);

    request->cancel = NULL;
    if (request->logged && completion->effect == CHANGE_POSSIBLE) {
        completion->stored.deliver = record_stored;
        audit_log_submit_change(log, &completion->record, request->env, &completion->stored);
        return;
    }
    /* Any client can repeat a request that fails, so such records are limited like denials. */
    if (request->logged && completion->effect == CHANGE_FAILED && audit_log_wants(log, AUDIT_CHANGE_FAILURE, &actor)) {
        audit_log_submit(log, AUDIT_CHANGE_FAILURE, &completion->record);
    } else {
        buffer_deinit(&completion->record.text);
    }
    rpc_request_complete(request);
}

static void note(const struct completion *completion)
{
    const struct rpc_change_sink *sink = &completion->request->connection->server->options.changes;
    struct buffer closed = {0};

    if (sink->note != NULL && completion->effect == CHANGE_POSSIBLE) {
        buffer_append(&closed, completion->record.text.data, completion->record.text.size);
        buffer_append(&closed, "}", 1);
        sink->note(sink->context, (struct string){(const char *)closed.data, closed.size}, completion->time_ms);
        buffer_deinit(&closed);
    }
}

static void describe(struct rpc_request *request)
{
    struct completion *completion = request->completion;
    const struct audit_actor actor = actor_of(request);

    audit_record_begin(&completion->record, &actor);
    completion->effect = audit_describe_change(request, NULL, &completion->record);
    note(completion);
    rpc_request_run_on(request, request->env, submit);
}

/* With a `cancel`, a request gets its worker even if the client has gone. */
static void stay(struct rpc_request *request)
{
    (void)request;
}

void rpc_audit_complete(struct rpc_request *request)
{
    if (request->at != request->env) {
        rpc_request_run_on(request, request->env, rpc_audit_complete);
        return;
    }
    struct completion *completion = arena_need(&request->arena, 1, sizeof(*completion));

    completion->request = request;
    completion->time_ms = env_wall_ms(request->env);
    request->completion = completion;
    request->audited = false;
    if (request->named > LARGE_ELEMENTS || arena_used(&request->arena) + request->borrowed > LARGE_BYTES) {
        request->cancel = stay;
        rpc_request_run_aside(request, describe);
    } else {
        describe(request);
    }
}
