/* See shared_apis.h. */
#include "common/rpc/server/apis/shared_apis.h"

#include "common/rpc/server/apis/acl_apis.h"
#include "common/rpc/server/apis/token_requests.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/error_response.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_configs.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_acls.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_acls.h"
#include "wire/delete_topics.h"
#include "wire/describe_client_quotas.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/describe_topic_partitions.h"
#include "wire/elect_leaders.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"

/* --- access rules --- */

static struct rpc_rule cluster_alter_configs(const struct rpc_request *request)
{
    (void)request;
    return rpc_rule_needing(ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

static struct rpc_rule cluster_describe_configs(const struct rpc_request *request)
{
    (void)request;
    return rpc_rule_needing(ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* The problems and the live status of mirrors name topics and disks, and need Describe on the cluster. A server's
 * settings and log (self_report.h) need Alter, and so do a scrub and a probe of the store, which writes to it. */
static struct rpc_rule describe_cluster_access(const struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;

    if (body->include_log || body->start_scrub || (body->tier_query_count > 0 && body->tier_query->probe)) {
        return rpc_cluster_alter(request);
    }
    if (body->mirror_query_count > 0 && body->mirror_query->live) {
        return rpc_cluster_describe(request);
    }
    return body->include_problems ? rpc_cluster_describe(request) : rpc_for_clients(request);
}

/* Members only if the request has a replica id. Otherwise the handler checks the topics. */
static struct rpc_rule fetch_access(const struct rpc_request *request)
{
    const struct fetch_request *body = request->body;

    return body->replica_id >= 0 || body->replica_state.replica_id >= 0 ? rpc_for_members(request)
                                                                        : rpc_per_resource(request);
}

/* --- error builders --- */

static bool fail_create_topics(struct rpc_request *request, struct rpc_error error)
{
    const struct create_topics_request *body = request->body;
    struct create_topics_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        create_topics_response_topics_init(&response->topics[i]);
        response->topics[i].name = body->topics[i].name;
        response->topics[i].error_code = error.code;
        rpc_error_set_message(&response->topics[i].error_message, error);
        /* A controller that could not commit sends neither a message nor a list of configs. */
        response->topics[i].configs_count = error.message == NULL ? -1 : 0;
    }
    return true;
}

static bool fail_delete_topics(struct rpc_request *request, struct rpc_error error)
{
    const struct delete_topics_request *body = request->body;
    struct delete_topics_response *response = request->response;
    const bool by_row = request->version >= 6;
    const int32_t count = by_row ? body->topics_count : body->topic_names_count;

    response->responses_count = count;
    response->responses = arena_need(&request->arena, (size_t)count, sizeof(*response->responses));
    for (int32_t i = 0; i < count; i++) {
        delete_topics_response_responses_init(&response->responses[i]);
        response->responses[i].name = by_row ? body->topics[i].name : body->topic_names[i];
        response->responses[i].topic_id = by_row ? body->topics[i].topic_id : UUID_ZERO;
        response->responses[i].error_code = error.code;
        rpc_error_set_message(&response->responses[i].error_message, error);
    }
    return true;
}

static bool fail_create_partitions(struct rpc_request *request, struct rpc_error error)
{
    const struct create_partitions_request *body = request->body;
    struct create_partitions_response *response = request->response;

    response->results_count = body->topics_count;
    response->results = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->topics_count; i++) {
        create_partitions_response_results_init(&response->results[i]);
        response->results[i].name = body->topics[i].name;
        response->results[i].error_code = error.code;
        rpc_error_set_message(&response->results[i].error_message, error);
    }
    return true;
}

#define FAIL_EACH_RESOURCE(name, api, rows)                                                                            \
    static bool name(struct rpc_request *request, struct rpc_error error)                                              \
    {                                                                                                                  \
        const struct api##_request *body = request->body;                                                              \
        struct api##_response *response = request->response;                                                           \
                                                                                                                       \
        response->rows##_count = body->resources_count;                                                                \
        response->rows = arena_need(&request->arena, (size_t)body->resources_count, sizeof(*response->rows));          \
        for (int32_t i = 0; i < body->resources_count; i++) {                                                          \
            api##_response_##rows##_init(&response->rows[i]);                                                          \
            response->rows[i].resource_type = body->resources[i].resource_type;                                        \
            response->rows[i].resource_name = body->resources[i].resource_name;                                        \
            response->rows[i].error_code = error.code;                                                                 \
            rpc_error_set_message(&response->rows[i].error_message, error);                                            \
        }                                                                                                              \
        return true;                                                                                                   \
    }

FAIL_EACH_RESOURCE(fail_alter_configs, alter_configs, responses)
FAIL_EACH_RESOURCE(fail_describe_configs, describe_configs, results)
FAIL_EACH_RESOURCE(fail_incremental_resources, incremental_alter_configs, responses)

static bool fail_incremental_alter_configs(struct rpc_request *request, struct rpc_error error)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_response *response = request->response;

    response->mirror_results_count = body->mirror_changes_count;
    response->mirror_results =
        arena_need(&request->arena, (size_t)body->mirror_changes_count, sizeof(*response->mirror_results));
    for (int32_t i = 0; i < body->mirror_changes_count; i++) {
        mirror_change_result_init(&response->mirror_results[i]);
        response->mirror_results[i].error_code = error.code;
        rpc_error_set_message(&response->mirror_results[i].error_message, error);
    }
    if (body->mirror_task_count > 0) {
        response->mirror_task_result_count = 1;
        response->mirror_task_result = arena_need(&request->arena, 1, sizeof(*response->mirror_task_result));
        mirror_task_result_init(response->mirror_task_result);
        response->mirror_task_result->error_code = error.code;
        rpc_error_set_message(&response->mirror_task_result->error_message, error);
    }
    if (body->tier_change_count > 0) {
        response->tier_result_count = 1;
        response->tier_result = arena_need(&request->arena, 1, sizeof(*response->tier_result));
        tier_change_result_init(response->tier_result);
        response->tier_result->error_code = error.code;
        rpc_error_set_message(&response->tier_result->error_message, error);
    }
    return fail_incremental_resources(request, error);
}

static bool fail_elect_leaders(struct rpc_request *request, struct rpc_error error)
{
    const struct elect_leaders_request *body = request->body;
    struct elect_leaders_response *response = request->response;
    const int32_t count = body->topic_partitions_count > 0 ? body->topic_partitions_count : 0;

    response->error_code = error.code;
    response->replica_election_results_count = count;
    response->replica_election_results =
        arena_need(&request->arena, (size_t)count, sizeof(*response->replica_election_results));
    for (int32_t i = 0; i < count; i++) {
        const struct elect_leaders_request_topic_partitions *topic = &body->topic_partitions[i];
        struct elect_leaders_response_replica_election_results *row = &response->replica_election_results[i];

        elect_leaders_response_replica_election_results_init(row);
        row->topic = topic->topic;
        row->partition_result_count = topic->partitions_count;
        row->partition_result =
            arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*row->partition_result));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            elect_leaders_response_replica_election_results_partition_result_init(&row->partition_result[j]);
            row->partition_result[j].partition_id = topic->partitions[j];
            row->partition_result[j].error_code = error.code;
            rpc_error_set_message(&row->partition_result[j].error_message, error);
        }
    }
    return true;
}

