/* What a loop has taken and given, by topic: counted by handlers, copied for those who watch (storage-node/monitor). */
#ifndef SERVER_TRAFFIC_H
#define SERVER_TRAFFIC_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct image;

struct topic_traffic {
    struct uuid id;
    uint64_t bytes_in; /* of batches that were stored, as their producers sent them */
    uint64_t bytes_out;
    uint64_t records_in;
    uint64_t produces; /* a request counts for each partition that it names */
    uint64_t produces_failed;
    uint64_t fetches;
    uint64_t fetches_failed;
};

struct traffic {
    struct topic_traffic **each; /* in no order */
    size_t count;
    size_t room;
    struct map topics;          /* the same, by id */
    struct topic_traffic *last; /* that was asked for; or NULL */
    uint64_t copied_out;        /* bytes that followers were sent */
};

void traffic_init(struct traffic *traffic);
void traffic_deinit(struct traffic *traffic);
/* The counters of a topic, which begin at 0. Valid until traffic_next. */
struct topic_traffic *traffic_find(struct traffic *traffic, struct uuid topic_id);
/* A way over all, in as many turns as it takes: begins with *at = 0, NULL at the end. Topics that the image does not
 * have any more go by that. */
const struct topic_traffic *traffic_next(struct traffic *traffic, const struct image *image, size_t *at);

static inline struct topic_traffic *traffic_of(struct traffic *traffic, struct uuid topic_id)
{
    return traffic->last != NULL && uuid_equal(traffic->last->id, topic_id) ? traffic->last
                                                                            : traffic_find(traffic, topic_id);
}

#endif
