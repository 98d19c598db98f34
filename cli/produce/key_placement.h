/* Chooses the partitions of `millrace produce` so that a key joins its earlier records, by a sample of the topic's
 * recent keys. It warns once of a key that is encoded unlike those, and once of a key that is placed unlike them.
 * A tombstone, or any record of a compacted topic, is refused instead if its partition would be a guess: in the wrong
 * one, it leaves the key's old value in force. */
#ifndef CLI_KEY_PLACEMENT_H
#define CLI_KEY_PLACEMENT_H

#include "cli/produce/produce.h"

/* Starts zeroed. */
struct key_placement {
    struct recent_keys *keys; /* for memory_free; NULL if they were not read */
    uint32_t rights;          /* a bit for each operation that the user may apply to the topic */
    bool asked;
    bool asked_policy;
    bool compacted; /* known once `asked_policy` is set */
    bool read_older;
    bool has_partitioner; /* the user has named one */
    bool told_encoding;
    bool told_placement;
    bool told_refusal;
};

/* The partition of a record: `named`, unless that is PRODUCE_PARTITION_ANY. Reads the recent keys when it gets its
 * first key, and waits for that. -1 if the record is refused, which has been reported and counted as failed. */
int32_t key_placement_choose(struct key_placement *placement, struct produce *produce,
                             const struct record_draft *record, int32_t named);

#endif
