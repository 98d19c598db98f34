/* For repair.h: finds the open transactions and the producers at the end of a rebuilt manifest, by replaying its newest
 * data objects. */
#ifndef NODE_TIER_END_STATE_H
#define NODE_TIER_END_STATE_H

#include "common/store/manifest.h"

struct end_state_search {
    struct object_list objects; /* the manifest's that have records, also those in pages; borrowed */
    int32_t open_count;         /* how many transactions are open; -1: unknown */
    bool producers;             /* they are wanted too */
    int64_t expired_ms;         /* wall clock: producers that have written nothing since then are not wanted */
    uint64_t downloaded_bytes;  /* output */
};

/* Blocks. Reads back until `open_count` transactions are found. If that is unknown, it reads the last 256 MiB.
 * For the producers it reads those, and all that was uploaded since `expired_ms`. A damaged object counts as a gap,
 * across which no transaction stays open. */
MUST_USE enum status end_state_find(struct end_state_search *search, struct store *store, struct store_call *call,
                                    struct manifest *manifest);

/* Appends markers to `batches` that end the transactions which are open after the search's objects, at least one. They
 * get the next offsets, below `gap_end`, and the leader epochs that `manifest` has for those. Blocks. */
MUST_USE enum status end_state_write_markers(struct end_state_search *search, struct store *store,
                                             struct store_call *call, const struct manifest *manifest, int64_t gap_end,
                                             struct buffer *batches);

#endif
