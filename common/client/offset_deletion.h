/* The OffsetDelete with which the command and the console delete a group's offsets for one topic. */
#ifndef KAFKA_OFFSET_DELETION_H
#define KAFKA_OFFSET_DELETION_H

#include "common/client/lag.h"
#include "wire/offset_delete.h"

/* Names one topic, with those of its `positions` that have a commit, which may be none. Borrows both names. */
struct offset_delete_request offset_deletion_request(struct string group, struct string topic,
                                                     const struct lag_position *positions, size_t count,
                                                     struct arena *arena);
/* The error of the group, or else the first of any partition. */
int16_t offset_deletion_error(const void *response);

#endif
