/* Routes operations to the coordinators of their transactional ids, and brings the results back. The RPC request stays
 * on its home shard, because it may concern many transactional ids. */
#ifndef SERVER_TRANSACTION_REQUEST_H
#define SERVER_TRANSACTION_REQUEST_H

#include "storage-node/server/shard/coordinator_route.h"
#include "storage-node/server/shard/producer_ids.h"

/* One operation, in the request's arena. The handler sets the fields up to `answered`. */
struct transaction_request {
    struct transaction_request *next; /* the request's next operation; NULL: none */
    struct string id;                 /* the transactional id; borrowed */
    /* Retry CONCURRENT_TRANSACTIONS here for a moment. The previous transaction usually completes sooner than a
     * client's back-off after that error would end. */
    bool retries;
    int16_t fenced_version; /* older request versions get INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED */
    /* Called on the coordinator's shard to pass `wait` to it. Called again for each retry, and after a new producer id
     * has been obtained. */
    void (*ask)(struct transaction_request *operation, struct transaction_coordinator *coordinator);
    /* Called on the home shard to put the result, which is in `wait`, into the response. */
    void (*answered)(struct transaction_request *operation);
    struct rpc_request *request;
    struct transaction_wait wait;
    /* Private. */
    struct coordinator_route route;
    struct producer_id_request producer_id;
    struct env_timer timer;
    uint64_t backoff_ns; /* before the next retry */
};

/* Starts a list of operations, which may be empty, in parallel, and completes the request after the last. Call on the
 * home shard. Takes over request->handler_state. An empty id fails with INVALID_REQUEST. */
void transaction_request_start(struct rpc_request *request, struct transaction_request *first);

#endif
