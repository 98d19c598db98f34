/* IncrementalAlterConfigs. The controllers decide it, but the limits for group settings are in the nodes'
 * configuration. A group whose new settings exceed them is therefore rejected here, and only the other resources are
 * forwarded. A node sets its log level itself. */
#include "common/config/cluster/group_config.h"
#include "common/metadata/image.h"
#include "common/rpc/server/apis/log_level.h"
#include "common/wire/error.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/service.h"
#include "wire/incremental_alter_configs.h"

#define OPERATION_SET 0

/* The results for rejected groups, in the request's arena. */
struct refused_groups {
    struct incremental_alter_configs_response_responses *results;
    int32_t count;
};

/* Why this node rejects the resource's changes, or null. */
static struct string resource_problem(struct rpc_request *request,
                                      const struct incremental_alter_configs_request_resources *resource)
{
    const struct config *config = shard_of_request(request)->service->config;
    struct string problem = STRING_NULL;

    if (resource->resource_type != CONFIG_GROUP) {
        return STRING_NULL;
    }
    for (int32_t i = 0; i < resource->configs_count && problem.data == NULL; i++) {
        const struct incremental_alter_configs_request_resources_configs *change = &resource->configs[i];

        if (change->config_operation == OPERATION_SET && change->value.data != NULL) {
            problem = group_config_passed_limit(config, change->name, change->value, &request->arena);
        }
    }
    return problem;
}

static void add_refused(struct rpc_request *request, void *context)
{
    const struct refused_groups *refused = context;
    struct incremental_alter_configs_response *response = request->response;
    struct incremental_alter_configs_response_responses *all =
        arena_need(&request->arena, (size_t)response->responses_count + (size_t)refused->count, sizeof(*all));

    for (int32_t i = 0; i < response->responses_count; i++) {
        all[i] = response->responses[i];
    }
    memcpy(all + response->responses_count, refused->results, (size_t)refused->count * sizeof(*all));
    response->responses = all;
    response->responses_count += refused->count;
}

void handle_incremental_alter_configs(struct rpc_request *request)
{
    struct incremental_alter_configs_request *body = request->body;
    struct refused_groups *refused = arena_need(&request->arena, 1, sizeof(*refused));
    int32_t forwarded = 0;

    if (body->mirror_task_count > 0 && shard_of_request(request)->service->run_mirror_task != NULL) {
        shard_of_request(request)->service->run_mirror_task(request);
        return;
    }
    if (rpc_alter_log_level(request, shard_of_request(request)->service->config) || certificate_reload_take(request)) {
        return;
    }
    *refused = (struct refused_groups){0};
    for (int32_t i = 0; i < body->resources_count; i++) {
        const struct incremental_alter_configs_request_resources *resource = &body->resources[i];
        const struct string problem = resource_problem(request, resource);

        if (problem.data == NULL) {
            body->resources[forwarded++] = *resource;
            continue;
        }
        if (refused->results == NULL) {
            refused->results = arena_need(&request->arena, (size_t)body->resources_count, sizeof(*refused->results));
        }
        refused->results[refused->count++] =
            (struct incremental_alter_configs_response_responses){.error_code = ERROR_INVALID_CONFIG,
                                                                  .error_message = problem,
                                                                  .resource_type = resource->resource_type,
                                                                  .resource_name = resource->resource_name};
    }
    body->resources_count = forwarded;
    forward_and_amend(request, refused->count > 0 ? add_refused : NULL, refused);
}
