/* `access` functions (common/rpc/server/access.h) of the node's routes whose class depends on the request. */
#ifndef SERVER_ROUTE_ACCESS_H
#define SERVER_ROUTE_ACCESS_H

#include "common/rpc/server/access.h"

/* Members only if the request has a replica id, else clients. */
struct rpc_rule fetch_access(const struct rpc_request *request);
/* Members only from version 4 on, which partition leaders send; earlier versions are for clients. */
struct rpc_rule add_partitions_to_txn_access(const struct rpc_request *request);
/* Members only if any marker is a commit. Clients may abort: that is how Kafka's tools end a hanging transaction
 * (KIP-664). */
struct rpc_rule write_txn_markers_access(const struct rpc_request *request);

/* For rpc_server_options: whether `subject` is that of the node's own certificate on the listener. */
bool node_is_server_certificate(void *shard, uint32_t listener, struct string subject);

#endif
