/* The lines of consumer groups: how far they are behind. Names are those of kafka-lag-exporter for whole groups and of
 * kafka_exporter for partitions. What is not known has no line. */
#ifndef MONITOR_GROUP_METRICS_H
#define MONITOR_GROUP_METRICS_H

#include "common/metrics/exposition.h"
#include "storage-node/lag/lag_table.h"

/* Bytes of /metrics that groups may take together: beyond that those that are behind the most have lines. */
#define GROUP_METRICS_BYTES ((size_t)300 << 10)

/* `table` may be NULL: nothing is known. */
void group_metrics_write(const struct lag_table *table, int64_t now_ms, struct exposition *out);
void group_metrics_write_partitions(const struct lag_table *table, int64_t now_ms, struct exposition *out);

#endif
