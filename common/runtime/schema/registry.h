/* A schema source that asks a registry with Confluent's HTTP API, through libcurl. It blocks, caches nothing, follows
 * no redirects, and is used by one thread. Its problems never contain credentials. */
#ifndef RUNTIME_SCHEMA_REGISTRY_H
#define RUNTIME_SCHEMA_REGISTRY_H

#include "common/schema/schema.h"

/* All but `url` and `timeout_ms` may be NULL. */
struct registry_options {
    const char *url;         /* http:// or https://, perhaps with USER:PASSWORD@ and a path */
    const char *user_info;   /* USER:PASSWORD, for basic authentication */
    const char *token;       /* for bearer authentication */
    const char *authorities; /* PEM file with the trusted CA certificates; NULL: the system's */
    const bool *cancelled;   /* read atomically; once it is true, a lookup fails within about a second */
    int64_t timeout_ms;      /* of one lookup */
};

/* Borrows what the options point to, and does not connect yet. STATUS_INVALID if the URL is not HTTP or HTTPS.
 *
 * The source's errors are STATUS_NOT_FOUND, STATUS_DENIED, STATUS_INVALID for a response that is not a schema, and
 * STATUS_UNREACHABLE. After the last, lookups fail at once for some seconds, so that a registry that is down does not
 * cost one timeout for each id. */
MUST_USE enum status registry_open(const struct registry_options *options, struct schema_source **source,
                                   struct schema_problem *problem);
/* GETs any `target`, a path with its query, from such a source. STATUS_OK with any HTTP status; the body is valid until
 * the source's next use. STATUS_UNREACHABLE, or STATUS_INVALID if the body exceeds 16 MiB. */
MUST_USE enum status registry_fetch(struct schema_source *source, struct string target, int *http_status,
                                    struct string *body, struct schema_problem *problem);
/* NULL is allowed. */
void registry_close(struct schema_source *source);

#endif
