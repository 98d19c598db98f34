/* The APIs that a controller offers, with the rows (common/rpc/server/route.h) of those that nodes do not offer. The
 * route of a write also says which function of controller/state decides it, and how write.c treats it. */
#include "controller/api/api.h"

#include "common/base/attributes.h"
#include "common/rpc/server/apis/acl_apis.h"
#include "common/rpc/server/apis/client_quotas.h"
#include "common/rpc/server/apis/log_level.h"
#include "common/rpc/server/apis/shared_apis.h"
#include "common/rpc/server/apis/token_requests.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/envelope.h"
#include "common/rpc/server/error_response.h"
#include "common/rpc/server/image_request.h"
#include "controller/balancer/balancer.h"
#include "controller/state/access/acl_table.h"
#include "controller/state/access/quota_table.h"
#include "controller/state/access/session_table.h"
#include "controller/state/access/user_table.h"
#include "controller/state/config_table.h"
#include "controller/state/event_table.h"
#include "controller/state/feature_table.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/nodes/broker_table.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/producer_ids.h"
#include "controller/state/tier/tier_table.h"
#include "controller/state/topics/topic_table.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/elect_leaders.h"
#include "wire/incremental_alter_configs.h"
#include "wire/unregister_broker.h"

const struct uuid metadata_topic_id = {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

static void change_configs(struct rpc_request *request)
{
    if (!rpc_alter_log_level(request, api_machine(request)->options.config)) {
        api_write_handle(request);
    }
}

/* Defines the `decide` of a write whose function in controller/state takes only the request and the response. */
#define DECIDE(name, function)                                                                                         \
    static void name(const struct decision *decision, struct rpc_request *request)                                     \
    {                                                                                                                  \
        function(decision, request->body, request->response);                                                          \
    }

DECIDE(create_topics, topic_table_create)
DECIDE(create_partitions, topic_table_grow)
DECIDE(alter_configs, config_table_replace)
/* AlterPartition (KIP-497): a partition's leader proposes a new ISR. */
DECIDE(alter_partition, partition_table_alter)
/* ElectLeaders (KIP-460). */
DECIDE(elect_leaders, partition_table_elect)
/* AlterPartitionReassignments (KIP-455): starts, changes or cancels reassignments. */
DECIDE(alter_partition_reassignments, partition_table_reassign)
/* AssignReplicasToDirs (KIP-858): a node reports which of its log directories hold its replicas. */
DECIDE(assign_replicas_to_dirs, partition_table_assign_dirs)
/* AlterUserScramCredentials (KIP-554). */
DECIDE(alter_user_scram_credentials, user_table_alter)
DECIDE(create_acls, acl_table_create)
DECIDE(delete_acls, acl_table_delete)
/* AlterClientQuotas (KIP-546). */
DECIDE(alter_client_quotas, quota_table_alter)
/* AllocateProducerIds (KIP-730): a block of producer ids for a node to hand out. */
DECIDE(allocate_producer_ids, producer_ids_allocate)

/* The size of a decision that is in proportion to its request. */
static size_t request_size(const struct rpc_request *request)
{
    return request->named;
}

static void prepare_addresses(struct decision *decision, struct rpc_request *request)
{
    decision->pending_addresses = heartbeat_table_pending_addresses(&api_machine(request)->heartbeats, decision->arena,
                                                                    &decision->pending_address_count);
}

static void prepare_placement(struct decision *decision, struct rpc_request *request)
{
    struct balancer *balancer = api_machine(request)->balancer;

    decision->capacity = balancer != NULL ? balancer_capacity(balancer, decision->arena, CAPACITY_AUTOMATIC) : NULL;
    prepare_addresses(decision, request);
}

static bool is_about_mirrors(const struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;

    return body->mirror_changes_count > 0 || body->mirror_task_count > 0;
}

static void prepare_restore(struct decision *decision, struct balancer *balancer, const struct topic_image *original)
{
    const int32_t count = topic_image_partition_count(original);
    int64_t *sizes = arena_need(decision->arena, (size_t)count, sizeof(*sizes));

    decision->capacity = balancer_capacity(balancer, decision->arena, CAPACITY_MANUAL);
    decision->partition_sizes = sizes;
    for (int32_t i = 0; i < count; i++) {
        sizes[i] = balancer_partition_size(balancer, topic_image_id(original), i);
    }
}

/* Mirrors and undeleted topics need replicas. */
static void prepare_changes(struct decision *decision, struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    const bool restores = body->tier_change_count > 0 && body->tier_change->operation == TIER_RESTORE;
    const struct topic_image *original =
        restores ? image_topic_by_id(decision->image, body->tier_change->topic_id) : NULL;

    if (is_about_mirrors(request) || body->tier_change_count > 0) {
        prepare_placement(decision, request);
    }
    if (original != NULL && api_machine(request)->balancer != NULL) {
        prepare_restore(decision, api_machine(request)->balancer, original);
    }
}

/* Whoever stores a session can act as any user, as the sender of an Envelope can, and an event can name any user. */
static void store_for_member(const struct decision *decision, struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_response *response = request->response;

    response->responses_count = 1;
    response->responses = arena_need(decision->arena, 1, sizeof(*response->responses));
    response->responses->resource_name = STRING("");
    if (!rpc_request_is_from_member(request) || request->enveloped) {
        response->responses->error_code = ERROR_CLUSTER_AUTHORIZATION_FAILED;
    } else if (body->session_id.size > 0) {
        response->responses->error_code = (int16_t)session_table_store(decision, body->session_id, body->session_value);
    } else {
        event_table_add_reported(decision, body->events, (size_t)body->events_count);
    }
}

static void incremental_alter_configs(const struct decision *decision, struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;

    if (body->session_id.size > 0 || body->events_count > 0) {
        store_for_member(decision, request);
        return;
    }
    if (is_about_mirrors(request)) {
        mirror_table_alter(decision, string_of(api_machine(request)->options.cluster_id), request->body,
                           request->response);
    } else {
        config_table_alter(decision, request->body, request->response);
    }
    tier_table_alter(decision, request->body, request->response);
}

static bool restores_topic(const struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;

    return body->tier_change_count > 0 && body->tier_change->operation == TIER_RESTORE && !body->validate_only;
}

static size_t incremental_alter_configs_size(const struct rpc_request *request)
{
    const struct image *image = api_machine(request)->image;

    return request->named + mirror_table_size(image, request->body) + tier_table_size(image, request->body);
}

static size_t create_topics_size(const struct rpc_request *request)
{
    const struct create_topics_request *body = request->body;
    const int32_t standard = config_int32(api_machine(request)->options.config, "num.partitions");
    int64_t partitions = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        partitions += body->topics[i].num_partitions > 0 ? body->topics[i].num_partitions : standard;
    }
    return request->named + (body->validate_only ? 0 : (size_t)partitions);
}

