/* Topics that were deleted while this coordinator served: what groups have committed there is taken back soon, since
 * there are programs that read __consumer_offsets themselves. */
#ifndef COORDINATOR_DELETED_TOPICS_H
#define COORDINATOR_DELETED_TOPICS_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct gone_topics {
    struct map ids; /* of struct uuid */
    bool again;     /* what the present round has found is not all */
};

void gone_topics_init(struct gone_topics *gone);
void gone_topics_deinit(struct gone_topics *gone);
void gone_topics_add(struct gone_topics *gone, struct uuid id);
bool gone_topics_has(const struct gone_topics *gone, struct uuid id);
/* Forgets all. */
void gone_topics_clear(struct gone_topics *gone);

#endif
