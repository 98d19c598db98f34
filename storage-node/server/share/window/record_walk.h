/* Visits the records of batches from a log, as a consumer would see them. No I/O. */
#ifndef SHARE_RECORD_WALK_H
#define SHARE_RECORD_WALK_H

#include "common/batch/record.h"
#include "wire/fetch.h"

/* Control records and those of the `aborted` transactions are left out. */
struct record_walk {
    int64_t first;
    int64_t last;
    /* Returns whether the walk goes on. The record is borrowed for the call. */
    bool (*visit)(struct record_walk *walk, const struct record *record);
    const struct fetch_response_responses_partitions_aborted_transactions *aborted;
    size_t aborted_count;
    /* Results. */
    int64_t reached; /* the last offset that was covered: from `first` to `last` */
    bool damaged;    /* the covered offsets are those of one unreadable batch, and none was visited */
    bool misplaced;  /* the first batch has a damaged base offset, and there are no other results */
};

/* The first of `batches` ends at or after walk->first, and the last ends just before `next_offset`. */
void record_walk_run(struct record_walk *walk, struct bytes batches, int64_t next_offset);

#endif
