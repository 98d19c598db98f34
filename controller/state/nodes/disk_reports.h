/* Decides which log directories the metadata records as impaired (common/metadata/directory_states.h).
 *
 * A node cannot tell a sick disk from trouble that all disks share, or from its own load. So a directory is recorded as
 * hung or slow only while other nodes report much quicker disks (decision 96). */
#ifndef STATE_DISK_REPORTS_H
#define STATE_DISK_REPORTS_H

#include "controller/state/decision.h"
#include "controller/state/nodes/heartbeat_table.h"

/* Keeps the measurements of a heartbeat or a stall report in the sender's row, and adds the records for the states that
 * change. Ignores a sender whose registration has no row. */
void disk_reports_record(const struct decision *decision, struct heartbeat_table *heartbeats,
                         const struct broker_heartbeat_request *request);
/* Adds the records that remove all states of the node. */
void disk_reports_forget(const struct decision *decision, int32_t node);
/* Whether to fence a node that reports itself blocked. Its disk must be recorded as hung, which it is not if all disks
 * hang. A node with one directory keeps its unreplicated partitions, because its other replicas resign in any case. */
bool disk_reports_fence_blocked(const struct image *image, const struct broker_image *broker);

#endif
