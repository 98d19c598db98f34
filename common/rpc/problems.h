/* How a server reports the problems of problem_table.h: to `status`, `doctor` and the console, and as a metric.
 *
 * Nothing is stored: when a DescribeCluster request sets our tagged field `include_problems`, the server examines its
 * current state and lists what it finds in the tagged response field `problems`. Kafka's clients never set the field,
 * and servers that do not know it skip it. Any client that may describe the cluster can read the messages. A scrape
 * runs the same checks without a response, so they must be cheap and should not touch a disk.
 *
 * A node runs its checks in storage-node/node/problem_checks.c and, for each shard, in
 * storage-node/server/admin/shard_problems.c; a controller in controller/api/problems.c. */
#ifndef RPC_PROBLEMS_H
#define RPC_PROBLEMS_H

#include "common/base/arena.h"
#include "common/base/attributes.h"
#include "common/base/uuid.h"
#include "common/rpc/problem_table.h"

#define PROBLEMS_MAX 64          /* per response; the last says that further ones are dropped, notices first */
#define PROBLEM_MESSAGE_MAX 1023 /* bytes; a longer message is truncated */

struct audit_log;
struct config;
struct describe_cluster_response;
struct disk;
struct exposition;
struct image;
struct problem_list;

/* Which problems are present. All zero: none. */
struct problem_set {
    bool has[PROBLEM_COUNT];
};

/* Where the checks put what they find: into one of `response`, `set` and `list`. All members are borrowed. */
struct problems {
    struct arena *arena;                        /* holds the messages */
    struct describe_cluster_response *response; /* for a request */
    struct problem_set *set;                    /* for a scrape */
    struct problem_list *list;                  /* for what the command or the console finds itself (verdict.h) */
};

/* What a problem is about. */
struct problem_subject {
    int32_t server_id;  /* of a node or a controller, as the problem implies; -1: none */
    struct string path; /* of that node's log directory; empty: none */
    struct uuid directory_id; /* zero unless the metadata lacks the directory's state */
};

/* Adds a problem. The message is one lower-case clause with the particulars and the remedy, and without "; ". It does
 * not name the reporting server: `status` adds that, and merges equal messages from several servers. */
void problems_add(struct problems *problems, enum problem_id id, const char *format, ...) PRINTF_LIKE(3, 4);
/* Likewise for a problem that the console links to a server, or shows at a log directory. */
void problems_add_about(struct problems *problems, enum problem_id id, struct problem_subject subject,
                        const char *format, ...) PRINTF_LIKE(4, 5);
/* Whether the problem has been added to the response or the set, for checks that run on every shard and report only
 * the first case. */
bool problems_have(const struct problems *problems, enum problem_id id);
/* `log` may be NULL. */
void problems_add_audit(struct problems *problems, struct audit_log *log);
/* Adds the notices of a node or a controller about listeners that cannot verify members, and about servers whose
 * settings for ACLs differ. */
void problems_add_security(struct problems *problems, const struct config *config, const struct image *image,
                           bool controller);
/* The notice that restart.notice.file exists. That is one look at a name, which should be in memory. */
void problems_add_restart(struct problems *problems, const struct config *config, struct disk *disk);
/* The notices about deletions that wait for the operator after a restore. */
void problems_add_restore(struct problems *problems, const struct image *image);

/* Writes the family millrace_problem. */
void problem_set_write_metric(const struct problem_set *set, struct exposition *out);

#endif
