/* The ids of topics that were deleted while this coordinator served. deletion.c writes tombstones for their committed
 * offsets promptly, without waiting for the retention time, because some programs read __consumer_offsets directly. */
#ifndef COORDINATOR_DELETED_TOPICS_H
#define COORDINATOR_DELETED_TOPICS_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct deleted_topics {
    struct map ids; /* of struct uuid; owns the values */
    bool again;     /* the current expiry round may have missed offsets, so another round must follow */
};

void deleted_topics_init(struct deleted_topics *gone);
void deleted_topics_deinit(struct deleted_topics *gone);
void deleted_topics_add(struct deleted_topics *gone, struct uuid id);
bool deleted_topics_has(const struct deleted_topics *gone, struct uuid id);
void deleted_topics_clear(struct deleted_topics *gone);

#endif
