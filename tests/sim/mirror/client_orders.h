/* The requests of producers and consumers, sent one at a time like other orders (orders.h), so that the workload can
 * place them between the steps of a cut-over. Offsets are those of the first partition of NOTES_TOPIC. Unless it says
 * otherwise, each function makes one attempt, which may take effect although it has failed. */
#ifndef SIM_CLIENT_ORDERS_H
#define SIM_CLIENT_ORDERS_H

#include "tests/sim/mirror/orders.h"

/* A producer of transaction version 2. */
struct order_producer {
    const char *transactional_id; /* NULL: it is only idempotent */
    int64_t id;
    int16_t epoch;
    int32_t sequence;
};

/* A batch of one record without key or value. */
struct order_record {
    const char *topic;
    int32_t partition;
    int64_t timestamp;
    struct order_producer *producer; /* may be NULL */
};

/* The record's offset, or -1. */
int64_t order_write(struct orders *orders, unsigned site, struct order_record record);
bool order_producer_id(struct orders *orders, unsigned site, struct order_producer *producer);
bool order_pending_commit(struct orders *orders, unsigned site, const struct order_producer *producer,
                          const char *group, int64_t offset);
bool order_transaction_end(struct orders *orders, unsigned site, const struct order_producer *producer, bool commit);

/* Joins a consumer group, and returns the member epoch or -1. */
int32_t order_join(struct orders *orders, unsigned site, const char *group);
/* Is repeated until the group has no member. */
bool order_leave(struct orders *orders, unsigned site, const char *group);
/* A `member_epoch` of -1 commits without a member. */
bool order_commit(struct orders *orders, unsigned site, const char *group, int32_t member_epoch, int64_t offset);
bool order_group_deletion(struct orders *orders, unsigned site, const char *group);
/* The stable offset, which is -1 if the group has none. */
bool order_offset(struct orders *orders, unsigned site, const char *group, int64_t *offset);

#endif
