/* The identity with which a node's process registers.
 *
 * The controllers take a node to have lost records unless it names the broker epoch of its last registration. A process
 * that is killed after they have committed its registration, and before it has written the new epoch, leaves the older
 * one. Its successor would be removed from the eligible leaders although it has everything, and a replica that has
 * really lost records could be elected. So a process writes its registration to the first log directory beforehand, and
 * a successor that has lost nothing sends the same one, which the controllers see as a retry.
 *
 * That is safe because a process removes the file before its first heartbeat: an incarnation that is taken over has
 * never been unfenced. */
#ifndef CLUSTER_INCARNATION_H
#define CLUSTER_INCARNATION_H

#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log_dirs/directories.h"

struct incarnation {
    struct pending_registration registration;
    /* Private. */
    struct disk *disk;
    struct directories *directories;
    bool pending; /* the file may exist */
};

/* Between directories_open and directories_begin; borrows both. Takes over a pending registration, or begins one with
 * `fresh_id`. An error: an outdated one can be neither replaced nor removed, and the node must not start. */
MUST_USE enum status incarnation_begin(struct incarnation *incarnation, struct disk *disk,
                                       struct directories *directories, struct uuid fresh_id);
/* Writes the epoch. An error: a successor could take over this incarnation, so the node must not send a heartbeat. */
MUST_USE enum status incarnation_registered(struct incarnation *incarnation, int64_t broker_epoch);

#endif
