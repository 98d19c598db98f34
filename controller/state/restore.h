/* Metadata that was restored from a backup or from one controller is older than the nodes' disks. These decisions make
 * the disks the authority on where a partition's records are (docs/decisions/0025-restoring-the-metadata.md):
 *
 *     restore_begin    offline: no partition has a leader or an ISR, and all counters jump ahead
 *     restore_adopt    a node's copies of partitions become replicas
 *     restore_elect    when all nodes have told what they have, the longest log of each partition leads */
#ifndef STATE_RESTORE_H
#define STATE_RESTORE_H

#include "controller/state/decision.h"

struct broker_heartbeat_request;

/* Turns the image, which was current at `taken_ms`, into the beginning of a new history. Takes the reference `*image`
 * and replaces it. `seed` is random, for the producer ids. STATUS_OUT_OF_RANGE: an epoch would overflow. */
MUST_USE enum status restore_begin(struct image **image, int64_t taken_ms, int64_t now_ms, uint64_t seed);
/* Adds records for some of the heartbeat's strays; none if all are replicas, or have a leader already. */
void restore_adopt(const struct decision *decision, const struct broker_heartbeat_request *request);
/* Adds records for up to elections_max partitions whose replicas have all reported to decision->log_ends, and ends the
 * restore if none waits any more. Only when every registered node is active and its strays are adopted. */
void restore_elect(const struct decision *decision);

#endif
