/* Listings of the store, held in memory at about 180 bytes for each object. Functions that take a store block, and set
 * the call's problem when they fail. */
#ifndef STORE_INVENTORY_H
#define STORE_INVENTORY_H

#include "common/store/name.h"

struct inventory_item {
    struct store_name name;
    uint64_t size;
    int64_t written_ms; /* by the store's clock */
};

/* Zero it first. */
struct store_inventory {
    struct store_name folder;     /* that was listed */
    struct inventory_item *items; /* owned, ascending by name */
    size_t count;
    size_t capacity;
};

/* Leaves it zeroed. */
void store_inventory_deinit(struct store_inventory *inventory);
/* Replaces the items by all objects below `folder`. After a failure the inventory is zeroed. */
MUST_USE enum status store_inventory_load(struct store_inventory *inventory, struct store *store,
                                          struct store_call *call, const char *folder);
/* The same for the folders directly below `folder`, with their final slashes. Takes one request for each. */
MUST_USE enum status store_inventory_load_folders(struct store_inventory *inventory, struct store *store,
                                                  struct store_call *call, const char *folder);
/* NULL if there is none. */
const struct inventory_item *store_inventory_find(const struct store_inventory *inventory, const char *name);

/* Removes the listed objects from the last folder to the first, except those whose flag in `kept` is set, if given. */
MUST_USE enum status store_inventory_erase(const struct store_inventory *inventory, struct store *store,
                                           struct store_call *call, const bool *kept);
/* Removes all objects below `folder`. */
MUST_USE enum status store_inventory_erase_folder(struct store *store, struct store_call *call, const char *folder);

/* Whether a failure to load an object lies in that object, which is missing, damaged or of a later format. */
static inline bool store_status_is_damage(enum status status)
{
    return status == STATUS_NOT_FOUND || status == STATUS_CORRUPT || status == STATUS_TRUNCATED ||
           status == STATUS_TOO_LARGE || status == STATUS_UNSUPPORTED;
}

#endif
