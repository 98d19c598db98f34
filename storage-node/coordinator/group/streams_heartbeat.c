/* StreamsGroupHeartbeat at the coordinator: finds, creates or converts the group, applies its settings, and passes the
 * heartbeat to the rules in streams/streams_group.c. */
#include "common/base/memory.h"
#include "common/config/group_config.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

static const char *const SETTINGS[STREAMS_SETTING_COUNT] = {
    [STREAMS_SETTING_SESSION] = GROUP_CONFIG_STREAMS_SESSION_TIMEOUT,
    [STREAMS_SETTING_HEARTBEAT] = GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL,
    [STREAMS_SETTING_ASSIGNMENT] = GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL,
    [STREAMS_SETTING_DELAY] = GROUP_CONFIG_STREAMS_INITIAL_DELAY,
    [STREAMS_SETTING_STANDBYS] = GROUP_CONFIG_STREAMS_STANDBYS,
};

void group_service_init_streams(struct group_service *service, const struct config *config)
{
    service->streams = (struct streams_limits){
        .size_max = config_int32(config, "group.streams.max.size"),
        .session_timeout_ms = config_int32(config, "group.streams.session.timeout.ms"),
        .heartbeat_interval_ms = config_int32(config, "group.streams.heartbeat.interval.ms"),
        .assignment_interval_ms = group_interval_setting(config, "group.streams.assignment.interval.ms"),
        .initial_delay_ms = config_int32(config, "group.streams.initial.rebalance.delay.ms"),
        .standby_count = config_int32(config, "group.streams.num.standby.replicas")};
    for (int i = 0; i < STREAMS_SETTING_COUNT; i++) {
        service->streams_limits[i] = group_limits_read(config, SETTINGS[i]);
    }
}

static void streams_settings(const struct group_coordinator *groups, struct string group_id,
                             struct streams_limits *limits)
{
    const struct group_service *service = groups->service;
    const struct image *image = *service->image;
    int32_t *const values[STREAMS_SETTING_COUNT] = {
        [STREAMS_SETTING_SESSION] = &limits->session_timeout_ms,
        [STREAMS_SETTING_HEARTBEAT] = &limits->heartbeat_interval_ms,
        [STREAMS_SETTING_ASSIGNMENT] = &limits->assignment_interval_ms,
        [STREAMS_SETTING_DELAY] = &limits->initial_delay_ms,
        [STREAMS_SETTING_STANDBYS] = &limits->standby_count,
    };

    *limits = service->streams;
    if (image_config_resource_count(image, CONFIG_GROUP) == 0) {
        return;
    }
    for (int i = 0; i < STREAMS_SETTING_COUNT; i++) {
        *values[i] = group_setting(image, group_id, SETTINGS[i], &service->streams_limits[i], *values[i]);
    }
}

const struct streams_plan *group_coordinator_streams_heartbeat(struct group_coordinator *groups,
                                                               const struct streams_group_heartbeat_request *request,
                                                               const struct group_client *client,
                                                               struct group_wait *wait)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    struct streams_group_heartbeat_response *response = wait->response;
    struct streams_group *streams;
    struct streams_limits limits;
    struct group_step step;

    group_step_begin(groups, &step);
    response->error_code = group_check_heartbeat(group, &STREAMS_GROUP_OPS, request->member_epoch, false);
    group_step_respond(&step, wait);
    if (response->error_code != ERROR_NONE) {
        response->error_message = arena_format(wait->arena, "Streams group %.*s not found.",
                                               STRING_ARGS(request->group_id));
        group_respond_later(groups->service, &step.answered);
        return NULL;
    }
    group = group_table_make(&groups->table, request->group_id, step.wall_ms);
    if (group->ops != &STREAMS_GROUP_OPS) {
        group_convert_empty(groups, group, &STREAMS_GROUP_OPS, step.wall_ms);
    }
    streams = group->state;
    streams_settings(groups, group->id, &limits);
    step.streams = &limits;
    wait->error_code = &response->error_code;
    streams_group_heartbeat(streams, request, client, response, wait->arena, &step);
    group_step_end(groups, group, &step);
    return streams->plan;
}
