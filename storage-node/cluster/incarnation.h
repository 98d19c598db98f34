/* The incarnation id and the previous broker epoch with which a node's process registers.
 *
 * The controllers assume that a node has lost records unless it presents the broker epoch of its last registration. If
 * a process is killed after the controllers have committed its registration but before it has persisted the new epoch,
 * the disk still has the older one. The next process would then be removed from the eligible leader replicas although
 * it has all records, and a replica that really lost records could be elected. A process therefore persists its
 * registration in the first log directory before sending it. A successor that has lost nothing sends that registration
 * again, and the controllers treat it as a retry.
 *
 * Reusing an incarnation is safe because a process removes the file before its first heartbeat: an incarnation that is
 * taken over has never been unfenced. Only a copy of the directory from during a start brings the file back later. The
 * controllers then report the directory as outdated, or the incarnation as shut down, and the process must abandon
 * it. */
#ifndef CLUSTER_INCARNATION_H
#define CLUSTER_INCARNATION_H

#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log_dirs/directories.h"

struct incarnation {
    struct pending_registration registration;
    /* For each log directory, the broker epoch found in it; once registered, the one that is durable. -1: unknown. */
    int64_t directory_epochs[DIRECTORIES_MAX];
    bool inherited; /* the registration is a predecessor's, and has not completed yet */
    /* Private. */
    struct disk *disk;
    struct directories *directories;
    bool pending; /* the registration file may exist */
    bool registered;
};

/* Call between directories_open and directories_begin. Borrows `disk` and `directories`. Takes over a pending
 * registration, or starts one with `fresh_id`. Fails if an outdated registration file can be neither replaced nor
 * removed; the node must not start then. */
MUST_USE enum status incarnation_begin(struct incarnation *incarnation, struct disk *disk,
                                       struct directories *directories, struct uuid fresh_id);
/* Persists the broker epoch and removes the registration file. After a failure a successor could take over this
 * incarnation, so the node must not send a heartbeat. */
MUST_USE enum status incarnation_registered(struct incarnation *incarnation, int64_t broker_epoch);
/* Makes the next process register as a new one, whose copied directory is outdated. This process must exit. */
MUST_USE enum status incarnation_abandon(struct incarnation *incarnation);

#endif
