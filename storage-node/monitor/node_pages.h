/* Renders a node's metrics pages from the snapshots of its loops, on the thread of the HTTP listener. Metrics are named
 * millrace_*. Where Kafka has an equivalent, they have the names that Kafka dashboards query: those of its JMX exporter
 * (kafka_server_*) and of kafka_exporter (kafka_topic_*, kafka_consumergroup_*). */
#ifndef MONITOR_NODE_PAGES_H
#define MONITOR_NODE_PAGES_H

#include "common/env/disk_estimate.h"
#include "common/http/disk_metrics.h"
#include "common/metrics/exposition.h"
#include "storage-node/lag/lag_table.h"
#include "storage-node/monitor/shard_metrics.h"

/* The input for a page. All pointers are borrowed. */
struct node_view {
    const struct image *image; /* NULL: the first loop has not reported yet */
    const struct shard_report *const *shards;
    uint32_t shard_count;
    const double *idle; /* for each loop, the fraction of its time that it is idle */
    const struct rpc_route *routes;
    size_t route_count;
    const struct lag_table *lag; /* NULL: no lag is known yet */
    int64_t now_ms;              /* wall clock */
    const struct string *listener_names;
    size_t listener_count;
    const struct directory_metrics *directories;
    int64_t full_in_ms[REPLICA_DIRECTORIES_MAX]; /* as in struct service */
    const struct disk_estimate *estimates[REPLICA_DIRECTORIES_MAX]; /* of those */
    enum write_path_state write_paths[REPLICA_DIRECTORIES_MAX];
    size_t directory_count;
};

struct topic_metrics;
/* The caller keeps `lines` from one scrape to the next. */
void node_pages_metrics(const struct node_view *view, struct topic_metrics *lines, struct exposition *out);
void node_pages_partitions(const struct node_view *view, struct exposition *out);
/* The part of /metrics about hot partitions and keys. `arena` is for temporary memory. */
void node_pages_hot_partitions(const struct node_view *view, struct arena *arena, struct exposition *out);

#endif
