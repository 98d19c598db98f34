/* The handlers of the requests that concern groups and their committed offsets. routes.c lists them. */
#ifndef SERVER_GROUP_HANDLERS_H
#define SERVER_GROUP_HANDLERS_H

#include "common/rpc/server/server.h"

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
void handle_txn_offset_commit(struct rpc_request *request);
void handle_offset_delete(struct rpc_request *request);
void handle_delete_groups(struct rpc_request *request);
void handle_describe_groups(struct rpc_request *request);
void handle_list_groups(struct rpc_request *request);

#endif
