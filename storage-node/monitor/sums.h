/* Adds up the loops' metrics snapshots (shard_metrics.h) for the whole node, by topic and by API. */
#ifndef MONITOR_SUMS_H
#define MONITOR_SUMS_H

#include "common/base/arena.h"
#include "storage-node/monitor/node_pages.h"

struct partition_sums {
    uint64_t replicas;
    uint64_t offline;
    uint64_t leading;
    uint64_t led_replicas;     /* replicas of the partitions that this node leads */
    uint64_t preferred;        /* led partitions whose preferred leader is this node */
    uint64_t under_replicated; /* led partitions whose ISR is smaller than the replication factor */
    uint64_t under_min_isr;    /* led partitions whose ISR is below min.insync.replicas */
    uint64_t at_min_isr;       /* led partitions whose ISR is exactly min.insync.replicas */
    uint64_t bytes;
    uint64_t unsynced;
};

struct topic_sums {
    struct uuid id;
    struct string name; /* borrowed from the view's image */
    struct partition_sums partitions;
    struct topic_traffic traffic;
};

struct node_sums {
    struct partition_sums partitions;
    struct replica_tally replicas;
    uint64_t copied_out;
    struct topic_sums *topics; /* only topics that are in the image, sorted by name */
    size_t topic_count;
    struct rpc_counters *tallies; /* one for each route of the view */
    struct rpc_server_stats server;
    uint64_t producers;
};

/* The arrays of `sums` are allocated in `arena`. */
void node_sums_make(const struct node_view *view, struct arena *arena, struct node_sums *sums);

#endif
