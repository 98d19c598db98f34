/* The transaction coordinator. It applies the decisions of transaction_rules.h: writes each state change to the
 * transactional id's partition of __transaction_state, responds once that is committed, and has the markers sent.
 * Everything runs on the loop that owns that partition; handlers get there by server/shard/transaction_request.h. */
#ifndef COORDINATOR_TRANSACTION_COORDINATOR_H
#define COORDINATOR_TRANSACTION_COORDINATOR_H

#include "common/config/config.h"
#include "storage-node/coordinator/runtime/coordinator.h"
#include "storage-node/coordinator/transaction/transaction_rules.h"
#include "storage-node/replica/marker_order.h"

#include "wire/list_transactions.h"

#define TRANSACTION_TOPIC "__transaction_state"

/* The transaction coordinators of one loop and their common settings. */
struct transaction_service {
    struct env *env;
    struct marker_sink markers;
    int32_t timeout_max_ms;
    int64_t expiration_ms; /* an unused transactional id expires after this time */
    struct coordinators coordinators;
};

struct transaction_coordinator;

/* Borrows `env`, `replicas` and the sink's context for the lifetime of the service. */
void transaction_service_init(struct transaction_service *service, const struct config *config, struct env *env,
                              struct replica_set *replicas, const struct marker_sink *markers);
/* Fails all waiting requests at shutdown. */
void transaction_service_stop(struct transaction_service *service);
/* After transaction_service_stop: whether all jobs have returned, so that the service may be deinitialized. */
bool transaction_service_idle(const struct transaction_service *service);
void transaction_service_deinit(struct transaction_service *service);

/* Call when a partition comes online or changes its role. If it belongs to __transaction_state and this node leads it,
 * its transactions are loaded, and the markers of those in a prepare state are sent again. */
void transaction_service_on_role_change(struct transaction_service *service, const struct partition *partition);

/* A request to the coordinator and its result. Embedded in its owner, and must stay valid until `answered`. */
struct transaction_wait {
    int64_t fresh_id; /* an unused producer id; -1: none */
    struct string client; /* the sender of InitProducerId, for DescribeTransactions; may be null */
    void (*answered)(struct transaction_wait *wait); /* may be called inside the call that receives the wait */
    /* The result. */
    bool lacks_id; /* nothing was decided: repeat the call with `fresh_id` set */
    int16_t error;
    struct transaction_producer producer; /* the id and epoch that the client must use next */
    struct confirm_wait confirm;          /* private */
};

/* InitProducerId. `producer` is the client's current id and epoch, or -1 if it has none. */
void transaction_coordinator_begin(struct transaction_coordinator *transactions, struct string id,
                                   struct transaction_producer producer, int32_t timeout_ms,
                                   struct transaction_wait *wait);
/* AddPartitionsToTxn: adds partitions to the transaction. `version` is the transaction version, 1 or 2. */
void transaction_coordinator_join(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_producer producer, const struct transaction_topic *topics,
                                  int32_t count, int16_t version, struct transaction_wait *wait);
/* Verifies that all these partitions are in the transaction; the error is TRANSACTION_ABORTABLE if one is not. */
void transaction_coordinator_verify(struct transaction_coordinator *transactions, struct string id,
                                    struct transaction_producer producer, const struct transaction_topic *topics,
                                    int32_t count, struct transaction_wait *wait);
/* The state of a transactional id for DescribeTransactions, copied so that another loop can read it. */
struct transaction_copy {
    struct transaction_log_value value;
    struct string client; /* null: unknown */
    void *memory;         /* holds the partitions that `value` points to */
};

/* `copy` must be zeroed before, and released with transaction_copy_free whatever the result. Fails with
 * TRANSACTIONAL_ID_NOT_FOUND for an unknown id. */
void transaction_coordinator_copy(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_copy *copy, struct transaction_wait *wait);
void transaction_copy_free(struct transaction_copy *copy);
bool transaction_state_is_known(struct string name);

/* The result of ListTransactions, allocated in an arena. The entry added last comes first. */
struct transaction_list {
    struct transaction_listed {
        struct transaction_listed *next;
        struct list_transactions_response_transaction_states transaction;
    } *first;
    int32_t count;
    const struct pattern *pattern; /* filter on transactional ids; NULL: none */
};

/* Examines up to `count` transactions from the cursor `*at` (initially 0) and adds those that match the request's
 * filters. Returns false when it has reached the end. */
bool transaction_coordinator_list(struct transaction_coordinator *transactions,
                                  const struct list_transactions_request *request, size_t *at, size_t count,
                                  struct arena *arena, struct transaction_list *list);
/* EndTxn. Responds once the decision is committed to the log; the markers are sent afterwards. */
void transaction_coordinator_end(struct transaction_coordinator *transactions, struct string id,
                                 struct transaction_producer producer, bool commit, int16_t version,
                                 struct transaction_wait *wait);

#endif
