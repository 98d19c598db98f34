/* A data object: record batches exactly as a segment has them, then a footer. The footer has the table of chunks, which
 * replaces a segment's indexes, and the aborted transactions. A chunk is a run of whole batches, and the unit of
 * downloading and verifying. Offsets ascend and may have gaps.
 *
 * Functions that take a store block, and set the call's problem when they fail. Besides the statuses of store_get they
 * return CORRUPT for damaged bytes and UNSUPPORTED for a later format version. */
#ifndef STORE_OBJECT_H
#define STORE_OBJECT_H

#include "common/base/threshold.h"
#include "common/store/name.h"

/* A chunk ends before the batch that would make it larger than this. Only a single batch can exceed it. */
#define OBJECT_CHUNK_BYTES THRESHOLD("store.chunk_bytes", 4U << 20, 100, 4000)
#define OBJECT_BYTES_MAX (UINT64_C(1) << 31) /* of the batches, and thus of a chunk */
#define OBJECT_FOOTER_BYTES_MAX (64U << 20)

/* What a manifest records of a data object, or of a page of data objects. */
struct object_entry {
    struct store_name name;
    int64_t base_offset;     /* it has the partition's records in [base_offset, end_offset) */
    int64_t end_offset;
    uint64_t bytes;          /* of record batches; a data object's footer begins there */
    int64_t first_timestamp; /* the greatest timestamp of the first batch; -1: none */
    int64_t max_timestamp;   /* -1: none */
    int64_t uploaded_ms;     /* wall clock; of tiered records: of their last append; of a page: of its newest object */
    uint32_t object_count;   /* 1 for a data object */
    uint32_t index_size;     /* bytes of the footer, or of the page */
    uint32_t index_crc;      /* identifies that footer or page, so that no other object can pass for this one */
};

struct object_chunk {
    int64_t base_offset;     /* of its first batch */
    int64_t end_offset;      /* after its last batch */
    int64_t first_timestamp; /* as in struct object_entry */
    int64_t max_timestamp;
    uint64_t position; /* in the object */
    uint32_t size;
    uint32_t crc_before; /* CRC-32C of the object up to the chunk, ... */
    uint32_t crc_after;  /* ... and up to its end */
};

/* An aborted transaction that overlaps the object. Its first record or its marker may be in another object. */
struct object_aborted {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* of the marker; INT64_MAX if all that is known is that it follows the object */
};

/* A transaction that has records in the store, but whose marker is not uploaded yet. */
struct open_transaction {
    int64_t producer_id;
    int16_t producer_epoch; /* of its last uploaded batch */
    bool aborted;           /* otherwise it is committed; in a whole copy: a deletion has removed some of its records */
};

struct object_footer {
    struct object_chunk *chunks; /* in order */
    uint32_t chunk_count;
    struct object_aborted *aborted; /* in the order in which they were added */
    uint32_t aborted_count;
};

/* Writing. A builder verifies batches and notes where they are; it does not keep their bytes. It reads files, so use it
 * on a worker. Zero it first. */
struct object_builder {
    uint64_t bytes;     /* of the batches so far */
    int64_t end_offset; /* after the last batch; 0 without one */
    int32_t last_epoch; /* the leader epoch of the last batch */
    /* Of struct open_transaction: those without a marker so far. The caller first adds those that are open before the
     * first batch, and sets `aborted`. */
    struct buffer open;

    /* Private. */
    uint32_t crc;
    struct buffer chunks;
    struct buffer aborted;
    struct buffer parts;
    struct buffer footer;
};

void object_builder_deinit(struct object_builder *builder);

/* Adds the batches in `size` bytes of `file` from `position`, where a batch begins. The file is borrowed until the
 * builder's end. OK: all were added. END: it stopped before a batch that has an offset at or above `stop_offset`.
 * FULL: it stopped before a batch that would make the object larger than `bytes_max`; an object's first batch always
 * fits. CORRUPT: it stopped before a batch that is damaged, is cut off by the range or has descending offsets.
 * Otherwise the status of file_read. In each case the batches before it remain added. */
MUST_USE enum status object_builder_add_file(struct object_builder *builder, struct file *file, uint64_t position,
                                             uint64_t size, int64_t stop_offset, uint64_t bytes_max);
/* The same for batches in memory, which is borrowed until the builder's end. */
MUST_USE enum status object_builder_add_bytes(struct object_builder *builder, struct bytes batches, int64_t stop_offset,
                                              uint64_t bytes_max);
void object_builder_add_aborted(struct object_builder *builder, struct object_aborted aborted);

/* Completes the object, once. The caller has set `name`, `base_offset`, `end_offset` and `uploaded_ms` of `entry`; this
 * sets the rest. There may be no batch at all, for a range that is one gap. `body` is for store_put, may be put any
 * number of times, and borrows from the builder. TOO_LARGE: the footer would exceed its limit. */
MUST_USE enum status object_builder_finish(struct object_builder *builder, struct object_entry *entry,
                                           struct store_body *body);

/* Reading. */

/* `input` is the `index_size` bytes that follow the batches. After a failure `footer` is empty. */
MUST_USE enum status object_footer_decode(struct bytes input, const struct object_entry *entry,
                                          struct object_footer *footer);
MUST_USE enum status object_footer_load(struct store *store, struct store_call *call, const struct object_entry *entry,
                                        struct object_footer *footer);
void object_footer_deinit(struct object_footer *footer);

/* The index of the first chunk that ends after `offset`; chunk_count if there is none. */
uint32_t object_footer_find(const struct object_footer *footer, int64_t offset);

/* Downloads and verifies a chunk, and appends it to `into`, whose size is unchanged after a failure. */
MUST_USE enum status object_chunk_load(struct store *store, struct store_call *call, const char *name,
                                       const struct object_chunk *chunk, struct buffer *into);

#endif
