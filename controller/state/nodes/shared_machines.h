/* Finds machines whose loss would take a majority of the controllers or of a partition's replicas (decision 101). A
 * majority has at least two members, and a cluster that runs on one machine has no such machine. Pure. */
#ifndef STATE_SHARED_MACHINES_H
#define STATE_SHARED_MACHINES_H

#include "controller/state/nodes/broker_table.h"

struct server_machine {
    const char *name; /* not empty */
    int32_t node_id;  /* -1: the server is a voter */
};

/* A machine is identified by its index in the list that was given to shared_machines_find. There are no pointers, so
 * a copy may go to another thread. All zero: no machine is shared. */
struct shared_machines {
    int32_t voter_majority; /* the number of voters on `voter_machine`; 0: no machine has a majority */
    int32_t voter_machine;
    int32_t node_count;
    struct shared_node {
        int32_t id;
        int32_t machine;
    } nodes[BROKER_TABLE_NODES_MAX]; /* those that share their machine with another node, ascending by id */
};

/* `servers` has those whose machine is known, the nodes ascending by id. `voter_count` counts all voters. */
void shared_machines_find(const struct server_machine *servers, int32_t count, int32_t voter_count,
                          struct shared_machines *shared);
/* Adds to counts[M] the partitions of which machine M holds a majority. `counts` may be NULL. Returns whether there
 * is such a partition. Visits every partition if nodes share a machine. */
bool shared_machines_count_partitions(const struct shared_machines *shared, const struct image *image, int64_t *counts);
/* Whether a machine holds a majority of either kind. */
bool shared_machines_hold_majority(const struct shared_machines *shared, const struct image *image);

#endif
