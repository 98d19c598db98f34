/* From manifests in the store to pointers, for a leader that commits one and for restores. */
#ifndef TIER_NEWEST_H
#define TIER_NEWEST_H

#include "common/store/manifest.h"
#include "common/tier/tier.h"

/* Loads the partition's newest manifest that is not damaged and whose last object exists. It is complete, because a
 * leader stores a manifest after the objects that it names, and it includes every pointer that was committed before.
 * Blocks. NOT_FOUND: there is no manifest. CORRUPT: none of the eight newest qualifies. Otherwise the statuses of
 * store_list and manifest_load. */
MUST_USE enum status tier_newest_manifest(struct store *store, struct store_call *call,
                                          const struct store_location *location, struct store_name *name,
                                          struct manifest *manifest);

/* For a partition without a manifest: loads the newest one of another topic that names the partition's data objects,
 * which it has inherited by an undelete. Blocks, and takes a few requests for each topic in the store, unless the
 * partition has no data object. NOT_FOUND: there is no such manifest. */
MUST_USE enum status tier_heir_manifest(struct store *store, struct store_call *call,
                                        const struct store_location *location, struct store_name *name,
                                        struct manifest *manifest);

/* The pointer to a manifest, which borrows `name`. The caller sets `sequence` and `restore_offset`. */
struct tier_pointer tier_pointer_of(const struct manifest *manifest, const struct store_name *name);
/* An `uploaded_ms` that is further in the future comes from a clock that was ahead. */
#define TIER_DATE_AHEAD_MAX_MS 120000
/* The time from which the records of an object or page age: the later of their greatest timestamp and `uploaded_ms`.
 * One that is in the future does not count, unless both are. */
int64_t tier_entry_time(const struct object_entry *entry, int64_t now_ms);

#endif
