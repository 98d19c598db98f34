/* The home side of fetch_subscription.h: a reader's feeds, one on each loop that owns partitions it follows, and what
 * they have reported. Embedded in its owner: the session of a follower's connection, or a consumer's. */
#ifndef SERVER_FETCH_SUBSCRIBER_H
#define SERVER_FETCH_SUBSCRIBER_H

#include "storage-node/server/fetch/fetch_subscription.h"

struct fetch_subscriber {
    struct shard *home;
    int32_t follower_id; /* -1: a consumer */
    int64_t broker_epoch;
    void (*reported)(struct fetch_subscriber *reader); /* there is something in `reports` */
    void (*ended)(struct fetch_subscriber *reader);    /* the last call, after fetch_subscriber_end */
    struct list reports;                               /* of struct fetch_result, as they came */
    uint32_t subscription_count;                       /* that have not ended */
    bool ending;
    struct subscription_slot *subscriptions; /* one for each loop */
};

/* The owner has filled the first five. */
void fetch_subscriber_init(struct fetch_subscriber *reader);
/* Adds to what the next orders say. */
void fetch_subscriber_add_position(struct fetch_subscriber *reader, const struct fetch_position *fetch_position);
/* Sends the orders. If `report`, every feed whose last report was taken is asked for one, of at most `bytes_max`. */
void fetch_subscriber_send_updates(struct fetch_subscriber *reader, bool report, int64_t bytes_max);
/* Partitions in the reports. */
uint32_t fetch_subscriber_count(const struct fetch_subscriber *reader);
/* The oldest report, for the caller to free, if it has no more than `bytes_left` in records. NULL: none. */
struct fetch_result *fetch_subscriber_take(struct fetch_subscriber *reader, int64_t bytes_left);
void fetch_subscriber_end(struct fetch_subscriber *reader);

#endif
