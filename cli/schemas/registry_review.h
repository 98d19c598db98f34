/* Has the cluster's registry parse its stored versions, and collects those that need an operator's attention. */
#ifndef CLI_REGISTRY_REVIEW_H
#define CLI_REGISTRY_REVIEW_H

#include "common/client/registry_calls.h"

struct reviewed_version {
    struct reviewed_version *next;
    struct string subject;
    struct string error; /* why clients cannot get or use the schema in every format; null if they can */
    /* If there is no error: a nested Protobuf message that follows a map, and whose position clients count
     * differently. */
    struct string ambiguous_message;
    int32_t version;
    int32_t id;
    bool deleted;
    bool is_record; /* that message is no field's type */
};

struct registry_review {
    struct reviewed_version *first; /* by subject and version */
    struct registry_reply reply; /* the last; the review is incomplete if its `json` is NULL */
};

/* Covers the versions that the user may read, or with `only_positions` those whose positions may be ambiguous. The
 * result lives in `arena`, which must have no limit. Prints nothing. */
struct registry_review registry_review_run(struct registry_client *client, bool only_positions, struct arena *arena);

#endif
