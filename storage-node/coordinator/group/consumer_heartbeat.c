/* ConsumerGroupHeartbeat at the coordinator: finds, creates or converts the group, applies its settings, and passes the
 * heartbeat to the rules in consumer/consumer_group.c. */
#include "common/base/memory.h"
#include "common/config/group_config.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

/* --- settings --- */

struct group_limits group_limits_read(const struct config *config, const char *name)
{
    const struct group_config_definition *definition = group_config_find(string_of(name));

    return (struct group_limits){
        .least = definition->min_key != NULL ? config_int32(config, definition->min_key) : 0,
        .most = definition->max_key != NULL ? config_int32(config, definition->max_key) : INT32_MAX};
}

int32_t group_interval_setting(const struct config *config, const char *name)
{
    return config_is_given(config, name) ? config_int32(config, name) : -config_int32(config, name);
}

void group_service_init_consumers(struct group_service *service, const struct config *config)
{
    const struct string policy = string_of(config_string(config, "group.consumer.migration.policy"));
    size_t count;
    const struct string *assignors = config_list(config, "group.consumer.assignors", &count);

    service->consumer =
        (struct consumer_limits){.size_max = config_int32(config, "group.consumer.max.size"),
                                 .session_timeout_ms = config_int32(config, "group.consumer.session.timeout.ms"),
                                 .heartbeat_interval_ms = config_int32(config, "group.consumer.heartbeat.interval.ms"),
                                 .assignment_interval_ms =
                                     group_interval_setting(config, "group.consumer.assignment.interval.ms")};
    service->upgrades = string_is(policy, "upgrade") || string_is(policy, "bidirectional");
    service->downgrades = string_is(policy, "downgrade") || string_is(policy, "bidirectional");
    service->session_limits = group_limits_read(config, GROUP_CONFIG_SESSION_TIMEOUT);
    service->heartbeat_limits = group_limits_read(config, GROUP_CONFIG_HEARTBEAT_INTERVAL);
    service->assignment_limits = group_limits_read(config, GROUP_CONFIG_ASSIGNMENT_INTERVAL);
    for (size_t i = 0; i < count; i++) {
        for (int k = 0; k < ASSIGNOR_COUNT; k++) {
            if (string_is(assignors[i], consumer_assignor_name((enum consumer_assignor)k))) {
                service->assignors[k] = true;
                service->consumer.assignor = i == 0 ? (enum consumer_assignor)k : service->consumer.assignor;
            }
        }
    }
}

int32_t group_setting(const struct image *image, struct string group_id, const char *name,
                      const struct group_limits *limits, int32_t value)
{
    const struct string text = image_config(image, CONFIG_GROUP, group_id, string_of(name));
    int64_t number = 0;

    for (size_t i = 0; i < text.size && number <= INT32_MAX; i++) {
        number = number * 10 + (text.data[i] - '0'); /* the stored value is canonical: only digits */
    }
    if (text.data == NULL) {
        return value;
    }
    number = number > limits->most ? limits->most : number;
    return (int32_t)(number < limits->least ? limits->least : number);
}

void group_consumer_limits(const struct group_coordinator *groups, struct string group_id,
                           struct consumer_limits *limits)
{
    const struct group_service *service = groups->service;
    const struct image *image = *service->image;

    *limits = service->consumer;
    if (image_config_resource_count(image, CONFIG_GROUP) == 0) {
        return;
    }
    limits->session_timeout_ms = group_setting(image, group_id, GROUP_CONFIG_SESSION_TIMEOUT, &service->session_limits,
                                               limits->session_timeout_ms);
    limits->heartbeat_interval_ms = group_setting(image, group_id, GROUP_CONFIG_HEARTBEAT_INTERVAL,
                                                  &service->heartbeat_limits, limits->heartbeat_interval_ms);
    limits->assignment_interval_ms = group_setting(image, group_id, GROUP_CONFIG_ASSIGNMENT_INTERVAL,
                                                   &service->assignment_limits, limits->assignment_interval_ms);
}

/* --- requests --- */

/* A member may request an assignor that group.consumer.assignors lists, or none (null). */
static bool assignor_is_there(const struct group_service *service, struct string name)
{
    for (int i = 0; i < ASSIGNOR_COUNT; i++) {
        if (service->assignors[i] && string_is(name, consumer_assignor_name((enum consumer_assignor)i))) {
            return true;
        }
    }
    return name.data == NULL;
}

void group_consumer_heartbeat(struct group_coordinator *groups, const struct consumer_group_heartbeat_request *request,
                              const struct group_client *client, struct group_wait *wait,
                              const struct pattern_job *matched)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    struct consumer_group_heartbeat_response *response = wait->response;
    struct consumer_limits limits;
    struct group_step step;

    group_step_begin(groups, &step);
    response->error_code = group_check_heartbeat(group, &CONSUMER_GROUP_OPS, request->member_epoch,
                                                 group_as(group, &CLASSIC_GROUP_OPS) != NULL);
    response->error_message =
        response->error_code != ERROR_NONE
            ? arena_format(wait->arena, "Consumer group %.*s not found.", STRING_ARGS(request->group_id))
            : STRING_NULL;
    if (!assignor_is_there(groups->service, request->server_assignor)) {
        response->error_code = ERROR_UNSUPPORTED_ASSIGNOR;
        response->error_message = arena_format(wait->arena,
                                               "Assignor %.*s is not supported: see group.consumer.assignors.",
                                               STRING_ARGS(request->server_assignor));
    }
    group_step_respond(&step, wait);
    if (response->error_code != ERROR_NONE) {
        group_respond_later(groups->service, &step.answered);
        return;
    }
    group = group_table_make(&groups->table, request->group_id, step.wall_ms);
    if (group->ops != &CONSUMER_GROUP_OPS && group_status(group).empty) {
        group_convert_empty(groups, group, &CONSUMER_GROUP_OPS, step.wall_ms);
    } else if (group->ops != &CONSUMER_GROUP_OPS && !group_upgrade(groups, group, &step)) {
        response->error_code = ERROR_GROUP_ID_NOT_FOUND;
        response->error_message =
            STRING("The group has classic members and cannot be migrated to the consumer protocol.");
        group_respond_later(groups->service, &step.answered);
        return;
    }
    if (matched != NULL && group_patterns_take(matched, group->state, step.wall_ms)) {
        consumer_group_changed(group->state, &step);
    }
    group_consumer_limits(groups, group->id, &limits);
    step.consumer = &limits;
    wait->error_code = &response->error_code;
    consumer_group_heartbeat(group->state, request, client, response, wait->arena, &step);
    group_step_end(groups, group, &step);
}

void group_coordinator_consumer_heartbeat(struct group_coordinator *groups,
                                          const struct consumer_group_heartbeat_request *request,
                                          const struct group_client *client, struct group_wait *wait)
{
    const struct group *group = group_table_find(&groups->table, request->group_id);

    if (!group_pattern_wait(groups, group_as(group, &CONSUMER_GROUP_OPS), request, client, wait)) {
        group_consumer_heartbeat(groups, request, client, wait, NULL);
    }
}
