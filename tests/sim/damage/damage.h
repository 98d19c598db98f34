/* Damages the files of replicas during a storm, at rest and while their nodes run, and checks what the nodes do about
 * it (docs/damage.md). A partition has one damaged replica at a time, and only while another one is in sync and has the
 * records durably. So every other checker's promises hold. A client may get a wrong checksum only in the batches
 * of a block that was zeroed under a read in flight (checkers/excuses.h).
 *
 *     X1 only a replica that was damaged reports damage: there is no false alarm, and damage does not spread
 *     X2 after the storm every damaged replica is in sync again within SCENE_PATIENCE_NS, and has intact files.
 *        The operator helps only a sole leader whose damage hides the start of an epoch
 *     X3 a running replica discards no committed record while it may still be elected (C3 of copies.h)
 *
 * Every scene has a struct damage, for X1. */
#ifndef SIM_DAMAGE_H
#define SIM_DAMAGE_H

#include "tests/sim/scene.h"

struct damage;

/* Before the cluster exists: adds the settings that damage needs, or else a frequent scrub in some seeds. */
void damage_configure(struct scene *scene, bool damaged);
/* Checks the scene's cluster from now on. `ledger` is that of the clients. Borrows both. */
struct damage *damage_create(struct scene *scene, struct ledger *ledger);
/* After the world is destroyed. */
void damage_destroy(struct damage *damage);

/* Damages replicas until damage_rest. Removes the faults that would take the intact copy away. */
void damage_storm(struct damage *damage, struct nemesis_options *faults);
void damage_rest(struct damage *damage);
/* Outside a storm: flips bits in closed segments of a few replicas. False: none could be damaged. */
bool damage_once(struct damage *damage);
/* X2. Runs the world; false if that has failed. */
bool damage_await_repairs(struct damage *damage);

/* Whether a replica of the partition is damaged and not repaired yet. */
bool damage_affects(const struct damage *damage, struct uuid topic_id, int32_t partition);
/* Whether that is the one on the node with this index, and its files may lack records: they were removed, or a recovery
 * or a move has met the damage. `damage` may be NULL. */
bool damage_has_removed(const struct damage *damage, unsigned node, struct uuid topic_id, int32_t partition);

#endif
