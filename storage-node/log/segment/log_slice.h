/* The range of a log's offsets, and the slice of a segment file that a read returns. */
#ifndef LOG_LOG_SLICE_H
#define LOG_LOG_SLICE_H

#include <stddef.h>
#include <stdint.h>

struct file;

/* No log end offset exceeds this, so adding a batch's record count to an offset cannot overflow. */
#define LOG_OFFSET_MAX (INT64_MAX - INT64_C(2) * INT32_MAX)

/* A run of whole batches in one segment file. */
struct log_slice {
    struct file *file; /* one reference, which the caller releases with file_unref; NULL if the slice is empty */
    uint64_t position;
    size_t size;
    int64_t first_offset; /* of the first batch */
    int64_t next_offset;  /* the offset after the last batch */
};

#endif
