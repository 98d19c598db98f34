/* Kafka reloads a listener's keystore or truststore when its location is set again (KIP-226). Here these settings come
 * from the node's file only. A request that repeats them therefore reloads the files, and goes on to the controllers
 * without them: nothing is stored that could contradict the file later. The controllers refuse any other value. */
#include "common/config/tls_config.h"
#include "common/metadata/image.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/error_response.h"
#include "common/security/keystore.h"
#include "common/wire/error.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/service.h"
#include "wire/alter_configs.h"
#include "wire/incremental_alter_configs.h"

#include <strings.h>

#define OPERATION_SET 0

/* In the request's arena. */
struct reload {
    struct keystore_waiter waiter;
    struct rpc_request *request;
    bool *named;         /* for each of the node's listeners */
    const char *problem; /* NULL: the files of all named listeners are in use */
    /* The resource's configs. The first `forwarded` go to the controllers, but this node's audit log gets them all. */
    int32_t *configs_count;
    int32_t forwarded;
    int32_t all;
};

/* NULL unless the resource is this node and the client may alter it. Others must not learn which values are right. */
static struct reload *reload_create(struct rpc_request *request, int8_t type, struct string name)
{
    const struct service *service = shard_of_request(request)->service;

    if (type != CONFIG_BROKER || service->network.security == NULL ||
        !string_equal(name, arena_format(&request->arena, "%d", service->node_id)) ||
        !rpc_is_allowed(request, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return NULL;
    }
    struct reload *reload = arena_need(&request->arena, 1, sizeof(*reload));

    reload->request = request;
    reload->named = arena_need(&request->arena, service->listener_count + 1, sizeof(*reload->named));
    return reload;
}

/* Whether this repeats a store setting of one of the node's listeners, which is then noted. */
static bool reload_take(struct reload *reload, struct string name, struct string value)
{
    const struct service *service = shard_of_request(reload->request)->service;
    struct string listener;
    const char *key = tls_config_store_key(name, &listener);

    if (key == NULL || value.data == NULL) {
        return false;
    }
    /* A store's type has no effect, because its contents decide. */
    if (strstr(key, ".type") == NULL &&
        !string_equal(config_of_listener(service->config, listener, key)->value.text, value)) {
        return false;
    }
    for (size_t i = 0; i < service->listener_count; i++) {
        if (service->listener_names[i].size == listener.size &&
            strncasecmp(service->listener_names[i].data, listener.data, listener.size) == 0) {
            reload->named[i] = true;
            return true;
        }
    }
    return false;
}

static void restore_configs(struct rpc_request *request UNUSED, void *context)
{
    const struct reload *reload = context;

    *reload->configs_count = reload->all;
}

/* On the request's own loop. */
static void reload_finish(struct rpc_request *request)
{
    struct reload *reload = request->handler_state;

    if (reload->problem == NULL) {
        *reload->configs_count = reload->forwarded;
        forward_and_amend(request, restore_configs, reload);
        return;
    }
    rpc_answer_failure(request, ERROR_INVALID_CONFIG, reload->problem);
    rpc_request_complete(request);
}

static void reload_judge(struct keystore_waiter *waiter)
{
    struct reload *reload = CONTAINER_OF(waiter, struct reload, waiter);
    struct rpc_request *request = reload->request;
    const struct service *service = shard_of_request(request)->service;

    for (size_t i = 0; i < service->listener_count; i++) {
        const char *why = keystore_problem(service->network.security, service->listener_names[i]);

        if (reload->named[i] && why != NULL) {
            reload->problem = arena_format(&request->arena, "%s; the previous certificate stays in use", why).data;
        }
    }
    rpc_request_run_on(request, request->env, reload_finish);
}

/* On the first loop, which is the keystore's. */
static void reload_files(struct rpc_request *request)
{
    struct reload *reload = request->handler_state;

    reload->waiter.done = reload_judge;
    keystore_reload_and_notify(shard_of_request(request)->service->network.security, &reload->waiter);
}

/* Also for validate_only: the node would load the files within seconds anyway. */
static void reload_start(struct reload *reload, int32_t *configs_count, int32_t forwarded)
{
    struct rpc_request *request = reload->request;

    if (!rpc_audit_begin_change(request)) {
        return;
    }
    reload->configs_count = configs_count;
    reload->forwarded = forwarded;
    reload->all = *configs_count;
    request->handler_state = reload;
    rpc_request_hold_back(request);
    rpc_request_run_on(request, shard_at(shard_of_request(request), 0)->env, reload_files);
}

bool certificate_reload_take(struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_request_resources *resource = body->resources;
    struct reload *reload =
        body->resources_count == 1 ? reload_create(request, resource->resource_type, resource->resource_name) : NULL;
    int32_t kept = 0;

    for (int32_t i = 0; reload != NULL && i < resource->configs_count; i++) {
        if (resource->configs[i].config_operation != OPERATION_SET ||
            !reload_take(reload, resource->configs[i].name, resource->configs[i].value)) {
            const struct incremental_alter_configs_request_resources_configs config = resource->configs[i];

            resource->configs[i] = resource->configs[kept];
            resource->configs[kept++] = config;
        }
    }
    if (reload == NULL || kept == resource->configs_count) {
        return false;
    }
    reload_start(reload, &resource->configs_count, kept);
    return true;
}

void handle_alter_configs(struct rpc_request *request)
{
    const struct alter_configs_request *body = request->body;
    struct alter_configs_request_resources *resource = body->resources;
    struct reload *reload =
        body->resources_count == 1 ? reload_create(request, resource->resource_type, resource->resource_name) : NULL;
    int32_t kept = 0;

    for (int32_t i = 0; reload != NULL && i < resource->configs_count; i++) {
        if (!reload_take(reload, resource->configs[i].name, resource->configs[i].value)) {
            const struct alter_configs_request_resources_configs config = resource->configs[i];

            resource->configs[i] = resource->configs[kept];
            resource->configs[kept++] = config;
        }
    }
    if (reload == NULL || kept == resource->configs_count) {
        handle_forward(request);
        return;
    }
    reload_start(reload, &resource->configs_count, kept);
}
