/* What a cluster tells of itself, gathered for the commands that show it: nodes, topics, controllers. */
#ifndef CLI_CLUSTER_H
#define CLI_CLUSTER_H

#include "cli/client/session.h"
#include "common/rpc/cluster_rules.h"
#include "wire/describe_cluster.h"
#include "wire/describe_quorum.h"
#include "wire/metadata.h"

/* The DescribeQuorum request for the controllers' quorum. A node forwards it; the response lists the controllers. */
extern const struct describe_quorum_request cluster_quorum_request;

/* Asks `server` who is in the cluster. endpoint_type: 1 nodes (fenced ones included where that can be asked), 2
 * controllers. The reply is for reply_deinit in any case; the body is NULL if there is none, and nothing is printed. */
const struct describe_cluster_response *cluster_describe(struct server *server, int8_t endpoint_type,
                                                         struct reply *reply);
/* Likewise for what the server reports about itself. NULL also if it is not Millrace. */
const struct describe_cluster_response_self *cluster_describe_self(struct server *server, int8_t endpoint_type,
                                                                   struct reply *reply);
/* Likewise with the server's problems (common/rpc/problems.h), which need Describe on the cluster. A `timeout_ms` of 0
 * is the command's. */
const struct describe_cluster_response *cluster_describe_problems(struct server *server, uint32_t timeout_ms,
                                                                  struct reply *reply);
/* The message of the first problem with this name. Null if there is none, or `response` is NULL. */
struct string cluster_problem(const struct describe_cluster_response *response, const char *name);
/* The request that cluster_describe sends to an open server. */
struct describe_cluster_request cluster_request(const struct server *server, int8_t endpoint_type);
#define CLUSTER_NODES 1
#define CLUSTER_CONTROLLERS 2

/* The nodes, or NULL after an error line "cannot WHAT: ...". */
const struct describe_cluster_response *cluster_nodes_or_complain(struct server *server, const char *what,
                                                                  struct reply *reply);

typedef bool (*cluster_visit)(void *context, struct server *node, int32_t node_id, const void *response);
/* Sends `call`, which needs no route or version, to all unfenced nodes at once. Calls `visit` with each response, until
 * one fails. `things` is what they are asked for, as in "groups". False after an error line, which `visit` prints if it
 * returns false. */
bool cluster_each_node(struct cli *cli, const char *things, struct kafka_call call, cluster_visit visit, void *context);
/* Whether every partition of the internal `topic` has a leader, as `node` knows. False after an error line
 * "cannot WHAT: ...": no node lists the groups or transactions of the other partitions. */
bool cluster_all_coordinated(struct server *node, const char *what, const char *topic);

/* Asks for topics: `names` (count of them) or, if NULL, all. As above. */
const struct metadata_response *cluster_topics(struct server *server, const char *const *names, int count,
                                               struct reply *reply);

/* The `count` topics in `names`, or all topics if `count` is 0. NULL after an error line "cannot WHAT: ..."
 * if the server does not respond or a named topic does not exist. The reply is for reply_deinit in any case. */
const struct metadata_response *cluster_existing_topics(struct server *server, const char *const *names, int count,
                                                        const char *what, struct reply *reply);
/* The same for the topics that the command line names. */
const struct metadata_response *cluster_argument_topics(const struct cli *cli, struct server *server, const char *what,
                                                        struct reply *reply);

/* After a change that controllers have made: waits until the nodes of the command line that answer know all the topics,
 * with leaders, or none of them. Two seconds at most: the change stands in any case, this only spares the next command
 * a surprise. */
void cluster_settle(struct session *session, const char *const *names, int count, bool present);
/* Whether an open node has seen a change. True also if it cannot tell. */
typedef bool (*cluster_agrees)(const void *context, struct server *node);
/* Like cluster_settle, for any change and for all nodes of the cluster. */
void cluster_settle_all(struct session *session, cluster_agrees agrees, const void *context);

/* Totals over topics. */
struct partition_totals {
    int64_t topics;
    int64_t partitions;
    int64_t leaderless;
    int64_t under_replicated; /* fewer in sync than copies */
    int64_t replicas;
};
void partition_totals_add(struct partition_totals *totals, const struct metadata_response_topics *topic);
/* The counts for the verdict, from `node`'s response about all topics. Asks the node again if a replica is out of sync.
 * A Kafka broker cannot say more, so replicas that are being added then count as out of sync. */
struct partition_counts cluster_partition_counts(struct server *node, const struct metadata_response *topics);

/* How many partitions of `topics`, which may be NULL, a node leads and holds. */
struct node_load {
    int64_t leads;
    int64_t holds;
};
struct node_load cluster_node_load(const struct metadata_response *topics, int32_t node_id);

/* Appends "TOPIC/0,1,2" to a list of such entries that are separated by blanks; `prefix` goes before the topic. */
void partition_list_append(struct buffer *out, const char *prefix, struct string topic, const int32_t *partitions,
                           int32_t count);
/* A count or an offset as a cell. A negative one is not known: "-". */
void table_known(struct table *table, int64_t value);
/* Ids of nodes as a cell: "1,2,3", or "-" if there are none. */
void id_list_cell(struct table *table, const int32_t *ids, int32_t count);

#endif
