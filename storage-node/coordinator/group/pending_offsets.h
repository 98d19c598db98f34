/* Offsets committed in transactions that are still open (KIP-98). They stay here, outside the group table, until the
 * transaction's marker is replayed (group_coordinator.c). Pure: no clock and no I/O. */
#ifndef COORDINATOR_PENDING_OFFSETS_H
#define COORDINATOR_PENDING_OFFSETS_H

#include "common/base/map.h"
#include "common/batch/record.h"

struct pending_offsets {
    struct map producers; /* of struct pending_producer */
    struct map places;    /* of struct pending_place */
    struct map groups;    /* of struct pending_group */
};

void pending_offsets_init(struct pending_offsets *pending);
void pending_offsets_deinit(struct pending_offsets *pending);
/* Copies a replayed record of the producer's transaction. Tombstones and records other than offsets are ignored. */
void pending_offsets_add(struct pending_offsets *pending, int64_t producer_id, const struct record *record);
/* Call for each replayed record outside of a transaction. The tombstone of an offset discards the pending records of
 * the same key: they precede it in the log, so compaction removes them whether or not their transaction commits. */
void pending_offsets_apply_tombstone(struct pending_offsets *pending, const struct record *record);
/* Discards the records of a producer whose transaction has ended, after passing them in log order to `each`, which may
 * be NULL. */
void pending_offsets_end(struct pending_offsets *pending, int64_t producer_id,
                         void (*each)(void *context, const struct record *record), void *context);
/* Whether an open transaction holds an offset of the group for the partition. */
bool pending_offsets_has(const struct pending_offsets *pending, struct string group, struct string topic,
                         int32_t partition);
bool pending_offsets_has_group(const struct pending_offsets *pending, struct string group);
/* Calls `each`, which must not change `pending`, for up to `count_max` of the group's partitions with pending offsets.
 * Returns false if there are more. */
bool pending_offsets_each(const struct pending_offsets *pending, struct string group, size_t count_max,
                          void (*each)(void *context, struct string topic, int32_t partition), void *context);

#endif
