/* The marker shows that all servers see the same store: the active controller writes an object with a random id and
 * records the id in the metadata. Both functions block. From the first use of either, a folder store refuses other
 * calls while that marker is missing, so an unmounted folder is neither written to nor taken for an empty store. */
#ifndef STORE_MARKER_H
#define STORE_MARKER_H

#include "common/base/uuid.h"
#include "common/env/store.h"

/* Writes the marker and reads it back. If a marker that the metadata records is missing, this may be another store:
 * write it again only after store_marker_has_witness, or for an operator. */
MUST_USE enum status store_marker_write(struct store *store, struct store_call *call, struct uuid cluster,
                                        struct uuid id);
/* NOT_FOUND: this is not the cluster's store. CORRUPT, UNSUPPORTED: as envelope_read. */
MUST_USE enum status store_marker_check(struct store *store, struct store_call *call, struct uuid cluster,
                                        struct uuid id);
/* Whether there is an object below `folder`, although the marker is missing. False after any failure. */
bool store_marker_has_witness(struct store *store, struct uuid cluster, struct uuid id, const char *folder);

#endif
