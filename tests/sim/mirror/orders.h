/* The administrator of both sites: a process with a Kafka client for each, which the workload drives from outside, one
 * request at a time, while the world runs on. Each order is repeated until it has taken effect. False or NULL: the
 * world has failed, perhaps because that took too long (pair_is_overdue). */
#ifndef SIM_ORDERS_H
#define SIM_ORDERS_H

#include "common/acl/acl.h"
#include "common/client/call.h"
#include "tests/sim/mirror/pair.h"

#define ORDER_TIMEOUT_MS 3000

struct orders {
    struct pair *pair;
    struct sim_program program;
    struct sim_process *process;
    struct kafka_client clients[SITES];
    struct kafka_call call;
    bool pending; /* set by orders_run, and cleared by orders_done */
};

/* Adds and starts the process. */
void orders_init(struct orders *orders, struct pair *pair);
/* Calls `start` in the process, and runs the world until orders_done is called. */
bool orders_run(struct orders *orders, void (*start)(void *context), void *context);
void orders_done(void *orders);
/* One attempt of `call`, of which the route, key, versions, request and `error_of` count. Returns the error code;
 * `orders->call` has the response until the next attempt. */
int16_t orders_try(struct orders *orders, unsigned site, const struct kafka_call *call);
/* Repeats it until the error code is none or `harmless`. */
bool orders_insist(struct orders *orders, unsigned site, const struct kafka_call *call, int16_t harmless);

/* `settings` are "key=value", with NULL at the end. */
bool order_topic(struct orders *orders, unsigned site, const char *name, int32_t partitions,
                 const char *const *settings);
bool order_deletion(struct orders *orders, unsigned site, struct uuid topic_id);
bool order_partitions(struct orders *orders, unsigned site, const char *name, int32_t count);
/* A `value` of NULL removes the setting. */
bool order_setting(struct orders *orders, unsigned site, enum config_resource type, const char *resource,
                   const char *key, const char *value);
bool order_acl(struct orders *orders, unsigned site, const struct acl *acl, bool present);
/* The fetch quota of each client, in bytes per second; 0: none. */
bool order_fetch_quota(struct orders *orders, unsigned site, int32_t rate);
/* These two make one attempt. */
void order_trim(struct orders *orders, unsigned site, const char *name, int32_t partition, int64_t offset);
void order_move(struct orders *orders, unsigned site, const char *name, int32_t partition, int32_t *replicas,
                int32_t count);

#endif
