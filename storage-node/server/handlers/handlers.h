/* The requests that a storage node answers, one file each, and the table of them. */
#ifndef HANDLERS_HANDLERS_H
#define HANDLERS_HANDLERS_H

#include "common/rpc/server.h"

void handle_produce(struct rpc_request *request);
void handle_fetch(struct rpc_request *request);
void handle_list_offsets(struct rpc_request *request);
void handle_metadata(struct rpc_request *request);
void handle_api_versions(struct rpc_request *request);
void handle_delete_records(struct rpc_request *request);
void handle_init_producer_id(struct rpc_request *request);
void handle_offset_for_leader_epoch(struct rpc_request *request);
void handle_alter_replica_log_dirs(struct rpc_request *request);
void handle_describe_log_dirs(struct rpc_request *request);
void handle_describe_cluster(struct rpc_request *request);
void handle_describe_topic_partitions(struct rpc_request *request);
void handle_describe_configs(struct rpc_request *request);
void handle_describe_acls(struct rpc_request *request);
void handle_create_acls(struct rpc_request *request);
void handle_delete_acls(struct rpc_request *request);
void handle_create_delegation_token(struct rpc_request *request);
void handle_renew_delegation_token(struct rpc_request *request);
void handle_expire_delegation_token(struct rpc_request *request);
void handle_describe_delegation_token(struct rpc_request *request);
void handle_describe_client_quotas(struct rpc_request *request);
void handle_describe_producers(struct rpc_request *request);
void handle_find_coordinator(struct rpc_request *request);
void handle_join_group(struct rpc_request *request);
void handle_sync_group(struct rpc_request *request);
void handle_consumer_group_describe(struct rpc_request *request);
void handle_consumer_group_heartbeat(struct rpc_request *request);
void handle_streams_group_describe(struct rpc_request *request);
void handle_streams_group_heartbeat(struct rpc_request *request);
void handle_heartbeat(struct rpc_request *request);
void handle_leave_group(struct rpc_request *request);
void handle_offset_commit(struct rpc_request *request);
void handle_offset_fetch(struct rpc_request *request);
void handle_add_offsets_to_txn(struct rpc_request *request);
void handle_txn_offset_commit(struct rpc_request *request);
void handle_describe_transactions(struct rpc_request *request);
void handle_list_transactions(struct rpc_request *request);
void handle_add_partitions_to_txn(struct rpc_request *request);
void handle_end_txn(struct rpc_request *request);
void handle_write_txn_markers(struct rpc_request *request);
void handle_offset_delete(struct rpc_request *request);
void handle_delete_groups(struct rpc_request *request);
void handle_describe_groups(struct rpc_request *request);
void handle_list_groups(struct rpc_request *request);
/* Passed on to the active controller: CreateTopics, DeleteTopics, CreatePartitions, AlterConfigs and so on. */
void handle_forward(struct rpc_request *request);
/* The same; `amend`, unless it is NULL, is called on the first loop with the response that is about to leave. */
void forward_and_amend(struct rpc_request *request, void (*amend)(struct rpc_request *request, void *context),
                       void *context);
void handle_incremental_alter_configs(struct rpc_request *request);

/* All of them, ascending by API key. */
const struct rpc_route *node_routes(size_t *count);

#endif