static bool fail_alter_user_scram_credentials(struct rpc_request *request, struct rpc_error error)
{
    const struct alter_user_scram_credentials_request *body = request->body;
    struct alter_user_scram_credentials_response *response = request->response;
    const int32_t count = body->deletions_count + body->upsertions_count;

    response->results_count = count;
    response->results = arena_need(&request->arena, (size_t)count, sizeof(*response->results));
    for (int32_t i = 0; i < count; i++) {
        alter_user_scram_credentials_response_results_init(&response->results[i]);
        response->results[i].user = i < body->deletions_count ? body->deletions[i].name
                                                              : body->upsertions[i - body->deletions_count].name;
        response->results[i].error_code = error.code;
        rpc_error_set_message(&response->results[i].error_message, error);
    }
    return true;
}

static bool fail_fetch(struct rpc_request *request, struct rpc_error error)
{
    const struct fetch_request *body = request->body;
    struct fetch_response *response = request->response;

    response->error_code = error.code;
    response->responses_count = body->topics_count;
    response->responses = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_topics *topic = &body->topics[i];
        struct fetch_response_responses *row = &response->responses[i];

        fetch_response_responses_init(row);
        row->topic = topic->topic;
        row->topic_id = topic->topic_id;
        row->partitions_count = topic->partitions_count;
        row->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*row->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            fetch_response_responses_partitions_init(&row->partitions[j]);
            row->partitions[j].partition_index = topic->partitions[j].partition;
            row->partitions[j].error_code = error.code;
            row->partitions[j].high_watermark = -1;
            row->partitions[j].records = RECORDS_EMPTY;
        }
    }
    return true;
}

