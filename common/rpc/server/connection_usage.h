/* Who uses a connection and how much, for `millrace client ls`. DescribeCluster carries the list in a tagged field,
 * which Kafka's clients neither request nor see. Everything here runs on the connection's loop. */
#ifndef RPC_CONNECTION_USAGE_H
#define RPC_CONNECTION_USAGE_H

#include "common/metadata/quotas.h"
#include "common/rpc/server/server.h"

/* A response lists this many connections and counts the rest. */
#define RPC_CONNECTIONS_LISTED_MAX 10000

/* Adds the connections of `server` to the DescribeCluster response of `request`. On the loop of `server`. */
void rpc_server_list_connections(const struct rpc_server *server, struct rpc_request *request);

/* Internal to rpc. */

#define RPC_SOFTWARE_TEXT_MAX 48

struct rpc_traffic {
    uint64_t requests;
    uint64_t bytes_in;
    uint64_t bytes_out;
};

struct rpc_usage {
    struct string client_id; /* of the last request, in memory of its own */
    char software_name[RPC_SOFTWARE_TEXT_MAX]; /* from ApiVersions (KIP-511); empty: not told */
    char software_version[RPC_SOFTWARE_TEXT_MAX];
    uint64_t opened_ns;
    uint64_t requests; /* started */
    uint64_t window;   /* number of the time window of `current` */
    struct rpc_traffic current;
    struct rpc_traffic previous;
};

/* As much of a client id as counts: one byte more than a quota can name, so that a longer id matches none by name. */
static inline struct string rpc_client_id_kept(struct string id)
{
    return id.size > 0 ? (struct string){id.data, id.size <= QUOTA_NAME_MAX ? id.size : QUOTA_NAME_MAX + 1}
                       : STRING("");
}

/* A request starts. */
void rpc_usage_begin(const struct rpc_request *request);
/* The part of rpc_usage_begin that a request needs to find its quotas. */
void rpc_usage_set_client_id(const struct rpc_request *request);
/* It leaves the pipeline. */
void rpc_usage_end(const struct rpc_request *request, size_t bytes_out);
void rpc_usage_set_software(const struct rpc_request *request, struct string name, struct string version);
/* The version that the request's connection has named, borrowed from it. Null if the peer is no program of ours. */
struct string rpc_usage_millrace_version(const struct rpc_request *request);

#endif
