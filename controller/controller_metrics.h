/* The metrics of a controller: what its loop has told, and how that is written. */
#ifndef CONTROLLER_METRICS_H_CONTROLLER_METRICS_H
#define CONTROLLER_METRICS_H_CONTROLLER_METRICS_H

#include "common/metadata/image.h"
#include "common/metrics/exposition.h"
#include "common/rpc/server/server.h"
#include "controller/machine/machine.h"

struct controller_metrics {
    bool known;          /* false: it has never told */
    bool active;         /* it decides */
    uint64_t now_ns;
    struct image *image; /* committed; a reference, or NULL */
    struct quorum_status quorum;
    struct machine_tally tally;
    double commit_seconds;   /* of a batch, on average of late */
    double entries_a_second; /* of the log, likewise */
    struct rpc_server_stats server;
    struct rpc_counters *tallies; /* one for each route */
    const struct rpc_route *routes;
    size_t route_count;
};

/* On the thread of the HTTP listener. What concerns the whole cluster only the active controller says, so that sums
 * over all are right. */
void controller_metrics_write(const struct controller_metrics *facts, struct exposition *out);

#endif
