/* The home side of fetch_subscription.h: a reader's feeds, one on each loop that owns partitions it follows, and what
 * they have reported. Embedded in its owner: the session of a follower's connection, or a consumer's. */
#ifndef SERVER_FETCH_SUBSCRIBER_H
#define SERVER_FETCH_SUBSCRIBER_H

#include "storage-node/server/fetch/fetch_subscription.h"

struct feed_reader {
    struct shard *home;
    int32_t follower_id; /* -1: a consumer */
    int64_t broker_epoch;
    void (*reported)(struct feed_reader *reader); /* there is something in `reports` */
    void (*ended)(struct feed_reader *reader);    /* the last call, after feed_reader_end */
    struct list reports;                          /* of struct feed_report, as they came */
    uint32_t feed_count;                          /* that have not ended */
    bool ending;
    struct reader_feed *feeds; /* one for each loop */
};

/* The owner has filled the first five. */
void feed_reader_init(struct feed_reader *reader);
/* Adds to what the next orders say. */
void feed_reader_wish(struct feed_reader *reader, const struct feed_wish *wish);
/* Sends the orders. If `report`, every feed whose last report was taken is asked for one, of at most `bytes_max`. */
void feed_reader_order(struct feed_reader *reader, bool report, int64_t bytes_max);
/* Partitions in the reports. */
uint32_t feed_reader_count(const struct feed_reader *reader);
/* The oldest report, for the caller to free, if it has no more than `bytes_left` in records. NULL: none. */
struct feed_report *feed_reader_take(struct feed_reader *reader, int64_t bytes_left);
void feed_reader_end(struct feed_reader *reader);

#endif
