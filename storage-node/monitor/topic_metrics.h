/* Writes the per-topic metrics within a size limit, however many topics there are. A topic that has series of its own
 * keeps them until it is deleted, because counters must not come and go. The remaining topics share the label
 * "(others)", which is not a valid topic name. */
#ifndef MONITOR_TOPIC_METRICS_H
#define MONITOR_TOPIC_METRICS_H

#include "storage-node/monitor/sums.h"

/* The bytes of the page that all topics together may use. */
#define TOPIC_METRICS_BYTES ((size_t)1300 << 10)

/* A sum of counters over a changing set of topics, exported so that it never decreases. */
struct steady_sum {
    struct topic_traffic exported;
    struct topic_traffic before; /* the raw sum at the previous scrape */
};

struct topic_metrics {
    struct map chosen; /* of struct chosen_topic, by id */
    size_t bytes;      /* the approximate size of the chosen topics' series */
    uint64_t round;
    struct steady_sum others;
    struct steady_sum all;
};

void topic_metrics_init(struct topic_metrics *lines);
void topic_metrics_deinit(struct topic_metrics *lines);
void topic_metrics_write(struct topic_metrics *lines, const struct node_sums *sums, struct exposition *out);

#endif
