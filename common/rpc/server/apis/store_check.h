/* DescribeCluster with a tier_query that has `probe`: a node or a controller tries its store for `millrace doctor`. */
#ifndef RPC_STORE_CHECK_H
#define RPC_STORE_CHECK_H

#include "common/base/uuid.h"

struct image;
struct rpc_request;
struct store;

/* Sets the probe's fields in the response's tier_report, which must exist, and completes the request within
 * TIER_PROBE_MS. `store` is NULL if the server has none. `owns`: the store must also have the cluster's recent claims.
 * The image is borrowed for the call. */
void rpc_check_store(struct rpc_request *request, struct store *store, const struct image *image,
                     struct uuid cluster_id, bool owns);

#endif
