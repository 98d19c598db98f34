/* The driver of `millrace consume`: what its files share. consume_command.c prepares and runs the loop, start_offsets.c
 * finds where to begin, fetcher.c talks to the leaders. One full fetch per leader is under way at any time. */
#ifndef CLI_CONSUME_H
#define CLI_CONSUME_H

#include "cli/client/properties.h"
#include "cli/client/routes.h"
#include "cli/consume/field_table.h"
#include "cli/consume/record_view.h"
#include "cli/progress/progress_text.h"
#include "cli/text/position.h"
#include "common/batch/consumer.h"

struct positions {
    struct position start;
    struct position stop;
    bool has_start; /* otherwise `start` is the beginning */
    bool has_stop;
    /* Records are printed only from since_ms on, and with has_until only before the time in `stop`. Timestamps may be
     * in any order, so a partition is read to its end for that. Zeroed: no limit. */
    int64_t since_ms;
    bool has_until;
};

struct consume_group;
struct fetch_call;
struct partition_offsets;

struct consume_partition {
    int32_t index;
    bool added;          /* to the topic since the command began */
    bool placed;         /* the next two are known: its leader has told where to begin */
    int64_t offset;      /* next to read */
    int64_t offset_stop; /* INT64_MAX: none */
    int64_t offset_first; /* where reading has begun */
    bool paused;         /* by the sink, which clears it: nothing more is fetched for now */
    bool done;           /* nothing more is wanted of it */
    bool followed;       /* its place came from the log, not from the user: the log may have left it behind since */
    bool promised;       /* the records from `offset` on have existed during the read, so their deletion is a loss */
    bool lost;           /* the leader does not have `offset`; consume_find_lost comes next */
    bool needs_aborted;  /* only a read_committed fetch can tell whether its next record was aborted */
    bool caught_up;      /* the last fetch reached its end */
    bool held_told;
    uint64_t held_ns;    /* since when its leader has withheld the records at `offset`; 0: it does not */
    const struct fetch_call *fetch; /* that it is asked for in; NULL: none */
    uint64_t retry_ns;   /* not asked before */
    int16_t code;        /* last error, 0 if none */
};

struct consume {
    struct cli *cli;
    struct session *session;
    struct client_properties properties;
    struct routes routes;
    const struct positions *positions; /* that the command line names */
    bool whole_topic;    /* partitions that are added to the topic are read too */
    bool all_placed;     /* all partitions are */
    bool told_unled;     /* that some wait for a leader */
    bool told_overruled; /* that a group's committed offsets take precedence over --from */
    struct consumer consumer;
    struct consume_partition *partitions;
    size_t partition_count;
    struct consume_partition **by_index; /* of `partitions`, by their numbers; NULL where a partition is not read */
    size_t index_count;
    struct consume_group *group; /* that gives us the partitions; NULL: none */
    struct fetch_call *answered; /* fetches whose responses wait for consume_take_responses */
    struct record_view view;
    bool interrupted;
    bool by_hand;    /* by Ctrl-C, which the exit code tells */
    struct format format;
    struct csv_form csv_form;
    struct field_table *table; /* takes the records if their fields decide the columns; else NULL */
    bool json;
    bool csv;
    bool until_end;  /* the command ends: at the partitions' present ends, unless `positions` has a stop */
    int64_t left;    /* records still wanted, INT64_MAX: all */
    int64_t printed;
    int64_t deleted; /* promised offsets that the log no longer had */
    struct buffer out;
    bool woken;
    bool stale;
    bool failed;     /* an error line was printed */
    bool closed;     /* nobody reads our output */
    uint64_t asked_ns;
    uint64_t progress_ns; /* when a fetch last succeeded, later by the time spent printing since; may lie ahead */
    /* Takes each record instead of standard output; may be NULL. It may pause the record's partition. */
    void (*sink)(void *context, const struct placed_record *placed);
    void *sink_context;
};

/* Sets up a zeroed `consume` to read all records, for consume_free. The topic's name is borrowed. */
void consume_init(struct consume *consume, struct cli *cli, struct string topic);
/* Starts the fetches that are due, and runs the loop until something happens, for 100 ms at most. */
void consume_step(struct consume *consume);
/* Fails a read that is to end, if no leader has responded since `progress_ns` for the command's timeout. */
void consume_check_stuck(struct consume *consume);
/* Sets sample->done and sample->total to offsets of a read that is to end. */
void consume_measure(const struct consume *consume, struct progress_sample *sample);
/* Reads --from and --until. False after an error line. */
bool consume_take_positions(const struct cli *cli, bool member, struct positions *positions);
/* Reads every partition of `routes`. */
void consume_take_whole_topic(struct consume *consume);
/* Destroys the session, if any, and frees `consume` with all that it holds. */
void consume_free(struct consume *consume);

/* To be called whenever `partitions` are new: builds `by_index`. */
void consume_index_partitions(struct consume *consume);
/* NULL: the partition is not read. */
struct consume_partition *consume_find_partition(const struct consume *consume, int32_t index);
/* Starts fetches from every leader that has none under way. */
void consume_fetch(struct consume *consume);
/* Prints the records of the fetches that have ended. That is not left to their callbacks, because decoding may run the
 * loop to read schemas. Once the session is destroyed, it only frees the responses. */
void consume_take_responses(struct consume *consume);
/* Finds where to begin in partitions that have got a leader. Asks leaders, and waits. */
void consume_place(struct consume *consume);
/* The same for all partitions, which are new: waits until they have leaders, as members of groups do, whose places
 * count for others. False after an error line. */
bool consume_place_all(struct consume *consume);
/* Moves the partitions back from `wanted` offsets before their ends until as many records follow. `rows` has their
 * start and end offsets, indexed by partition. Fetches the records, and waits. */
void consume_find_last_records(struct consume *consume, const int32_t *indexes, size_t count,
                               const struct partition_offsets *rows, int64_t wanted);
/* Finds where partitions go on whose start has moved over their place. Asks leaders, and waits. */
void consume_find_lost(struct consume *consume);
/* Prints and counts a record, unless --count is reached or the search rejects it. May run the loop. */
enum consumer_verdict consume_print(struct consume *consume, struct placed_record *placed);
/* Whether the command ends, whatever is left in the partitions. */
bool consume_stopped(const struct consume *consume);
/* True if nothing more is to be read. */
bool consume_done(const struct consume *consume);
/* Writes what has been printed so far. */
void consume_flush(struct consume *consume);

#endif
