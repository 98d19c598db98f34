/* Decides whether `millrace produce` sends large records in batches above batch.size. It does so only if the input
 * outruns a quick link: on a slow one, five large requests in flight would time out. To leave the batches open to that
 * decision, the producer buffers only a megabyte until it is made. */
#ifndef CLI_BATCH_WIDENING_H
#define CLI_BATCH_WIDENING_H

#include "cli/produce/produce.h"

/* Starts zeroed. */
struct batch_widening {
    bool decided;
    uint64_t full_ns;   /* when the buffer was first half full; 0: never */
    int64_t full_bytes; /* that were delivered by then */
};

/* Call before each addition of records. It may wait for one request. */
void batch_widening_review(struct batch_widening *widening, struct produce *produce);

#endif
