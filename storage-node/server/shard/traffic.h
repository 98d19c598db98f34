/* Produce and fetch counters of one loop, by topic. Request handlers update them, and storage-node/monitor copies them
 * on the same loop for the metrics. */
#ifndef SERVER_TRAFFIC_H
#define SERVER_TRAFFIC_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct image;

struct topic_traffic {
    struct uuid id;
    uint64_t bytes_in; /* of appended batches, as their producers sent them */
    uint64_t bytes_out;
    uint64_t bytes_rejected; /* of batches that their producers will not send again */
    uint64_t records_in;
    uint64_t produces; /* a request counts once for each partition that it names */
    uint64_t produces_failed;
    uint64_t fetches;
    uint64_t fetches_failed;
    uint64_t errors; /* of produces and fetches, also those that are no failures */
};

struct traffic {
    struct topic_traffic **each; /* unordered */
    size_t count;
    size_t room;
    struct map topics;          /* the entries of `each`, by topic id */
    struct topic_traffic *last; /* cache of the last lookup, or NULL */
    uint64_t copied_out;        /* bytes of records sent to followers */
};

void traffic_init(struct traffic *traffic);
void traffic_deinit(struct traffic *traffic);
/* Returns a topic's counters, creating them as zeros if necessary. The pointer is valid until the next traffic_next. */
struct topic_traffic *traffic_find(struct traffic *traffic, struct uuid topic_id);
/* Iterates over all topics, across loop iterations if necessary: start with `*at` = 0; returns NULL at the end. Frees
 * the counters of topics that are no longer in `image`. */
const struct topic_traffic *traffic_next(struct traffic *traffic, const struct image *image, size_t *at);

static inline struct topic_traffic *traffic_of(struct traffic *traffic, struct uuid topic_id)
{
    return traffic->last != NULL && uuid_equal(traffic->last->id, topic_id) ? traffic->last
                                                                            : traffic_find(traffic, topic_id);
}
/* Whether a partition's error counts as a failed produce or fetch. As in Kafka, one that comes from a leader change,
 * from outside the log, or from a limit that clients are expected to meet does not. */
bool traffic_is_failure(int16_t error);

#endif
