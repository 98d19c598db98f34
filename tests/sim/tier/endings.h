/* The endings of part `tier`. Each runs the world, and returns false if that has failed.
 *
 *     E1 an undeleted topic has every uploaded record at its offset, and its group's offset, and takes new records
 *     E2 so has every tiered topic after all disks are lost and the cluster is restored from the store; a topic with
 *        remote.backup.enable has the records of its last whole copy
 *     E3 after a restore of older metadata, every uploaded record is readable again
 *     E4 after either restore, no object of a partition is deleted until the administrator allows it
 *     E5 an undeleted topic with remote.backup.enable has the records of its last whole copy, and takes new ones
 *     E6 a retry of an uploaded batch gets its first offset: after an undelete, after a restore from the store, and
 *        where leaders have lost their tails
 *     E7 a repair brings back every record after manifests and pages were damaged for good
 *     E8 crashes, reboots and controllers that move one at a time need no claim, and raise no alarm for backups
 *     E9 if a deletion is reported as backed up, E1 and E5 cover every record that was acknowledged before it, and
 *        also those that were acknowledged meanwhile, unless the servers' clocks differ or it took very long */
#ifndef SIM_TIER_ENDINGS_H
#define SIM_TIER_ENDINGS_H

#include "tests/sim/clients/admin.h"
#include "tests/sim/tier/bucket.h"
#include "tests/sim/tier/curator.h"
#include "tests/sim/tier/historian.h"
#include "tests/sim/tier/late_mirror.h"
#include "tests/sim/tier/twin.h"
#include "tests/sim/tier/undo.h"

struct tier_part {
    struct bucket bucket;
    struct curator curator;
    struct historian historian;
    struct late_mirror mirror;
    struct admin admin; /* sets a short retention.ms, in some seeds */
    struct twin twin;
    struct undo undo;
};

bool ending_undelete(struct scene *scene, struct tier_part *part);
bool ending_undelete_copied(struct scene *scene, struct tier_part *part);
/* See undo.h. */
bool ending_undo(struct scene *scene, struct tier_part *part);
bool ending_retry_lossy(struct scene *scene, struct tier_part *part);
bool ending_lose_all_disks(struct scene *scene, struct tier_part *part);
/* Starts a twin beside the cluster, and continues with a mistaken claim or with ending_lose_all_disks. */
bool ending_twin(struct scene *scene, struct tier_part *part);
bool ending_repair(struct scene *scene, struct tier_part *part);
bool ending_routine(struct scene *scene, struct tier_part *part);
/* The first half of E8, for a cluster that has had neither a restore nor a twin. Does not run the world. */
bool ownership_is_undisturbed(struct scene *scene);
/* After the ending of part `restore`. */
bool ending_after_restore(struct scene *scene, struct tier_part *part);

#endif
