/* A request's life, failures and responses; see request.h. */
#include "controller/console/api/request.h"

#include "common/audit/audit_log.h"
#include "common/base/format.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/rpc/client_ids.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"

#include <stdarg.h>
#include <stdio.h>

#define AUDITED_API "HTTP API"
#define PAGE_DEFAULT 50
#define PAGE_MAX 1000

void request_init(struct request *request, struct api_service *service, struct link *link,
                  const struct http_request *http, struct http_response *answer)
{
    *request = (struct request){.service = service, .http = http, .answer = answer, .link = link};
    request->loop = sampler_look_settled(service->sampler);
    request->begun_ms = clock_now_ms();
    request->scratch = dataset_create(sizeof(*request->scratch), NULL);
    request->scratch->image = request->loop.image;
    request->arena = &request->scratch->arena;
    request->json = &request->writer;
    json_writer_init(request->json, answer->body);
    answer->type = "application/json";
}

void request_act_as(struct request *request, struct string principal, struct string groups)
{
    const struct api_service *service = request->service;
    const bool member = principal_list_has(service->members, principal) &&
                        !string_equal(principal, PRINCIPAL_ANONYMOUS);

    request->sender.principal = principal;
    request->sender.groups = groups;
    request->sender.role = member ? CALLER_MEMBER : CALLER_CLIENT;
    request->sender.address = string_of(request->http->address);
    request->sender.client_id = STRING(CONSOLE_CLIENT_ID);
    request->acls = cluster_acls_in_force(&service->acls, request->loop.image, principal);
    request->has_authorizer = request->acls.enabled;
    request->acls.enabled = request->has_authorizer || cluster_acls_are_uncertain(request->loop.image);
    if (request->acls.enabled && !member && !principal_list_has(request->acls.super_users, principal)) {
        request->rights.view = acl_view_of(image_acls(request->loop.image), principal, request->sender.address,
                                           request->acls.allow_if_no_acl);
        acl_view_set_groups(&request->rights.view, groups);
        request->sender.rights = &request->rights;
        request->viewer.acls = &request->rights.view;
    }
    request->viewer.sight =
        acl_view_allows(request->viewer.acls, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME) ? SIGHT_CLUSTER : SIGHT_USER;
    link_begin(request->link, request->loop.image, &request->sender);
}

void request_deinit(struct request *request)
{
    request_note_throttle(request, API_METADATA);
    link_end(request->link);
    dataset_unref(request->pulse != NULL ? &request->pulse->dataset : NULL);
    dataset_unref(request->catalog != NULL ? &request->catalog->dataset : NULL);
    dataset_unref(request->scratch);
}

bool request_fail(struct request *request, unsigned status, const char *name, const char *format, ...)
{
    struct json_writer json;
    char message[2048];
    va_list arguments;

    if (request->failed) {
        return false;
    }
    va_start(arguments, format);
    format_message(message, sizeof(message), format, arguments);
    va_end(arguments);
    request->failed = true;
    request->answer->code = status;
    buffer_clear(request->answer->body);
    json_writer_init(&json, request->answer->body);
    json_begin_object(&json);
    json_member_text(&json, "error", name);
    json_member_text(&json, "message", message);
    json_end_object(&json);
    return false;
}

/* `message` is for responses that have none. */
static const struct {
    int16_t code;
    unsigned status;
    const char *message;
} errors[] = {
    {ERROR_UNKNOWN_SERVER_ERROR, 503, NULL},
    {ERROR_BROKER_NOT_AVAILABLE, 503, "The partition's leader does not respond."},
    {ERROR_LEADER_NOT_AVAILABLE, 503, "The partition has no leader."},
    {ERROR_COORDINATOR_NOT_AVAILABLE, 503, "The group has no coordinator: __consumer_offsets lacks a leader."},
    {ERROR_COORDINATOR_LOAD_IN_PROGRESS, 503, "The group's coordinator is still loading its groups."},
    {ERROR_NOT_CONTROLLER, 503, "No controller is active."},
    {ERROR_NOT_ENOUGH_REPLICAS, 503, "The partition has fewer in-sync replicas than min.insync.replicas."},
    {ERROR_CORRUPT_MESSAGE, 400, NULL},
    {ERROR_TOPIC_AUTHORIZATION_FAILED, 403, "The ACLs do not allow this on the topic."},
    {ERROR_GROUP_AUTHORIZATION_FAILED, 403, "The ACLs do not allow this on the group."},
    {ERROR_CLUSTER_AUTHORIZATION_FAILED, 403, "The ACLs do not allow this on the cluster."},
    {ERROR_UNKNOWN_TOPIC_OR_PARTITION, 404, "There is no such topic or partition."},
    {ERROR_UNKNOWN_TOPIC_ID, 404, "There is no topic with this id."},
    {ERROR_GROUP_ID_NOT_FOUND, 404, "There is no such group."},
    {ERROR_RESOURCE_NOT_FOUND, 404, NULL},
    {ERROR_TOPIC_ALREADY_EXISTS, 409, NULL},
    {ERROR_GROUP_SUBSCRIBED_TO_TOPIC, 409, "A member of the group still subscribes to the topic."},
    {ERROR_NON_EMPTY_GROUP, 409, "The group has members: stop its consumers first."},
    {ERROR_REASSIGNMENT_IN_PROGRESS, 409, NULL},
    {ERROR_NO_REASSIGNMENT_IN_PROGRESS, 409, NULL},
    {ERROR_SECURITY_DISABLED, 409, NULL},
    {ERROR_INVALID_RECORD_STATE, 409, NULL},
    {ERROR_MESSAGE_TOO_LARGE, 413, "The message is larger than the topic's max.message.bytes."},
    {ERROR_THROTTLING_QUOTA_EXCEEDED, 429, "The user is over a quota; try again later."},
};

