/* Reads a queue's dead-letter topic, and counts why its records failed. */
#ifndef KAFKA_DEAD_LETTER_READER_H
#define KAFKA_DEAD_LETTER_READER_H

#include "common/batch/consumer.h"
#include "common/client/fetch.h"
#include "common/client/resolved_letters.h"

#define DEAD_LETTER_COPY_KEY "errors.deadletterqueue.copy.record.enable"

enum dead_reason {
    DEAD_REJECTED,
    DEAD_OUT_OF_ATTEMPTS,
    DEAD_EXPIRED,
    DEAD_OTHER,      /* its headers name another group, or no reason that is known */
    DEAD_UNEXAMINED, /* beyond the limit of dead_reasons_count, or not readable */
    DEAD_REASONS
};

/* "rejected", "out_of_attempts", "expired", "other" or "unexamined". */
const char *dead_reason_name(enum dead_reason reason);

/* The unresolved records between the start and end offsets; KAFKA_UNKNOWN if an offset is. */
int64_t dead_letters_count(const struct partition_offsets *partitions, size_t count,
                           const struct resolved_letters *resolved);
/* Fills `reasons` with the numbers of the records between the partitions' offsets, which must be known. It reads only
 * the first of them: about 4 MiB, in at most 16 requests. The runner needs only `call`. */
void dead_reasons_count(const struct kafka_runner *runner, struct string group, const struct resolved_letters *resolved,
                        const struct partition_offsets *partitions, size_t count, int64_t reasons[DEAD_REASONS]);

/* The text of a record's header, borrowed; empty if there is none. */
struct string dead_letter_header(const struct record *record, const char *key);
/* For this folder: kafka_fetch_run for about `bytes` from `offset` on. */
int16_t dead_letters_fetch(const struct kafka_runner *runner, const struct partition_offsets *partition, int64_t offset,
                           int32_t bytes, enum kafka_retry retry, struct kafka_fetch *fetch);

#endif
