/* The metrics of each queue. A node reports the share-partitions whose state it stores and the dead-letter partitions
 * that it leads, so a queue's figures are sums or maxima over the nodes. */
#ifndef MONITOR_QUEUE_METRICS_H
#define MONITOR_QUEUE_METRICS_H

#include "storage-node/monitor/node_pages.h"

/* The bytes of /metrics that all queues together may use. Beyond that, only those in most trouble have series. */
#define QUEUE_METRICS_BYTES ((size_t)250 << 10)

/* `arena` is for temporary memory. */
void queue_metrics_write(const struct node_view *view, struct arena *arena, struct exposition *out);

#endif
