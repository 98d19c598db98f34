/* A batch with records of a group itself: its members, assignments and metadata, as opposed to its offsets.
 *
 * A group changes in memory before its records are written, and a failed write is not rolled back. Values are simply
 * written again, but memory no longer names the keys of a failed write's tombstones: those of departed members, or all
 * keys of the group's previous protocol. Such records would stay in the log for good, and a later coordinator would
 * revive their members once compaction had removed the records that replaced them. So the group keeps these keys, and
 * its next batch begins with their tombstones. */
#ifndef COORDINATOR_GROUP_WRITE_H
#define COORDINATOR_GROUP_WRITE_H

#include "storage-node/coordinator/group/group_coordinator_private.h"

struct group_write;

/* Takes ownership of `batch`, which may hold offsets already, and adds the tombstones that the group owes. A write that
 * timed out may be in the log after all, and its keys may be in use again. So if there are such tombstones, all of an
 * epoch-based group is marked dirty, and the caller must add the whole group or erase it. */
struct group_write *group_write_begin(struct group_coordinator *groups, struct group *group,
                                      struct coordinator_write *batch);
/* Adds the record of a classic group. */
void group_write_classic(struct group_write *write, const struct group_metadata_value *metadata);
/* Adds tombstones for all records of the group's current kind. */
void group_write_erase(struct group_write *write, const struct group *group);
/* Appends the batch as coordinator_write_commit does, and frees `write` on completion; `done` may be NULL. After an
 * error all of an epoch-based group is marked dirty. */
void group_write_commit(struct group_write *write, void (*done)(void *context, int16_t error), void *context);
/* Commits `write`, and takes the requests from `answered`: they complete with it, and get its error if it fails. */
void group_write_commit_and_respond(struct group_write *write, struct group *group, struct list *answered);

/* Writes the record of a classic group, and reports the result to classic_group_stored in a new step. */
void group_store_classic(struct group_coordinator *groups, struct group *group);
/* Writes the changes of an epoch-based group, and moves the requests in `answered` to that write. If
 * nothing has changed they wait for the group's last write in flight, because their responses may show its state;
 * without such a write they stay in `answered`. */
void group_store_changes(struct group_coordinator *groups, struct group *group, struct list *answered);

#endif
