/* Finds a group's last reset in the cluster's history, and checks a group against the offsets of a preview. */
#ifndef CONSOLE_LAST_RESET_H
#define CONSOLE_LAST_RESET_H

#include "controller/console/api/groups.h"

/* A change of one partition's committed offset. A negative offset stands for none. */
struct offset_move {
    struct string topic;
    int32_t partition;
    int64_t from;
    int64_t to;
};

/* Sorted by topic and partition, without repetitions. */
struct offset_moves {
    struct offset_move *items;
    size_t count;
};

/* Sorts the items. False: a partition is repeated. */
bool offset_moves_sort(struct offset_moves *moves);
/* Whether the sorted `positions` of a group have each move's `from`, or with `made`, each move's `to`. */
bool offset_moves_match(const struct offset_moves *moves, bool made, const struct lag_position *positions,
                        size_t count);

/* Why no undo can bring back what a reset of the group in this topic ends, as a sentence; NULL: one can. */
const char *reset_finality(const struct image *image, bool share, struct string topic);

struct last_reset {
    int64_t time_ms;
    struct string principal;
    struct offset_moves undo; /* from the offsets of the reset to the former ones */
};

/* In the request's arena. False: the last change of the group's offsets that was not undone is no reset that the
 * caller may read and undo, or the history has only a part of it. */
bool last_reset_find(struct request *request, struct string group, struct last_reset *reset);

#endif
