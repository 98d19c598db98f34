/* Tells the operator how each log directory makes small writes of class fsync durable, and why: through the write-ahead
 * log, or by a sync of each segment. For the first loop. */
#ifndef NODE_SYNC_METHOD_H
#define NODE_SYNC_METHOD_H

#include <stddef.h>

struct node;
struct rpc_request;

/* At the start, before the node has metadata. Blocks to inspect the file system. */
void sync_method_log(struct node *node, size_t directory);
/* Adds the working directories to the field `self` of a DescribeCluster response, if it has that field and the sender
 * may describe the cluster. Does not touch the disks. */
void sync_method_report(const struct node *node, struct rpc_request *request);

#endif
