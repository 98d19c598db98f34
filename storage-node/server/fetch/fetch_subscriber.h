/* The home loop's side of fetch_subscription.h. A subscriber has one subscription on each loop that owns partitions it
 * fetches, and queues the results that those send. It is embedded in a follower's session (replica_fetch.c) or a
 * consumer's (subscribed_fetch.c), and is used on the home loop only. */
#ifndef SERVER_FETCH_SUBSCRIBER_H
#define SERVER_FETCH_SUBSCRIBER_H

#include "storage-node/server/fetch/fetch_subscription.h"

struct fetch_subscriber {
    struct shard *home;
    int32_t follower_id; /* -1: a consumer */
    int64_t broker_epoch;
    struct read_owner owner; /* of a consumer */
    bool committed; /* the consumer is read_committed */
    void (*reported)(struct fetch_subscriber *reader); /* a result was added to `reports` */
    void (*ended)(struct fetch_subscriber *reader);    /* the last callback, after fetch_subscriber_end */
    struct list reports;                               /* of struct fetch_result, in order of arrival */
    uint32_t subscription_count;                       /* subscriptions that have not ended */
    bool ending;
    struct subscription_slot *subscriptions; /* one for each loop */
};

/* The owner must have set `home`, `follower_id`, `broker_epoch`, `committed`, `reported` and `ended`. */
void fetch_subscriber_init(struct fetch_subscriber *reader);
/* Adds a copy of the position to the next update for the loop that owns its partition. */
void fetch_subscriber_add_position(struct fetch_subscriber *reader, const struct fetch_position *fetch_position);
/* Sends the pending updates. If `report` is set, each subscription whose last result has been taken is asked for
 * another, with at most `bytes_max` bytes of records. `reported` may be called inside this call. */
void fetch_subscriber_send_updates(struct fetch_subscriber *reader, bool report, int64_t bytes_max);
/* The number of partition entries in the queued results. */
uint32_t fetch_subscriber_count(const struct fetch_subscriber *reader);
/* Removes the oldest result, which the caller then owns. Returns NULL if there is none, or if it has more than
 * `bytes_max` bytes of records. */
struct fetch_result *fetch_subscriber_pop(struct fetch_subscriber *reader, int64_t bytes_max);
/* Takes the oldest result for the response to `request`, and subtracts its records from `*bytes_left`. Returns NULL if
 * there is none or it does not fit. The first result always fits, so that an oversized batch cannot stall the reader.
 * The request owns the results in its `release_context`, which must be NULL before the first call. */
struct fetch_result *fetch_subscriber_take(struct fetch_subscriber *reader, struct rpc_request *request,
                                           int64_t *bytes_left);
/* Frees the results that the request has taken. It is the request's `release`, and may also be called earlier. */
void fetch_subscriber_release(struct rpc_request *request);
void fetch_subscriber_end(struct fetch_subscriber *reader);

#endif
