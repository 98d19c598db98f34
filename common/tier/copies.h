/* Whole copies of local partitions in the store (docs/decisions/0067-restoring-from-the-store.md). A copy is a manifest
 * without pages, and its data objects. No pointer names it: it counts if all its objects are there. */
#ifndef TIER_COPIES_H
#define TIER_COPIES_H

#include "common/store/inventory.h"
#include "common/store/manifest.h"
#include "common/tier/tier.h"

/* Whether this is an internal topic that every cluster with a store copies: group offsets or the state of queues. */
bool whole_copy_is_automatic(struct string topic);

/* A positive number that stands for the object with this name. */
int64_t whole_copy_object_digest(const char *name);
/* Whether the copy has the object with this digest; false for 0. */
bool whole_copy_has_object(const struct manifest *manifest, int64_t digest);

/* Whether the manifest is that of a whole copy, and the inventory has all its objects. */
bool whole_copy_is_complete(const struct store_inventory *inventory, const struct manifest *manifest);

/* Which copies count; all zero: all complete ones. */
struct whole_copy_filter {
    bool strict;            /* a manifest that cannot be read fails the search, and is not skipped */
    int64_t before_ms;      /* if positive, only copies that were written before this time count */
    int64_t damaged_object; /* a copy that has the object with this digest is skipped */
};

/* Goes through the copies of one partition, from the newest to the oldest. */
struct whole_copy_search {
    const struct store_inventory *inventory; /* of the partition's folder of copies */
    size_t position;                   /* its count at first; then the index of the manifest that was found */
    uint32_t skipped;                  /* the copies so far that are damaged, incomplete or of a later format */
    struct whole_copy_filter filter;
};

/* Loads the next complete copy into `manifest`, which must be empty. Blocks. END: there is none. */
MUST_USE enum status whole_copy_next(struct whole_copy_search *search, struct store *store, struct store_call *call,
                                     struct manifest *manifest);

/* The folders in which a partition may have copies: `own` at index 0, and then those of its topic's former ids and of
 * former clusters. False if `index` is past the last one. */
bool whole_copy_location(const struct image *image, const struct store_location *own, size_t index,
                         struct store_location *location);

struct whole_copy {
    struct store_name name;   /* of the manifest; empty: there is no complete copy */
    struct manifest manifest; /* the caller deinitializes it, also after a failure */
    uint32_t skipped;         /* as in struct whole_copy_search */
};

/* Finds the partition's newest complete copy in those folders. Blocks. */
MUST_USE enum status whole_copy_find(struct store *store, struct store_call *call, const struct image *image,
                                     const struct store_location *own, struct whole_copy_filter filter,
                                     struct whole_copy *copy);

/* Whether the inventory has the data object, with its full size. */
bool inventory_has_object(const struct store_inventory *inventory, const struct object_entry *entry);

#endif
