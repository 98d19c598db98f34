/* See authorizer.h. */
#include "common/rpc/server/auth/authorizer.h"

#include "common/base/memory.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/connection.h"
#include "common/wire/error.h"

#include "wire/describe_configs.h"

#define DENIAL_NAME_MAX 255

struct rpc_topic_bits {
    int64_t offset; /* of the image that they are for */
    size_t count;
    uint8_t bits[];
};

struct rpc_groups {
    size_t refs;
    size_t size;
    char list[];
};

static struct string groups_of_connection(const struct rpc_connection *connection)
{
    return connection->groups != NULL ? (struct string){connection->groups->list, connection->groups->size}
                                      : STRING_NULL;
}

void rpc_groups_replace(struct rpc_connection *connection, struct string groups)
{
    if (string_equal(groups_of_connection(connection), groups)) {
        return;
    }
    rpc_rights_unref(connection->rights);
    connection->rights = NULL;
    rpc_groups_unref(connection->groups);
    connection->groups = NULL;
    if (groups.size > 0) {
        connection->groups = memory_alloc(sizeof(*connection->groups) + groups.size);
        *connection->groups = (struct rpc_groups){.refs = 1, .size = groups.size};
        memcpy(connection->groups->list, groups.data, groups.size);
    }
}

void rpc_groups_attach(struct rpc_request *request)
{
    request->groups = groups_of_connection(request->connection);
    request->held_groups = request->connection->groups;
    if (request->held_groups != NULL) {
        request->held_groups->refs++;
    }
}

void rpc_groups_unref(struct rpc_groups *groups)
{
    if (groups != NULL && --groups->refs == 0) {
        memory_free(groups);
    }
}

bool rpc_authorize(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                   struct string name)
{
    if (rpc_is_allowed(request, operation, type, name)) {
        return true;
    }
    rpc_audit_acl_denial(request, operation, type, name);
    return false;
}

bool rpc_authorize_topic(const struct rpc_request *request, enum acl_operation operation,
                         const struct topic_image *topic)
{
    if (request->rights != NULL && request->at == request->env) {
        const struct uuid id = topic_image_id(topic);
        struct rpc_topic_rights *recent = &request->rights->recent[id.data[15] % RPC_TOPICS_REMEMBERED];

        if (!uuid_equal(recent->id, id)) {
            recent->id = id;
            recent->operations = acl_view_operations(&request->rights->view, ACL_TOPIC, topic_image_name(topic));
        }
        if ((recent->operations & ACL_BIT(operation)) != 0) {
            return true;
        }
    }
    return rpc_authorize(request, operation, ACL_TOPIC, topic_image_name(topic));
}

bool rpc_authorize_topics(const struct rpc_request *request, enum acl_operation operation, const struct string *topics,
                          int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (!rpc_authorize(request, operation, ACL_TOPIC, topics[i])) {
            return false;
        }
    }
    return true;
}

bool rpc_authorize_topic_creation(const struct rpc_request *request, struct string topic)
{
    return rpc_is_allowed(request, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME) ||
           rpc_authorize(request, ACL_CREATE, ACL_TOPIC, topic);
}

const uint8_t *rpc_describable_topics(struct rpc_request *request, const struct image *image)
{
    const size_t count = image_topic_count(image);
    const size_t size = (count / 8) + 1;
    struct rpc_topic_bits *known;
    uint8_t *copy;

    if (request->rights == NULL) {
        return NULL;
    }
    known = atomic_exchange(&request->rights->describable, NULL);
    if (known == NULL || known->offset != image_offset(image) || known->count != count) {
        memory_free(known);
        known = memory_alloc_zero(1, sizeof(*known) + size);
        known->offset = image_offset(image);
        known->count = count;
        for (size_t i = 0; i < count; i++) {
            if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(image_topic_at(image, i)))) {
                known->bits[i / 8] |= (uint8_t)(1U << (i % 8));
            }
        }
    }
    copy = arena_need(&request->arena, size, 1);
    memcpy(copy, known->bits, size);
    memory_free(atomic_exchange(&request->rights->describable, known));
    return copy;
}

void rpc_authorize_described_configs(struct rpc_request *request)
{
    const struct describe_configs_response *response = request->response;

    for (int32_t i = 0; i < response->results_count; i++) {
        struct describe_configs_response_results *result = &response->results[i];
        struct rpc_need need = {.operation = ACL_DESCRIBE_CONFIGS, .name = result->resource_name};

        need.type = acl_resource_of_config(result->resource_type, &need.name);
        if (!rpc_authorize(request, need.operation, need.type, need.name)) {
            result->error_code = acl_denial_error(need.type);
            result->error_message = rpc_denial_text(request, &need);
            result->configs_count = 0;
        }
    }
}

