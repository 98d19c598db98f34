/* A downloaded chunk of a data object (common/store/object.h), in a file from which slices are sent. The file is in
 * memory (common/env/heap_file.h), or on a disk without a name, so that a crash leaves nothing to clean up. */
#ifndef TIER_CACHE_CHUNK_H
#define TIER_CACHE_CHUNK_H

#include "common/base/buffer.h"
#include "storage-node/replica/partition_read.h"

/* A search through spans of offsets, each of which consists of smaller ones: pages, objects, chunks, batches. */
struct span_search {
    int64_t offset;    /* spans that end at or below it do not count; rises with each span that is passed */
    int64_t timestamp; /* nor do spans whose greatest timestamp is smaller; INT64_MIN: all count */
    /* Finds no span, but the greatest timestamp from `offset` on, and leaves it in `timestamp`. Only a span that begins
     * below `offset` has to be opened for that. */
    bool largest;
};

/* True if the search passes the span [base_offset, end_offset). False if it has to look inside. */
bool span_search_passes(struct span_search *search, int64_t base_offset, int64_t end_offset, int64_t max_timestamp);

struct chunk_mark;

/* Zero it first. */
struct cached_chunk {
    struct file *file;
    uint64_t id;    /* as in struct cold_file; for the owner to set */
    bool in_memory; /* the file is not on a disk */

    /* Private. */
    struct chunk_mark *marks; /* a sparse index, and after it one mark for the end */
    uint32_t mark_count;
    bool has_empty_batches;
};

/* Where on a disk to create a chunk's file. */
struct chunk_target {
    struct disk *disk;
    const char *path; /* in a log directory, and used by one call at a time; removed at once */
    uint16_t drive;
};

/* On a worker: indexes `batches`, which is not empty, and makes a file of them; it may take over their buffer. The file
 * is in memory if `target` is NULL, or if its disk is nearly full or fails. CORRUPT: they are not whole batches with
 * ascending offsets; the chunk is zeroed then. */
MUST_USE enum status cached_chunk_create(struct cached_chunk *chunk, struct buffer *batches,
                                         const struct chunk_target *target);
void cached_chunk_deinit(struct cached_chunk *chunk);

/* The functions below do not wait for the disk: they return COLD (log/segment/cold_read.h). They verify the bytes
 * that they return from a disk. CORRUPT or TRUNCATED: the file differs from the download. */

/* The first batch that the search does not pass. NOT_FOUND: there is none. `*slice` gets no reference to the file. */
MUST_USE enum status cached_chunk_find(const struct cached_chunk *chunk, struct span_search *search,
                                       struct cold_reads *cold, struct log_slice *slice, struct batch_header *header);
/* Extends the batch that was found to what a read of kind READ_BATCHES or READ_RECORDS returns. */
MUST_USE enum status cached_chunk_extend(const struct cached_chunk *chunk, const struct partition_read *read,
                                         struct cold_reads *cold, struct log_slice *slice);

#endif
