/* See route_access.h. */
#include "storage-node/server/route_access.h"

#include "common/security/keystore.h"
#include "common/tls/tls.h"
#include "storage-node/server/shard/service.h"
#include "wire/fetch.h"
#include "wire/write_txn_markers.h"

/* From this version on AddPartitionsToTxn is sent by partition leaders (KIP-890). */
#define ADD_PARTITIONS_LEADER_VERSION 4

static struct rpc_rule members_if(bool member_form)
{
    return (struct rpc_rule){.callers = member_form ? RPC_CLASS_MEMBERS : RPC_CLASS_CLIENTS};
}

struct rpc_rule fetch_access(const struct rpc_request *request)
{
    const struct fetch_request *body = request->body;

    return members_if(body->replica_id >= 0 || body->replica_state.replica_id >= 0);
}

struct rpc_rule add_partitions_to_txn_access(const struct rpc_request *request)
{
    return members_if(request->version >= ADD_PARTITIONS_LEADER_VERSION);
}

struct rpc_rule write_txn_markers_access(const struct rpc_request *request)
{
    const struct write_txn_markers_request *body = request->body;
    bool commits = false;

    for (int32_t i = 0; i < body->markers_count; i++) {
        commits = commits || body->markers[i].transaction_result;
    }
    return members_if(commits);
}

bool node_is_server_certificate(void *shard, uint32_t listener, struct string subject)
{
    const struct service *service = ((const struct shard *)shard)->service;
    struct tls *tls = keystore_of_listener(service->network.security, service->listener_names[listener]);

    return tls != NULL && tls_is_own_subject(tls, subject);
}
