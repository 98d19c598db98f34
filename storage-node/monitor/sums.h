/* What the loops' facts come to: of the node, of its topics, of its APIs. */
#ifndef MONITOR_SUMS_H
#define MONITOR_SUMS_H

#include "common/base/arena.h"
#include "storage-node/monitor/node_pages.h"

struct partition_sums {
    uint64_t replicas;
    uint64_t online;
    uint64_t leading;
    uint64_t led_replicas;     /* of the partitions that it leads */
    uint64_t preferred;        /* of those that it leads: it should */
    uint64_t under_replicated; /* likewise, as the next two: fewer in sync than there are replicas, */
    uint64_t under_min_isr;    /* ... than min.insync.replicas, */
    uint64_t at_min_isr;       /* ... as many */
    uint64_t bytes;
    uint64_t unsynced;
};

struct topic_sums {
    struct uuid id;
    struct string name; /* of the view's image */
    struct partition_sums partitions;
    struct topic_traffic traffic;
};

struct node_sums {
    struct partition_sums partitions;
    struct replica_tally replicas;
    uint64_t copied_out;
    struct topic_sums *topics;    /* those that the image knows, by name */
    size_t topic_count;
    struct rpc_counters *tallies; /* as the routes */
    const struct rpc_route *routes;
    size_t route_count;
    struct rpc_server_stats server;
    uint64_t producers;
};

/* Lives in `arena`. */
void node_sums_make(const struct node_view *view, struct arena *arena, struct node_sums *sums);

#endif
