/* See config_preview.h. */
#include "cli/cluster/config_preview.h"

#include "cli/client/cluster.h"
#include "cli/client/offsets.h"
#include "cli/client/tier_status.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/describe_log_dirs.h"

#include <stdio.h>

/* For each step of connecting, which takes two round trips at most. */
#define CONNECT_MS 1000
#define CONNECT_ATTEMPTS 3

/* An open connection to the node that `name` names, or to any if it is empty, and its id; NULL if there is none.
 * Inherited values come from the nodes' files, which controllers do not know. */
static struct server *find_node(struct session *session, struct server *admin, struct string name, int32_t *id)
{
    struct reply reply;
    const struct describe_cluster_response *body = cluster_describe(admin, CLUSTER_NODES, &reply);
    struct server *found = NULL;
    int attempts = 0;

    for (int32_t i = 0; body != NULL && found == NULL && i < body->brokers_count && attempts < CONNECT_ATTEMPTS; i++) {
        char text[sizeof("-2147483648")];

        *id = body->brokers[i].broker_id;
        (void)snprintf(text, sizeof(text), "%d", *id);
        if (!body->brokers[i].is_fenced && (name.size == 0 || string_is(name, text))) {
            struct server *node = server_at_host(session, body->brokers[i].host, body->brokers[i].port);

            found = server_wait(node, CONNECT_MS) ? node : NULL;
            attempts++;
        }
    }
    reply_deinit(&reply);
    return found;
}

/* Sets the sizes of the partitions that one node leads. */
static void measure_sizes(const struct routes *routes, const struct route_node *leader, int32_t *partitions,
                          struct partition_extent *extents)
{
    struct server *node = server_at(leader->server->session, &leader->server->address);
    struct describe_log_dirs_request_topics topic = {
        .topic = routes->topic, .partitions = partitions, .partitions_count = routes->partition_count};
    const struct describe_log_dirs_request request = {.topics = &topic, .topics_count = 1};
    struct reply reply;

    if (!server_wait(node, CONNECT_MS)) {
        return;
    }
    const struct describe_log_dirs_response *body = server_query(node, API_DESCRIBE_LOG_DIRS, &request, &reply);

    for (int32_t d = 0; body != NULL && d < body->results_count; d++) {
        const struct describe_log_dirs_response_results *dir = &body->results[d];

        for (int32_t p = 0; dir->topics_count == 1 && p < dir->topics->partitions_count; p++) {
            const int32_t index = dir->topics->partitions[p].partition_index;

            if (index >= 0 && index < routes->partition_count && routes->leaders[index] == leader->id &&
                !dir->topics->partitions[p].is_future_key) {
                extents[index].size = dir->topics->partitions[p].partition_size;
            }
        }
    }
    reply_deinit(&reply);
}

static bool is_tiered(const struct describe_configs_response_results *described)
{
    for (int32_t i = 0; i < described->configs_count; i++) {
        if (string_is(described->configs[i].name, "remote.storage.enable")) {
            return string_is(described->configs[i].value, "true");
        }
    }
    return false;
}

/* The disks hold only a part of a tiered partition. */
static void measure_tiered_sizes(struct server *node, const struct routes *routes, struct partition_extent *extents)
{
    struct tier_status tiering = {.first = NULL};
    struct string name = routes->topic;

    tier_status_fetch(node, &name, 1, &tiering);
    if (tiering.view.topic_count == 1) {
        const struct tier_topic_status *topic = &tiering.view.topics[0].status;

        for (int32_t i = 0; i < routes->partition_count && i < topic->partition_count; i++) {
            extents[i].size = tier_whole_bytes(topic->partitions[i].remote_bytes, topic->partitions[i].pending_bytes);
        }
    }
    tier_status_deinit(&tiering);
}

static struct partition_extent *measure(struct server *node, struct routes *routes,
                                        const struct change_preview *preview, struct arena *arena)
{
    struct session *session = node->session;
    const size_t count = (size_t)routes->partition_count;
    const int64_t now_ms = env_wall_ms(session->env);
    const struct offsets_options options = {.start = true,
                                            .end = true,
                                            .by_time = true,
                                            .by_age = true,
                                            .time_ms = now_ms > preview->age_ms ? now_ms - preview->age_ms : 0};
    struct partition_extent *extents = arena_need(arena, count + 1, sizeof(*extents));
    int32_t *partitions = arena_need(arena, count + 1, sizeof(*partitions));
    struct partition_offsets *rows = offsets_find_now(session, routes, options);

    for (size_t i = 0; i < count; i++) {
        partitions[i] = (int32_t)i;
        extents[i] = (struct partition_extent){rows[i].start, rows[i].end,
                                               rows[i].at_time == KAFKA_NO_RECORD ? rows[i].end : rows[i].at_time, -1};
    }
    memory_free(rows);
    if (preview->size_bytes >= 0 && is_tiered(preview->described)) {
        measure_tiered_sizes(node, routes, extents);
        return extents;
    }
    for (size_t i = 0; preview->size_bytes >= 0 && i < routes->node_count; i++) {
        measure_sizes(routes, &routes->nodes[i], partitions, extents);
    }
    return extents;
}

/* `node` has described the topic, if any has. */
static void estimate(struct session *session, struct server *node, struct change_preview *preview, struct arena *arena)
{
    struct routes routes;
    int16_t code;

    routes_init(&routes, preview->resource);
    /* Without a description no node may be reachable, and the search for one would take the whole timeout. */
    if (node != NULL && preview->described != NULL && routes_refresh(session, &routes, &code) == STATUS_OK &&
        code == ERROR_NONE) {
        const struct partition_extent *extents = measure(node, &routes, preview, arena);

        change_preview_estimate(preview, extents, (size_t)routes.partition_count, arena);
    } else {
        change_preview_estimate(preview, NULL, 0, arena);
    }
    routes_deinit(&routes);
}

void config_preview(struct session *session, struct server *admin,
                    const struct incremental_alter_configs_request_resources *change, struct arena *arena,
                    struct change_preview *preview)
{
    struct describe_configs_request_resources resource = {
        .resource_type = change->resource_type, .resource_name = change->resource_name, .configuration_keys_count = -1};
    const struct describe_configs_request request = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true};
    const struct describe_configs_response *body = NULL;
    const bool of_node = change->resource_type == RESOURCE_NODE;
    int32_t id = -1;
    struct reply reply;

    *preview = (struct change_preview){
        .type = (enum config_resource)change->resource_type,
        .resource = change->resource_name,
        .changes = arena_need(arena, (size_t)change->configs_count + 1, sizeof(*preview->changes)),
        .count = (size_t)change->configs_count};
    for (size_t i = 0; i < preview->count; i++) {
        preview->changes[i].name = change->configs[i].name;
        preview->changes[i].value = change->configs[i].value;
    }
    struct server *node = find_node(session, admin, of_node ? preview->resource : STRING(""), &id);

    if (node != NULL) {
        if (of_node) {
            resource.resource_name = arena_format(arena, "%d", id);
        }
        body = server_query(node, API_DESCRIBE_CONFIGS, &request, &reply);
    }
    preview->described = body != NULL && body->results_count == 1 ? body->results : NULL;
    change_preview_build(preview, arena);
    if (change_preview_needs_estimate(preview)) {
        estimate(session, node, preview, arena);
    }
    preview->described = NULL;
    if (node != NULL) {
        reply_deinit(&reply);
    }
}
