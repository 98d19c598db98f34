/* See routes.h. */
#include "cli/client/routes.h"

#include "cli/client/node_watch.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/metadata.h"

#include <stdio.h>

#define POLL_MS 100

void routes_init(struct routes *routes, struct string topic)
{
    *routes = (struct routes){.topic = topic};
}

void routes_deinit(struct routes *routes)
{
    memory_free(routes->leaders);
    memory_free(routes->leader_epochs);
    memory_free(routes->nodes);
}

static void take_nodes(struct session *session, struct routes *routes, const struct metadata_response *body)
{
    routes->nodes = memory_resize(routes->nodes, (size_t)body->brokers_count, sizeof(*routes->nodes));
    routes->node_count = 0;
    for (int32_t i = 0; i < body->brokers_count && routes->node_count < ROUTES_NODES_MAX; i++) {
        struct server *server = server_of(kafka_server_of(&session->client, body->brokers[i].node_id, false));

        if (server != NULL) {
            routes->nodes[routes->node_count++] = (struct route_node){body->brokers[i].node_id, server};
        }
    }
}

static void take_partitions(struct routes *routes, const struct cached_topic *topic)
{
    const int32_t count =
        topic->partition_count > routes->partition_count ? topic->partition_count : routes->partition_count;

    routes->topic_id = topic->id;
    routes->partition_count = count;
    routes->leaders = memory_resize(routes->leaders, (size_t)count + 1, sizeof(int32_t));
    routes->leader_epochs = memory_resize(routes->leader_epochs, (size_t)count + 1, sizeof(int32_t));
    for (int32_t i = 0; i < count; i++) {
        routes->leaders[i] = i < topic->partition_count ? topic->partitions[i].leader : -1;
        routes->leader_epochs[i] = i < topic->partition_count ? topic->partitions[i].leader_epoch : -1;
    }
}

int16_t routes_take(struct session *session, struct routes *routes, const struct metadata_response *body)
{
    const struct cached_topic *topic = metadata_cache_topic(&session->client.metadata, routes->topic);
    const int16_t code =
        topic != NULL && body->topics_count > 0 ? topic->error : (int16_t)ERROR_UNKNOWN_TOPIC_OR_PARTITION;

    if (code == ERROR_NONE) {
        take_partitions(routes, topic);
    }
    if (body->brokers_count > 0) {
        take_nodes(session, routes, body);
    }
    return code;
}

enum status routes_refresh(struct session *session, struct routes *routes, int16_t *code)
{
    struct metadata_request_topics wanted = {.name = routes->topic};
    const struct metadata_request request = {.topics = &wanted, .topics_count = 1};
    const struct kafka_call call = {.key = API_METADATA,
                                    .version_min = METADATA_REQUEST_VERSION_MIN,
                                    .version_max = VERSION_ANY,
                                    .request = &request};
    struct reply reply;
    const enum status status = session_call(session, call, &reply);

    if (status == STATUS_OK) {
        *code = routes_take(session, routes, reply_body(&reply));
    }
    reply_deinit(&reply);
    return status;
}

bool routes_learn(struct session *session, struct routes *routes, uint32_t patience_ms)
{
    const uint32_t timeout_ms = session->cli->timeout_ms;
    const uint64_t deadline =
        env_now_ns(session->env) + (patience_ms < timeout_ms ? patience_ms : timeout_ms) * NS_PER_MS;
    struct server *server = session_node(session);
    int16_t code = ERROR_NONE;
    char what[300];

    if (server == NULL) {
        return false;
    }
    if (session->watch == NULL) {
        session->watch = node_watch_create(&session->client);
    }
    for (;;) {
        const enum status status = routes_refresh(session, routes, &code);

        if (status == STATUS_OK && code == ERROR_NONE && routes->partition_count > 0) {
            return true;
        }
        if ((status == STATUS_OK && !kafka_error_retriable(code)) || status == STATUS_UNSUPPORTED ||
            session_is_past(session, deadline)) {
            snprintf(what, sizeof(what), "cannot use topic %.*s", STRING_ARGS(routes->topic));
            if (status == STATUS_UNSUPPORTED) {
                server_complain_missing(server, what + strlen("cannot "), API_METADATA);
            } else if (status != STATUS_OK) {
                cli_error("%s: %s: %s", what, server->name, status_text(status));
                cli_hint("check the cluster: millrace status");
            } else {
                cli_topic_error("use", routes->topic, server->name, code, STRING_NULL);
            }
            if (code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
                cli_hint("or create it: millrace topic create %.*s", STRING_ARGS(routes->topic));
            }
            return false;
        }
        session_sleep(session, POLL_MS);
    }
}
