/* Sets up how each log directory makes small writes of class fsync durable, and tells the operator: through a
 * write-ahead log, or by a sync of each segment. For the first loop. */
#ifndef NODE_SYNC_METHOD_H
#define NODE_SYNC_METHOD_H

#include <stddef.h>

struct node;
struct rpc_request;
struct shard;

/* Gives a new shard its part in one of the directory's write-ahead logs. Shards must be created in order. */
void sync_method_add_wal(struct shard *shard, size_t directory);
/* At the start, before the node has metadata. Blocks to inspect the file system. */
void sync_method_log(struct node *node, size_t directory);
/* Adds the working directories to the field `self` of a DescribeCluster response, if it has that field and the sender
 * may describe the cluster. Does not touch the disks. */
void sync_method_report(const struct node *node, struct rpc_request *request);

#endif
