/* The pages of a node's metrics, written from what its loops have given. On the thread of the HTTP listener. Names are
 * ours (millrace_...) and, where Kafka has the thing too, those that dashboards for Kafka ask for: of its JMX exporter
 * (kafka_server_...) and of kafka_exporter (kafka_topic_..., kafka_consumergroup_...). */
#ifndef MONITOR_NODE_PAGES_H
#define MONITOR_NODE_PAGES_H

#include "common/metrics/exposition.h"
#include "storage-node/lag/lag_table.h"
#include "storage-node/monitor/shard_metrics.h"

/* A log directory. */
struct directory_metrics {
    const char *path;
    bool failed;
    bool measured; /* its file system told of its room */
    uint64_t total;
    uint64_t usable;
};

/* Everything is borrowed. */
struct node_view {
    int32_t node_id;
    const struct image *image; /* NULL: the first loop has not told yet */
    const struct shard_report *const *shards;
    uint32_t shard_count;
    const double *idle; /* the share of its time that each loop has nothing to do */
    const struct rpc_route *routes;
    size_t route_count;
    const struct lag_table *lag; /* NULL: nothing is known yet */
    int64_t now_ms;              /* wall clock */
    const struct string *listener_names;
    size_t listener_count;
    const struct directory_metrics *directories;
    size_t directory_count;
};

struct topic_metrics;
/* `lines` is kept from one page to the next. */
void node_pages_metrics(const struct node_view *view, struct topic_metrics *lines, struct exposition *out);
void node_pages_partitions(const struct node_view *view, struct exposition *out);

#endif
