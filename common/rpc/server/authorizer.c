/* See authorizer.h. */
#include "common/rpc/server/authorizer.h"

#include "common/base/memory.h"
#include "common/rpc/server/audit.h"
#include "common/rpc/server/connection.h"
#include "common/wire/error.h"

#define DENIAL_NAME_MAX 255

bool rpc_authorize(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                   struct string name)
{
    if (rpc_is_allowed(request, operation, type, name)) {
        return true;
    }
    rpc_audit_acl_denial(request, operation, type, name);
    return false;
}

int32_t rpc_authorized_operations(const struct rpc_request *request, enum acl_resource_type type, struct string name)
{
    const uint32_t allowed =
        request->rights != NULL ? acl_view_operations(&request->rights->view, type, name) : UINT32_MAX;

    return (int32_t)(allowed & acl_operations_of_type(type));
}

int16_t rpc_denial_error(enum acl_resource_type type)
{
    static const int16_t errors[ACL_RESOURCE_TYPES] = {
        [ACL_TOPIC] = ERROR_TOPIC_AUTHORIZATION_FAILED,
        [ACL_GROUP] = ERROR_GROUP_AUTHORIZATION_FAILED,
        [ACL_CLUSTER] = ERROR_CLUSTER_AUTHORIZATION_FAILED,
        [ACL_TRANSACTIONAL_ID] = ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        [ACL_DELEGATION_TOKEN] = ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
        [ACL_USER] = ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    };

    return errors[type];
}

static struct string shorten(struct string text)
{
    if (text.size > DENIAL_NAME_MAX) {
        /* Cut between characters, because clients reject a message that is not UTF-8. */
        for (text.size = DENIAL_NAME_MAX; text.size > 0 && (text.data[text.size] & 0xc0) == 0x80;) {
            text.size--;
        }
    }
    return text;
}

struct string rpc_denial_text(struct rpc_request *request, const struct rpc_need *need)
{
    const struct string principal = shorten(request->principal);
    const struct string name = shorten(need->name);

    return arena_format(&request->arena, "Authorization failed: %.*s needs %s on %s %.*s.", STRING_ARGS(principal),
                        acl_operation_name(need->operation), acl_resource_type_name(need->type), STRING_ARGS(name));
}

bool rpc_has_authorizer(const struct rpc_request *request)
{
    return request->connection->server->options.acls.enabled;
}

/* A listener that presumes membership cannot keep anybody from acting as a member, so trusting the client id there
 * gives nothing away. It keeps ordinary anonymous applications under the ACLs of User:ANONYMOUS, as in Kafka. */
static bool is_member_on_own_behalf(const struct rpc_request *request, const struct rpc_server_options *options)
{
    return request->role == CALLER_MEMBER ||
           (request->role == CALLER_PRESUMED_MEMBER && !request->enveloped && options->member_client_id != NULL &&
            string_is(request->client_id, options->member_client_id));
}

/* NULL for a super user. */
static struct rpc_rights *rights_create(const struct rpc_request *request, const struct rpc_server_options *options)
{
    struct rpc_rights *rights;

    if (principal_list_has(options->acls.super_users, request->principal)) {
        return NULL;
    }
    rights = memory_alloc(sizeof(*rights));
    rights->refs = 1;
    rights->view = acl_view_of(acl_set_ref(image_acls(options->image(options->service))), request->principal,
                               request->address, options->acls.allow_if_no_acl);
    return rights;
}

void rpc_rights_attach(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    const struct rpc_server_options *options = &connection->server->options;

    /* A forwarder with an authorizer relies on this server to check the request, even if this one has none. */
    if (!(options->acls.enabled || request->restricted_by_forwarder) || is_member_on_own_behalf(request, options)) {
        return;
    }
    if (request->enveloped) {
        request->rights = rights_create(request, options);
        return;
    }
    if (connection->rights == NULL || connection->rights->view.set != image_acls(options->image(options->service))) {
        rpc_rights_unref(connection->rights);
        connection->rights = rights_create(request, options);
    }
    request->rights = connection->rights;
    if (request->rights != NULL) {
        request->rights->refs++;
    }
}

void rpc_rights_unref(struct rpc_rights *rights)
{
    if (rights != NULL && --rights->refs == 0) {
        acl_set_unref((struct acl_set *)(uintptr_t)rights->view.set);
        memory_free(rights);
    }
}
