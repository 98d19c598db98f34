/* See acl_requests.h. */
#include "cli/access/acl_requests.h"

#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "common/acl/acl_input.h"
#include "common/wire/error.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"
#include "wire/describe_user_scram_credentials.h"

#define ACLS_PER_REQUEST 500

static struct describe_acls_request describe_request(const struct acl *filter)
{
    return (struct describe_acls_request){.resource_type_filter = filter->resource_type,
                                          .resource_name_filter = filter->name,
                                          .pattern_type_filter = filter->pattern_type,
                                          .principal_filter = filter->principal,
                                          .host_filter = filter->host,
                                          .operation = filter->operation,
                                          .permission_type = filter->permission};
}

bool acls_describe(struct server *server, const char *what, const struct acl *filter, struct acl_list *found)
{
    const struct describe_acls_request request = describe_request(filter);
    struct reply reply;
    const struct describe_acls_response *body =
        server_call_or_complain(server, what, API_DESCRIBE_ACLS, &request, &reply);
    const bool done = body != NULL && server_check(server, what, body->error_code, body->error_message);

    for (int32_t i = 0; done && i < body->resources_count; i++) {
        const struct describe_acls_response_resources *resource = &body->resources[i];

        for (int32_t k = 0; k < resource->acls_count; k++) {
            acl_list_add(found, &(struct acl){.name = resource->resource_name,
                                              .principal = resource->acls[k].principal,
                                              .host = resource->acls[k].host,
                                              .resource_type = resource->resource_type,
                                              .pattern_type = resource->pattern_type,
                                              .operation = resource->acls[k].operation,
                                              .permission = resource->acls[k].permission_type});
        }
    }
    reply_deinit(&reply);
    return done;
}

/* A response must have a result for each item of its request. */
static bool check_count(const struct server *server, const char *what, int32_t results, int32_t items)
{
    return server_check(server, what, results == items ? ERROR_NONE : ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
}

static bool create_some(struct server *server, const char *what, const struct acl *acls, int32_t count)
{
    struct create_acls_request_creations creations[ACLS_PER_REQUEST];
    const struct create_acls_request request = {.creations = creations, .creations_count = count};
    struct reply reply;

    for (int32_t i = 0; i < count; i++) {
        creations[i] = (struct create_acls_request_creations){.resource_type = acls[i].resource_type,
                                                              .resource_name = acls[i].name,
                                                              .resource_pattern_type = acls[i].pattern_type,
                                                              .principal = acls[i].principal,
                                                              .host = acls[i].host,
                                                              .operation = acls[i].operation,
                                                              .permission_type = acls[i].permission};
    }
    const struct create_acls_response *body = server_call_or_complain(server, what, API_CREATE_ACLS, &request, &reply);
    bool done = body != NULL && check_count(server, what, body->results_count, count);

    for (int32_t i = 0; done && i < count; i++) {
        done = server_check(server, what, body->results[i].error_code, body->results[i].error_message);
    }
    reply_deinit(&reply);
    return done;
}

/* Each filter selects exactly one ACL, so nothing is deleted that the user has not been shown. */
static bool delete_some(struct server *server, const char *what, const struct acl *acls, int32_t count)
{
    struct delete_acls_request_filters filters[ACLS_PER_REQUEST];
    const struct delete_acls_request request = {.filters = filters, .filters_count = count};
    struct reply reply;

    for (int32_t i = 0; i < count; i++) {
        filters[i] = (struct delete_acls_request_filters){.resource_type_filter = acls[i].resource_type,
                                                          .resource_name_filter = acls[i].name,
                                                          .pattern_type_filter = acls[i].pattern_type,
                                                          .principal_filter = acls[i].principal,
                                                          .host_filter = acls[i].host,
                                                          .operation = acls[i].operation,
                                                          .permission_type = acls[i].permission};
    }
    const struct delete_acls_response *body = server_call_or_complain(server, what, API_DELETE_ACLS, &request, &reply);
    bool done = body != NULL && check_count(server, what, body->filter_results_count, count);

    for (int32_t i = 0; done && i < count; i++) {
        const struct delete_acls_response_filter_results *result = &body->filter_results[i];

        done = server_check(server, what, result->error_code, result->error_message);
        for (int32_t k = 0; done && k < result->matching_acls_count; k++) {
            done = server_check(server, what, result->matching_acls[k].error_code,
                                result->matching_acls[k].error_message);
        }
    }
    reply_deinit(&reply);
    return done;
}

static bool send_all(struct server *server, const char *what, struct acl_array acls,
                     bool (*send_some)(struct server *, const char *, const struct acl *, int32_t))
{
    for (size_t at = 0; at < acls.count; at += ACLS_PER_REQUEST) {
        const size_t left = acls.count - at;

        if (!send_some(server, what, &acls.items[at], left < ACLS_PER_REQUEST ? (int32_t)left : ACLS_PER_REQUEST)) {
            if (at > 0) {
                cli_note("the first %zu of %zu ACLs were changed", at, acls.count);
            }
            return false;
        }
    }
    return true;
}

bool acls_create(struct server *server, const char *what, struct acl_array acls)
{
    return send_all(server, what, acls, create_some);
}

bool acls_delete(struct server *server, const char *what, struct acl_array acls)
{
    return send_all(server, what, acls, delete_some);
}

struct awaited_acl {
    struct describe_acls_request request;
    bool present;
};

static bool node_agrees(const void *context, struct server *node)
{
    const struct awaited_acl *awaited = context;
    struct reply reply;
    const struct describe_acls_response *body = server_query(node, API_DESCRIBE_ACLS, &awaited->request, &reply);
    const bool agrees =
        body == NULL || body->error_code != ERROR_NONE || (body->resources_count > 0) == awaited->present;

    reply_deinit(&reply);
    return agrees;
}

void acls_settle(struct session *session, const struct acl *acl, bool present)
{
    cluster_settle_all(session, node_agrees, &(struct awaited_acl){describe_request(acl), present});
}

bool acls_groups_on(struct server *server)
{
    struct string key = STRING(GROUPS_CLAIM_KEY);
    struct reply reply = {.done = false};
    const struct describe_configs_response_results *result =
        server != NULL ? configs_describe(server, RESOURCE_NODE, STRING(""), &key, 1, &reply) : NULL;
    const bool on = result == NULL || result->error_code != ERROR_NONE || configs_value(result, key.data).size > 0;

    reply_deinit(&reply);
    return on;
}

/* Whether the cluster has SCRAM users, and none of this name. */
static bool is_unknown_user(struct server *server, struct string name)
{
    const struct describe_user_scram_credentials_request request = {.users_count = -1};
    struct reply reply;
    const struct describe_user_scram_credentials_response *body =
        server_query(server, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, &reply);
    bool unknown = body != NULL && body->results_count > 0;

    for (int32_t i = 0; unknown && i < body->results_count; i++) {
        unknown = !string_equal(body->results[i].user, name);
    }
    reply_deinit(&reply);
    return unknown;
}

void acls_warn_of_principal(struct server *server, const struct acl *acl)
{
    const struct string principal = acl->principal;
    const struct string name = acl_scram_name(principal);
    const char *warning = acl_input_warning(acl, !acl_names_group(principal) || acls_groups_on(server));

    if (warning != NULL) {
        cli_note("warning: %.*s: %s", STRING_ARGS(principal), warning);
    } else if (name.data != NULL && is_unknown_user(server, name)) {
        cli_note("warning: " ACL_UNKNOWN_USER_FORMAT, STRING_ARGS(name));
    }
}
