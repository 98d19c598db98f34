/* The requests and responses with which a schema is looked up in Confluent's HTTP API. No I/O. */
#ifndef SCHEMA_REGISTRY_API_H
#define SCHEMA_REGISTRY_API_H

#include "common/schema/schema.h"

/* Our own route: the registry's state, and a row for each subject. */
#define REGISTRY_OVERVIEW "/millrace/overview"
/* Our own route: parses a page of the stored versions, and lists those with problems. */
#define REGISTRY_REVIEW "/millrace/review"

/* False for the subjects "", "." and "..", with which the path would name another resource. */
bool registry_can_name(const struct schema_key *key);
/* ROOT/SUBJECT followed by `rest`, or without the subject if that is null. */
struct string registry_target(struct arena *arena, const char *root, struct string subject, const char *rest);
/* Appends the path and query to GET, from the first slash on. */
void registry_request_path(const struct schema_key *key, struct buffer *out);

/* Reads the response to that request. The definition borrows from `body` and `arena`. STATUS_NOT_FOUND, STATUS_DENIED,
 * STATUS_UNREACHABLE if the registry is failing or overloaded, or STATUS_INVALID for whatever else is not a schema. */
MUST_USE enum status registry_response_read(const struct schema_key *key, int http_status, struct string body,
                                            struct arena *arena, struct schema_definition *definition,
                                            struct schema_problem *problem);

/* Whether a member of a response is true, and the first item of one that is a list. `object` may be NULL. */
bool registry_flag(const struct json_value *object, const char *name);
const struct json_value *registry_first(const struct json_value *object, const char *name);

#endif