static void delete_topics(const struct decision *decision, struct rpc_request *request)
{
    topic_table_delete(decision, request->version, request->body, request->response);
}

static int32_t delete_topics_timeout_ms(const struct rpc_request *request)
{
    return ((const struct delete_topics_request *)request->body)->timeout_ms;
}

static size_t create_partitions_size(const struct rpc_request *request)
{
    const struct create_partitions_request *body = request->body;
    int64_t partitions = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        partitions += body->topics[i].count > 0 ? body->topics[i].count : 0;
    }
    return request->named + (body->validate_only ? 0 : (size_t)partitions);
}

/* A request for all partitions always counts as large. */
static size_t elect_leaders_size(const struct rpc_request *request)
{
    const struct elect_leaders_request *body = request->body;

    return body->topic_partitions_count < 0 ? (uint32_t)RPC_LOOK_AT_ONCE + 1 : request->named;
}

static void prepare_reassignments(struct decision *decision, struct rpc_request *request)
{
    const struct alter_partition_reassignments_request *body = request->body;
    struct balancer *balancer = api_machine(request)->balancer;
    size_t count = 0;

    if (balancer == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (size_t)body->topics[i].partitions_count;
    }
    int64_t *sizes = arena_need(decision->arena, count + 1, sizeof(*sizes));

    decision->capacity = balancer_capacity(balancer, decision->arena, CAPACITY_MANUAL);
    decision->partition_sizes = sizes;
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct topic_image *topic = image_topic_by_name(decision->image, body->topics[i].name);

        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            const int32_t index = body->topics[i].partitions[j].partition_index;

            *sizes++ = topic != NULL ? balancer_partition_size(balancer, topic_image_id(topic), index) : -1;
        }
    }
}

