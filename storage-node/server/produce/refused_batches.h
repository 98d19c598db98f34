/* The batches of idempotent producers that one loop has refused with a retriable error.
 *
 * A producer has several batches of a partition in flight. When one is refused, those behind it must get a retriable
 * error too. OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka raise its epoch for all partitions, and a retry in the
 * new epoch is not recognized as a duplicate. A log that does not know the producer would even accept the second batch
 * as the first, and reject the refused one for ever.
 *
 * The table is separate from the logs, because a batch is also refused while a log is being opened, truncated or
 * reopened, and by a follower that is about to lead. It does no I/O. Times are monotonic. */
#ifndef SERVER_REFUSED_BATCHES_H
#define SERVER_REFUSED_BATCHES_H

#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_partition.h"

/* Pairs of producer and partition that a loop remembers, in about 8 MB. Beyond that the oldest is forgotten. */
#define REFUSED_BATCHES_MAX THRESHOLD("produce.refusals_remembered", 65536, 16, 64)

struct refused_batches {
    struct map entries;     /* by producer id and partition */
    struct list order;      /* the same entries, by the time of their last refusal */
    uint64_t overflowed_ns; /* until then a refusal that matters may be missing from the table */
};

struct producer_batch_id {
    struct topic_partition partition;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t base_sequence;
};

void refused_batches_init(struct refused_batches *refused);
void refused_batches_deinit(struct refused_batches *refused);

/* Remembers that `batch` has failed with the retriable `error`, so that its producer will send it again. */
void refused_batches_note(struct refused_batches *refused, const struct producer_batch_id *batch, int16_t error,
                          uint64_t now_ns);
/* The same for a batch that was refused before it reached the loop of its partition, whose topic may be unknown. */
void refused_batches_note_producer(struct refused_batches *refused, int64_t producer_id, uint64_t now_ns);
/* Whether refused_batches_note_producer was called for the producer within the last seconds, or within its last
 * PRODUCER_WINDOW requests, which a quota may delay for longer. Call it once for each request. */
bool refused_batches_have_producer(struct refused_batches *refused, int64_t producer_id, uint64_t now_ns);

/* If true, refused_batches_check returns 0 unless it is `unsure`, and refused_batches_have_producer returns false. */
static inline bool refused_batches_empty(const struct refused_batches *refused, uint64_t now_ns)
{
    return refused->entries.count == 0 && now_ns >= refused->overflowed_ns;
}

/* Call before `batch` is appended. Returns a retriable error if the batch follows a refused one that is not stored yet,
 * and 0 if the log is to judge it. `next_sequence` is what the log expects of the producer; SEQUENCE_NONE: it does not
 * know the producer. `unsure`: the preceding batch may have been refused without a note in this table.
 *
 * A producer may give up a refused batch. The batches behind it are therefore passed to the log again once five of them
 * were refused and ten seconds have passed since the last note. An unknown producer's are passed from the first
 * one that it retries then. */
int16_t refused_batches_check(struct refused_batches *refused, const struct producer_batch_id *batch,
                              int32_t next_sequence, bool unsure, uint64_t now_ns);

#endif
