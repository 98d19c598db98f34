/* When a group's baselines (baselines.h) are created, written and removed. A group reads a topic while a member
 * subscribes to it or the group has an offset in it.
 *
 * No request waits for a baseline's record. It is appended just before the record of the assignment, commit or deletion
 * that caused it, so it is committed when that is acknowledged. After a failed write, the next such event or expiry
 * round writes it again. Baselines are created only at the feature level of image_has_safe_defaults, because the
 * previous release would not delete them with their group. */
#ifndef COORDINATOR_BASELINE_WRITES_H
#define COORDINATOR_BASELINE_WRITES_H

#include "storage-node/coordinator/group/group_coordinator_private.h"

/* Call before a change of the group's members is written. */
void group_baselines_on_members(struct group_coordinator *groups, struct group *group);
/* Call before a commit is written. Partitions that have an error in `response` do not count. */
void group_baselines_on_commit(struct group_coordinator *groups, struct group *group,
                               const struct offset_commit_request *request,
                               const struct offset_commit_response *response);
/* Writes the dirty baselines. Call after baselines_note_deletion, before the offsets' tombstones are appended. */
void group_baselines_store(struct group_coordinator *groups, struct group *group);
/* Creates the baselines that the group lacks, and removes those of topics that it no longer reads. */
void group_baselines_review(struct group_coordinator *groups, struct group *group);
/* Whether any baseline is still needed, so that the group must not be deleted as unused. */
bool group_baselines_needed(const struct group_coordinator *groups, const struct group *group);
/* Adds tombstones for at most `count` baselines to `write`, and returns their number. */
size_t group_baselines_erase(struct group *group, struct coordinator_write *write, size_t count);

#endif
