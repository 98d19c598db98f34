/* A fetch subscription tracks the partitions of one loop for one reader: a follower's replica fetcher or a consumer's
 * fetch session. Partitions that may have something to send are kept in a list, so the cost of a fetch depends on what
 * has changed and not on how many partitions the reader fetches.
 *
 * The loop of the reader's connection (home) sends updates, which hold the fetch positions for this loop's partitions.
 * For each update that requests one, a result is sent back as soon as there is something to report. A partition that
 * was reported with records or an error is not read again until an update names it again.
 *
 * A follower receives records up to the end of the written log, and each of its positions acknowledges what it has made
 * durable. A change of the high watermark alone is reported after a short delay. That report leaves the position
 * pending, unless the leader's log start offset is above the follower's. A position that is ahead of this node's
 * metadata (a newer leader epoch, or a replica not yet known here) waits for that metadata.
 *
 * A consumer receives records up to the high watermark or the last stable offset. The latter needs no notification of
 * its own: it moves only when the high watermark passes a marker, or together with the log start offset. */
#ifndef SERVER_FETCH_SUBSCRIPTION_H
#define SERVER_FETCH_SUBSCRIPTION_H

#include "common/base/threshold.h"
#include "storage-node/server/fetch/partition_fetch.h"

struct fetch_subscription;

/* The maximum number of partitions in one result. */
#define FETCH_RESULT_ITEMS_MAX THRESHOLD("feed.report_partitions", 256, 1, 4)

/* Allocated with memory_alloc. The sender sets `report`, `bytes_max` and the positions, and zeroes the rest. */
struct fetch_update {
    struct env_message message;
    struct fetch_subscription *subscription;
    struct list link;
    bool report; /* requests a result */
    int64_t bytes_max;
    uint32_t done; /* positions that have been applied */
    uint32_t count;
    struct fetch_position positions[];
};

struct fetch_result_item {
    struct uuid topic_id;
    int32_t partition;
    int64_t offset; /* the fetch offset that this item responds to */
    struct read_result result;
};

struct fetch_result {
    struct env_message message;
    struct fetch_subscription *subscription;
    struct list link; /* `link` and `next` are for the home loop's use */
    struct fetch_result *next;
    int64_t bytes;
    uint32_t count;
    struct fetch_result_item items[];
};

struct fetch_subscription_options {
    struct shard *shard; /* the shard that owns the partitions */
    struct env *home;
    struct read_owner owner;                                      /* of a consumer */
    int32_t follower_id;                                          /* -1: a consumer */
    int64_t broker_epoch;                                         /* of the follower */
    bool committed;                                               /* the consumer is read_committed */
    void (*reported)(void *context, struct fetch_result *report); /* the home loop then owns the result */
    void (*ended)(void *context);                                 /* the last callback, on the home loop */
    void *context;
};

/* The functions below are called on the home loop. fetch_subscription_send takes ownership of the update. */
struct fetch_subscription *fetch_subscription_create(const struct fetch_subscription_options *options);
void fetch_subscription_send(struct fetch_subscription *subscription, struct fetch_update *update);
/* No update may follow. Results in flight still arrive before `ended`; the subscription is freed by then. */
void fetch_subscription_end(struct fetch_subscription *subscription);
void fetch_result_free(struct fetch_result *report);

#endif
