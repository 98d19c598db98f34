/* An answer that says of everything that was asked: it failed. */
#include "common/rpc/server/error_response.h"

#include "wire/add_partitions_to_txn.h"
#include "wire/allocate_producer_ids.h"
#include "wire/alter_configs.h"
#include "wire/alter_partition.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/assign_replicas_to_dirs.h"
#include "wire/broker_heartbeat.h"
#include "wire/broker_registration.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/describe_quorum.h"
#include "wire/describe_topic_partitions.h"
#include "wire/describe_user_scram_credentials.h"
#include "wire/elect_leaders.h"
#include "wire/envelope.h"
#include "wire/fetch.h"
#include "wire/fetch_snapshot.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_config_resources.h"
#include "wire/list_offsets.h"
#include "wire/list_partition_reassignments.h"
#include "wire/offset_for_leader_epoch.h"
#include "wire/unregister_broker.h"
#include "wire/update_features.h"
#include "wire/write_txn_markers.h"

static void fail_create_topics(struct rpc_request *request, int16_t error, struct string text)
{
    const struct create_topics_request *body = request->body;
    struct create_topics_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        create_topics_response_topics_init(&response->topics[i]);
        response->topics[i].name = body->topics[i].name;
        response->topics[i].error_code = error;
        response->topics[i].error_message = text;
    }
}

static void fail_delete_topics(struct rpc_request *request, int16_t error, struct string text)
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
        response->responses[i].error_code = error;
        response->responses[i].error_message = text;
    }
}

static void fail_create_partitions(struct rpc_request *request, int16_t error, struct string text)
{
    const struct create_partitions_request *body = request->body;
    struct create_partitions_response *response = request->response;

    response->results_count = body->topics_count;
    response->results = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->topics_count; i++) {
        create_partitions_response_results_init(&response->results[i]);
        response->results[i].name = body->topics[i].name;
        response->results[i].error_code = error;
        response->results[i].error_message = text;
    }
}

static void fail_alter_configs(struct rpc_request *request, int16_t error, struct string text)
{
    const struct alter_configs_request *body = request->body;
    struct alter_configs_response *response = request->response;

    response->responses_count = body->resources_count;
    response->responses = arena_need(&request->arena, (size_t)body->resources_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->resources_count; i++) {
        alter_configs_response_responses_init(&response->responses[i]);
        response->responses[i].resource_type = body->resources[i].resource_type;
        response->responses[i].resource_name = body->resources[i].resource_name;
        response->responses[i].error_code = error;
        response->responses[i].error_message = text;
    }
}

static void fail_incremental_alter_configs(struct rpc_request *request, int16_t error, struct string text)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_response *response = request->response;

    response->responses_count = body->resources_count;
    response->responses = arena_need(&request->arena, (size_t)body->resources_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->resources_count; i++) {
        incremental_alter_configs_response_responses_init(&response->responses[i]);
        response->responses[i].resource_type = body->resources[i].resource_type;
        response->responses[i].resource_name = body->resources[i].resource_name;
        response->responses[i].error_code = error;
        response->responses[i].error_message = text;
    }
}

static void fail_describe_configs(struct rpc_request *request, int16_t error, struct string text)
{
    const struct describe_configs_request *body = request->body;
    struct describe_configs_response *response = request->response;

    response->results_count = body->resources_count;
    response->results = arena_need(&request->arena, (size_t)body->resources_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->resources_count; i++) {
        describe_configs_response_results_init(&response->results[i]);
        response->results[i].resource_type = body->resources[i].resource_type;
        response->results[i].resource_name = body->resources[i].resource_name;
        response->results[i].error_code = error;
        response->results[i].error_message = text;
    }
}

static void fail_elect_leaders(struct rpc_request *request, int16_t error, struct string text)
{
    const struct elect_leaders_request *body = request->body;
    struct elect_leaders_response *response = request->response;
    const int32_t count = body->topic_partitions_count > 0 ? body->topic_partitions_count : 0;

    response->error_code = error;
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
            row->partition_result[j].error_code = error;
            row->partition_result[j].error_message = text;
        }
    }
}

static void fail_alter_credentials(struct rpc_request *request, int16_t error, struct string text)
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
        response->results[i].error_code = error;
        response->results[i].error_message = text;
    }
}

static void fail_fetch(struct rpc_request *request, int16_t error)
{
    const struct fetch_request *body = request->body;
    struct fetch_response *response = request->response;

    response->error_code = error;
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
            row->partitions[j].error_code = error;
            row->partitions[j].high_watermark = -1;
            row->partitions[j].records = RECORDS_EMPTY;
        }
    }
}

static void fail_list_offsets(struct rpc_request *request, int16_t error)
{
    const struct list_offsets_request *body = request->body;
    struct list_offsets_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct list_offsets_request_topics *topic = &body->topics[i];
        struct list_offsets_response_topics *row = &response->topics[i];

        list_offsets_response_topics_init(row);
        row->name = topic->name;
        row->partitions_count = topic->partitions_count;
        row->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*row->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            list_offsets_response_topics_partitions_init(&row->partitions[j]);
            row->partitions[j].partition_index = topic->partitions[j].partition_index;
            row->partitions[j].error_code = error;
        }
    }
}

static void fail_offset_for_leader_epoch(struct rpc_request *request, int16_t error)
{
    const struct offset_for_leader_epoch_request *body = request->body;
    struct offset_for_leader_epoch_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_for_leader_epoch_request_topics *topic = &body->topics[i];
        struct offset_for_leader_epoch_response_topics *row = &response->topics[i];

        offset_for_leader_epoch_response_topics_init(row);
        row->topic = topic->topic;
        row->partitions_count = topic->partitions_count;
        row->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*row->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            offset_for_leader_epoch_response_topics_partitions_init(&row->partitions[j]);
            row->partitions[j].partition = topic->partitions[j].partition;
            row->partitions[j].error_code = error;
        }
    }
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

