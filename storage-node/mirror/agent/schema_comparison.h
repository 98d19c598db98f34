/* Reads the topic _schemas of both clusters, and reports the mirrors whose schema ids have other schemas here. */
#ifndef MIRROR_SCHEMA_COMPARISON_H
#define MIRROR_SCHEMA_COMPARISON_H

#include "storage-node/mirror/agent/round.h"

/* A step that compares the schemas of round->topics. round->metadata must list all of the source's topics. It sends no
 * request unless each cluster has a _schemas of its own. It continues with round->schemas, or creates that. */
void round_compare_schemas(struct round *round);
/* NULL is allowed. */
void schema_comparison_destroy(struct schema_comparison *comparison);

#endif
