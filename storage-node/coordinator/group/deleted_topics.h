/* Topics that were deleted while this coordinator served: what groups have committed there is taken back soon, since
 * there are programs that read __consumer_offsets themselves. */
#ifndef COORDINATOR_DELETED_TOPICS_H
#define COORDINATOR_DELETED_TOPICS_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct deleted_topics {
    struct map ids; /* of struct uuid */
    bool again;     /* what the present round has found is not all */
};

void deleted_topics_init(struct deleted_topics *gone);
void deleted_topics_deinit(struct deleted_topics *gone);
void deleted_topics_add(struct deleted_topics *gone, struct uuid id);
bool deleted_topics_has(const struct deleted_topics *gone, struct uuid id);
/* Forgets all. */
void deleted_topics_clear(struct deleted_topics *gone);

#endif
