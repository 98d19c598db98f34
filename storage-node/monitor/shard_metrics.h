/* The metrics snapshot of one loop. The loop collects it on request, a part in each iteration, and hands it to the
 * metrics thread (common/http/snapshot_handoff.h). There are two reports: the loop writes one while the thread reads
 * the previous one, so a busy loop cannot block a scrape. Their memory is reused. */
#ifndef MONITOR_SHARD_METRICS_H
#define MONITOR_SHARD_METRICS_H

#include "common/http/snapshot_handoff.h"
#include "common/rpc/problems.h"
#include "storage-node/hot_keys/key_table.h"
#include "storage-node/monitor/damage_metrics.h"
#include "storage-node/monitor/mirror_metrics.h"
#include "storage-node/monitor/tier_metrics.h"
#include "storage-node/schemas/schema_counters.h"
#include "storage-node/scrub/scrub.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/shard/shard.h"
#include "storage-node/server/share/window/share_window.h"

/* One replica on this node. */
struct partition_metrics {
    struct uuid topic_id;
    int32_t index;
    int32_t min_isr;            /* at most `replicas` */
    int16_t replication_factor; /* `replicas` without those that a reassignment adds */
    bool online;
    bool offline;      /* its log has failed */
    bool dead_letters; /* its topic may take them */
    bool leads;
    /* The values of /metrics/partitions. All are int64_t, because partition_pages.c reads them by offset. */
    int64_t replicas;
    int64_t in_sync;
    int64_t under_replicated; /* 1: a replica is out of sync; else 0 */
    int64_t preferred;        /* 1: the preferred replica is the leader; else 0 */
    int64_t leader_id;        /* -1: none */
    int64_t start;
    int64_t high_watermark;
    int64_t size;
    int64_t unsynced; /* bytes below the high watermark that are not synced yet */
    int64_t remote_bytes; /* this and the next: -1 unless the node leads it and it is tiered */
    int64_t pending_bytes;
};

/* One of the partitions whose batches the loop has sampled. Keys are users' data, and never part of a report. */
struct hot_metrics {
    struct uuid topic_id;
    int32_t index;
    int64_t bytes_per_second;     /* produced */
    int64_t key_bytes_per_second; /* of its heaviest key */
};

/* The state of the whole node, which the first loop reports. */
struct node_metrics {
    char cluster_id[SERVICE_CLUSTER_ID_MAX + 1]; /* empty until the node knows it */
    struct image *image; /* a reference, or NULL */
    bool ready;          /* the node has registered, caught up and entered service */
    bool fenced;
    bool unheard; /* no heartbeat was accepted for so long that the node may be fenced without knowing it */
    bool stopping;
    bool address_pending; /* advertised.listeners.delay.ms has not passed */
    uint64_t failed; /* a bit for each log directory that is out of service */
    struct scrub_status scrubs[REPLICA_DIRECTORIES_MAX];
};

struct shard_report {
    bool known;      /* false: the report has never been filled */
    uint64_t now_ns; /* this loop's clock when the report was completed */
    uint64_t idle_ns;
    struct env_stall stall;
    struct rpc_server_stats server;
    struct rpc_counters *tallies; /* one for each route */
    size_t producers;
    struct partition_metrics *partitions;
    size_t partition_count;
    size_t partition_capacity;
    struct topic_traffic *traffic;
    size_t traffic_count;
    size_t traffic_capacity;
    struct hot_metrics hot[HOT_PARTITIONS_MAX];
    size_t hot_count;
    uint64_t copied_out; /* bytes of records sent to followers */
    struct replica_tally replicas;
    struct disk_bytes disk_bytes[REPLICA_DIRECTORIES_MAX];
    struct share_tally shares;
    struct schema_counters schemas;
    struct mirror_snapshot mirrors;
    struct tier_snapshot tier;
    struct damage_snapshot damage;
    struct problem_set problems;
    struct node_metrics node; /* filled by the first loop only */
};

struct shard_metrics {
    struct handoff handoff;
    struct shard *shard;
    /* Fills the zeroed `node`. Set for the first loop only, else NULL. */
    void (*look)(void *context, struct node_metrics *node);
    /* Runs this loop's checks for problems. NULL: there are none. */
    void (*find_problems)(struct shard *shard, struct problem_set *set);
    void *look_context;
    const struct rpc_route *routes;
    size_t route_count;
    struct shard_report reports[2];
    struct shard_report *last;  /* owned by the metrics thread */
    struct shard_report *draft; /* owned by the loop while a snapshot is requested */
    struct replica_walk walk;   /* collects the partitions */
    struct env_step step;       /* then copies the traffic counters */
    size_t traffic_at;          /* the cursor of `step` */
};

/* Borrows the shard until shard_metrics_deinit. Snapshots may be requested afterwards. */
void shard_metrics_init(struct shard_metrics *metrics, struct shard *shard);
/* Call after the loop has ended. */
void shard_metrics_deinit(struct shard_metrics *metrics);
/* Makes a newly delivered report `last`. The metrics thread must call this before it reads `last` and before it
 * requests another snapshot. */
void shard_metrics_take(struct shard_metrics *metrics);

#endif