bool request_check(struct request *request, int16_t code, struct string message)
{
    unsigned status = kafka_error_retriable(code) ? 503 : 400;

    if (code == ERROR_NONE) {
        return !request->failed;
    }
    for (size_t i = 0; i < ARRAY_COUNT(errors); i++) {
        if (errors[i].code == code) {
            status = errors[i].status;
            message = message.size > 0 ? message : string_of(errors[i].message);
        }
    }
    if (message.size == 0) {
        message = arena_format(request->arena, "The server has responded with %s.", kafka_error_name(code));
    }
    return request_fail(request, status, kafka_error_name(code), "%.*s", STRING_ARGS(message));
}

bool request_authorize(struct request *request, enum acl_operation operation, enum acl_resource_type type,
                       struct string name)
{
    const struct rpc_request *sender = &request->sender;
    const struct audit_denial denial = {{sender->principal, sender->address, sender->client_id},
                                        AUDITED_API,
                                        acl_operation_name(operation),
                                        acl_resource_type_name(type),
                                        name};

    if (request->failed || acl_view_allows(request->viewer.acls, operation, type, name)) {
        return !request->failed;
    }
    trace_info("operation_denied", T_STRING("principal", sender->principal), T_STRING("address", sender->address),
               T_TEXT("api", denial.api), T_TEXT("operation", denial.operation),
               T_TEXT("resource_type", denial.resource_type), T_STRING("resource", name));
    audit_log_denial(request->service->audit, &denial);
    return request_fail(request, 403, kafka_error_name(acl_denial_error(type)),
                        "Authorization failed: %.*s needs %s on %s %.*s.", STRING_ARGS(sender->principal),
                        denial.operation, denial.resource_type, STRING_ARGS(name));
}

const struct topic_image *request_topic(struct request *request, struct string name, enum acl_operation operation)
{
    const struct topic_image *topic;

    /* The ACLs come first, so that a denial does not tell whether the topic exists. */
    if (!request_authorize(request, operation, ACL_TOPIC, name)) {
        return NULL;
    }
    topic = image_topic_by_name(request->loop.image, name);
    if (topic == NULL) {
        (void)request_check(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                            arena_format(request->arena, "There is no topic %.*s.", STRING_ARGS(name)));
    }
    return topic;
}

struct pulse *request_pulse(struct request *request)
{
    if (request->pulse == NULL) {
        request->pulse = sampler_pulse(request->service->sampler);
    }
    return request->pulse;
}

struct catalog *request_catalog(struct request *request)
{
    if (request->catalog == NULL) {
        request->catalog = sampler_catalog(request->service->sampler, request->loop.image);
    }
    return request->catalog;
}

void respond_list(struct request *request, struct table *table, struct string filter)
{
    static const char *const orders[] = {"asc", "desc", NULL};
    const struct string sort = query_text(request, "sort", TEXT_MAX, OPTIONAL);
    const struct page page = {
        .sort = table_sort_column(table->type, sort),
        .descending = query_word(request, "order", orders) == 1,
        .search = query_text(request, "search", TEXT_MAX, OPTIONAL),
        .filter = filter,
        .output = request->answer->body,
        .offset = (size_t)query_integer(request, "offset", (struct bounds){0, INT32_MAX, 0}),
        .limit = (size_t)query_integer(request, "limit", (struct bounds){1, PAGE_MAX, PAGE_DEFAULT})};

    if (sort.data != NULL && page.sort == NULL) {
        (void)request_invalid(request, "sort: this list cannot be sorted by \"%.*s\".", STRING_ARGS(sort));
    }
    if (!request->failed) {
        json_begin_object(request->json);
        json_name(request->json, "items");
        json_member_known(request->json, "total", (int64_t)table_write(table, &request->viewer, &page, request->json));
        json_member_bool(request->json, "incomplete", table->incomplete);
        json_end_object(request->json);
    }
}

void respond_done(struct request *request)
{
    respond_warned(request, STRING_NULL);
}

void respond_warned(struct request *request, struct string warning)
{
    if (!request->failed) {
        json_begin_object(request->json);
        json_member_bool(request->json, "ok", true);
        if (warning.size > 0) {
            json_member_string(request->json, "warning", warning);
        }
        json_end_object(request->json);
    }
}

void member_operations(struct request *request, const char *member, enum acl_resource_type type, struct string name)
{
    json_name(request->json, member);
    json_begin_array(request->json);
    for (int operation = ACL_READ; operation < ACL_OPERATIONS && request->viewer.sight > SIGHT_METRICS; operation++) {
        if ((acl_operations_of_type(type) & ACL_BIT(operation)) != 0 &&
            acl_view_allows(request->viewer.acls, (enum acl_operation)operation, type, name)) {
            json_text(request->json, acl_operation_name(operation));
        }
    }
    json_end_array(request->json);
}
