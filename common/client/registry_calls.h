/* Requests to the cluster's own schema registry. They travel in DescribeCluster, so they need no URL, and have the
 * rights of the runner's user. */
#ifndef KAFKA_REGISTRY_CALLS_H
#define KAFKA_REGISTRY_CALLS_H

#include "common/client/runner.h"
#include "common/schema/schema.h"

/* A node that cannot reach _schemas says so within this time. */
#define REGISTRY_CALL_MS 10000

struct registry_client {
    struct kafka_runner runner; /* only `call` is used */
    const int32_t *nodes;       /* their ids; borrowed */
    size_t node_count;
    size_t current;    /* the index of the node that is asked first; it stays at one that has served a request */
    bool stops_if_off; /* the first node whose registry is off ends the search */
};

struct registry_question {
    const char *method;
    struct string target; /* the path and the query, percent-encoded */
    struct string body;   /* may be null */
};

struct registry_reply {
    /* STATUS_OK: a registry has responded, perhaps with a refusal. STATUS_UNSUPPORTED: it is off on all nodes that
     * responded. STATUS_UNREACHABLE: no node responded, or all that have a registry did so with 503. */
    enum status status;
    int http_status; /* 0 unless STATUS_OK, like the next */
    int32_t code;    /* Confluent's error code */
    struct string body;
    const struct json_value *json; /* NULL unless the request has succeeded */
    struct string message;         /* why it has not */
    bool repeated;                 /* a node that was asked before may have applied the request */
};

/* Asks each node at most once, until one serves the request. The reply lives in `arena`, which must have no limit. */
struct registry_reply registry_client_ask(struct registry_client *client, struct registry_question question,
                                          struct arena *arena);
/* The `find` of a schema source, with such an arena. STATUS_UNSUPPORTED as above. */
MUST_USE enum status registry_client_find(struct registry_client *client, const struct schema_key *key,
                                          struct arena *arena, struct schema_definition *definition,
                                          struct schema_problem *problem);

#endif
