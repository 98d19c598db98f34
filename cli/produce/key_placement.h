/* Chooses the partitions of `millrace produce` so that a key joins its earlier records, by a sample of the topic's
 * recent keys. It warns once of a key that is encoded unlike those, and once of a key that is placed unlike them. */
#ifndef CLI_KEY_PLACEMENT_H
#define CLI_KEY_PLACEMENT_H

#include "cli/produce/produce.h"

/* Starts zeroed. */
struct key_placement {
    struct recent_keys *keys; /* for memory_free; NULL if they were not read */
    bool asked;
    bool has_partitioner; /* the user has named one */
    bool told_encoding;
    bool told_placement;
};

/* The partition of a record: `named`, unless that is PRODUCE_PARTITION_ANY. Reads the recent keys when it gets its
 * first key, and waits for that. */
int32_t key_placement_choose(struct key_placement *placement, struct produce *produce, struct bytes key, int32_t named);

#endif
