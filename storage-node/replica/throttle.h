/* Bytes a second that replicas which are being moved may take (KIP-73), of all loops of a node together: one for what
 * the node fetches and one for what it sends. Whoever has taken something waits until it is paid for. */
#ifndef REPLICA_THROTTLE_H
#define REPLICA_THROTTLE_H

#include "common/base/bytes.h"

/* Shared by loops: touched by the functions below only. */
struct throttle {
    uint64_t rate;    /* bytes a second; 0: no limit */
    uint64_t free_ns; /* monotonic: what was taken is paid for then */
};

/* `rate`: INT64_MAX, Kafka's default, is no limit. */
void throttle_set(struct throttle *throttle, int64_t rate);
static inline bool throttle_is_set(const struct throttle *throttle)
{
    return __atomic_load_n(&throttle->rate, __ATOMIC_RELAXED) > 0;
}
/* Nanoseconds from `now_ns` until the caller is to ask again; 0: more may be taken now. At most a second, so that a
 * rate that is raised or removed takes effect for those that already wait. */
uint64_t throttle_wait(const struct throttle *throttle, uint64_t now_ns);
void throttle_take(struct throttle *throttle, size_t bytes, uint64_t now_ns);

/* Whether a topic's list names the replica: "*", or "PARTITION:NODE,...". */
bool throttle_names(struct string list, int32_t partition, int32_t node_id);

#endif
