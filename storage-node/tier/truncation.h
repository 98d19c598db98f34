/* Discards the uploaded records that the reversal of a mirror gives up (docs/decisions/0059-copying-records.md).
 *
 * Objects never change, so the one that holds the cut is stored again without its tail. So are those with records of a
 * transaction that is open at the cut: their footers have its outcome in this cluster, but the new source has aborted
 * it at its failover. Such transactions are found in the last 256 MiB or 256 objects before the cut. */
#ifndef NODE_TIER_TRUNCATION_H
#define NODE_TIER_TRUNCATION_H

#include "storage-node/tier/revision.h"

/* In the place of revision_run: stores a manifest that ends at `offset`, which is below the committed end, and lists
 * the replaced objects as garbage. Uses the revision's input up to `start_offset`, and always loads the manifest.
 * Blocks. After a transient failure it may be called again. */
MUST_USE enum status truncation_run(struct revision *revision, int64_t offset, struct store *store,
                                    struct store_call *call);

#endif
