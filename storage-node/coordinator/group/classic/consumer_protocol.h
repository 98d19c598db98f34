/* What consumers of the classic protocol say to each other in their groups: the coordinator has to understand it
 * where it deals out the partitions itself, in a group that also has members of the consumer protocol. */
#ifndef COORDINATOR_CONSUMER_PROTOCOL_H
#define COORDINATOR_CONSUMER_PROTOCOL_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/member_assignment.h"

struct classic_subscription {
    int16_t version;
    int32_t topic_count;
    struct string *topics;
    const struct member_assignment *owned; /* what the member has; never NULL */
    struct string rack_id;                 /* null: not told */
};

/* False: it is no consumer's. What is shown lives in `arena` or is borrowed. */
bool classic_subscription_read(struct bytes metadata, const struct image *image, struct arena *arena,
                               struct classic_subscription *subscription);
/* An assignment as the leader of a group made it with the assignor `protocol`. False: it is none, or that is not one of
 * Kafka's own and adds words for itself, which would be lost (Kafka Streams does). */
bool classic_assignment_read(struct bytes assignment, struct string protocol, const struct image *image,
                             struct arena *arena, const struct member_assignment **holdings);
/* The same for a member to read; topics that are gone are left out. */
struct bytes classic_assignment_write(const struct member_assignment *holdings, int16_t version,
                                      const struct image *image, struct arena *arena);

#endif
