/* The APIs that a storage node offers. */
#include "common/base/attributes.h"
#include "common/rpc/login.h"
#include "storage-node/server/handlers/handlers.h"

const struct rpc_route *node_routes(size_t *count)
{
    static const struct rpc_route ROUTES[] = {
        /* Told from 0 on although 0-2 are refused: librdkafka takes a row that starts later for a broker without
         * compression (KAFKA-18659). */
        {API_PRODUCE, 0, 13, handle_produce},
        {API_FETCH, 4, 18, handle_fetch},
        {API_LIST_OFFSETS, 1, 11, handle_list_offsets},
        {API_METADATA, 0, 13, handle_metadata},
        {API_OFFSET_COMMIT, 2, 10, handle_offset_commit},
        {API_OFFSET_FETCH, 1, 10, handle_offset_fetch},
        {API_FIND_COORDINATOR, 0, 6, handle_find_coordinator},
        {API_JOIN_GROUP, 0, 9, handle_join_group},
        {API_HEARTBEAT, 0, 4, handle_heartbeat},
        {API_LEAVE_GROUP, 0, 5, handle_leave_group},
        {API_SYNC_GROUP, 0, 5, handle_sync_group},
        {API_DESCRIBE_GROUPS, 0, 6, handle_describe_groups},
        {API_LIST_GROUPS, 0, 5, handle_list_groups},
        {API_SASL_HANDSHAKE, 0, 1, rpc_handle_sasl_handshake},
        {API_API_VERSIONS, 0, 5, handle_api_versions},
        {API_CREATE_TOPICS, 2, 7, handle_forward},
        {API_DELETE_TOPICS, 1, 6, handle_forward},
        {API_DELETE_RECORDS, 0, 2, handle_delete_records},
        {API_INIT_PRODUCER_ID, 0, 5, handle_init_producer_id},
        {API_OFFSET_FOR_LEADER_EPOCH, 2, 4, handle_offset_for_leader_epoch},
        {API_ADD_PARTITIONS_TO_TXN, 0, 5, handle_add_partitions_to_txn},
        {API_ADD_OFFSETS_TO_TXN, 0, 4, handle_add_offsets_to_txn},
        {API_END_TXN, 0, 5, handle_end_txn},
        {API_WRITE_TXN_MARKERS, 1, 2, handle_write_txn_markers},
        {API_TXN_OFFSET_COMMIT, 0, 6, handle_txn_offset_commit},
        {API_DESCRIBE_ACLS, 1, 3, handle_describe_acls},
        {API_CREATE_ACLS, 1, 3, handle_create_acls},
        {API_DELETE_ACLS, 1, 3, handle_delete_acls},
        {API_DESCRIBE_CONFIGS, 1, 4, handle_describe_configs},
        {API_ALTER_CONFIGS, 0, 2, handle_forward},
        {API_ALTER_REPLICA_LOG_DIRS, 1, 2, handle_alter_replica_log_dirs},
        {API_DESCRIBE_LOG_DIRS, 1, 5, handle_describe_log_dirs},
        {API_SASL_AUTHENTICATE, 0, 2, rpc_handle_sasl_authenticate},
        {API_CREATE_PARTITIONS, 0, 3, handle_forward},
        {API_CREATE_DELEGATION_TOKEN, 1, 3, handle_create_delegation_token},
        {API_RENEW_DELEGATION_TOKEN, 1, 2, handle_renew_delegation_token},
        {API_EXPIRE_DELEGATION_TOKEN, 1, 2, handle_expire_delegation_token},
        {API_DESCRIBE_DELEGATION_TOKEN, 1, 3, handle_describe_delegation_token},
        {API_DELETE_GROUPS, 0, 3, handle_delete_groups},
        {API_ELECT_LEADERS, 0, 2, handle_forward},
        {API_INCREMENTAL_ALTER_CONFIGS, 0, 1, handle_incremental_alter_configs},
        {API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, handle_forward},
        {API_LIST_PARTITION_REASSIGNMENTS, 0, 0, handle_forward},
        {API_OFFSET_DELETE, 0, 0, handle_offset_delete},
        {API_DESCRIBE_CLIENT_QUOTAS, 0, 1, handle_describe_client_quotas},
        {API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, handle_forward},
        {API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, handle_forward},
        {API_DESCRIBE_QUORUM, 0, 2, handle_forward},
        {API_UPDATE_FEATURES, 0, 2, handle_forward},
        {API_DESCRIBE_CLUSTER, 0, 2, handle_describe_cluster},
        {API_DESCRIBE_PRODUCERS, 0, 0, handle_describe_producers},
        {API_UNREGISTER_BROKER, 0, 0, handle_forward},
        {API_DESCRIBE_TRANSACTIONS, 0, 0, handle_describe_transactions},
        {API_LIST_TRANSACTIONS, 0, 2, handle_list_transactions},
        {API_CONSUMER_GROUP_HEARTBEAT, 0, 1, handle_consumer_group_heartbeat},
        {API_CONSUMER_GROUP_DESCRIBE, 0, 1, handle_consumer_group_describe},
        {API_LIST_CONFIG_RESOURCES, 0, 1, handle_forward},
        {API_DESCRIBE_TOPIC_PARTITIONS, 0, 0, handle_describe_topic_partitions},
        {API_STREAMS_GROUP_HEARTBEAT, 0, 0, handle_streams_group_heartbeat},
        {API_STREAMS_GROUP_DESCRIBE, 0, 0, handle_streams_group_describe},
    };

    *count = ARRAY_COUNT(ROUTES);
    return ROUTES;
}
