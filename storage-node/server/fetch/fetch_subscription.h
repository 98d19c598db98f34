/* What the partitions of one loop have for one reader, a follower's connection or a consumer's fetch session: those
 * that have news are in a list, so a fetch costs what changed, however many partitions the reader follows.
 *
 * The reader's loop (home) sends orders: what a fetch says of this loop's partitions. A report comes back, one for each
 * order that asks for one, as soon as there is something to tell. What a partition was reported with is its answer:
 * nothing more is told of it before an order names it again.
 *
 * A follower gets everything up to the log's end, and says by each order how far it has kept a partition. A moved high
 * watermark it is told a little later, which is no answer unless the log begins later than the follower's. What does
 * not concern it yet, because one of both nodes has older metadata, waits for ours. */
#ifndef SERVER_FETCH_SUBSCRIPTION_H
#define SERVER_FETCH_SUBSCRIPTION_H

#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/threshold.h"
#include "common/base/uuid.h"
#include "common/env/env.h"
#include "storage-node/log/partition_log.h"

struct shard;
struct partition_feed;

/* Partitions in a report, and bytes of their records in one unless the first batch is larger. */
#define FEED_ITEMS_MAX THRESHOLD("feed.report_partitions", 256, 1, 4)

/* What a fetch says of one partition. */
struct feed_wish {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;       /* that the reader believes in; -1: it does not say */
    int32_t last_fetched_epoch; /* of its last batch, -1: it has none */
    int32_t bytes_max;
    int64_t offset;    /* where it goes on: a follower has kept all below */
    int64_t log_start; /* a follower's */
    bool forget;    /* it follows the partition no longer */
    bool wants_watermark; /* report the high watermark as soon as it is known, even without records */
};

struct feed_order {
    struct env_message message;
    struct partition_feed *feed;
    struct list link;
    bool report;     /* asks for one */
    int64_t bytes_max;
    uint32_t done; /* so many wishes are taken in */
    uint32_t count;
    struct feed_wish wishes[];
};

struct feed_item {
    struct uuid topic_id;
    int32_t partition;
    int64_t offset; /* as named */
    int16_t error;
    int64_t high_watermark;
    int64_t last_stable_offset; /* -1 if high_watermark is */
    int64_t log_start_offset;
    int64_t replicated_end; /* for followers: replica_purge.h */
    int64_t purged_end;
    int32_t first_batch_epoch; /* for followers: of the slice, if it is known to be above the leader epoch; else 0 */
    int32_t diverging_epoch; /* -1: the logs agree */
    int64_t diverging_end;
    struct log_slice slice; /* whoever has the report releases the file */
};

struct feed_report {
    struct env_message message;
    struct partition_feed *feed;
    struct list link;          /* for home, and the next */
    struct feed_report *next;
    int64_t bytes;
    uint32_t count;
    struct feed_item items[];
};

struct partition_feed_options {
    struct shard *shard; /* that owns the partitions */
    struct env *home;
    int32_t follower_id;  /* -1: a consumer */
    int64_t broker_epoch; /* of the follower */
    void (*reported)(void *context, struct feed_report *report); /* at home, who frees it */
    void (*ended)(void *context, struct partition_feed *feed);     /* at home: the last word */
    void *context;
};

/* At home; so are the next three. */
struct partition_feed *partition_feed_create(const struct partition_feed_options *options);
struct feed_order *feed_order_create(uint32_t room); /* without wishes yet */
void partition_feed_send(struct partition_feed *feed, struct feed_order *order);
/* No more orders come; what is on its way still arrives before `ended`, where the feed is destroyed. */
void partition_feed_end(struct partition_feed *feed);
void partition_feed_destroy(struct partition_feed *feed);
void feed_report_free(struct feed_report *report);

#endif
