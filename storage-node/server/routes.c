/* The APIs that a storage node offers. For those that controllers do not offer, this file also has the rows
 * (common/rpc/server/route.h) with their access rules, error builders and orders. */
#include "storage-node/server/routes.h"

#include "common/base/attributes.h"
#include "common/rpc/server/apis/acl_apis.h"
#include "common/rpc/server/apis/client_quotas.h"
#include "common/rpc/server/apis/shared_apis.h"
#include "common/rpc/server/apis/token_requests.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/envelope.h"
#include "common/rpc/server/error_response.h"
#include "common/security/keystore.h"
#include "common/tls/tls.h"
#include "storage-node/coordinator/group/group_coordinator.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/fetch/fetch_handlers.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/produce/produce_errors.h"
#include "storage-node/server/produce/produce_handlers.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/share/share_handlers.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/add_offsets_to_txn.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/alter_replica_log_dirs.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/delete_groups.h"
#include "wire/delete_records.h"
#include "wire/delete_share_group_offsets.h"
#include "wire/end_txn.h"
#include "wire/heartbeat.h"
#include "wire/incremental_alter_configs.h"
#include "wire/init_producer_id.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/produce.h"
#include "wire/read_share_group_state_summary.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"
#include "wire/streams_group_heartbeat.h"
#include "wire/sync_group.h"
#include "wire/txn_offset_commit.h"
#include "wire/write_txn_markers.h"

/* From this version on AddPartitionsToTxn is sent by partition leaders (KIP-890), for many producers at once. */
#define ADD_PARTITIONS_LEADER_VERSION 4

/* --- access rules; the handlers check the topics that a request names --- */

/* The active controller applies the row's rule, with its current ACLs. */
static struct rpc_rule forwarded_access(const struct rpc_request *request)
{
    return rpc_for_clients(request);
}

/* A node carries out a mirror task itself, so no controller authorizes it. */
static struct rpc_rule incremental_alter_configs_access(const struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;

    return body->mirror_task_count > 0 ? rpc_cluster_alter(request) : forwarded_access(request);
}

static struct rpc_rule produce_access(const struct rpc_request *request)
{
    const struct produce_request *body = request->body;

    return body->transactional_id.size > 0 ? rpc_rule_needing(ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id)
                                           : rpc_per_resource(request);
}

