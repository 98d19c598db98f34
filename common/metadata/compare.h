/* image_compare in steps, for a loop that may find all partitions changed. */
#ifndef METADATA_COMPARE_H
#define METADATA_COMPARE_H

#include "common/metadata/image.h"
#include "common/metadata/ordered.h"

/* Borrows all that it is given, and needs no release. */
struct image_comparison {
    const struct image *before;
    const struct image *after;
    const struct image_changes *changes;
    void *context;
    struct ordered_walk topics;
};

/* Reports the changed brokers. `before` may be NULL. */
void image_comparison_begin(struct image_comparison *comparison, const struct image *before, const struct image *after,
                            const struct image_changes *changes, void *context);
/* Reports whole topics until they have had `partitions` partitions, and the configs after the last one. False: the
 * comparison is complete, and must not be continued. */
bool image_comparison_continue(struct image_comparison *comparison, size_t partitions);

#endif
