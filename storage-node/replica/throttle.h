/* A byte-rate limit that all loops of a node share. Replication during a reassignment has one for fetched and one for
 * sent bytes (KIP-73); compaction and moves between log directories have their own. A caller transfers first, charges
 * the bytes with throttle_take, and then pauses for as long as throttle_wait says. */
#ifndef REPLICA_THROTTLE_H
#define REPLICA_THROTTLE_H

#include "common/base/bytes.h"

/* Accessed atomically, and only through the functions below. */
struct throttle {
    uint64_t rate;    /* bytes per second; 0: no limit */
    uint64_t free_ns; /* monotonic time at which all bytes charged so far are within the rate */
};

/* `rate` is in bytes per second. INT64_MAX (Kafka's default) and values below 1 mean no limit. */
void throttle_set(struct throttle *throttle, int64_t rate);
static inline bool throttle_is_set(const struct throttle *throttle)
{
    return __atomic_load_n(&throttle->rate, __ATOMIC_RELAXED) > 0;
}
/* Nanoseconds from `now_ns` until the caller should check again; 0: it may transfer now. At most a second, so that a
 * raised or removed limit also applies to callers that are already waiting. */
uint64_t throttle_wait(const struct throttle *throttle, uint64_t now_ns);
void throttle_take(struct throttle *throttle, size_t bytes, uint64_t now_ns);

/* Whether a topic's list of throttled replicas, "*" or "PARTITION:NODE,...", includes this replica. */
bool throttle_list_has(struct string list, int32_t partition, int32_t node_id);

#endif
