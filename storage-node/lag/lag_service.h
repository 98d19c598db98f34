/* Computes the consumer lag of the groups that this node coordinates when a scrape asks for it, and does nothing in
 * between. It has a loop of its own that serves no requests, so that a hundred thousand offsets delay no client.
 *
 *     request -> committed offsets (shard_commits) -> sorted rows -> leaders' offsets (common/client) -> lag_table
 *
 * The backlog of queues (queue_backlog.h) is measured in the same round.
 * A table is reused for a second, which bounds what frequent scrapes cost the leaders. */
#ifndef LAG_LAG_SERVICE_H
#define LAG_LAG_SERVICE_H

#include "common/http/snapshot_handoff.h"
#include "storage-node/lag/queue_backlog.h"
#include "storage-node/lag/shard_commits.h"
#include "storage-node/peer/peer_endpoint.h"

struct lag_service {
    struct handoff handoff; /* hands `last` to the metrics thread */
    struct lag_table *last; /* the newest complete table; replaced only while a request is pending */
    /* Private. */
    struct env *env;
    struct shard_commits *shares;
    uint32_t share_count;
    uint32_t pending; /* shards that have not delivered their offsets yet */
    int32_t node_id;
    struct peer_settings network;
    struct kafka_client client; /* it reaches this node over a connection too */
    struct offsets_query query; /* for `draft` */
    struct backlog_query backlogs; /* likewise */
    uint32_t queries;              /* how many of the two are running */
    struct arena arena;            /* of the queries */
    struct lag_table *draft; /* the table being filled, or NULL */
    uint64_t completed_ns;   /* when `last` was */
    uint64_t retry_until_ns; /* for the timestamps of `draft`; 0: the leaders have not answered once yet */
    size_t untimed;          /* its rows that lack only the timestamp */
    uint32_t futile_retries; /* since that number last fell */
    atomic_size_t uncommitted; /* see shard_commits.uncommitted */
    struct env_timer timer;
    struct env_message stop;
    void (*stopped)(void *context);
    void *stopped_context;
    bool stopping;
};

/* The service runs on the loop `env`. Borrows the shards of `service`. */
void lag_service_init(struct lag_service *lag, struct env *env, const struct service *service);
/* May be called from any thread. `stopped` is called on the lag service's loop, which may then end. */
void lag_service_stop(struct lag_service *lag, void (*stopped)(void *context), void *context);
/* Call after all loops have been drained. */
void lag_service_deinit(struct lag_service *lag);

#endif