#define GROUP_ACCESS(api, operation)                                                                                   \
    static struct rpc_rule api##_access(const struct rpc_request *request)                                             \
    {                                                                                                                  \
        return rpc_rule_needing(operation, ACL_GROUP, ((const struct api##_request *)request->body)->group_id);        \
    }

GROUP_ACCESS(consumer_group_heartbeat, ACL_READ)
GROUP_ACCESS(heartbeat, ACL_READ)
GROUP_ACCESS(join_group, ACL_READ)
GROUP_ACCESS(leave_group, ACL_READ)
GROUP_ACCESS(share_group_heartbeat, ACL_READ)
GROUP_ACCESS(streams_group_heartbeat, ACL_READ)
GROUP_ACCESS(sync_group, ACL_READ)
GROUP_ACCESS(share_fetch, ACL_READ)
GROUP_ACCESS(delete_share_group_offsets, ACL_DELETE)
GROUP_ACCESS(offset_delete, ACL_DELETE)

/* Offsets that a mirror link copies bypass the checks of group membership. */
static struct rpc_rule offset_commit_access(const struct rpc_request *request)
{
    const struct offset_commit_request *body = request->body;

    return body->copied ? rpc_for_members(request) : rpc_rule_needing(ACL_READ, ACL_GROUP, body->group_id);
}

static struct rpc_rule alter_share_group_offsets_access(const struct rpc_request *request)
{
    const struct alter_share_group_offsets_request *body = request->body;

    return body->copied ? rpc_for_members(request) : rpc_rule_needing(ACL_READ, ACL_GROUP, body->group_id);
}

static struct rpc_rule share_acknowledge_access(const struct rpc_request *request)
{
    const struct share_acknowledge_request *body = request->body;

    return body->busy_members_count > 0
               ? rpc_for_members(request)
               : rpc_rule_needing(body->describe ? ACL_DESCRIBE : ACL_READ, ACL_GROUP, body->group_id);
}

/* Without a transactional id: IdempotentWrite on the cluster, or Write on any topic (KIP-679). */
static struct rpc_rule init_producer_id_access(const struct rpc_request *request)
{
    const struct init_producer_id_request *body = request->body;

    if (body->transactional_id.data != NULL) {
        return rpc_rule_needing(ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id);
    }
    return rpc_is_restricted(request) && acl_view_allows_some(rpc_acl_view(request), ACL_WRITE, ACL_TOPIC)
               ? rpc_for_clients(request)
               : rpc_rule_needing(ACL_IDEMPOTENT_WRITE, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

static struct rpc_rule end_txn_access(const struct rpc_request *request)
{
    const struct end_txn_request *body = request->body;

    return rpc_rule_needing(ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id);
}

static struct rpc_rule transactional_offsets(struct string transactional_id, struct string group_id)
{
    return (struct rpc_rule){
        .callers = RPC_CLASS_CLIENTS,
        .needs = {{ACL_WRITE, ACL_TRANSACTIONAL_ID, transactional_id}, {ACL_READ, ACL_GROUP, group_id}}};
}

static struct rpc_rule add_offsets_to_txn_access(const struct rpc_request *request)
{
    const struct add_offsets_to_txn_request *body = request->body;

    return transactional_offsets(body->transactional_id, body->group_id);
}

static struct rpc_rule txn_offset_commit_access(const struct rpc_request *request)
{
    const struct txn_offset_commit_request *body = request->body;

    return transactional_offsets(body->transactional_id, body->group_id);
}

static struct rpc_rule add_partitions_to_txn_access(const struct rpc_request *request)
{
    return request->version >= ADD_PARTITIONS_LEADER_VERSION ? rpc_for_members(request) : rpc_per_resource(request);
}

/* Members only if any marker is a commit. A client with Alter or ClusterAction on the cluster may abort: that is how
 * Kafka's tools end a hanging transaction (KIP-664). */
static struct rpc_rule write_txn_markers_access(const struct rpc_request *request)
{
    const struct write_txn_markers_request *body = request->body;
    bool commits = false;

    for (int32_t i = 0; i < body->markers_count; i++) {
        commits = commits || body->markers[i].transaction_result;
    }
    if (commits || rpc_request_is_from_member(request)) {
        return rpc_for_members(request);
    }
    return rpc_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME) ? rpc_for_clients(request)
                                                                                      : rpc_cluster_alter(request);
}

/* --- error builders --- */

#define FAIL_EACH_OFFSET(function, api)                                                                                \
    static bool function(struct rpc_request *request, struct rpc_error error)                                          \
    {                                                                                                                  \
        const struct api##_request *body = request->body;                                                              \
        struct api##_response *response = request->response;                                                           \
                                                                                                                       \
        response->topics_count = body->topics_count;                                                                   \
        response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));         \
        for (int32_t i = 0; i < body->topics_count; i++) {                                                             \
            struct api##_response_topics *row = &response->topics[i];                                                  \
                                                                                                                       \
            row->name = body->topics[i].name;                                                                          \
            row->topic_id = body->topics[i].topic_id;                                                                  \
            row->partitions_count = body->topics[i].partitions_count;                                                  \
            row->partitions = arena_need(&request->arena, (size_t)row->partitions_count, sizeof(*row->partitions));    \
            for (int32_t j = 0; j < row->partitions_count; j++) {                                                      \
                row->partitions[j].partition_index = body->topics[i].partitions[j].partition_index;                    \
                row->partitions[j].error_code = error.code;                                                            \
            }                                                                                                          \
        }                                                                                                              \
        return true;                                                                                                   \
    }

FAIL_EACH_OFFSET(fail_offset_commit, offset_commit)
FAIL_EACH_OFFSET(fail_txn_offset_commit, txn_offset_commit)

/* False with acks=0: the client reads no response, so closing the connection is the only way to tell it. */
static bool fail_produce(struct rpc_request *request, struct rpc_error error)
{
    const struct produce_request *body = request->body;
    struct produce_response *response = request->response;

    response->responses_count = body->topic_data_count;
    response->responses = arena_need(&request->arena, (size_t)body->topic_data_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        const struct produce_request_topic_data *topic = &body->topic_data[i];
        struct produce_response_responses *row = &response->responses[i];

        row->name = topic->name;
        row->topic_id = topic->topic_id;
        row->partition_responses_count = topic->partition_data_count;
        row->partition_responses =
            arena_need(&request->arena, (size_t)topic->partition_data_count, sizeof(*row->partition_responses));
        for (int32_t j = 0; j < topic->partition_data_count; j++) {
            produce_response_responses_partition_responses_init(&row->partition_responses[j]);
            row->partition_responses[j].index = topic->partition_data[j].index;
            row->partition_responses[j].error_code = error.code;
            row->partition_responses[j].base_offset = -1;
        }
    }
    (void)produce_errors_count(request);
    return body->acks != 0;
}

static bool fail_alter_replica_log_dirs(struct rpc_request *request, struct rpc_error error)
{
    const struct alter_replica_log_dirs_request *body = request->body;
    struct alter_replica_log_dirs_response *response = request->response;

    /* The request's count of elements includes its topics. */
    response->results = arena_need(&request->arena, request->named, sizeof(*response->results));
    for (int32_t i = 0; i < body->dirs_count; i++) {
        for (int32_t j = 0; j < body->dirs[i].topics_count; j++) {
            const struct alter_replica_log_dirs_request_dirs_topics *topic = &body->dirs[i].topics[j];
            struct alter_replica_log_dirs_response_results *row = &response->results[response->results_count++];

            row->topic_name = topic->name;
            row->partitions_count = topic->partitions_count;
            row->partitions = arena_need(&request->arena, (size_t)row->partitions_count, sizeof(*row->partitions));
            for (int32_t k = 0; k < topic->partitions_count; k++) {
                row->partitions[k].partition_index = topic->partitions[k];
                row->partitions[k].error_code = error.code;
            }
        }
    }
    return true;
}

static bool fail_delete_groups(struct rpc_request *request, struct rpc_error error)
{
    const struct delete_groups_request *body = request->body;
    struct delete_groups_response *response = request->response;

    response->results_count = body->groups_names_count;
    response->results = arena_need(&request->arena, (size_t)body->groups_names_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->groups_names_count; i++) {
        response->results[i].group_id = body->groups_names[i];
        response->results[i].error_code = error.code;
    }
    return true;
}

static bool fail_delete_records(struct rpc_request *request, struct rpc_error error)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct delete_records_request_topics *topic = &body->topics[i];
        struct delete_records_response_topics_partitions *rows =
            arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*rows));

        response->topics[i] = (struct delete_records_response_topics){
            .name = topic->name, .partitions_count = topic->partitions_count, .partitions = rows};
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            rows[j] = (struct delete_records_response_topics_partitions){
                .partition_index = topic->partitions[j].partition_index, .low_watermark = -1, .error_code = error.code};
        }
    }
    return true;
}

