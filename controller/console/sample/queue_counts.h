/* Asks the partitions' leaders for a share group's unfinished records: queue_counts_ask for any number of groups, one
 * link_wait, and queue_counts_take for each. */
#ifndef CONSOLE_QUEUE_COUNTS_H
#define CONSOLE_QUEUE_COUNTS_H

#include "common/client/reset.h"
#include "common/client/resolved_letters.h"
#include "controller/console/sample/positions.h"
#include "wire/share_acknowledge.h"

#define share_counts share_acknowledge_response_responses_partitions_counts
#define share_seek share_acknowledge_request_topics_partitions_seek

struct queue_counts {
    struct string group;
    const struct lag_position *positions; /* sorted */
    size_t count;
    struct reset_plan *plans; /* optional: for each position, a reset whose `skipped` is wanted */
    bool drop_scheduled;
    /* The result: for each position, borrowed from a response; NULL: its leader has not told. */
    const struct share_counts **counts;
    /* Private: for each node of the image. */
    struct queue_question *questions;
};

/* The arena must live as long as the results are used. */
void queue_counts_ask(struct queue_counts *queue, struct link *link, struct arena *arena);
void queue_counts_take(struct queue_counts *queue, const struct link *link);
/* Frees the responses before link_end. */
void queue_counts_release(const struct queue_counts *queue, const struct link *link);
/* Sums `waiting`, `in_flight`, `retrying` and `scheduled`. They are UNKNOWN if a partition is missing, or if there is
 * none, because the group has no position yet. */
struct share_counts queue_counts_sum(const struct share_counts *const *counts, size_t count);

/* Null if the group has none. Borrowed from the image. */
struct string queue_dead_letter_topic(const struct image *image, struct string group);
/* Borrows from the image. */
struct resolved_letters queue_resolved_letters(const struct image *image, struct string group);

#endif