static void fail_write_txn_markers(struct rpc_request *request, int16_t error)
{
    const struct write_txn_markers_request *body = request->body;
    struct write_txn_markers_response *response = request->response;

    response->markers_count = body->markers_count;
    response->markers = arena_need(&request->arena, (size_t)body->markers_count, sizeof(*response->markers));
    for (int32_t i = 0; i < body->markers_count; i++) {
        fail_marker(&body->markers[i], &response->markers[i], error, &request->arena);
    }
}

/* False if the request is for all topics: the response has errors only for named ones. */
static bool fail_describe_topic_partitions(struct rpc_request *request, int16_t error)
{
    const struct describe_topic_partitions_request *body = request->body;
    struct describe_topic_partitions_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        describe_topic_partitions_response_topics_init(&response->topics[i]);
        response->topics[i].name = body->topics[i].name;
        response->topics[i].error_code = error;
    }
    return body->topics_count > 0;
}

/* For the APIs whose response has one error for the whole request. */
static bool fail_as_a_whole(struct rpc_request *request, int16_t error, const char *text)
{
    switch (request->api->key) {
    case API_DESCRIBE_USER_SCRAM_CREDENTIALS:
        ((struct describe_user_scram_credentials_response *)request->response)->error_code = error;
        ((struct describe_user_scram_credentials_response *)request->response)->error_message = string_of(text);
        break;
    case API_ALTER_PARTITION_REASSIGNMENTS:
        ((struct alter_partition_reassignments_response *)request->response)->error_code = error;
        ((struct alter_partition_reassignments_response *)request->response)->error_message = string_of(text);
        break;
    case API_LIST_PARTITION_REASSIGNMENTS:
        ((struct list_partition_reassignments_response *)request->response)->error_code = error;
        ((struct list_partition_reassignments_response *)request->response)->error_message = string_of(text);
        break;
    case API_DESCRIBE_QUORUM:
        ((struct describe_quorum_response *)request->response)->error_code = error;
        ((struct describe_quorum_response *)request->response)->error_message = string_of(text);
        break;
    case API_UNREGISTER_BROKER:
        ((struct unregister_broker_response *)request->response)->error_code = error;
        ((struct unregister_broker_response *)request->response)->error_message = string_of(text);
        break;
    case API_UPDATE_FEATURES:
        ((struct update_features_response *)request->response)->error_code = error;
        ((struct update_features_response *)request->response)->error_message = string_of(text);
        break;
    case API_LIST_CONFIG_RESOURCES:
        ((struct list_config_resources_response *)request->response)->error_code = error;
        break;
    case API_BROKER_REGISTRATION:
        ((struct broker_registration_response *)request->response)->error_code = error;
        break;
    case API_BROKER_HEARTBEAT:
        ((struct broker_heartbeat_response *)request->response)->error_code = error;
        break;
    case API_ALLOCATE_PRODUCER_IDS:
        ((struct allocate_producer_ids_response *)request->response)->error_code = error;
        break;
    case API_ALTER_PARTITION:
        ((struct alter_partition_response *)request->response)->error_code = error;
        break;
    case API_ASSIGN_REPLICAS_TO_DIRS:
        ((struct assign_replicas_to_dirs_response *)request->response)->error_code = error;
        break;
    case API_FETCH_SNAPSHOT:
        ((struct fetch_snapshot_response *)request->response)->error_code = error;
        break;
    case API_ENVELOPE:
        ((struct envelope_response *)request->response)->error_code = error;
        break;
    case API_ADD_PARTITIONS_TO_TXN:
        ((struct add_partitions_to_txn_response *)request->response)->error_code = error;
        return request->version >= 4; /* earlier versions have no error for the whole request */
    case API_DESCRIBE_CLUSTER:
        ((struct describe_cluster_response *)request->response)->error_code = error;
        ((struct describe_cluster_response *)request->response)->error_message = string_of(text);
        break;
    default:
        return false;
    }
    return true;
}

bool rpc_answer_failure(struct rpc_request *request, int16_t error, const char *text)
{
    switch (request->api->key) {
    case API_CREATE_TOPICS:
        fail_create_topics(request, error, string_of(text));
        break;
    case API_DELETE_TOPICS:
        fail_delete_topics(request, error, string_of(text));
        break;
    case API_CREATE_PARTITIONS:
        fail_create_partitions(request, error, string_of(text));
        break;
    case API_ALTER_CONFIGS:
        fail_alter_configs(request, error, string_of(text));
        break;
    case API_INCREMENTAL_ALTER_CONFIGS:
        fail_incremental_alter_configs(request, error, string_of(text));
        break;
    case API_DESCRIBE_CONFIGS:
        fail_describe_configs(request, error, string_of(text));
        break;
    case API_ELECT_LEADERS:
        fail_elect_leaders(request, error, string_of(text));
        break;
    case API_ALTER_USER_SCRAM_CREDENTIALS:
        fail_alter_credentials(request, error, string_of(text));
        break;
    case API_FETCH:
        fail_fetch(request, error);
        break;
    case API_LIST_OFFSETS:
        fail_list_offsets(request, error);
        break;
    case API_OFFSET_FOR_LEADER_EPOCH:
        fail_offset_for_leader_epoch(request, error);
        break;
    case API_WRITE_TXN_MARKERS:
        fail_write_txn_markers(request, error);
        break;
    case API_DESCRIBE_TOPIC_PARTITIONS:
        return fail_describe_topic_partitions(request, error);
    default:
        return fail_as_a_whole(request, error, text);
    }
    return true;
}
