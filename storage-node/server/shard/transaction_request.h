/* The way of one question to the coordinator of a transaction: to the loop that owns its partition of
 * __transaction_state, and back with the answer. The request itself stays at home: it may ask for many. */
#ifndef SERVER_TRANSACTION_REQUEST_H
#define SERVER_TRANSACTION_REQUEST_H

#include "storage-node/server/shard/group_request.h"
#include "storage-node/server/shard/producer_ids.h"

/* Embedded in its owner, who fills what is his. */
struct transaction_request {
    struct string id; /* transactional; borrowed */
    /* While the transaction before still ends, it is asked again for a moment: clients pause for longer than that takes
     * when they are told CONCURRENT_TRANSACTIONS. */
    bool patient;
    /* At the coordinator: gives it `wait`. Called again if the answer takes a fresh producer id. */
    void (*ask)(struct transaction_request *visit, struct transaction_coordinator *coordinator);
    /* At home: `wait` has the answer. May be called inside transaction_request_start. */
    void (*answered)(struct transaction_request *visit);
    struct transaction_wait wait;
    /* Private. */
    struct env_message message;
    struct producer_id_request wish;
    struct shard *home;
    struct coordinator_location place;
    struct env_timer timer;
    uint64_t pause_ns; /* before it is asked again */
};

/* On the request's own loop. */
void transaction_request_start(struct shard *home, struct transaction_request *visit);

#endif
