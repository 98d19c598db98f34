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
struct fetch_subscription;

/* Partitions in a report, and bytes of their records in one unless the first batch is larger. */
#define FETCH_RESULT_ITEMS_MAX THRESHOLD("feed.report_partitions", 256, 1, 4)

/* What a fetch says of one partition. */
struct fetch_position {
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

struct fetch_update {
    struct env_message message;
    struct fetch_subscription *subscription;
    struct list link;
    bool report;     /* asks for one */
    int64_t bytes_max;
    uint32_t done; /* so many wishes are taken in */
    uint32_t count;
    struct fetch_position positions[];
};

struct fetch_result_item {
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

struct fetch_result {
    struct env_message message;
    struct fetch_subscription *subscription;
    struct list link;          /* for home, and the next */
    struct fetch_result *next;
    int64_t bytes;
    uint32_t count;
    struct fetch_result_item items[];
};

struct fetch_subscription_options {
    struct shard *shard; /* that owns the partitions */
    struct env *home;
    int32_t follower_id;  /* -1: a consumer */
    int64_t broker_epoch; /* of the follower */
    void (*reported)(void *context, struct fetch_result *report); /* at home, who frees it */
    void (*ended)(void *context, struct fetch_subscription *subscription);     /* at home: the last word */
    void *context;
};

/* At home; so are the next three. */
struct fetch_subscription *fetch_subscription_create(const struct fetch_subscription_options *options);
struct fetch_update *fetch_update_create(uint32_t room); /* without wishes yet */
void fetch_subscription_send(struct fetch_subscription *subscription, struct fetch_update *order);
/* No more orders come; what is on its way still arrives before `ended`, where the feed is destroyed. */
void fetch_subscription_end(struct fetch_subscription *subscription);
void fetch_subscription_destroy(struct fetch_subscription *subscription);
void fetch_result_free(struct fetch_result *report);

#endif
