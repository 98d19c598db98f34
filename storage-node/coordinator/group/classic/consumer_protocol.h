/* The consumer protocol metadata that classic consumers embed in JoinGroup and SyncGroup: subscriptions and
 * assignments. A classic group passes these bytes through. The coordinator must decode and encode them when it assigns
 * the partitions itself, for classic members of a consumer group (consumer/consumer_classic.h). */
#ifndef COORDINATOR_CONSUMER_PROTOCOL_H
#define COORDINATOR_CONSUMER_PROTOCOL_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/member_assignment.h"

struct classic_subscription {
    int16_t version;
    int32_t topic_count;
    struct string *topics;
    const struct member_assignment *owned; /* the partitions that the member owns, sorted; never NULL */
    struct string rack_id;                 /* null: not sent */
};

/* Decodes a subscription; the result borrows from `metadata` and `arena`. Returns false if it is malformed. */
bool classic_subscription_read(struct bytes metadata, const struct image *image, struct arena *arena,
                               struct classic_subscription *subscription);
/* Decodes, into `arena`, an assignment that a group's leader made with the assignor `protocol`. Returns false if it is
 * malformed, or if a custom assignor (such as that of Kafka Streams) added user data, which would be lost. */
bool classic_assignment_read(struct bytes assignment, struct string protocol, const struct image *image,
                             struct arena *arena, const struct member_assignment **assigned);
/* Encodes an assignment into `arena`. Deleted topics are omitted. */
struct bytes classic_assignment_write(const struct member_assignment *assigned, int16_t version,
                                      const struct image *image, struct arena *arena);

#endif
