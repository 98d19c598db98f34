/* Chooses the whole copy of each partition of an undeleted or restored topic. The controller does that once for all
 * replicas, which must download the same bytes. */
#ifndef CONTROLLER_STORE_COPY_LOOKUP_H
#define CONTROLLER_STORE_COPY_LOOKUP_H

#include "common/env/store.h"
#include "controller/state/decision.h"

/* The caller zeroes it and sets the first two fields. */
struct copy_lookup {
    struct image *image; /* an owned reference */
    struct uuid cluster_id;
    bool fences; /* the cluster may write to its folder */
    struct buffer found;
};

/* Whether a partition waits for its copy to be chosen. */
bool copy_lookup_is_due(const struct image *image);
/* Looks up some of those partitions. Blocks. What it has found counts also after a failure. A manifest that cannot be
 * read fails its partition, because taking an older copy would lose records for good. */
MUST_USE enum status copy_lookup_run(struct copy_lookup *lookup, struct store *store, struct store_call *call);
/* Adds the records for what was found, as far as the partitions still wait for it. */
void copy_lookup_decide(const struct copy_lookup *lookup, const struct decision *decision);
void copy_lookup_deinit(struct copy_lookup *lookup);

#endif
