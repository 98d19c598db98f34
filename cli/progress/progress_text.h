/* The line that shows how far long work has come. */
#ifndef CLI_PROGRESS_TEXT_H
#define CLI_PROGRESS_TEXT_H

#include "common/base/buffer.h"

struct progress_sample {
    const char *verb; /* a constant such as "sent"; another one begins a new phase */
    const char *unit; /* of `count`, such as "records"; NULL: bytes */
    int64_t count;
    /* The work in any one unit. `total` is 0 if it is unknown. */
    int64_t done;
    int64_t total;
    uint64_t at_ns;
};

/* Appends "sent 120000 records, 40000/s, 12%, 22 s left". The rate and the time are those since `first`, an earlier
 * sample of the same phase. What is unknown is left out. */
void progress_text(const struct progress_sample *first, const struct progress_sample *last, struct buffer *out);

#endif
