/* Reports directory assignments to the controllers with AssignReplicasToDirs (KIP-858), for replicas that are not in
 * the log directory that the controllers chose. When a directory fails, the controllers depend on these assignments to
 * know which partitions need a new leader. Replicas that have lost records are reported here too. Runs on the first
 * loop. */
#ifndef CLUSTER_DIRECTORY_ASSIGNMENTS_H
#define CLUSTER_DIRECTORY_ASSIGNMENTS_H

#include "common/base/uuid.h"
#include "common/env/env.h"

struct controller_link;
struct alter_partition_sender;
struct directory_assignments;

/* Like DIRECTORY_LOST, for records that the replica has yet to discard. It is sent as that with `refusable`. */
#define DIRECTORY_DISCARD ((struct uuid){{[15] = 97}})

struct directory_assignments_options {
    struct env *env;
    int32_t node_id;
    struct controller_link *link;
    struct alter_partition_sender *controller; /* lends its connection to the active controller */
    uint32_t timeout_ms;
    /* A controller has responded to a DIRECTORY_LOST report. With `noted`, the replica cannot lead, and the metadata
     * will show that. Otherwise the report was rejected: there is no other replica, or the controller does not support
     * it. */
    void (*lost)(void *context, struct uuid topic_id, int32_t partition, bool noted);
    void *context;
};

struct directory_assignments *directory_assignments_create(const struct directory_assignments_options *options);
/* Reports that the partition's replica is in the log directory with this id, or has lost records (DIRECTORY_LOST). The
 * report is retried until a controller responds. It replaces a queued report for the partition that is not in flight.
 * `leader_epoch` is the partition's current one for a loss, else -1: the controller ignores a loss if a reassignment
 * has removed the replica since.
 *
 * DIRECTORY_RESIGNED and DIRECTORY_TAKEOVER, also with the current leader epoch, replace no other kind of report and
 * may be dropped. */
void directory_assignments_add(struct directory_assignments *reports, struct uuid topic_id, int32_t partition,
                               struct uuid directory, int32_t leader_epoch);
/* Call before alter_partition_sender_stop, which ends the request in flight. */
void directory_assignments_stop(struct directory_assignments *reports);
/* Call after the AlterPartition sender has stopped. */
void directory_assignments_destroy(struct directory_assignments *reports);

#endif
