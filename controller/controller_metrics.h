/* A snapshot of a controller's metrics, taken on its loop, and its rendering for the metrics page. */
#ifndef CONTROLLER_CONTROLLER_METRICS_H
#define CONTROLLER_CONTROLLER_METRICS_H

#include "common/metadata/image.h"
#include "common/metrics/exposition.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/server.h"
#include "controller/balancer/balancer.h"
#include "controller/machine/machine.h"

struct controller_metrics {
    bool known;          /* false: the loop has not delivered a snapshot yet */
    bool active;         /* this is the active controller */
    uint64_t now_ns;
    struct env_stall stall;
    struct image *image; /* the committed metadata; a reference, or NULL */
    struct quorum_status quorum;
    struct machine_tally tally;
    struct balancer_metrics balancer;
    struct problem_set problems; /* those that the loop finds */
    struct shared_machines shared_machines;
    bool has_store;
    int64_t backup_age_ms; /* of the metadata's backup to the store; -1: this controller makes none */
    uint64_t backup_failures;
    bool backup_unconfirmed;
    double commit_seconds;   /* recent average time to commit a batch */
    double entries_a_second; /* recent growth rate of the Raft log */
    struct rpc_server_stats server;
    struct rpc_counters *tallies; /* one for each route */
    const struct rpc_route *routes;
    size_t route_count;
};

/* Runs on the thread of the HTTP listener. Only the active controller reports cluster-wide values, so that sums over
 * all controllers are correct. */
void controller_metrics_write(const struct controller_metrics *metrics, struct exposition *out);

#endif
