/* A second cluster that is made from a live one, and has its id and its store. Its network is its own.
 *
 *     T1 it neither writes nor deletes an object of the live cluster's topics or backups
 *     T2 it becomes a guest, and the live cluster stays the owner, also when the twin asks for the folder
 *     T3 if it claims the folder while the live cluster is silent, that one loses nothing and can claim it back */
#ifndef SIM_TIER_TWIN_H
#define SIM_TIER_TWIN_H

#include "common/tier/ownership.h"
#include "common/tier/tier.h"
#include "tests/sim/cluster.h"

enum twin_kind {
    TWIN_RESTORED, /* from a backup of the metadata, with empty nodes */
    TWIN_MOVED,    /* from copies of all disks, with other addresses */
    TWIN_CLONED,   /* likewise with the same addresses, so that its start looks like a restart */
    TWIN_KIND_COUNT
};

/* A zeroed one has no cluster. */
struct twin {
    struct cluster *cluster;
    enum twin_kind kind;
    int64_t claim; /* the number of the live cluster's claim when the twin was made */
    struct buffer backup;
};

/* Takes the backup, or copies the disks as they are now. `shape` is the live cluster's. T1 is checked from now on. */
void twin_create(struct twin *twin, struct sim_world *world, const struct cluster *live, struct cluster_options shape,
                 enum twin_kind kind);
/* After the world is destroyed. */
void twin_destroy(struct twin *twin);

/* These are for any cluster. Without an active controller the role is TIER_RESTORED. */
struct tier_ownership ownership_of(const struct cluster *cluster);
/* Whether it is a guest, as sim_run_until takes it. */
bool cluster_is_guest(void *cluster);
/* Whether it knows that the former owner has run since its takeover, likewise. */
bool cluster_is_contested(void *cluster);
/* Has the active controller record the request, and runs the world until it is carried out.
 * False: it was refused, or the world has failed. */
bool operator_requests(struct sim_world *world, struct cluster *cluster, enum tier_operation operation);
/* Does its worst: ends the pause of deletion, declares former clusters gone, and gives tiered topics no retention. */
void operator_allows_deletion(struct sim_world *world, struct cluster *cluster);

#endif
