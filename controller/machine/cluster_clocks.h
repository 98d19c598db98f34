/* The wall clocks of the nodes, as their heartbeats show them to the active controller. From these and its own clock
 * the controller derives a range that contains the true time while at most one machine's clock is wrong, even if that
 * machine runs both the controller and a node. Nodes expire data by this range (common/env/agreed_time.h). Pure. */
#ifndef MACHINE_CLUSTER_CLOCKS_H
#define MACHINE_CLUSTER_CLOCKS_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"

/* Empty when zeroed. */
struct cluster_clocks {
    struct buffer readings; /* private */
};

/* What the controller knows when a heartbeat arrives. Wall clocks are in milliseconds since 1970. */
struct clock_report {
    int32_t node_id;
    int64_t node_ms; /* negative: the node does not report its clock, and is taken to agree with the controller */
    int64_t controller_ms;
    int64_t monotonic_ms; /* of the controller */
};

/* `earliest_ms` is 0 while the range would rest on one node alone, although another one is about to report or the
 * cluster has at least three. The node then continues from its previous range, or without one expires nothing. */
struct time_range {
    int64_t earliest_ms;
    int64_t latest_ms;
};

/* Records the node's clock, forgets those of other nodes that `image` has fenced, and returns the present range. */
struct time_range cluster_clocks_compare(struct cluster_clocks *clocks, const struct image *image,
                                         const struct clock_report *report);
void cluster_clocks_deinit(struct cluster_clocks *clocks);

#endif
