/* The nodes and controllers of a cluster, for commands that ask each of them. */
#ifndef CLI_INVENTORY_H
#define CLI_INVENTORY_H

#include "cli/client/cluster.h"

#define CLUSTER_ID_TEXT_MAX 64
#define RACK_TEXT_MAX 256

struct member {
    int8_t role; /* CLUSTER_NODES or CLUSTER_CONTROLLERS */
    int32_t id;
    bool fenced;
    bool responds;         /* set by `doctor`: its address has led to this very server */
    struct server *server; /* at its advertised address; it may be connecting or closed */
    char name[sizeof("controller -2147483648")];
    char rack[RACK_TEXT_MAX]; /* "": none */
};

struct inventory {
    struct member *members;
    size_t count;
    char cluster_id[CLUSTER_ID_TEXT_MAX]; /* of the first response; "": there was none */
};

/* "node" or "controller". */
const char *role_name(int8_t role);
/* Appends the servers of a DescribeCluster response, and starts connecting to them. A zeroed inventory is empty. */
void inventory_add(struct inventory *inventory, struct session *session, int8_t role,
                   const struct describe_cluster_response *response);
/* Appends the servers of one role, as the first of the command's addresses that responds lists them. It does not wait
 * for an active controller. False after an error line. */
bool inventory_find(struct inventory *inventory, struct session *session, int8_t role);
void inventory_deinit(struct inventory *inventory);

#endif
