/* One request to a cluster: finds its server, connects, negotiates the version, and retries until a deadline.
 *
 *     look up the server -> wait for the connection -> send -> done
 *            ^------------------ back-off ---------------'                 */
#ifndef KAFKA_CALL_H
#define KAFKA_CALL_H

#include "common/client/client.h"

/* The first version of the Metadata request that can decline the creation of topics. */
#define METADATA_REQUEST_VERSION_MIN 4

enum kafka_route_kind {
    KAFKA_TO_ANY_NODE,   /* the first that is open of the bootstrap nodes and those in the metadata */
    KAFKA_TO_SERVER,     /* `server` */
    KAFKA_TO_LEADER,     /* of the partition `id` of the topic `name` */
    KAFKA_TO_GROUP,      /* the coordinator of the group `name` */
    KAFKA_TO_TRANSACTION /* the coordinator of the transactional id `name` */
};

struct kafka_route {
    enum kafka_route_kind kind;
    struct kafka_server *server;
    struct string name;
    int32_t id;
};

enum kafka_retry {
    KAFKA_RETRY_NEVER,
    KAFKA_RETRY_UNAPPLIED, /* if the request was not sent, or its response says that it went to the wrong server */
    KAFKA_RETRY_ALWAYS,    /* also if the response was lost: for requests that may be applied twice */
    KAFKA_RETRY_RETRIABLE  /* also after any other error that Kafka calls retriable */
};

/* Embedded in its owner, who zeroes it and sets the first fields. What they point to is borrowed until `done`. */
struct kafka_call {
    struct kafka_route route;
    int16_t key;
    int16_t version_min; /* the newest version that both sides support within these bounds is used */
    int16_t version_max;
    const void *request;                       /* the generated struct; NULL: only find the server and connect */
    int16_t (*error_of)(const void *response); /* optional: extracts the error code that decides on a retry */
    enum kafka_retry retry; /* may be lowered while the call runs */
    /* Of all attempts together. It starts again with each step of opening the first attempt's connection, so it need
     * only cover two round trips. See also rpc_client_options.throttled. */
    uint32_t timeout_ms;
    const struct rpc_request *sender; /* optional: like kafka_client.sender, for this call */
    /* Never called inside kafka_call_start. It may deinit and free the call. */
    void (*done)(struct kafka_call *call);
    void *context;

    /* The result of the last attempt. STATUS_UNSUPPORTED: there is no common version. STATUS_NOT_FOUND: the look-up of
     * the server was answered with `error`. */
    enum status status;
    int16_t error;               /* with STATUS_OK, from `error_of` */
    const void *response;        /* NULL unless STATUS_OK; valid until kafka_call_deinit */
    struct kafka_server *server; /* the one that responded or failed; may be NULL after a failure */
    struct kafka_server *target; /* the one that the route has led to; NULL: none was found, or any would do */
    bool sent;                   /* in any attempt, so the request may have been applied */
    uint32_t throttle_ms;

    /* Private. */
    struct kafka_client *client;
    bool running;
    struct list link;
    struct env_timer step;
    struct env_timer deadline;
    uint64_t deadline_ns;
    uint64_t backoff_ns;
    struct kafka_lookup *lookup;
    struct kafka_attempt *attempt;
};

void kafka_call_start(struct kafka_client *client, struct kafka_call *call);
/* Frees the response. A running call is cancelled: `done` is not called, but a request that was sent may still be
 * applied. Allowed on a zeroed call, and repeatedly; afterwards the call may be started again. A call that is done
 * may outlive its client. */
void kafka_call_deinit(struct kafka_call *call);
/* The call's result as one Kafka error code; a failure of the connection is NETWORK_EXCEPTION. */
int16_t kafka_call_error(const struct kafka_call *call);

/* For this folder: lets the calls that wait for a connection look again. */
void kafka_calls_wake(struct kafka_client *client);
/* For this folder: advances a back-off, initially 0, and returns the next delay with jitter. */
uint64_t kafka_take_backoff(struct env *env, uint64_t *backoff_ns);

#endif
