/* See configs.h. */
#include "cli/client/configs.h"

#include "common/client/resolved_letters.h"
#include "common/wire/error.h"

#include <stdio.h>
#include <stdlib.h>

const struct describe_configs_response_results *configs_describe(struct server *server, int8_t type, struct string name,
                                                                 struct string *keys, int32_t count,
                                                                 struct reply *reply)
{
    struct describe_configs_request_resources resource = {
        .resource_type = type, .resource_name = name, .configuration_keys = keys, .configuration_keys_count = count};
    const struct describe_configs_request request = {.resources = &resource, .resources_count = 1};
    const struct describe_configs_response *body = server_query(server, API_DESCRIBE_CONFIGS, &request, reply);

    return body != NULL && body->results_count == 1 ? &body->results[0] : NULL;
}

int64_t configs_number(const struct describe_configs_response_results *result, const char *key)
{
    const struct string value = configs_value(result, key);
    char text[24];

    snprintf(text, sizeof(text), "%.*s", (int)value.size, value.data != NULL ? value.data : "");
    return strtoll(text, NULL, 10);
}

/* The topic that a denial of the change refers to: the topic itself, or a group's new dead-letter topic. */
static struct named_resource altered_topic(const struct incremental_alter_configs_request_resources *resource)
{
    for (int32_t i = 0; i < resource->configs_count; i++) {
        if (string_is(resource->configs[i].name, DEAD_LETTER_TOPIC_KEY) && resource->configs[i].value.size > 0) {
            return (struct named_resource){ACL_TOPIC, resource->configs[i].value};
        }
    }
    return resource->resource_type == RESOURCE_TOPIC ? (struct named_resource){ACL_TOPIC, resource->resource_name}
                                                     : (struct named_resource){0};
}

bool configs_has_policy(const struct describe_configs_response_results *result, const char *policy)
{
    const struct string list = configs_value(result, "cleanup.policy");

    return list.size > 0 && memmem(list.data, list.size, policy, strlen(policy)) != NULL;
}

bool configs_alter(struct server *server, const char *what,
                   struct incremental_alter_configs_request_resources *resource, bool validate_only)
{
    const struct incremental_alter_configs_request request = {
        .resources = resource, .resources_count = 1, .validate_only = validate_only};
    struct reply reply;
    const struct incremental_alter_configs_response *body =
        server_call_or_complain(server, what, API_INCREMENTAL_ALTER_CONFIGS, &request, &reply);
    bool done = false;

    if (body != NULL && body->responses_count == 1 && body->responses->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        char text[320];

        snprintf(text, sizeof(text), "cannot %s", what);
        cli_resource_error(text, altered_topic(resource), server->name, body->responses->error_code,
                           body->responses->error_message);
    } else if (body != NULL && body->responses_count == 1) {
        done = server_check(server, what, body->responses[0].error_code, body->responses[0].error_message);
    } else if (body != NULL) {
        (void)server_check(server, what, ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
    }
    reply_deinit(&reply);
    return done;
}

const struct describe_configs_response *configs_describe_cordons(struct server *server,
                                                                 const struct describe_cluster_response *nodes,
                                                                 struct reply *reply)
{
    struct string key = STRING(CORDON_KEY);
    struct describe_configs_request request = {.resources_count = nodes->brokers_count};
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    request.resources = arena_need(&arena, (size_t)nodes->brokers_count + 1, sizeof(*request.resources));
    for (int32_t i = 0; i < nodes->brokers_count; i++) {
        request.resources[i] = (struct describe_configs_request_resources){
            .resource_type = RESOURCE_NODE,
            .resource_name = arena_format(&arena, "%d", nodes->brokers[i].broker_id),
            .configuration_keys = &key,
            .configuration_keys_count = 1,
        };
    }
    const struct describe_configs_response *body = server_query(server, API_DESCRIBE_CONFIGS, &request, reply);

    arena_deinit(&arena);
    return body;
}

struct string configs_value(const struct describe_configs_response_results *result, const char *key)
{
    for (int32_t i = 0; result->error_code == ERROR_NONE && i < result->configs_count; i++) {
        if (string_is(result->configs[i].name, key)) {
            return result->configs[i].value;
        }
    }
    return STRING_NULL;
}

bool configs_drained(const struct describe_configs_response *response, int32_t node_id)
{
    char name[16];

    snprintf(name, sizeof(name), "%d", node_id);
    for (int32_t i = 0; i < response->results_count; i++) {
        if (string_is(response->results[i].resource_name, name)) {
            return string_is(configs_value(&response->results[i], CORDON_KEY), "*");
        }
    }
    return false;
}
