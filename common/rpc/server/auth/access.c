/* See access.h. */
#include "common/rpc/server/auth/access.h"

#include "common/base/assert.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/error_response.h"
#include "common/sasl/rules.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"

#include "wire/alter_user_scram_credentials.h"

struct rpc_rule rpc_for_anybody(const struct rpc_request *request)
{
    (void)request;
    return (struct rpc_rule){.callers = RPC_CLASS_ANYBODY};
}

struct rpc_rule rpc_for_clients(const struct rpc_request *request)
{
    (void)request;
    return (struct rpc_rule){.callers = RPC_CLASS_CLIENTS};
}

struct rpc_rule rpc_for_members(const struct rpc_request *request)
{
    (void)request;
    return (struct rpc_rule){.callers = RPC_CLASS_MEMBERS};
}

struct rpc_rule rpc_per_resource(const struct rpc_request *request)
{
    return rpc_for_clients(request);
}

struct rpc_rule rpc_cluster_alter(const struct rpc_request *request)
{
    (void)request;
    return rpc_rule_needing(ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

struct rpc_rule rpc_cluster_describe(const struct rpc_request *request)
{
    (void)request;
    return rpc_rule_needing(ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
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

struct rpc_rule rpc_credentials_access(const struct rpc_request *request)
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
    return member ? rpc_for_members(request) : rpc_cluster_alter(request);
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

static const char *refusal_text(const struct rpc_request *request)
{
    if (request->role == CALLER_UNAUTHENTICATED) {
        return "Controllers require a client certificate: present one, or connect to a node.";
    }
    return request->connection->server->options.acls.enabled
               ? "Only cluster members may do this: the user of sasl.jaas.config and the principals in cluster.members."
               : "Only cluster members may do this: the user of sasl.jaas.config and the principals in super.users.";
}

static bool refuse(struct rpc_request *request, int16_t error, const char *why)
{
    rpc_refuse(request, error, why);
    return false;
}

static bool is_configured_password(const struct sasl_member *member,
                                   const struct alter_user_scram_credentials_request_upsertions *wanted)
{
    const enum sasl_mechanism mechanism = (enum sasl_mechanism)wanted->mechanism;
    struct scram_key salted;

    if ((mechanism != SASL_SCRAM_SHA_256 && mechanism != SASL_SCRAM_SHA_512) || wanted->salt.size == 0 ||
        wanted->salt.size > SCRAM_SALT_MAX || wanted->iterations < SCRAM_ITERATIONS_MIN ||
        wanted->iterations > SCRAM_ITERATIONS_MAX || wanted->salted_password.size != scram_key_size(mechanism)) {
        return false;
    }
    scram_salt_password(mechanism, bytes_of_string(member->password), wanted->salt, wanted->iterations, &salted);
    const bool same = scram_equal(salted.data, wanted->salted_password.data, wanted->salted_password.size);

    scram_cleanse(&salted, sizeof(salted));
    return same;
}

bool rpc_credentials_admit(struct rpc_request *request)
{
    const struct alter_user_scram_credentials_request *body = request->body;
    /* A forwarder has judged the request by the listener that its client uses. */
    const bool judged = request->enveloped && !string_is(request->envelope_client_id, CONSOLE_CLIENT_ID);
    const struct sasl_member *member = !judged && security_needs_sasl(request->protocol)
                                           ? request->connection->server->options.logins[request->listener]->member
                                           : NULL;
    int hashes_left = 2; /* one for each mechanism; they run on the loop, but only members get here */

    for (int32_t i = 0; member != NULL && i < body->upsertions_count; i++) {
        if (string_equal(body->upsertions[i].name, member->name) &&
            (hashes_left-- == 0 || !is_configured_password(member, &body->upsertions[i]))) {
            return refuse(request, ERROR_UNACCEPTABLE_CREDENTIAL,
                          "The members' password is set by sasl.jaas.config in each server's file. To change it "
                          "without an outage, use sasl.member.alternate.password as docs/security.md describes.");
        }
    }
    return true;
}

bool rpc_needs_are_met(struct rpc_request *request, const struct rpc_rule *rule, struct rpc_error *error)
{
    for (size_t i = 0; i < ARRAY_COUNT(rule->needs) && rule->needs[i].operation != 0; i++) {
        const struct rpc_need *need = &rule->needs[i];

        if (!rpc_authorize(request, need->operation, need->type, need->name)) {
            *error = (struct rpc_error){acl_denial_error(need->type), rpc_denial_text(request, need).data};
            return false;
        }
    }
    return true;
}

/* The connection has authenticated here against the image; the sender in an Envelope has done so at another server.
 * Operators must be able to see why a controller cannot catch up. The quorum's own messages are not requests. */
static bool relies_on_stored_login(const struct rpc_request *request)
{
    return (request->connection->by_credential || request->connection->by_token) &&
           (request->enveloped ||
            (request->api->key != API_DESCRIBE_QUORUM && request->api->key != API_DESCRIBE_CLUSTER));
}

/* After a start the image is empty or that of an old snapshot: it would deny what is allowed, and admit ACLs, users and
 * tokens that were revoked long ago. Nodes accept no request until they have caught up. */
static bool needs_image_too_early(const struct rpc_request *request, const struct rpc_rule *rule)
{
    const struct rpc_server_options *options = &request->connection->server->options;
    const bool needs_acls =
        rpc_is_restricted(request) || (request->api->key == API_DESCRIBE_ACLS && rpc_has_authorizer(request));

    return rule->callers != RPC_CLASS_ANYBODY && (needs_acls || relies_on_stored_login(request)) &&
           options->has_caught_up != NULL && !options->has_caught_up(options->service);
}

bool rpc_access_admits(struct rpc_request *request)
{
    struct rpc_error denial;
    struct rpc_rule rule;
    const char *why;

    if (request->api->key != API_PRODUCE && request->api->key != API_FETCH &&
        request->api->key != API_BROKER_HEARTBEAT) {
        trace_debug("request_received", T_TEXT("api", request->api->name), T_INT("version", request->version),
                    T_TEXT("peer", rpc_request_peer(request)), T_STRING("principal", request->principal),
                    T_STRING("client_id", request->client_id));
    }
    rpc_rights_attach(request);
    rule = rpc_request_rule(request);
    if (!role_reaches(request->role, rule.callers)) {
        why = refusal_text(request);
        trace_warn("request_denied", T_TEXT("peer", rpc_request_peer(request)),
                   T_STRING("principal", request->principal), T_TEXT("api", request->api->name), T_TEXT("why", why));
        rpc_audit_role_denial(request);
        return refuse(request, ERROR_CLUSTER_AUTHORIZATION_FAILED, why);
    }
    if (rule.callers == RPC_CLASS_MEMBERS && !request->enveloped) {
        /* The caller acts as a member, even if the listener only presumes that it is one. */
        rpc_rights_unref(request->rights);
        request->rights = NULL;
    }
    if (needs_image_too_early(request, &rule)) {
        return refuse(request, ERROR_NOT_CONTROLLER,
                      "This controller has not loaded the current users and ACLs yet; try again.");
    }
    if (!rpc_needs_are_met(request, &rule, &denial)) {
        return refuse(request, denial.code, denial.message);
    }
    return rpc_audit_admits(request);
}
