/* Named problems that a server reports to `millrace status`.
 *
 * Nothing is stored: when a DescribeCluster request sets our tagged field `include_problems`, the server examines its
 * current state and lists what it finds in the tagged response field `problems`. Kafka's clients never set the field,
 * and servers that do not know it skip it. Nodes run their checks in storage-node/node/problem_checks.c, controllers in
 * controller/api/problems.c. Any client that may describe the cluster can read the messages. */
#ifndef RPC_PROBLEMS_H
#define RPC_PROBLEMS_H

#include "common/base/arena.h"
#include "common/base/attributes.h"

#define PROBLEMS_MAX 64          /* per response; the last says that further ones are dropped, notices first */
#define PROBLEM_MESSAGE_MAX 1023 /* bytes; a longer message is truncated */

/* The values are part of the wire format. */
enum problem_severity {
    PROBLEM_NOTICE = 0,   /* shown, but the verdict stays Healthy */
    PROBLEM_UNHEALTHY = 1 /* `status` says Unhealthy and exits with 1, which also stops a rolling restart */
};

struct config;
struct describe_cluster_response;
struct image;

/* The response that is being filled. Both members are borrowed. */
struct problems {
    struct arena *arena; /* holds the list and the messages */
    struct describe_cluster_response *response;
};

/* Adds a problem. `name` is a stable snake_case literal that scripts may match. The message is one lower-case clause
 * with the remedy and without "; ". It does not name the reporting server: `status` adds that, and merges equal
 * messages from several servers. */
void problems_add(struct problems *problems, enum problem_severity severity, const char *name, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* Adds the notices of a node or a controller about listeners that cannot verify members, and about servers whose
 * settings for ACLs differ. */
void problems_add_security(struct problems *problems, const struct config *config, const struct image *image,
                           bool controller);
/* The notices about deletions that wait for the operator after a restore. */
void problems_add_restore(struct problems *problems, const struct image *image);

#endif
