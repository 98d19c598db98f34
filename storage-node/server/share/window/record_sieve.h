/* Sorts acquired offsets by whether the batches that are about to be sent have a record for them. No I/O.
 *
 * A transaction marker, an empty batch or a gap that compaction has left must not be delivered: a client need not
 * acknowledge a response without records, and librdkafka does not. Damage must not pass for a missing record either,
 * so the offsets of a damaged batch count as present. The consumer reports them, and they run out of attempts. */
#ifndef SHARE_RECORD_SIEVE_H
#define SHARE_RECORD_SIEVE_H

#include "storage-node/server/share/window/share_window.h"

enum sieve_verdict {
    SIEVE_PRESENT,
    SIEVE_ABSENT,
    /* Seemingly absent, by a base offset that follows a gap. No checksum covers a base offset, and the log verifies
     * only that of a slice's first batch. A read that starts at these offsets decides. */
    SIEVE_DOUBTFUL,
    SIEVE_VERDICTS
};

/* Ascending and disjoint ranges. Starts zeroed; its owner frees `items` with memory_free. */
struct range_list {
    struct share_range *items;
    size_t count;
    size_t capacity;
};

/* Appends a range, or extends the last one if it is adjacent and has the same delivery count. */
void range_list_add(struct range_list *list, struct share_range range);

/* The caller zeroes it, sets `acquired` and `records_max`, and passes the slices in ascending order. */
struct record_sieve {
    struct range_list acquired; /* borrowed */
    size_t records_max;         /* a batch that is larger when decompressed counts as damaged */
    struct range_list sorted[SIEVE_VERDICTS];
    /* Private. */
    size_t range_at;
    int64_t next;     /* the offsets below it are sorted */
    int64_t expected; /* the base offset of the next batch, unless there is a gap */
    int64_t slice_end;
    bool first;    /* the next batch is the first of its slice */
    bool verified; /* the current batch is that, or directly follows its predecessor */
};

/* Begins a slice whose batches hold the offsets from `first_offset` to just before `next_offset`. */
void sieve_begin_slice(struct record_sieve *sieve, int64_t first_offset, int64_t next_offset);
/* Takes the header of the slice's next batch. True: the header does not suffice, and sieve_batch must follow. */
bool sieve_header(struct record_sieve *sieve, const struct batch_header *header);
void sieve_batch(struct record_sieve *sieve, const struct batch_header *header, struct bytes batch);
/* Ends the slice. Its offsets that are not sorted yet, as after a failed read, count as present. */
void sieve_end_slice(struct record_sieve *sieve);
void sieve_deinit(struct record_sieve *sieve);

#endif
