/* See access.h. */
#include "common/rpc/server/access.h"

#include "common/base/assert.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/error_response.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"

#include "wire/alter_user_scram_credentials.h"

enum rpc_class rpc_for_anybody(const struct rpc_request *request)
{
    (void)request;
    return RPC_CLASS_ANYBODY;
}

enum rpc_class rpc_for_clients(const struct rpc_request *request)
{
    (void)request;
    return RPC_CLASS_CLIENTS;
}

enum rpc_class rpc_for_members(const struct rpc_request *request)
{
    (void)request;
    return RPC_CLASS_MEMBERS;
}

bool rpc_request_claims_forwarding(const struct rpc_request *request)
{
    const struct string prefix = STRING(RPC_FORWARD_CONTROLLER_CLIENT_ID);

    return string_is(request->client_id, RPC_FORWARD_NODE_CLIENT_ID) ||
           (request->client_id.size >= prefix.size && memcmp(request->client_id.data, prefix.data, prefix.size) == 0);
}

static bool names_member(const struct rpc_server_options *options, struct string user)
{
    for (size_t i = 0; i < options->protocol_count; i++) {
        if (membership_names(&options->members[i], user)) {
            return true;
        }
    }
    return false;
}

enum rpc_class rpc_credentials_access(const struct rpc_request *request)
{
    const struct rpc_server_options *options = &request->connection->server->options;
    const struct alter_user_scram_credentials_request *body = request->body;
    bool member = false;

    for (int32_t i = 0; i < body->deletions_count && !member; i++) {
        member = names_member(options, body->deletions[i].name);
    }
    for (int32_t i = 0; i < body->upsertions_count && !member; i++) {
        member = names_member(options, body->upsertions[i].name);
    }
    if (!member) {
        return RPC_CLASS_CLIENTS;
    }
    /* Releases without Envelope forward their clients' requests under their own principal. Such a request must not
     * get a member's rights. The client id can only take rights away here, so forging it gains nothing. */
    return rpc_request_claims_forwarding(request) && !request->enveloped ? RPC_CLASS_NOBODY : RPC_CLASS_MEMBERS;
}

bool rpc_request_came_through_member(const struct rpc_request *request)
{
    return request->connection->role >= CALLER_PRESUMED_MEMBER;
}

enum caller_role rpc_access_role(const struct rpc_connection *connection, struct string principal,
                                 bool server_certificate)
{
    static const struct membership plaintext = {.presumes = PRESUME_EVERYBODY, .serves_members = true};
    const struct rpc_server_options *options = &connection->server->options;
    const bool described = connection->listener < options->protocol_count;

    return membership_decide(described ? &options->members[connection->listener] : &plaintext, principal,
                             server_certificate);
}

static bool role_reaches(enum caller_role role, enum rpc_class needed)
{
    switch (needed) {
    case RPC_CLASS_ANYBODY:
        return true;
    case RPC_CLASS_CLIENTS:
        return role >= CALLER_CLIENT;
    case RPC_CLASS_MEMBERS:
        return role >= CALLER_PRESUMED_MEMBER;
    case RPC_CLASS_NOBODY:
        break;
    }
    return false;
}

static const char *refusal_text(enum caller_role role, enum rpc_class needed)
{
    if (role == CALLER_UNAUTHENTICATED) {
        return "Controllers require a client certificate: present one, or connect to a node.";
    }
    if (needed == RPC_CLASS_NOBODY) {
        return "The server that forwarded this request did not identify the client: upgrade that server, or connect to "
               "the active controller.";
    }
    return "Only cluster members may do this: the user of sasl.jaas.config and the principals in super.users.";
}

bool rpc_access_admits(struct rpc_request *request)
{
    const enum rpc_class needed = request->route->access(request);
    const char *why;

    if (role_reaches(request->role, needed)) {
        return true;
    }
    why = refusal_text(request->role, needed);
    trace_warn("request_denied", T_TEXT("peer", rpc_request_peer(request)), T_STRING("principal", request->principal),
               T_TEXT("api", request->api->name), T_TEXT("why", why));
    if (rpc_answer_failure(request, ERROR_CLUSTER_AUTHORIZATION_FAILED, why)) {
        rpc_request_complete(request);
    } else {
        rpc_request_complete_by_closing(request);
    }
    return false;
}
