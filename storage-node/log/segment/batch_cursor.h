/* Walks the batch headers of a segment file through a buffer: one read for many small batches, one for each large
 * one. */
#ifndef LOG_BATCH_CURSOR_H
#define LOG_BATCH_CURSOR_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/batch/record_batch.h"

struct file;
struct log_slice;
struct segment_damage;

/* What a look-up on a loop puts on its stack. */
#define CURSOR_BUFFER_SMALL 16384

struct batch_cursor {
    struct file *file;    /* borrowed */
    struct space buffer;  /* borrowed; at least RECORD_BATCH_HEADER_SIZE bytes */
    uint64_t loaded_from; /* file position of the buffer's first byte */
    size_t loaded_size;
    uint64_t position; /* of the current batch */
    uint64_t next;     /* of the one behind it */
    uint64_t end;      /* bytes of the file that count */
    bool sparse;       /* set after init to walk headers: of large batches nothing else is read */
    struct cold_reads *cold; /* set after init by a reader that must not wait (cold_read.h); COLD is possible then */
    uint64_t file_id;        /* set together with `cold` */
    /* Set after init, or NULL. The cursor then passes over the damaged ranges, requires ascending offsets from
     * `offset_min` on, and marks the segment as suspect when it meets bad bytes. */
    struct segment_damage *damage;
    int64_t offset_min;
};

/* Starts in front of the batch at `position`. */
void batch_cursor_init(struct batch_cursor *cursor, struct file *file, struct space buffer, uint64_t position,
                       uint64_t end);
/* Goes to the next batch. END exactly at the end; TRUNCATED if it is cut by the end; CORRUPT if the header cannot be
 * one, CORRUPT too for an unknown magic; IO. Unless OK the cursor stays before that batch. */
MUST_USE enum status batch_cursor_next(struct batch_cursor *cursor, struct batch_header *header);
/* All bytes of the current batch, borrowed until the cursor moves. TOO_LARGE if the buffer cannot hold it. */
MUST_USE enum status batch_cursor_bytes(struct batch_cursor *cursor, struct bytes *batch);
/* Checks the checksum of the current batch, whatever its size. CORRUPT if it is wrong. */
MUST_USE enum status batch_cursor_check(struct batch_cursor *cursor, const struct batch_header *header);
/* For READ_RECORDS, with a new cursor at the start of `slice`: narrows the slice to its first stretch that starts with
 * records and has no two empty batches in a row. If every inspected batch is empty, narrows it to the last of them and
 * leaves *found false. Charges headers to *budget. */
MUST_USE enum status batch_cursor_narrow(struct batch_cursor *cursor, struct log_slice *slice, int *budget,
                                         bool *found);
/* Whether what follows, which batch_cursor_next refuses, is a sound message of the format that Kafka wrote before 0.11,
 * magic 0 or 1. */
bool batch_cursor_at_old_message(struct batch_cursor *cursor);

#endif