static void fail_marker(const struct write_txn_markers_request_markers *marker,
                        struct write_txn_markers_response_markers *result, int16_t error, struct arena *arena)
{
    result->producer_id = marker->producer_id;
    result->topics_count = marker->topics_count;
    result->topics = arena_need(arena, (size_t)marker->topics_count, sizeof(*result->topics));
    for (int32_t i = 0; i < marker->topics_count; i++) {
        const struct write_txn_markers_request_markers_topics *topic = &marker->topics[i];
        struct write_txn_markers_response_markers_topics *row = &result->topics[i];

        row->name = topic->name;
        row->partitions_count = topic->partition_indexes_count;
        row->partitions = arena_need(arena, (size_t)row->partitions_count, sizeof(*row->partitions));
        for (int32_t j = 0; j < row->partitions_count; j++) {
            row->partitions[j].partition_index = topic->partition_indexes[j];
            row->partitions[j].error_code = error;
        }
    }
}

static bool fail_write_txn_markers(struct rpc_request *request, struct rpc_error error)
{
    const struct write_txn_markers_request *body = request->body;
    struct write_txn_markers_response *response = request->response;

    response->markers_count = body->markers_count;
    response->markers = arena_need(&request->arena, (size_t)body->markers_count, sizeof(*response->markers));
    for (int32_t i = 0; i < body->markers_count; i++) {
        fail_marker(&body->markers[i], &response->markers[i], error.code, &request->arena);
    }
    return true;
}

