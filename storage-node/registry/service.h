/* The schema registry of a node (docs/decisions/0092-schema-registry.md). It is a component
 * (storage-node/node/components.h) on the first shard, and exists only if schema.registry.listener is set. Requests
 * come from that listener (http/listener.h), and from the command and the console in a DescribeCluster request. */
#ifndef REGISTRY_SERVICE_H
#define REGISTRY_SERVICE_H

#include "common/audit/audit_record.h"
#include "common/schema/registry/registry.h"
#include "storage-node/schemas/schema_reader.h"

struct exposition;
struct registry_service;

/* How much a request's last read of the log proves. */
enum registry_read { REGISTRY_READ_NOT_YET, REGISTRY_READ_FAILED, REGISTRY_READ_COMPLETE, REGISTRY_READ_CONFIRMED };

/* Embedded in its owner, which zeroes it, initializes `exchange`, and sets the next two. */
struct registry_call {
    struct registry_exchange exchange;
    struct audit_actor actor;
    void (*done)(struct registry_call *call); /* on the first loop, with exchange.response; it may free the call */
    /* Private. */
    struct registry_service *service;
    struct env_message message;
    struct list link; /* in one of the service's queues */
    struct schema_request read;
    struct env_timer pause;
    enum registry_read proof;
    struct schema_snapshot basis; /* of the last decision; without its table */
    uint64_t arrived_ns;
    uint64_t progress_ns;
    const char *obstacle;    /* static; why it had to try again */
    struct buffer attempted; /* the response to an append whose outcome is not known; empty: there was none */
    bool committed;
};

/* Runs registry_analyze away from the node's loops and workers. Embed it. */
struct registry_analyzer {
    /* On the first loop. Ends with registry_call_analyzed. False: it has no room. */
    bool (*submit)(struct registry_analyzer *analyzer, struct registry_call *call);
};

/* Before the loops run. Without an analyzer, as in the simulator, schemas are parsed in the node's own process. */
void registry_service_set_analyzer(struct registry_service *service, struct registry_analyzer *analyzer);
struct env *registry_service_env(const struct registry_service *service);
/* On the first loop, when the node begins to serve clients. NULL is allowed. */
void registry_service_open(struct registry_service *service);

/* The next five are for any thread. */

/* A reference to the node's metadata. NULL before registry_service_open. */
struct image *registry_service_image(struct registry_service *service);
/* Whether the request was for a known id, and has its response. It may block, so it is not for an event loop. */
bool registry_service_try(struct registry_service *service, struct registry_call *call, const struct image *image);
/* False, with a response and without `done`, if the node is stopping. */
MUST_USE bool registry_service_submit(struct registry_service *service, struct registry_call *call);
void registry_call_analyzed(struct registry_call *call);
/* Counts a response that the service has not made. */
void registry_service_count(struct registry_service *service, unsigned status);
/* Not on an event loop. Writes nothing for NULL. */
void registry_service_write_metrics(struct registry_service *service, struct exposition *out);

/* Completes a DescribeCluster request that has a `registry`. On the request's loop. */
void registry_handle_request(struct rpc_request *request);

void registry_service_create(struct shard *shard);
void registry_service_stop(struct shard *shard);
bool registry_service_idle(const struct shard *shard);
void registry_service_destroy(struct shard *shard);
void registry_service_on_image(struct shard *shard);

#endif
