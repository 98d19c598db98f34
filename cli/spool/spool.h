/* Keeps items until their owner has them all, and then returns them in order. Beyond a few MiB they go into a file in
 * TMPDIR, which has no name and is readable by the user alone. */
#ifndef CLI_SPOOL_H
#define CLI_SPOOL_H

#include "common/base/buffer.h"

#include <stdio.h>

/* Starts zeroed. */
struct spool {
    int64_t count; /* of the items that were added */
    bool failed;   /* an error line has been printed, and items are missing */
    /* Private. */
    struct buffer block; /* whole items, each after its size */
    size_t at;           /* of the next item to read */
    FILE *file;          /* whole blocks, each after its size; NULL until one is full */
    bool reading;
};

void spool_deinit(struct spool *spool);
/* Returns the memory of a new item, which the caller fills before the next call. Not after spool_next. */
uint8_t *spool_add(struct spool *spool, size_t size);
/* The next item, which lives until the next call. False after the last one, or if `failed` is set. */
bool spool_next(struct spool *spool, struct bytes *item);

#endif