int32_t rpc_authorized_operations(const struct rpc_request *request, enum acl_resource_type type, struct string name)
{
    const uint32_t allowed =
        request->rights != NULL ? acl_view_operations(&request->rights->view, type, name) : UINT32_MAX;

    if (type == ACL_CLUSTER && (allowed & ACL_BIT(ACL_DESCRIBE)) == 0) {
        return 0;
    }
    return (int32_t)(allowed & acl_operations_of_type(type));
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

static const struct image *image_of(const struct rpc_server_options *options)
{
    return options->image != NULL ? options->image(options->service) : NULL;
}

bool rpc_has_authorizer(const struct rpc_request *request)
{
    const struct rpc_server_options *options = &request->connection->server->options;

    return cluster_acls_in_force(&options->acls, image_of(options), STRING_NULL).enabled;
}

/* A listener that presumes membership cannot keep anybody from acting as a member, so trusting the client id there
 * gives nothing away. It keeps ordinary anonymous applications under the ACLs of User:ANONYMOUS, as in Kafka. */
static bool is_member_on_own_behalf(const struct rpc_request *request, const struct rpc_server_options *options)
{
    for (size_t i = 0; i < ARRAY_COUNT(options->member_client_ids); i++) {
        if (request->role == CALLER_PRESUMED_MEMBER && !request->enveloped && options->member_client_ids[i] != NULL &&
            string_is(request->client_id, options->member_client_ids[i])) {
            return true;
        }
    }
    return request->role == CALLER_MEMBER;
}

static struct rpc_rights *rights_create(const struct rpc_request *request, const struct image *image,
                                        const struct acl_settings *settings)
{
    /* A connection's rights serve later requests too, so they get its latest groups, and a copy of them. */
    const struct string groups = request->enveloped ? request->groups : groups_of_connection(request->connection);
    struct rpc_rights *rights = memory_alloc_zero(1, sizeof(*rights) + groups.size);

    rights->refs = 1;
    rights->offset = image_offset(image);
    atomic_init(&rights->describable, NULL);
    rights->view =
        acl_view_of(acl_set_ref(image_acls(image)), request->principal, request->address, settings->allow_if_no_acl);
    if (groups.size > 0) {
        acl_view_set_groups(&rights->view, (struct string){memcpy(rights + 1, groups.data, groups.size), groups.size});
    }
    return rights;
}

static bool is_restricted_by(const struct rpc_request *request, const struct acl_settings *settings)
{
    /* A forwarder with an authorizer relies on this server to check the request, even if this one does not know yet
     * that the cluster has one. A node that relays a Produce request has checked it already. */
    const bool relied_on = request->restricted_by_forwarder && request->api->key != API_PRODUCE;

    return (settings->enabled || relied_on) && !principal_list_has(settings->super_users, request->principal);
}

/* Fetch sessions are tied to the object, so it is replaced only if it would decide differently. */
static void update_connection_rights(const struct rpc_request *request, const struct image *image)
{
    struct rpc_connection *connection = request->connection;
    const struct acl_settings settings =
        cluster_acls_in_force(&connection->server->options.acls, image, request->principal);
    const bool restricted = is_restricted_by(request, &settings);
    struct rpc_rights *rights = connection->rights;

    if (!restricted || rights == NULL || rights->view.set != image_acls(image) ||
        rights->view.allow_if_no_acl != settings.allow_if_no_acl) {
        rpc_rights_unref(rights);
        connection->rights = rights = restricted ? rights_create(request, image, &settings) : NULL;
    }
    if (rights != NULL) {
        rights->offset = image_offset(image);
    }
}

void rpc_rights_attach(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    const struct rpc_server_options *options = &connection->server->options;

    if (is_member_on_own_behalf(request, options)) {
        return;
    }
    const struct image *image = image_of(options);

    if (request->enveloped) {
        const struct acl_settings settings = cluster_acls_in_force(&options->acls, image, request->principal);

        request->rights = is_restricted_by(request, &settings) ? rights_create(request, image, &settings) : NULL;
        return;
    }
    if (connection->rights == NULL || connection->rights->offset != image_offset(image) ||
        connection->rights->view.set != image_acls(image)) {
        update_connection_rights(request, image);
    }
    request->rights = rpc_rights_ref(connection->rights);
}

struct rpc_rights *rpc_rights_ref(struct rpc_rights *rights)
{
    if (rights != NULL) {
        rights->refs++;
    }
    return rights;
}

void rpc_rights_unref(struct rpc_rights *rights)
{
    if (rights != NULL && --rights->refs == 0) {
        acl_set_unref((struct acl_set *)(uintptr_t)rights->view.set);
        memory_free(atomic_load(&rights->describable));
        memory_free(rights);
    }
}
