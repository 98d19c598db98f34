/* Routes one operation to a transactional id's coordinator, on the loop that owns its partition of __transaction_state,
 * and brings the result back. The RPC request stays on its own loop (home), because it may concern many transactional
 * ids. */
#ifndef SERVER_TRANSACTION_REQUEST_H
#define SERVER_TRANSACTION_REQUEST_H

#include "storage-node/server/shard/group_request.h"
#include "storage-node/server/shard/producer_ids.h"

/* Embedded in its owner, which sets `id`, `patient`, `ask` and `answered`. */
struct transaction_request {
    struct string id; /* the transactional id; borrowed */
    /* Retry CONCURRENT_TRANSACTIONS here for a moment. The previous transaction usually completes sooner than a
     * client's back-off after that error would end. */
    bool patient;
    /* Called on the coordinator's loop to pass `wait` to it. Called again for each retry, and after a new producer id
     * has been obtained. */
    void (*ask)(struct transaction_request *visit, struct transaction_coordinator *coordinator);
    /* Called on the home loop with the result in `wait`, possibly inside transaction_request_start. */
    void (*answered)(struct transaction_request *visit);
    struct transaction_wait wait;
    /* Private. */
    struct env_message message;
    struct producer_id_request wish;
    struct shard *home;
    struct coordinator_location place;
    struct env_timer timer;
    uint64_t pause_ns; /* back-off before the next retry */
};

/* Call on the home loop. An empty id fails with INVALID_REQUEST. */
void transaction_request_start(struct shard *home, struct transaction_request *visit);

#endif
