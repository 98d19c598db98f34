/* Writes dead letters back to the partitions that they came from, for `millrace queue redrive` and the console.
 *
 * Each partition of the dead-letter topic is handled one fetch at a time: read, produce with acks=all, and only then
 * delete what was read (DeleteRecords). A failure or a kill may therefore return a record twice, but loses none. Dead
 * letters that arrive meanwhile are left for the next run, so records that fail again cannot keep it going.
 *
 * The producer is idempotent, so a change of leaders neither ends a run nor repeats a record.
 *
 * Only one batch is in flight, and it holds consecutive dead letters. So when a topic refuses one, exactly the letters
 * before it are stored, and those are deleted. The topic's size limit is learned from its refusals, because the user
 * may lack the right to read it. A letter that the topic finds invalid is isolated by halving the batch.
 *
 * An empty dead letter, one without a copy of the original, cannot be returned. It is the only trace of that failure,
 * and DeleteRecords cannot spare it, so it is written to the end of its partition instead. So is the letter of another
 * queue that shares the topic, if the owner can tell those (`neighbour`). */
#ifndef KAFKA_REDRIVE_H
#define KAFKA_REDRIVE_H

#include "common/client/dead_letter_reader.h"
#include "common/client/lag.h"
#include "common/client/produce_calls.h"

/* Why a dead letter is empty. */
#define REDRIVE_EMPTY_CAUSE "the original was empty, deleted or too large, or " DEAD_LETTER_COPY_KEY " was off"

/* A record that cannot be returned. It and those after it stay in their partition; other partitions go on. */
struct redrive_obstacle {
    int32_t partition;
    int64_t offset;
    const char *text;      /* a clause in lowercase that names the record and the cause; valid during the callback */
    struct string unnamed; /* the topic that `topics` lacks, if that is the cause; else null */
};

/* Whether a record is the dead letter of another queue with the same dead-letter topic. */
enum redrive_neighbour { REDRIVE_NO_NEIGHBOUR, REDRIVE_NEIGHBOUR_PENDING, REDRIVE_NEIGHBOUR_RESOLVED };

struct redrive_ops {
    void (*obstacle)(void *context, const struct redrive_obstacle *obstacle);
    /* A call to a leader has failed. `action` fits "cannot ACTION TOPIC-N". */
    void (*failed)(void *context, const char *action, const struct kafka_call *call);
    int64_t (*now_ms)(void *context); /* the timestamp of a returned record */
    /* Optional; asked after each batch and each fetch. False ends the run without a failure. */
    bool (*proceed)(void *context);
    /* Optional. Without it, the letter of another queue is an obstacle. */
    enum redrive_neighbour (*neighbour)(void *context, int32_t partition, const struct record *record);
};

/* The owner zeroes it and sets the first fields. What they point to is borrowed. */
struct redrive {
    struct kafka_runner runner; /* needs only `call` */
    struct producer_options producer; /* only its idempotence and compression apply */
    const struct redrive_ops *ops;
    void *context;
    struct string group;
    const struct lag_position *positions; /* the group's, sorted */
    size_t position_count;
    /* The only topics to which letters are returned, separated by commas. Whoever may write to the dead-letter topic
     * chooses a letter's headers, and a member gives the group a position in any topic that it may describe. Neither
     * must direct the rights of the user who redrives, so that user names the topics. Null: the topic that has the
     * group's name, which is no list even if it has a comma. */
    struct string topics;
    /* The dead letters to handle, from `start` to before `end` of each partition. The run advances `start` past those
     * that it has deleted or, in a dry run, would delete; at an obstacle it lowers `end` to `start`. */
    struct partition_offsets *letters;
    size_t partition_count;
    struct resolved_letters resolved; /* are deleted, but neither returned nor counted */
    int64_t limit;      /* of `returned`; positive */
    size_t records_max; /* as in struct consumer_limits */
    bool dry_run;       /* counts, and neither writes nor deletes */

    /* The results. */
    int64_t returned;
    int64_t deleted; /* of those */
    int64_t empty;   /* moved to the end of their partitions */
    int64_t obstacles;
};

/* False after a failure that has ended the run. */
bool redrive_run(struct redrive *redrive);
/* Whether a header is the record's own. Delivery times are not: they would delay or expire it again. */
bool redrive_keeps_header(struct string key);

#endif
