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
 * metadata (a newer leader epoch, or a replica not yet known here) waits for that metadata. */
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

/* The maximum number of partitions in one result. */
#define FETCH_RESULT_ITEMS_MAX THRESHOLD("feed.report_partitions", 256, 1, 4)

/* What a Fetch request says about one partition. */
struct fetch_position {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;       /* the reader's current leader epoch; -1: not given */
    int32_t last_fetched_epoch; /* the epoch of the reader's last batch; -1: none */
    int32_t bytes_max;
    int64_t offset;       /* the fetch offset; a follower has made everything below it durable */
    int64_t log_start;    /* the follower's log start offset */
    bool forget;          /* remove the partition from the subscription */
    bool wants_watermark; /* report the high watermark as soon as it is known, even without records */
};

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
    int16_t error;
    int64_t high_watermark;
    int64_t last_stable_offset; /* -1 if high_watermark is -1 */
    int64_t log_start_offset;
    int64_t replicated_end; /* this and purged_end are for followers: see replica_purge.h */
    int64_t purged_end;
    int32_t first_batch_epoch; /* for followers: the slice's first epoch, if known to exceed the leader epoch; else 0 */
    int32_t diverging_epoch;   /* -1: the logs do not diverge */
    int64_t diverging_end;
    struct log_slice slice; /* fetch_result_free releases the file */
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
    int32_t follower_id;                                                   /* -1: a consumer */
    int64_t broker_epoch;                                                  /* of the follower */
    void (*reported)(void *context, struct fetch_result *report);          /* the home loop then owns the result */
    void (*ended)(void *context, struct fetch_subscription *subscription); /* the last callback, on the home loop */
    void *context;
};

/* The functions below are called on the home loop. fetch_subscription_send takes ownership of the update. */
struct fetch_subscription *fetch_subscription_create(const struct fetch_subscription_options *options);
struct fetch_update *fetch_update_create(uint32_t room); /* empty, with capacity for `room` positions */
void fetch_subscription_send(struct fetch_subscription *subscription, struct fetch_update *order);
/* No update may follow. Results in flight still arrive before `ended`, which must destroy the subscription. */
void fetch_subscription_end(struct fetch_subscription *subscription);
void fetch_subscription_destroy(struct fetch_subscription *subscription);
void fetch_result_free(struct fetch_result *report);

#endif
