/* The bytes of a segment whose copy in the page cache is known to be intact, because this process has written or
 * verified them. log_read_check.c decides when that knowledge ends. Only the log's owner uses it, never a worker. */
#ifndef LOG_VERIFIED_BYTES_H
#define LOG_VERIFIED_BYTES_H

#include <stdbool.h>
#include <stdint.h>

/* The whole batches in the file positions [start, end). */
struct verified_range {
    uint32_t start;
    uint32_t end;
    int64_t next_offset; /* the offset after the last of them */
};

/* Shared by the segment and its verifications in flight. A segment whose contents change drops its reference, so their
 * results are lost. */
struct verified_ranges {
    struct verified_range *items; /* ascending, with gaps between them */
    uint32_t count;
    int references; /* atomic, because a worker may destroy a deleted segment */
};

/* All zero: nothing is known. */
struct verified_bytes {
    struct verified_ranges *ranges; /* NULL before the first verification */
    int64_t expiry_ms;              /* monotonic clock: the other fields are void from then on */
    uint32_t written_from;          /* this process has written the bytes from this position on */
};

/* A new reference to the ranges of `bytes`. */
struct verified_ranges *verified_ranges_ref(struct verified_bytes *bytes);
/* NULL is allowed. */
void verified_ranges_unref(struct verified_ranges *ranges);
/* Merges `range`, which may be empty, with the others. Forgets them if they are too many. */
void verified_ranges_add(struct verified_ranges *ranges, struct verified_range range);
/* The first range that ends after `position`, borrowed until the next change; NULL: none. `ranges` may be NULL. */
const struct verified_range *verified_ranges_from(const struct verified_ranges *ranges, uint32_t position);
/* Forgets everything, including the verifications in flight. */
void verified_bytes_reset(struct verified_bytes *bytes);

#endif
