/* See cluster_registry.h. */
#include "cli/schemas/cluster_registry.h"

#include "wire/metadata.h"

static void cluster_registry_call(void *context, struct kafka_call *call, size_t count UNUSED)
{
    struct cluster_registry *registry = context;
    struct reply reply;

    call->route.server = kafka_server_of(&registry->session->client, call->route.id, false);
    call->timeout_ms = registry->timeout_ms;
    call->status = STATUS_UNREACHABLE;
    if (call->route.server != NULL && env_now_ns(registry->session->env) < registry->deadline_ns) {
        (void)session_call(registry->session, *call, &reply);
        *call = reply.call;
    }
}

void cluster_registry_init(struct cluster_registry *registry, struct session *session, uint32_t timeout_ms)
{
    *registry = (struct cluster_registry){
        .client = {.runner = {.call = cluster_registry_call, .context = registry}, .nodes = registry->nodes},
        .deadline_ns = UINT64_MAX,
        .session = session,
        .timeout_ms = timeout_ms};
}

void cluster_registry_find_nodes(struct cluster_registry *registry)
{
    struct metadata_request_topics none = {0};
    const struct metadata_request request = {.topics = &none, .topics_count = 0};
    const struct kafka_call call = {.key = API_METADATA,
                                    .version_min = METADATA_REQUEST_VERSION_MIN,
                                    .version_max = VERSION_ANY,
                                    .request = &request,
                                    .retry = KAFKA_RETRY_ALWAYS,
                                    .timeout_ms = registry->timeout_ms};
    struct registry_client *client = &registry->client;
    struct reply reply;

    if (session_call(registry->session, call, &reply) == STATUS_OK) {
        const struct metadata_response *body = reply_body(&reply);

        client->node_count = 0;
        for (int32_t i = 0; i < body->brokers_count && i < ROUTES_NODES_MAX; i++) {
            client->current = body->brokers[i].node_id == reply.call.server->id ? (size_t)i : client->current;
            registry->nodes[client->node_count++] = body->brokers[i].node_id;
        }
    }
    reply_deinit(&reply);
}
