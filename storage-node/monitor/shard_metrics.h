/* What one loop of a node tells those who watch: gathered on the loop when somebody asks, a part in each turn, for the
 * asker's thread (common/http/snapshot_handoff.h). There are two reports: the loop writes one while the other, its
 * last, can be read, so a loop that has no time leaves nobody without an answer. Their memory is kept from one time to
 * the next. */
#ifndef MONITOR_SHARD_METRICS_H
#define MONITOR_SHARD_METRICS_H

#include "common/http/snapshot_handoff.h"
#include "storage-node/server/shard/shard.h"

/* A replica that this node has. */
struct partition_metrics {
    struct uuid topic_id;
    int32_t index;
    int32_t min_isr;
    int16_t replicas;
    int16_t in_sync;
    uint16_t directory;
    bool online;
    bool leads;
    bool preferred;    /* the first of its replicas leads */
    int32_t leader_id; /* -1: none */
    int64_t start;
    int64_t high_watermark;
    int64_t end;
    uint64_t size;
    uint64_t unsynced; /* bytes that are acknowledged and not synced */
};

/* What the first loop knows of the node. */
struct node_metrics {
    struct image *image; /* a reference, or NULL */
    bool ready;          /* it has been registered, caught up and in service */
    bool fenced;
    bool unheard; /* no heartbeat was accepted for so long that it may be fenced without knowing */
    bool stopping;
    uint64_t failed; /* a bit for each log directory that is out of service */
};

struct shard_report {
    bool known;       /* false: it has never told */
    uint64_t now_ns;  /* env time, of this loop */
    uint64_t idle_ns;
    struct rpc_server_stats server;
    struct rpc_counters *tallies; /* one for each route */
    size_t producers;
    struct partition_metrics *partitions;
    size_t partition_count;
    size_t partition_capacity;
    struct topic_traffic *traffic;
    size_t traffic_count;
    size_t traffic_capacity;
    uint64_t copied_out; /* to followers */
    struct replica_tally replicas;
    struct node_metrics node; /* of the first loop only */
};

struct shard_metrics {
    struct handoff handoff;
    struct shard *shard;
    /* On the first loop, else NULL: fills what is zero. */
    void (*look)(void *context, struct node_metrics *node);
    void *look_context;
    const struct rpc_route *routes;
    size_t route_count;
    struct shard_report reports[2];
    struct shard_report *last;  /* the asker's */
    struct shard_report *draft; /* the loop's while it is asked */
    struct replica_walk walk;   /* first the partitions, ... */
    struct env_step step;       /* ... then the traffic, ... */
    size_t traffic_at;          /* ... up to here */
};

/* Ready to be asked. Borrows the shard for the facts' life. */
void shard_metrics_init(struct shard_metrics *facts, struct shard *shard);
/* When the loop has ended. */
void shard_metrics_deinit(struct shard_metrics *facts);
/* For the asker, before he asks again and before he reads `last`: what the loop has given since is `last` now. */
void shard_metrics_take(struct shard_metrics *facts);

#endif
