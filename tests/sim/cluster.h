/* A whole cluster in a world: controllers and storage nodes, each a process that runs what its main.c runs, built by
 * the same constructors from the same kind of configuration.
 *
 *     controllers "controller-1" ...   listen on port 9093, one loop
 *     nodes       "node-1" ...         listen on port 9092, options.loops loops, data in /data */
#ifndef SIM_CLUSTER_H
#define SIM_CLUSTER_H

#include "common/base/bytes.h"
#include "tests/sim/sim.h"

#define CLUSTER_CONTROLLERS_MAX 5
#define CLUSTER_NODES_MAX 8 /* of scenes and their checkers; a bare cluster may have more */
#define CLUSTER_NODE_PORT 9092
#define CLUSTER_CONTROLLER_PORT 9093
#define CLUSTER_TENANT_PORT 9094
#define CLUSTER_NODE_ID_FIRST 101
#define CLUSTER_ID "MkU3OEVBNTcwNTJENDM2Qg"

struct archive;
struct cluster;
struct controller;
struct damage;
struct node;
struct sim_store;

struct cluster_options {
    /* These two are for a second cluster in one world, and are static. */
    const char *mark; /* precedes the number in each host name, as "b" in "node-b1"; NULL: nothing does */
    const char *id;   /* NULL: CLUSTER_ID */
    unsigned controllers;
    unsigned first_voters; /* so many controllers start the quorum, and the others join it; 0: all start it */
    unsigned nodes;
    unsigned loops; /* of each node */
    bool watch_loop; /* each node has one more, which reports stalls of the others */
    bool racks;     /* each node is in a rack that has its name */
    unsigned shared_racks; /* instead, the node with index i is in rack i % shared_racks; 0: no such racks */
    bool tenants;   /* each server also has the SASL_PLAINTEXT listener TENANTS, on CLUSTER_TENANT_PORT */
    struct sim_store *store; /* of tiered storage (world/store.h), borrowed; NULL: the servers have none */
    /* "key=value", over what the cluster sets itself; NULL at the end; the array may be NULL. Borrowed for the
     * cluster's life. */
    const char *const *controller_settings;
    const char *const *node_settings;
    const char *first_node_setting; /* overrides node_settings in the first node's file; may be NULL */
};

/* Adds the processes; none runs yet. */
struct cluster *cluster_create(struct sim_world *world, const struct cluster_options *options);
/* After sim_world_destroy, since the processes use it. */
void cluster_destroy(struct cluster *cluster);
void cluster_start(struct cluster *cluster);

const char *cluster_id_of(const struct cluster *cluster);
unsigned cluster_controller_count(const struct cluster *cluster);
unsigned cluster_node_count(const struct cluster *cluster);
struct sim_process *cluster_controller(const struct cluster *cluster, unsigned index);
struct sim_process *cluster_node(const struct cluster *cluster, unsigned index);

/* What runs in a process, for checkers: read it between events only. NULL while it does not run. */
struct controller *cluster_controller_running(const struct cluster *cluster, unsigned index);
struct node *cluster_node_running(const struct cluster *cluster, unsigned index);

/* The next start of that controller first restores the metadata: from `backup`, which is borrowed until then, or from
 * its own disk if that is null. */
void cluster_restore_at_start(struct cluster *cluster, unsigned index, struct bytes backup);
/* The next start of the first controller first restores the cluster from its store, which has no faults meanwhile. From
 * now on all servers have the cluster id `id`, which is static. */
void cluster_restore_from_store(struct cluster *cluster, const char *id);
/* Gives a controller that does not run another host name, and bootstrap servers in place of the list of voters. */
void cluster_move_controller(struct cluster *cluster, unsigned index);

/* The host name that a member has from its next start on; `name` is static. At first members know none. */
void cluster_set_machine(struct sim_process *member, const char *name);

/* What checkers know of the uploaded records (tier/archive.h); NULL without tiered storage. */
void cluster_set_archive(struct cluster *cluster, const struct archive *archive);
const struct archive *cluster_archive(const struct cluster *cluster);
/* Which replicas are damaged (damage/damage.h); NULL outside scenes. */
void cluster_set_damage(struct cluster *cluster, const struct damage *damage);
const struct damage *cluster_damage(const struct cluster *cluster);

/* A controller is active and every node is ready. */
bool cluster_is_ready(const struct cluster *cluster);
/* The same in the form that sim_run_until takes. */
bool cluster_ready(void *cluster);
/* No member runs. As sim_run_until takes it. */
bool cluster_is_down(void *cluster);
/* The orderly stop of a member, as by SIGTERM. It must be running; when its process is down, nothing it allocated may
 * be left. */
void cluster_stop(struct cluster *cluster, struct sim_process *member);

#endif
