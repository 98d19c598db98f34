/* The dead letters of a queue that were returned or discarded one by one. DeleteRecords cannot remove a record from the
 * middle of a log, so they stay in their topic, and a group config lists them as TOPIC_ID:PARTITION:OFFSET:TIMESTAMP.
 * The id and the timestamp keep an entry from naming a later record that gets the same offset, in a topic that was
 * created again or truncated. Malformed entries name nothing.
 *
 * PARTITION has one leading zero if the letter was returned, and two if it was discarded. Every release reads such a
 * number, so a rolling upgrade returns no letter twice. Folding drops the zeros.
 *
 * A long list is folded. In place of OFFSET, an entry then has runs, FIRST+LENGTH[+GAP+LENGTH]..., and it names their
 * records that are not newer than TIMESTAMP. */
#ifndef KAFKA_RESOLVED_LETTERS_H
#define KAFKA_RESOLVED_LETTERS_H

#include "common/base/arena.h"
#include "common/base/uuid.h"
#include "common/batch/record.h"
#include "common/client/offsets.h"

#define DEAD_LETTER_TOPIC_KEY "errors.deadletterqueue.topic.name"
#define RESOLVED_LETTERS_KEY "errors.deadletterqueue.resolved"
/* A longer list is folded. It is below CONFIG_ITEMS_MAX. */
#define RESOLVED_UNFOLDED_MAX 240

/* Zeroed, it names no letter. */
struct resolved_letters {
    struct string list;   /* the config's value; borrowed */
    struct uuid topic_id; /* of the dead-letter topic */
};

/* Each value is the number of leading zeros. */
enum letter_outcome { LETTER_OUTCOME_UNKNOWN, LETTER_RETURNED, LETTER_DISCARDED };

/* The entry that names a record, in `arena`. */
struct string resolved_letters_entry(const struct resolved_letters *resolved, int32_t partition,
                                     const struct record *record, enum letter_outcome outcome, struct arena *arena);
bool resolved_letters_has(const struct resolved_letters *resolved, int32_t partition, const struct record *record);
/* Also unknown for a letter that is not listed. */
enum letter_outcome resolved_letters_outcome(const struct resolved_letters *resolved, int32_t partition,
                                             const struct record *record);
/* How many are at the offsets from `start` to before `end`. */
int64_t resolved_letters_count(const struct resolved_letters *resolved, int32_t partition, int64_t start, int64_t end);
/* The list of the entries that can name no record any more, in `arena`. `partitions` are indexed by their numbers. */
struct string resolved_letters_obsolete(const struct resolved_letters *resolved,
                                        const struct partition_offsets *partitions, size_t count, struct arena *arena);

/* The entry with the partition's highest offset, which is stored in `*offset`; null if it has none. */
struct string resolved_letters_last(const struct resolved_letters *resolved, int32_t partition, int64_t *offset);
/* Whether `list` names the first letter of `entry`. */
bool resolved_letters_repeat(struct string list, struct string entry);
/* The list as runs, in `arena`, without the entries that name nothing in this topic. Folding raises timestamps, so the
 * entries of truncated records must have been removed. */
struct string resolved_letters_fold(const struct resolved_letters *resolved, struct arena *arena);
/* The list for a copy of the dead-letter topic that has the id `to`, in `arena`. */
struct string resolved_letters_for_copy(const struct resolved_letters *resolved, struct uuid to, struct arena *arena);

#endif
