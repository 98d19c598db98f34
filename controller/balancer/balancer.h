/* The balancer: on the active controller it replaces the replicas of dead nodes and, in mode full, evens out the nodes.
 *
 *     heartbeats -> roster (who is dead, is it calm) ----------------------------.
 *               \-> samples -> survey on a worker, every interval -> queued steps -> a few reassignments per tick
 *
 * The loop does work in proportion to the number of nodes and running moves; whatever depends on the number of
 * partitions is the survey's. Its moves are ordinary reassignments with a mark (common/metadata/move_marks.h), and
 * every plan starts from the image, so a new active controller needs nothing else from its predecessor. */
#ifndef BALANCER_BALANCER_H
#define BALANCER_BALANCER_H

#include "common/balance/capacity.h"
#include "common/balance/view.h"
#include "common/rpc/problems.h"
#include "controller/machine/machine.h"

struct balancer;
struct broker_heartbeat_request;
struct broker_heartbeat_response;
struct describe_quorum_response;

/* All zero on a standby controller, except for the counter. */
struct balancer_metrics {
    uint64_t moves_started;
    uint64_t moves_running;
    uint64_t moves_queued;
    uint64_t bytes_left;
    uint64_t dead_nodes; /* that still hold replicas */
    bool blocked;        /* replicas need healing, and cannot get it without an operator */
};

/* Borrows the machine until balancer_destroy. All calls are made on the machine's loop. */
struct balancer *balancer_create(struct machine *machine);
/* Call after machine_close. `done` is called, perhaps at once, when no survey or write is in flight. */
void balancer_stop(struct balancer *balancer, void (*done)(void *context), void *context);
void balancer_destroy(struct balancer *balancer);

/* Takes the load report of a heartbeat that the active controller has accepted, before its records are proposed, and
 * fills in the balancer's fields of the response, from `arena`. */
void balancer_hear(struct balancer *balancer, const struct broker_heartbeat_request *request, struct arena *arena,
                   struct broker_heartbeat_response *response);
/* Fills in response->balancer from `arena`. Only if machine_is_active. */
void balancer_describe(struct balancer *balancer, enum balancer_view view, struct arena *arena,
                       struct describe_quorum_response *response);
struct balancer_metrics balancer_measure(const struct balancer *balancer);
/* Reports the partitions that are in fewer racks than the cluster allows, as of the last survey. */
void balancer_find_problems(const struct balancer *balancer, struct problems *problems);

/* The free space of the active nodes' log directories, in `arena`, with all reassignments of machine_newest counted.
 * Only if machine_is_active. */
struct capacity *balancer_capacity(struct balancer *balancer, struct arena *arena, enum capacity_rule rule);
/* This and the next function, for replicas that are added to growing topics. Valid as long as the balancer. */
const struct growth_space *balancer_space(struct balancer *balancer);
/* The bytes that the partition's leader last reported; -1: unknown. */
int64_t balancer_partition_size(const struct balancer *balancer, struct uuid topic_id, int32_t index);

#endif