/* False before version 4, which has only errors for partitions: its handler checks the ACLs. */
static bool fail_add_partitions_to_txn(struct rpc_request *request, struct rpc_error error)
{
    struct add_partitions_to_txn_response *response = request->response;

    response->error_code = error.code;
    return request->version >= ADD_PARTITIONS_LEADER_VERSION;
}

/* --- orders; a request that is sent between nodes concerns partitions of its own, and lets any other pass --- */

/* The later batches of a large commit would overwrite a commit that started in between. */
static enum rpc_order offset_commit_order(const struct rpc_request *request)
{
    return request->named <= GROUP_COMMITS_PER_BATCH ? RPC_ORDER_SAME_API : RPC_ORDER_NOTHING;
}

static enum rpc_order add_partitions_to_txn_order(const struct rpc_request *request)
{
    return request->version >= ADD_PARTITIONS_LEADER_VERSION ? RPC_ORDER_ANYTHING : RPC_ORDER_NOTHING;
}

/* --- the routes --- */

static void handle_share_summary(struct rpc_request *request)
{
    const struct read_share_group_state_summary_request *body = request->body;

    (body->positions_count > 0 ? handle_share_backlog : handle_share_group_state)(request);
}

static const struct rpc_route ROUTES[] = {
    /* Advertised from 0 on although 0-2 are refused: librdkafka takes a row that starts later for a broker without
     * compression (KAFKA-18659). Pipelined appends reach each partition in order, and share its syncs. */
    {RPC_API(API_PRODUCE, 0, 13, produce_access, fail_produce, rpc_order_same_api, &NOT_AUDITED), handle_produce},
    {RPC_SHARED_API(API_FETCH), handle_fetch},
    /* This handler and that of OffsetForLeaderEpoch ignore the replica id, which some monitoring agents set. */
    {RPC_API(API_LIST_OFFSETS, 1, 11, rpc_per_resource, rpc_fail_by_closing, rpc_order_same_api, &NOT_AUDITED),
     handle_list_offsets},
    /* Metadata and FindCoordinator respond from the image as it was when they started, so others may pass them. */
    {RPC_API(API_METADATA, 0, 13, rpc_per_resource, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED),
     handle_metadata},
    {RPC_API(API_OFFSET_COMMIT, 2, 10, offset_commit_access, fail_offset_commit, offset_commit_order,
             &AUDIT_OFFSET_COMMIT),
     handle_offset_commit},
    {RPC_API(API_OFFSET_FETCH, 1, 10, rpc_per_resource, rpc_fail_by_closing, rpc_order_same_api, &NOT_AUDITED),
     handle_offset_fetch},
    {RPC_API(API_FIND_COORDINATOR, 0, 6, rpc_per_resource, rpc_fail_by_closing, rpc_order_anything, &NOT_AUDITED),
     handle_find_coordinator},
    /* JoinGroup and Heartbeat take effect on arrival at the group, which is in order. A JoinGroup may then wait for
     * minutes, and a member that closes meanwhile ends the wait with LeaveGroup. */
    {RPC_API(API_JOIN_GROUP, 0, 9, join_group_access, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     handle_join_group},
    {RPC_API(API_HEARTBEAT, 0, 4, heartbeat_access, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     handle_heartbeat},
    {RPC_API(API_LEAVE_GROUP, 0, 5, leave_group_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_leave_group},
    {RPC_API(API_SYNC_GROUP, 0, 5, sync_group_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_sync_group},
    {RPC_API(API_DESCRIBE_GROUPS, 0, 6, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_describe_groups},
    {RPC_API(API_LIST_GROUPS, 0, 5, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_list_groups},
    {RPC_SHARED_API(API_SASL_HANDSHAKE), rpc_handle_sasl_handshake},
    {RPC_SHARED_API(API_API_VERSIONS), handle_api_versions},
    {RPC_SHARED_API(API_CREATE_TOPICS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_DELETE_TOPICS), handle_forward, forwarded_access},
    {RPC_API(API_DELETE_RECORDS, 0, 2, rpc_per_resource, fail_delete_records, rpc_order_nothing, &AUDIT_DELETE_RECORDS),
     handle_delete_records},
    {RPC_API(API_INIT_PRODUCER_ID, 0, 5, init_producer_id_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_init_producer_id},
    {RPC_API(API_OFFSET_FOR_LEADER_EPOCH, 2, 4, rpc_per_resource, rpc_fail_by_closing, rpc_order_anything,
     &NOT_AUDITED), handle_offset_for_leader_epoch},
    {RPC_API(API_ADD_PARTITIONS_TO_TXN, 0, 5, add_partitions_to_txn_access, fail_add_partitions_to_txn,
     add_partitions_to_txn_order, &NOT_AUDITED), handle_add_partitions_to_txn},
    {RPC_API(API_ADD_OFFSETS_TO_TXN, 0, 4, add_offsets_to_txn_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_add_offsets_to_txn},
    {RPC_API(API_END_TXN, 0, 5, end_txn_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED), handle_end_txn},
    {RPC_API(API_WRITE_TXN_MARKERS, 1, 2, write_txn_markers_access, fail_write_txn_markers, rpc_order_anything,
     &AUDIT_WRITE_TXN_MARKERS), handle_write_txn_markers},
    {RPC_API(API_TXN_OFFSET_COMMIT, 0, 6, txn_offset_commit_access, fail_txn_offset_commit, rpc_order_nothing,
     &NOT_AUDITED), handle_txn_offset_commit},
    {RPC_SHARED_API(API_DESCRIBE_ACLS), rpc_handle_describe_acls},
    {RPC_SHARED_API(API_CREATE_ACLS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_DELETE_ACLS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_DESCRIBE_CONFIGS), handle_describe_configs},
    {RPC_SHARED_API(API_ALTER_CONFIGS), handle_alter_configs, forwarded_access},
    {RPC_API(API_ALTER_REPLICA_LOG_DIRS, 1, 2, rpc_cluster_alter, fail_alter_replica_log_dirs, rpc_order_nothing,
     &AUDIT_ALTER_REPLICA_LOG_DIRS), handle_alter_replica_log_dirs},
    /* Before version 3 the response has no error code, and that of a failure is empty as Kafka's is. */
    {RPC_API(API_DESCRIBE_LOG_DIRS, 1, 5, rpc_cluster_describe, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_describe_log_dirs},
    {RPC_SHARED_API(API_SASL_AUTHENTICATE), rpc_handle_sasl_authenticate},
    {RPC_SHARED_API(API_CREATE_PARTITIONS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_CREATE_DELEGATION_TOKEN), handle_forward},
    {RPC_SHARED_API(API_RENEW_DELEGATION_TOKEN), handle_forward},
    {RPC_SHARED_API(API_EXPIRE_DELEGATION_TOKEN), handle_forward},
    {RPC_SHARED_API(API_DESCRIBE_DELEGATION_TOKEN), rpc_handle_describe_delegation_token},
    {RPC_API(API_DELETE_GROUPS, 0, 3, rpc_per_resource, fail_delete_groups, rpc_order_nothing, &AUDIT_DELETE_GROUPS),
     handle_delete_groups},
    {RPC_SHARED_API(API_ELECT_LEADERS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_INCREMENTAL_ALTER_CONFIGS), handle_incremental_alter_configs, incremental_alter_configs_access},
    {RPC_SHARED_API(API_ALTER_PARTITION_REASSIGNMENTS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_LIST_PARTITION_REASSIGNMENTS), handle_forward, forwarded_access},
    {RPC_API(API_OFFSET_DELETE, 0, 0, offset_delete_access, rpc_fail_whole, rpc_order_nothing, &AUDIT_OFFSET_DELETE),
     handle_offset_delete},
    {RPC_SHARED_API(API_DESCRIBE_CLIENT_QUOTAS), rpc_handle_describe_client_quotas},
    {RPC_SHARED_API(API_ALTER_CLIENT_QUOTAS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_DESCRIBE_USER_SCRAM_CREDENTIALS), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_ALTER_USER_SCRAM_CREDENTIALS), handle_forward},
    {RPC_SHARED_API(API_DESCRIBE_QUORUM), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_UPDATE_FEATURES), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_ENVELOPE), rpc_handle_envelope},
    {RPC_SHARED_API(API_DESCRIBE_CLUSTER), handle_describe_cluster},
    {RPC_API(API_DESCRIBE_PRODUCERS, 0, 0, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_describe_producers},
    {RPC_SHARED_API(API_UNREGISTER_BROKER), handle_forward, forwarded_access},
    {RPC_API(API_DESCRIBE_TRANSACTIONS, 0, 0, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_describe_transactions},
    {RPC_API(API_LIST_TRANSACTIONS, 0, 2, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_list_transactions},
    {RPC_API(API_CONSUMER_GROUP_HEARTBEAT, 0, 1, consumer_group_heartbeat_access, rpc_fail_whole, rpc_order_nothing,
     &NOT_AUDITED), handle_consumer_group_heartbeat},
    {RPC_API(API_CONSUMER_GROUP_DESCRIBE, 0, 1, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_consumer_group_describe},
    {RPC_SHARED_API(API_LIST_CONFIG_RESOURCES), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_DESCRIBE_TOPIC_PARTITIONS), handle_describe_topic_partitions},
    {RPC_API(API_SHARE_GROUP_HEARTBEAT, 1, 1, share_group_heartbeat_access, rpc_fail_whole, rpc_order_nothing,
     &NOT_AUDITED), handle_share_group_heartbeat},
    {RPC_API(API_SHARE_GROUP_DESCRIBE, 1, 1, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_share_group_describe},
    {RPC_API(API_SHARE_FETCH, 1, 2, share_fetch_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_share_fetch},
    {RPC_API(API_SHARE_ACKNOWLEDGE, 1, 2, share_acknowledge_access, rpc_fail_whole, rpc_order_nothing, &NOT_AUDITED),
     handle_share_acknowledge},
    {RPC_SHARED_API(API_ADD_RAFT_VOTER), handle_forward, forwarded_access},
    {RPC_SHARED_API(API_REMOVE_RAFT_VOTER), handle_forward, forwarded_access},
    {RPC_API(API_INITIALIZE_SHARE_GROUP_STATE, 0, 0, rpc_for_members, fail_share_group_state, rpc_order_anything,
     &NOT_AUDITED), handle_share_group_state},
    {RPC_API(API_READ_SHARE_GROUP_STATE, 0, 0, rpc_for_members, fail_share_group_state, rpc_order_anything,
     &NOT_AUDITED), handle_share_group_state},
    {RPC_API(API_WRITE_SHARE_GROUP_STATE, 0, 1, rpc_for_members, fail_share_group_state, rpc_order_anything,
     &NOT_AUDITED), handle_share_group_state},
    {RPC_API(API_DELETE_SHARE_GROUP_STATE, 0, 0, rpc_for_members, fail_share_group_state, rpc_order_anything,
     &NOT_AUDITED), handle_share_group_state},
    {RPC_API(API_READ_SHARE_GROUP_STATE_SUMMARY, 0, 1, rpc_for_members, fail_share_group_state, rpc_order_anything,
     &NOT_AUDITED), handle_share_summary},
    {RPC_API(API_STREAMS_GROUP_HEARTBEAT, 0, 0, streams_group_heartbeat_access, rpc_fail_whole, rpc_order_nothing,
     &NOT_AUDITED), handle_streams_group_heartbeat},
    {RPC_API(API_STREAMS_GROUP_DESCRIBE, 0, 0, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing, &NOT_AUDITED),
     handle_streams_group_describe},
    {RPC_API(API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1, rpc_per_resource, rpc_fail_by_closing, rpc_order_nothing,
     &NOT_AUDITED), handle_describe_share_group_offsets},
    {RPC_API(API_ALTER_SHARE_GROUP_OFFSETS, 0, 0, alter_share_group_offsets_access, rpc_fail_whole, rpc_order_nothing,
     &AUDIT_ALTER_SHARE_GROUP_OFFSETS), handle_alter_share_group_offsets},
    {RPC_API(API_DELETE_SHARE_GROUP_OFFSETS, 0, 0, delete_share_group_offsets_access, rpc_fail_whole, rpc_order_nothing,
     &AUDIT_DELETE_SHARE_GROUP_OFFSETS), handle_delete_share_group_offsets},
    {RPC_SHARED_API(API_UNREGISTER_CONTROLLER), handle_forward, forwarded_access},
};

const struct rpc_route *node_routes(size_t *count)
{
    *count = ARRAY_COUNT(ROUTES);
    return ROUTES;
}

bool node_is_server_certificate(void *shard, uint32_t listener, struct string subject)
{
    const struct service *service = ((const struct shard *)shard)->service;
    struct tls *tls = keystore_of_listener(service->network.security, service->listener_names[listener]);

    return tls != NULL && tls_is_own_subject(tls, subject);
}
