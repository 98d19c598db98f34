/* The way back from `group seek`: the commands that return to the former offsets, and their option --offsets. */
#ifndef CLI_SEEK_UNDO_H
#define CLI_SEEK_UNDO_H

#include "common/base/buffer.h"
#include "common/client/lag.h"

/* A partition and its offset, from --offsets. */
struct listed_offset {
    int32_t partition;
    int64_t offset;
};

/* Appends a struct listed_offset for each item of "0=120,1=98", sorted by partition. False if the text has another
 * form, or names a partition twice. */
bool listed_offsets_parse(const char *text, struct buffer *offsets);
/* -1 if the list lacks the partition. */
int64_t listed_offsets_find(const struct buffer *offsets, int32_t partition);

/* Appends the commands that bring back the committed offsets of one topic's `positions`, each with a newline. Returns
 * the number of positions that have no committed offset. */
size_t seek_undo_append(struct buffer *commands, struct string group, const struct lag_position *positions,
                        size_t count);

#endif