/* False if the request is for all topics: the response has errors only for named ones. */
static bool fail_describe_topic_partitions(struct rpc_request *request, struct rpc_error error)
{
    const struct describe_topic_partitions_request *body = request->body;
    struct describe_topic_partitions_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        describe_topic_partitions_response_topics_init(&response->topics[i]);
        response->topics[i].name = body->topics[i].name;
        response->topics[i].error_code = error.code;
    }
    return body->topics_count > 0;
}

static bool fail_create_acls(struct rpc_request *request, struct rpc_error error)
{
    const struct create_acls_request *body = request->body;
    struct create_acls_response *response = request->response;

    response->results_count = body->creations_count;
    response->results = arena_need(&request->arena, (size_t)body->creations_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->creations_count; i++) {
        response->results[i] =
            (struct create_acls_response_results){.error_code = error.code, .error_message = string_of(error.message)};
    }
    return true;
}

static bool fail_delete_acls(struct rpc_request *request, struct rpc_error error)
{
    const struct delete_acls_request *body = request->body;
    struct delete_acls_response *response = request->response;

    response->filter_results_count = body->filters_count;
    response->filter_results =
        arena_need(&request->arena, (size_t)body->filters_count, sizeof(*response->filter_results));
    for (int32_t i = 0; i < body->filters_count; i++) {
        response->filter_results[i] = (struct delete_acls_response_filter_results){
            .error_code = error.code, .error_message = string_of(error.message)};
    }
    return true;
}

static bool fail_alter_client_quotas(struct rpc_request *request, struct rpc_error error)
{
    const struct alter_client_quotas_request *body = request->body;
    struct alter_client_quotas_response *response = request->response;

    response->entries_count = body->entries_count;
    response->entries = arena_need(&request->arena, (size_t)body->entries_count, sizeof(*response->entries));
    for (int32_t i = 0; i < body->entries_count; i++) {
        const struct alter_client_quotas_request_entries *entry = &body->entries[i];
        struct alter_client_quotas_response_entries *row = &response->entries[i];

        row->error_code = error.code;
        row->error_message = error.message != NULL ? string_of(error.message) : STRING_NULL;
        row->entity_count = entry->entity_count;
        row->entity = arena_need(&request->arena, (size_t)entry->entity_count, sizeof(*row->entity));
        for (int32_t j = 0; j < entry->entity_count; j++) {
            row->entity[j].entity_type = entry->entity[j].entity_type;
            row->entity[j].entity_name = entry->entity[j].entity_name;
        }
    }
    return true;
}

static bool fail_describe_client_quotas(struct rpc_request *request, struct rpc_error error)
{
    struct describe_client_quotas_response *response = request->response;

    response->error_code = error.code;
    response->error_message = error.message != NULL ? string_of(error.message) : STRING_NULL;
    response->entries_count = -1;
    return true;
}

/* --- the rows --- */

#define ROW(api_key, ...) [api_key] = {.key = (api_key), __VA_ARGS__}

