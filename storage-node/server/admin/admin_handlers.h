/* The handlers of the requests that describe or administer the cluster. routes.c lists them. */
#ifndef SERVER_ADMIN_HANDLERS_H
#define SERVER_ADMIN_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_metadata(struct rpc_request *request);
void handle_delete_records(struct rpc_request *request);
void handle_alter_replica_log_dirs(struct rpc_request *request);
void handle_describe_log_dirs(struct rpc_request *request);
void handle_describe_cluster(struct rpc_request *request);
/* Adds the hot partitions to a DescribeCluster response, and completes it. On the first loop. */
void describe_hot_partitions(struct rpc_request *request);
/* Responds to a DescribeCluster with a tier_query. On the request's own loop, which holds its image. */
void describe_tiering(struct rpc_request *request);
void handle_describe_topic_partitions(struct rpc_request *request);
void handle_describe_configs(struct rpc_request *request);
/* Forwards the request to the active controller: CreateTopics, DeleteTopics, CreatePartitions, AlterConfigs, etc. */
void handle_forward(struct rpc_request *request);
/* Like handle_forward. `amend`, unless NULL, is called on the first loop and may edit the response before it is
 * sent. */
void forward_and_amend(struct rpc_request *request, void (*amend)(struct rpc_request *request, void *context),
                       void *context);
void handle_alter_configs(struct rpc_request *request);
void handle_incremental_alter_configs(struct rpc_request *request);
/* Takes over an IncrementalAlterConfigs that asks this node to reload certificates. False if it does not ask that. */
bool certificate_reload_take(struct rpc_request *request);

#endif
