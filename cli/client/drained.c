/* See drained.h. */
#include "cli/client/drained.h"

#include "common/wire/error.h"

#include <stdio.h>

#define RESOURCE_NODE 4
#define CORDON_KEY "cordoned.log.dirs"

void drained_request_init(struct describe_configs_request *request, struct arena *arena, size_t node_count)
{
    describe_configs_request_init(request);
    request->resources = arena_need(arena, node_count + 1, sizeof(*request->resources));
}

void drained_request_add(struct describe_configs_request *request, struct arena *arena, int32_t node_id)
{
    struct string *key = arena_need(arena, 1, sizeof(*key));

    *key = STRING(CORDON_KEY);
    request->resources[request->resources_count++] = (struct describe_configs_request_resources){
        .resource_type = RESOURCE_NODE,
        .resource_name = arena_format(arena, "%d", node_id),
        .configuration_keys = key,
        .configuration_keys_count = 1,
    };
}

static bool is_drained(const struct describe_configs_response_results *result)
{
    for (int32_t i = 0; result->error_code == ERROR_NONE && i < result->configs_count; i++) {
        if (string_is(result->configs[i].name, CORDON_KEY) && string_is(result->configs[i].value, "*")) {
            return true;
        }
    }
    return false;
}

bool drained_in(const struct describe_configs_response *response, int32_t node_id)
{
    char name[16];

    snprintf(name, sizeof(name), "%d", node_id);
    for (int32_t i = 0; i < response->results_count; i++) {
        if (string_is(response->results[i].resource_name, name)) {
            return is_drained(&response->results[i]);
        }
    }
    return false;
}
