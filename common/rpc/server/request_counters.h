/* Request and connection counters of an RPC server. Each loop has its own, and the metrics endpoint adds them up. */
#ifndef RPC_REQUEST_COUNTERS_H
#define RPC_REQUEST_COUNTERS_H

#include "common/metrics/histogram.h"

struct exposition;
struct rpc_route;

/* The number of error codes with a counter of their own. Higher codes are counted under the last. */
#define RPC_ERRORS 144

struct rpc_counters {
    struct histogram latency; /* from receiving the request to sending its response */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint32_t errors[RPC_ERRORS]; /* responses, by their first error code; [0] counts code -1 */
};

/* The number of listeners with a connection count of their own. Further ones are counted under the last. */
#define RPC_LISTENERS 8

struct rpc_server_stats {
    uint32_t connections;
    uint32_t by_listener[RPC_LISTENERS]; /* the open connections of each listener */
    uint64_t connections_total;
    uint64_t requests_total;
    uint64_t bad_frames_total; /* connections closed because of undecodable bytes */
    size_t receive_bytes;
};

void rpc_counters_merge(struct rpc_counters *into, const struct rpc_counters *from);
void rpc_stats_merge(struct rpc_server_stats *into, const struct rpc_server_stats *from);
/* Writes the request metrics. `tallies` has one entry for each route. */
void rpc_counters_write(struct exposition *out, const struct rpc_route *routes, size_t route_count,
                        const struct rpc_counters *tallies);
void rpc_stats_write(struct exposition *out, const struct rpc_server_stats *stats);

#endif