const struct rpc_api RPC_SHARED_APIS[API_KEY_MAX + 1] = {
    /* Followers fetch unrelated partitions. The handler of a consumer's Fetch holds back later requests itself. */
    ROW(API_FETCH, 4, 18, fetch_access, fail_fetch, rpc_order_anything, &NOT_AUDITED),
    /* The authenticator holds back later requests itself, here and for SaslAuthenticate. */
    ROW(API_SASL_HANDSHAKE, 0, 1, rpc_for_anybody, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED),
    ROW(API_API_VERSIONS, 0, 5, rpc_for_anybody, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED),
    ROW(API_CREATE_TOPICS, 2, 7, rpc_per_resource, fail_create_topics, rpc_order_nothing, &AUDIT_CREATE_TOPICS,
        .mutation_errors_since = 6),
    ROW(API_DELETE_TOPICS, 1, 6, rpc_per_resource, fail_delete_topics, rpc_order_nothing, &AUDIT_DELETE_TOPICS,
        .mutation_errors_since = 5),
    ROW(API_DESCRIBE_ACLS, 1, 3, rpc_cluster_describe, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_CREATE_ACLS, 1, 3, rpc_cluster_alter, fail_create_acls, rpc_order_nothing, &AUDIT_CREATE_ACLS,
        .admit = rpc_acl_request_admit),
    ROW(API_DELETE_ACLS, 1, 3, rpc_cluster_alter, fail_delete_acls, rpc_order_nothing, &AUDIT_DELETE_ACLS,
        .admit = rpc_acl_request_admit),
    ROW(API_DESCRIBE_CONFIGS, 1, 4, rpc_per_resource, fail_describe_configs, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_ALTER_CONFIGS, 0, 2, rpc_per_resource, fail_alter_configs, rpc_order_nothing, &AUDIT_ALTER_CONFIGS),
    ROW(API_SASL_AUTHENTICATE, 0, 2, rpc_for_anybody, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED),
    ROW(API_CREATE_PARTITIONS, 0, 3, rpc_per_resource, fail_create_partitions, rpc_order_nothing,
        &AUDIT_CREATE_PARTITIONS, .mutation_errors_since = 3),
    ROW(API_CREATE_DELEGATION_TOKEN, 1, 3, rpc_per_resource, rpc_fail_whole, rpc_order_nothing,
        &AUDIT_CREATE_DELEGATION_TOKEN, .admit = rpc_token_request_admit),
    ROW(API_RENEW_DELEGATION_TOKEN, 1, 2, rpc_for_clients, rpc_fail_whole, rpc_order_nothing,
        &AUDIT_RENEW_DELEGATION_TOKEN, .admit = rpc_token_request_admit),
    ROW(API_EXPIRE_DELEGATION_TOKEN, 1, 2, rpc_for_clients, rpc_fail_whole, rpc_order_nothing,
        &AUDIT_EXPIRE_DELEGATION_TOKEN, .admit = rpc_token_request_admit),
    ROW(API_DESCRIBE_DELEGATION_TOKEN, 1, 3, rpc_per_resource, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_ELECT_LEADERS, 0, 2, rpc_cluster_alter, fail_elect_leaders, rpc_order_nothing, &AUDIT_ELECT_LEADERS),
    ROW(API_INCREMENTAL_ALTER_CONFIGS, 0, 1, rpc_per_resource, fail_incremental_alter_configs, rpc_order_nothing,
        &AUDIT_INCREMENTAL_ALTER_CONFIGS),
    ROW(API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing,
        &AUDIT_ALTER_PARTITION_REASSIGNMENTS),
    ROW(API_LIST_PARTITION_REASSIGNMENTS, 0, 0, rpc_cluster_describe, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_DESCRIBE_CLIENT_QUOTAS, 0, 1, cluster_describe_configs, fail_describe_client_quotas, rpc_order_nothing,
        &NOT_AUDITED),
    ROW(API_ALTER_CLIENT_QUOTAS, 0, 1, cluster_alter_configs, fail_alter_client_quotas, rpc_order_nothing,
        &AUDIT_ALTER_CLIENT_QUOTAS),
    ROW(API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, rpc_cluster_describe, rpc_fail_whole, rpc_order_nothing,
        &NOT_AUDITED),
    ROW(API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, rpc_credentials_access, fail_alter_user_scram_credentials,
        rpc_order_nothing, &AUDIT_ALTER_USER_SCRAM_CREDENTIALS, .admit = rpc_credentials_admit),
    ROW(API_DESCRIBE_QUORUM, 0, 2, rpc_cluster_describe, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_UPDATE_FEATURES, 0, 2, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing, &AUDIT_UPDATE_FEATURES),
    ROW(API_ENVELOPE, 0, 0, rpc_for_members, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_DESCRIBE_CLUSTER, 0, 2, describe_cluster_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_UNREGISTER_BROKER, 0, 0, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing, &AUDIT_UNREGISTER_BROKER),
    ROW(API_LIST_CONFIG_RESOURCES, 0, 1, cluster_describe_configs, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
    ROW(API_DESCRIBE_TOPIC_PARTITIONS, 0, 0, rpc_per_resource, fail_describe_topic_partitions, rpc_order_nothing,
        &NOT_AUDITED),
    ROW(API_ADD_RAFT_VOTER, 0, 1, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing, &AUDIT_ADD_RAFT_VOTER),
    ROW(API_REMOVE_RAFT_VOTER, 0, 0, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing, &AUDIT_REMOVE_RAFT_VOTER),
    ROW(API_UNREGISTER_CONTROLLER, 0, 0, rpc_cluster_alter, rpc_fail_whole, rpc_order_nothing,
        &AUDIT_UNREGISTER_CONTROLLER),
};
