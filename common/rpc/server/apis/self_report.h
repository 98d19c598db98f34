/* What a server reports about itself to `millrace doctor` and `millrace bundle`, in our tagged field `self` of
 * DescribeCluster. Every client gets the id, version, clock and certificate expiry. The limits need Describe on the
 * cluster. The settings and the recent log lines name topics and users of all tenants, so the route's rule demands
 * Alter on the cluster for them. The setup (server_setup.kmsg) needs Describe and DescribeConfigs on the cluster. */
#ifndef RPC_SELF_REPORT_H
#define RPC_SELF_REPORT_H

#include "common/config/config.h"
#include "common/rpc/server/server.h"
#include "wire/server_setup.h"

struct keystore;

struct self_facts {
    const struct config *config;
    const struct image *image;
    struct env *env;             /* of the calling loop */
    struct tls *tls;             /* of the request's listener; NULL: none */
    const struct rpc_gate *gate; /* must belong to the calling loop; NULL: connections are not reported */
    uint64_t descriptor_limit;   /* 0: not reported */
    uint16_t http_port;          /* 0: there is no HTTP listener */
    int64_t scraped_ms;          /* see struct monitor_server */
    const struct keystore *keystore;
    bool active; /* this and the rest are as in struct server_setup */
    struct setup_backup state_backup;
    struct setup_backup topic_backup;
    struct string *unjournaled_dirs; /* must last as long as the request */
    int32_t unjournaled_dirs_count;
};

/* Fills the field if the request asks for it. Does not complete the request. */
void rpc_report_self(struct rpc_request *request, const struct self_facts *facts);

#endif
