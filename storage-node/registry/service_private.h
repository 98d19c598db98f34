/* What the files of the registry's service share. */
#ifndef REGISTRY_SERVICE_PRIVATE_H
#define REGISTRY_SERVICE_PRIVATE_H

#include "common/client/call.h"
#include "storage-node/registry/service.h"
#include "storage-node/server/shard/service.h"
#include "wire/produce.h"

#include <pthread.h>
#include <stdatomic.h>

enum registry_outcome { OUTCOME_OK, OUTCOME_NOT_FOUND, OUTCOME_REFUSED, OUTCOME_DENIED, OUTCOME_UNAVAILABLE, OUTCOMES };

/* The one Produce request that a node has in flight. */
struct registry_append {
    struct kafka_call call;
    struct produce_request request;
    struct produce_request_topic_data topic;
    struct produce_request_topic_data_partition_data partition;
    struct produce_request_topic_data_partition_data_condition condition;
    bool running;
};

/* The one decision that a node has on a worker, so that the registry cannot take all of them. */
struct registry_decision {
    struct env_job job;
    struct registry_call *call; /* NULL: none is running */
    struct image *image;
    int64_t now_ms;
};

struct registry_service {
    struct shard *shard;
    struct registry_analyzer *analyzer;
    bool registration_needs_alter;
    /* Of the first loop. */
    struct registry_decision decision;
    struct list undecided;        /* of calls */
    struct registry_call *writer; /* the call that may append; NULL: none */
    struct list writers;          /* those that wait to become it */
    struct registry_append append;
    int64_t end_offset;   /* in the last decision */
    uint64_t progress_ns; /* when that last changed */
    struct env_timer refresh_timer;
    struct schema_request refresh;
    bool refreshing;
    /* Of all threads. */
    pthread_mutex_t lock; /* of `image`, for a few instructions */
    struct image *image;
    atomic_size_t calls;
    atomic_bool stopping;
    _Atomic uint64_t outcomes[OUTCOMES];
    _Atomic uint64_t changes;
    _Atomic uint64_t conflicts;
};

/* service.c. Decides with the table as it is, and sets the call's basis. Not on an event loop. */
void registry_service_decide(const struct registry_service *service, struct registry_call *call,
                             const struct image *image, int64_t now_ms);

/* call.c */
void registry_call_arrived(struct env_message *message);
/* The end of the writer's append, with Kafka's error code. `sent`: a leader may have appended the batch. */
void registry_call_appended(struct registry_call *call, int16_t error, bool sent);

/* append.c. Both end with registry_call_appended; the second does nothing unless an append is running. */
void registry_append_start(struct registry_service *service);
void registry_append_cancel(struct registry_service *service);

/* audit.c */
/* Why the audit log allows the call no change, as a static sentence, or NULL. */
const char *registry_audit_refusal(const struct registry_call *call);
/* Records a denial or a change. Delivers the call's message when that is done, perhaps inside this call. */
void registry_audit(struct registry_call *call);

#endif
