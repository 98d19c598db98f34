/* The coordinator of transactions: carries out what their rules decide (transaction_rules.h) on the partition of
 * __transaction_state that the transactional id belongs to. On the loop of that partition. */
#ifndef COORDINATOR_TRANSACTION_COORDINATOR_H
#define COORDINATOR_TRANSACTION_COORDINATOR_H

#include "common/config/config.h"
#include "storage-node/coordinator/runtime/coordinator.h"
#include "storage-node/coordinator/transaction/transaction_rules.h"
#include "storage-node/replica/marker_order.h"

#include "wire/list_transactions.h"

#define TRANSACTION_TOPIC "__transaction_state"

/* What the transactions of one loop have in common. */
struct transaction_service {
    struct env *env;
    struct marker_sink markers;
    int32_t timeout_max_ms;
    int64_t expiration_ms; /* of transactional ids that nobody uses */
    struct coordinators coordinators;
};

struct transaction_coordinator;

/* Borrows all for the service's life. */
void transaction_service_init(struct transaction_service *service, const struct config *config, struct env *env,
                              struct replica_set *replicas, const struct marker_sink *markers);
/* Answers everybody who waits; the node stops. */
void transaction_service_stop(struct transaction_service *service);
/* After that: whether nothing of it is under way any more. */
bool transaction_service_idle(const struct transaction_service *service);
void transaction_service_deinit(struct transaction_service *service);

/* The partition is online, or has another role: if it is one of __transaction_state that this node leads, its
 * transactions are loaded, and those that were ending go on. */
void transaction_service_on_role_change(struct transaction_service *service, const struct partition *partition);
/* The coordinator of a partition of that topic: 0, NOT_COORDINATOR, or COORDINATOR_LOAD_IN_PROGRESS. */
int16_t transaction_coordinator_find(struct transaction_service *service, struct uuid topic_id, int32_t partition,
                                     struct transaction_coordinator **coordinator);

/* A request that is answered, at once or later. Embedded in its owner. */
struct transaction_wait {
    int64_t fresh_id; /* a producer id that nobody has; -1: none */
    struct string client; /* who begins a producer, for administrators; may be null */
    void (*answered)(struct transaction_wait *wait); /* may be called inside the call that it was given to */
    /* The answer. */
    bool lacks_id; /* there is none without a fresh id: ask again */
    int16_t error;
    struct transaction_producer producer; /* who the client is from now on */
};

/* InitProducerId. `producer` is who the client has been, with -1 for none. */
void transaction_coordinator_begin(struct transaction_coordinator *transactions, struct string id,
                                   struct transaction_producer producer, int32_t timeout_ms,
                                   struct transaction_wait *wait);
/* Partitions join the transaction; `version` is 1 or 2. */
void transaction_coordinator_join(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_producer producer, const struct transaction_topic *topics,
                                  int32_t count, int16_t version, struct transaction_wait *wait);
/* Whether all these partitions are in the transaction. */
void transaction_coordinator_verify(struct transaction_coordinator *transactions, struct string id,
                                    struct transaction_producer producer, const struct transaction_topic *topics,
                                    int32_t count, struct transaction_wait *wait);
/* Administration. What is known of an id, copied for another loop. */
struct transaction_copy {
    struct transaction_log_value value;
    struct string client; /* null: not known */
    void *memory;         /* what `value` shows */
};

/* `copy` is empty before, and freed in any case. */
void transaction_coordinator_copy(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_copy *copy, struct transaction_wait *wait);
void transaction_copy_free(struct transaction_copy *copy);
bool transaction_state_is_known(struct string name);

/* Transactions that were listed, newest first; in an arena. */
struct transaction_list {
    struct transaction_listed {
        struct transaction_listed *next;
        struct list_transactions_response_transaction_states transaction;
    } *first;
    int32_t count;
    const struct topic_pattern *pattern; /* of the ids that are wanted; NULL: all */
};

/* Looks at `count` transactions, from `*at` on, which is 0 at first, and adds those that the request wants. False:
 * these were the last. */
bool transaction_coordinator_list(struct transaction_coordinator *transactions,
                                  const struct list_transactions_request *request, size_t *at, size_t count,
                                  struct arena *arena, struct transaction_list *list);
/* The coordinators of the loop that serve; see coordinators_next. */
struct transaction_coordinator *transaction_service_next(const struct transaction_service *service, size_t *at,
                                                         bool *loading);
/* Whether the coordinator, found in an earlier turn, still serves. */
bool transaction_service_has(const struct transaction_service *service,
                             const struct transaction_coordinator *transactions);
/* EndTxn. Answered when the decision is written down; the markers follow. */
void transaction_coordinator_end(struct transaction_coordinator *transactions, struct string id,
                                 struct transaction_producer producer, bool commit, int16_t version,
                                 struct transaction_wait *wait);

#endif
