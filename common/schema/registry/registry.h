/* Confluent's API of a schema registry, free of I/O (docs/decisions/0092-schema-registry.md). A decision turns a table
 * and a request into a response, and perhaps a batch that must be committed first. It parses no schema, but asks for
 * analyses (analysis.h), and is repeated when they are done or the table has changed. */
#ifndef SCHEMA_REGISTRY_REGISTRY_H
#define SCHEMA_REGISTRY_REGISTRY_H

#include "common/batch/batch_builder.h"
#include "common/metadata/acls.h"
#include "common/schema/registry/analysis.h"
#include "common/schema/table.h"

/* Limits in bytes. */
#define REGISTRY_SCHEMA_MAX (1U << 20)
#define REGISTRY_BODY_MAX (4U << 20)
#define REGISTRY_SUBJECT_MAX 1024
#define REGISTRY_RESPONSE_BYTES_MAX (32U << 20)
/* Nothing is added to a larger table. */
#define REGISTRY_TABLE_MAX ((size_t)240 << 20)
/* Ids that are skipped when the newest registrations may have been lost. */
#define REGISTRY_ID_GAP 100000

/* Confluent's codes. The first three digits are the HTTP status. */
enum registry_error {
    REGISTRY_BAD_REQUEST = 400,
    REGISTRY_NO_ROUTE = 404,
    REGISTRY_WRONG_METHOD = 405,
    REGISTRY_INCOMPATIBLE = 409,
    REGISTRY_BODY_TOO_LARGE = 413,
    REGISTRY_WRONG_MEDIA_TYPE = 415,
    REGISTRY_UNPROCESSABLE = 422,
    REGISTRY_TOO_MANY_REQUESTS = 429,
    REGISTRY_UNAUTHORIZED = 40101,
    REGISTRY_DENIED = 40301,
    REGISTRY_NO_SUBJECT = 40401,
    REGISTRY_NO_VERSION = 40402,
    REGISTRY_NO_SCHEMA = 40403,
    REGISTRY_SUBJECT_IS_DELETED = 40404,
    REGISTRY_SUBJECT_NOT_DELETED = 40405,
    REGISTRY_VERSION_IS_DELETED = 40406,
    REGISTRY_VERSION_NOT_DELETED = 40407,
    REGISTRY_NO_LEVEL = 40408,
    REGISTRY_NO_MODE = 40409,
    REGISTRY_INVALID_SCHEMA = 42201,
    REGISTRY_INVALID_VERSION = 42202,
    REGISTRY_INVALID_LEVEL = 42203,
    REGISTRY_INVALID_MODE = 42204,
    REGISTRY_NOT_PERMITTED = 42205,
    REGISTRY_REFERENCED = 42206,
    REGISTRY_INVALID_SUBJECT = 42208,
    REGISTRY_SCHEMA_TOO_LARGE = 42209,
    REGISTRY_INVALID_RULES = 42210,
    REGISTRY_UNAVAILABLE = 50301,
};

/* All of it is borrowed. */
struct registry_request {
    struct string method;
    struct string target; /* the path and the query, percent-encoded */
    struct string body;
    const struct acl_view *acls; /* NULL: unrestricted */
};

/* What a decision reads; borrowed for the call. */
struct registry_state {
    const struct schema_table *table; /* a SCHEMA_TABLE_REGISTRY */
    const struct image *image;        /* tells which topics exist; may be NULL */
    const char *cluster_id;           /* may be NULL */
    const char *read_only;            /* why nothing may be written, with the remedy; NULL: it may */
    bool adoptable;                   /* `schema adopt` would end that */
    /* CLUSTER/RESTORE/PROMOTION/ELECTION: changes with each event in which the log may have lost its newest records. */
    const char *lineage;
    bool original;                    /* there has been no such event */
    int64_t final_gap;                /* if positive: offsets without records at the end of the log */
    bool registration_needs_alter;
    int64_t now_ms;
};

struct registry_response {
    struct buffer body; /* JSON, or a schema's text */
    unsigned status;    /* of HTTP */
    bool reports_absence; /* the error is wrong if the table lacks a committed record */
    /* For the audit log. The texts live until the next decision. */
    const char *api;
    struct string subject; /* null: the whole registry */
    int32_t id;            /* of the schema that the batch stores, if any */
    struct acl denied;     /* with 403, the operation and resource that were needed */
};

/* One request through all its decisions. Belongs to one thread at a time. */
struct registry_exchange {
    struct registry_request request;
    struct registry_response response;
    /* Results of the last decision. While there are tasks, the response and the batch mean nothing. */
    struct buffer tasks; /* for registry_analyze */
    struct space batch;  /* to append at the table's end offset before the response is sent; empty: nothing */
    /* Private. */
    struct batch_builder builder;
    struct arena scratch; /* of one decision */
    struct arena results;
    struct map analyses;
};

void registry_exchange_init(struct registry_exchange *exchange, const struct registry_request *request);
void registry_exchange_deinit(struct registry_exchange *exchange);

/* Whether the request asks for a schema by its id or GUID, which an outdated table answers correctly if at all. */
bool registry_request_is_by_id(const struct registry_request *request);
void registry_decide(struct registry_exchange *exchange, const struct registry_state *state);
/* Runs and removes the tasks, up to the first that the analyst cannot finish. Needs no table. */
void registry_analyze(struct registry_exchange *exchange, struct schema_analyst *analyst);
/* Replaces the response with Confluent's form of an error. `code` is a registry_error or an HTTP status. */
void registry_response_fail(struct registry_response *response, int code, struct string message);

#endif
