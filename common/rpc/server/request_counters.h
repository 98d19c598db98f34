/* What became of a server's requests, by API. Each loop counts its own; who watches adds them up. */
#ifndef RPC_REQUEST_COUNTERS_H
#define RPC_REQUEST_COUNTERS_H

#include "common/metrics/histogram.h"

struct exposition;
struct rpc_route;

/* Codes of the errors that are counted by themselves; those behind them count as the last. */
#define RPC_ERRORS 144

struct rpc_counters {
    struct histogram latency; /* from the request's coming to its answer's leaving */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint32_t errors[RPC_ERRORS]; /* by code, of answers with an error in them: their first; [0]: code -1 */
};

/* Listeners whose connections are counted by themselves; those behind them count as the last. */
#define RPC_LISTENERS 8

struct rpc_server_stats {
    uint32_t connections;
    uint32_t by_listener[RPC_LISTENERS]; /* of them */
    uint64_t connections_total;
    uint64_t requests_total;
    uint64_t bad_frames_total; /* connections closed because of undecodable bytes */
    size_t receive_bytes;
};

void rpc_counters_merge(struct rpc_counters *into, const struct rpc_counters *from);
void rpc_stats_merge(struct rpc_server_stats *into, const struct rpc_server_stats *from);
/* As metrics: one tally for each route. */
void rpc_counters_write(struct exposition *out, const struct rpc_route *routes, size_t route_count,
                        const struct rpc_counters *tallies);
void rpc_stats_write(struct exposition *out, const struct rpc_server_stats *stats);

#endif
