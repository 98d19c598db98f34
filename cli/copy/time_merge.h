/* Merges the records of a topic's partitions by their timestamps, and keeps the order within each partition. A key that
 * has moved to another partition, as after `topic grow`, thereby keeps its newest record last. The order depends only
 * on the records, not on when they arrive. Pure. */
#ifndef CLI_TIME_MERGE_H
#define CLI_TIME_MERGE_H

#include "common/batch/compression.h"
#include "common/batch/record.h"

struct merge_queue;

struct time_merge {
    struct merge_queue *queues;
    int32_t count;
    /* Private. */
    int32_t *heap; /* the partitions that have a record, earliest first */
    int32_t heap_size;
    int32_t starved; /* partitions that have no record now, but may get one */
};

void time_merge_init(struct time_merge *merge, int32_t partition_count);
/* Also for a zeroed merge. */
void time_merge_deinit(struct time_merge *merge);
/* Copies the record, whose batch has this compression. Not after time_merge_finish of its partition. */
void time_merge_add(struct time_merge *merge, int32_t partition, const struct record *record,
                    enum compression compression);
/* The partition gets no further record. May be repeated. */
void time_merge_finish(struct time_merge *merge, int32_t partition);
/* The memory of the partition's waiting records, in bytes. */
size_t time_merge_size(const struct time_merge *merge, int32_t partition);
/* Takes the earliest record, whose views live until the next time_merge_add. False if a partition needs more records
 * first, or none is left. */
bool time_merge_next(struct time_merge *merge, int32_t *partition, struct record *record,
                     enum compression *compression);

static inline bool time_merge_is_starved(const struct time_merge *merge)
{
    return merge->starved > 0;
}

static inline bool time_merge_is_done(const struct time_merge *merge)
{
    return merge->starved == 0 && merge->heap_size == 0;
}

#endif
