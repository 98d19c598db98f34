/* Which topics have lines of their own on a page that must stay small, however many there are. Who once has some keeps
 * them as long as the topic lives, since counters must not come and go; the others share one, named "(others)", which
 * is no topic's name. */
#ifndef MONITOR_TOPIC_METRICS_H
#define MONITOR_TOPIC_METRICS_H

#include "storage-node/monitor/sums.h"

/* Bytes of the page that topics may take together. */
#define TOPIC_METRICS_BYTES ((size_t)1400 << 10)

/* A sum over topics that come and go, which is told as one that only grows. */
struct steady_sum {
    struct topic_traffic told;
    struct topic_traffic before; /* the sum itself, last time */
};

struct topic_metrics {
    struct map chosen; /* of struct chosen_topic, by id */
    size_t bytes;      /* that their lines take, roughly */
    uint64_t round;
    struct steady_sum others;
    struct steady_sum all;
};

void topic_metrics_init(struct topic_metrics *lines);
void topic_metrics_deinit(struct topic_metrics *lines);
void topic_metrics_write(struct topic_metrics *lines, const struct node_sums *sums, struct exposition *out);

#endif
