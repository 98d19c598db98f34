/* OffsetCommit from a client that is not a member of the group: whether it resets the offsets, and what they were.
 * Pure. */
#ifndef COORDINATOR_OFFSET_RESETS_H
#define COORDINATOR_OFFSET_RESETS_H

#include "storage-node/coordinator/group/group_coordinator.h"

/* Call before group_coordinator_commit, with a `response` as for that. Sets `reset` if the request moves an offset
 * back, and gives each partition of a reset its true `former_offset`. A request that is `checked` gets
 * INVALID_UPDATE_VERSION instead if one of those differs or may change, and the first error of a partition if it has
 * one: nothing of it is to be written then. */
int16_t offset_resets_examine(const struct group_coordinator *groups, struct offset_commit_request *request,
                              const struct offset_commit_response *response);

#endif