/* Each filter may have to examine every ACL. */
static size_t delete_acls_size(const struct rpc_request *request)
{
    return request->named * (1 + acl_set_count(image_acls(api_machine(request)->image)));
}

/* UpdateFeatures (KIP-584). */
static void update_features(const struct decision *decision, struct rpc_request *request)
{
    feature_table_update(decision, request->version, request->body, request->response);
}

/* UnregisterBroker: a node is taken out of the cluster for good. */
static void unregister_broker(const struct decision *decision, struct rpc_request *request)
{
    broker_table_unregister(decision, request->body, request->response);
}

static void unregister_broker_applied(struct machine *machine, struct rpc_request *request, int64_t offset)
{
    const struct unregister_broker_request *body = request->body;

    (void)offset;
    heartbeat_table_remove(&machine->heartbeats, body->broker_id);
}

#define WRITE(...) .detail = &(const struct api_write){.decide = __VA_ARGS__}

static const struct rpc_route routes[] = {
    {RPC_SHARED_API(API_FETCH), api_fetch, rpc_for_members},
    {RPC_SHARED_API(API_SASL_HANDSHAKE), rpc_handle_sasl_handshake},
    {RPC_SHARED_API(API_API_VERSIONS), api_api_versions},
    {RPC_SHARED_API(API_CREATE_TOPICS), api_write_handle,
     WRITE(create_topics, .prepare = prepare_placement, .size = create_topics_size)},
    {RPC_SHARED_API(API_DELETE_TOPICS), api_write_handle,
     WRITE(delete_topics, .size = request_size, .timeout_ms = delete_topics_timeout_ms)},
    {RPC_SHARED_API(API_DESCRIBE_ACLS), rpc_handle_describe_acls},
    {RPC_SHARED_API(API_CREATE_ACLS), api_write_handle,
     WRITE(create_acls, .size = request_size, .error_message = "The controllers could not commit the new ACLs.")},
    {RPC_SHARED_API(API_DELETE_ACLS), api_write_handle,
     WRITE(delete_acls, .size = delete_acls_size,
           .error_message = "The controllers could not commit the removal of the ACLs.")},
    {RPC_SHARED_API(API_DESCRIBE_CONFIGS), api_describe_configs},
    {RPC_SHARED_API(API_ALTER_CONFIGS), api_write_handle, WRITE(alter_configs, .size = request_size)},
    {RPC_SHARED_API(API_SASL_AUTHENTICATE), rpc_handle_sasl_authenticate},
    {RPC_SHARED_API(API_CREATE_PARTITIONS), api_write_handle,
     WRITE(create_partitions, .prepare = prepare_placement, .size = create_partitions_size)},
    {RPC_SHARED_API(API_CREATE_DELEGATION_TOKEN), api_write_handle,
     WRITE(api_decide_token, .size = api_token_decision_size)},
    {RPC_SHARED_API(API_RENEW_DELEGATION_TOKEN), api_write_handle,
     WRITE(api_decide_token, .size = api_token_decision_size)},
    {RPC_SHARED_API(API_EXPIRE_DELEGATION_TOKEN), api_write_handle,
     WRITE(api_decide_token, .size = api_token_decision_size)},
    {RPC_SHARED_API(API_DESCRIBE_DELEGATION_TOKEN), rpc_handle_describe_delegation_token},
    {RPC_SHARED_API(API_ELECT_LEADERS), api_write_handle,
     WRITE(elect_leaders, .prepare = prepare_addresses, .size = elect_leaders_size, .by_log_ends = true,
           .error_message = "The controllers could not commit the leader election.")},
    {RPC_SHARED_API(API_INCREMENTAL_ALTER_CONFIGS), change_configs,
     WRITE(incremental_alter_configs, .prepare = prepare_changes, .size = incremental_alter_configs_size,
           .is_mutation = restores_topic)},
    {RPC_SHARED_API(API_ALTER_PARTITION_REASSIGNMENTS), api_write_handle,
     WRITE(alter_partition_reassignments, .prepare = prepare_reassignments, .size = request_size,
           .error_message = "The controllers could not commit the reassignment.")},
    {RPC_SHARED_API(API_LIST_PARTITION_REASSIGNMENTS), api_list_partition_reassignments},
    {RPC_SHARED_API(API_DESCRIBE_CLIENT_QUOTAS), rpc_handle_describe_client_quotas},
    {RPC_SHARED_API(API_ALTER_CLIENT_QUOTAS), api_write_handle,
     WRITE(alter_client_quotas, .size = request_size,
           .error_message = "The controllers could not commit the quota change.")},
    {RPC_SHARED_API(API_DESCRIBE_USER_SCRAM_CREDENTIALS), api_describe_user_scram_credentials},
    {RPC_SHARED_API(API_ALTER_USER_SCRAM_CREDENTIALS), api_write_handle,
     WRITE(alter_user_scram_credentials, .size = request_size,
           .error_message = "The controllers could not commit the credential change.")},
    {RPC_SHARED_API(API_DESCRIBE_QUORUM), api_describe_quorum},
    /* Always decided at once, on the loop: the leader's acknowledgements wait for the result, which must not queue
     * behind the creation of a thousand topics. The work is bounded, because only registered nodes are served and they
     * send at most a thousand partitions per request. */
    {RPC_API(API_ALTER_PARTITION, 2, 3, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_write_handle, WRITE(alter_partition, .direct = true)},
    {RPC_SHARED_API(API_UPDATE_FEATURES), api_write_handle, WRITE(update_features)},
    {RPC_SHARED_API(API_ENVELOPE), rpc_handle_envelope},
    {RPC_API(API_FETCH_SNAPSHOT, 0, 1, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_fetch_snapshot},
    {RPC_SHARED_API(API_DESCRIBE_CLUSTER), api_describe_cluster},
    {RPC_API(API_BROKER_REGISTRATION, 0, 4, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_register_broker, WRITE(api_decide_registration, .applied = api_registered, .direct = true)},
    {RPC_API(API_BROKER_HEARTBEAT, 0, 2, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_write_handle, WRITE(api_decide_heartbeat, .hasty = true, .direct = true)},
    {RPC_SHARED_API(API_UNREGISTER_BROKER), api_write_handle,
     WRITE(unregister_broker, .applied = unregister_broker_applied)},
    {RPC_API(API_ALLOCATE_PRODUCER_IDS, 0, 0, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_write_handle, WRITE(allocate_producer_ids)},
    {RPC_API(API_ASSIGN_REPLICAS_TO_DIRS, 0, 0, rpc_for_members, rpc_fail_whole, rpc_order_anything, &NOT_AUDITED),
     api_write_handle, WRITE(assign_replicas_to_dirs, .size = request_size, .direct = true, .by_log_ends = true)},
    {RPC_SHARED_API(API_LIST_CONFIG_RESOURCES), api_list_config_resources},
    {RPC_SHARED_API(API_DESCRIBE_TOPIC_PARTITIONS), api_describe_topic_partitions},
    {RPC_SHARED_API(API_ADD_RAFT_VOTER), api_change_quorum},
    {RPC_SHARED_API(API_REMOVE_RAFT_VOTER), api_change_quorum},
    {RPC_SHARED_API(API_UNREGISTER_CONTROLLER), api_change_quorum},
};

const struct rpc_route *api_routes(size_t *count)
{
    *count = ARRAY_COUNT(routes);
    return routes;
}
