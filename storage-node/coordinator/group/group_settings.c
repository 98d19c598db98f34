/* The node's settings for consumer, share and streams groups, and the overrides of single groups. */
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/topic_config.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

/* Groups that were used once must go at some time, even if their topic keeps its records for ever. */
#define OFFSET_RETENTION_MAX_MS (INT64_C(365) * 24 * 60 * 60 * 1000)

static const char *const SETTINGS[GROUP_SETTING_COUNT] = {
    [CONSUMER_SETTING_SESSION] = GROUP_CONFIG_SESSION_TIMEOUT,
    [CONSUMER_SETTING_HEARTBEAT] = GROUP_CONFIG_HEARTBEAT_INTERVAL,
    [CONSUMER_SETTING_ASSIGNMENT] = GROUP_CONFIG_ASSIGNMENT_INTERVAL,
    [SHARE_SETTING_SESSION] = GROUP_CONFIG_SHARE_SESSION_TIMEOUT,
    [SHARE_SETTING_HEARTBEAT] = GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL,
    [SHARE_SETTING_ASSIGNMENT] = GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL,
    [STREAMS_SETTING_SESSION] = GROUP_CONFIG_STREAMS_SESSION_TIMEOUT,
    [STREAMS_SETTING_HEARTBEAT] = GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL,
    [STREAMS_SETTING_ASSIGNMENT] = GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL,
    [STREAMS_SETTING_DELAY] = GROUP_CONFIG_STREAMS_INITIAL_DELAY,
    [STREAMS_SETTING_STANDBYS] = GROUP_CONFIG_STREAMS_STANDBYS,
};

/* Reads an assignment interval in the form that epoch_group_may_assign takes: negated if it is only the default. */
static int32_t group_interval_setting(const struct config *config, const char *name)
{
    return config_is_given(config, name) ? config_int32(config, name) : -config_int32(config, name);
}

void group_service_init_settings(struct group_service *service, const struct config *config)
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
    for (size_t i = 0; i < count; i++) {
        for (int k = 0; k < ASSIGNOR_COUNT; k++) {
            if (string_is(assignors[i], consumer_assignor_name((enum consumer_assignor)k))) {
                service->assignors[k] = true;
                service->consumer.assignor = i == 0 ? (enum consumer_assignor)k : service->consumer.assignor;
            }
        }
    }
    service->share = (struct share_limits){
        .size_max = config_int32(config, "group.share.max.size"),
        .session_timeout_ms = config_int32(config, "group.share.session.timeout.ms"),
        .heartbeat_interval_ms = config_int32(config, "group.share.heartbeat.interval.ms"),
        .assignment_interval_ms = group_interval_setting(config, "group.share.assignment.interval.ms")};
    service->streams = (struct streams_limits){
        .size_max = config_int32(config, "group.streams.max.size"),
        .session_timeout_ms = config_int32(config, "group.streams.session.timeout.ms"),
        .heartbeat_interval_ms = config_int32(config, "group.streams.heartbeat.interval.ms"),
        .assignment_interval_ms = group_interval_setting(config, "group.streams.assignment.interval.ms"),
        .initial_delay_ms = config_int32(config, "group.streams.initial.rebalance.delay.ms"),
        .standby_count = config_int32(config, "group.streams.num.standby.replicas")};
    for (int i = 0; i < GROUP_SETTING_COUNT; i++) {
        const struct group_config_definition *definition = group_config_find(string_of(SETTINGS[i]));

        service->setting_min[i] = definition->min_key != NULL ? config_int32(config, definition->min_key) : 0;
        service->setting_max[i] = definition->max_key != NULL ? config_int32(config, definition->max_key) : INT32_MAX;
    }
}

void group_override(const struct group_service *service, struct string group_id, enum group_setting setting,
                    int32_t *value)
{
    const struct string text = image_config(*service->image, CONFIG_GROUP, group_id, string_of(SETTINGS[setting]));
    int64_t number = 0;

    if (text.data == NULL) {
        return;
    }
    for (size_t i = 0; i < text.size && number <= INT32_MAX; i++) {
        number = number * 10 + (text.data[i] - '0'); /* the stored value is canonical: only digits */
    }
    number = number > service->setting_max[setting] ? service->setting_max[setting] : number;
    *value = (int32_t)(number < service->setting_min[setting] ? service->setting_min[setting] : number);
}

int64_t group_service_retention_ms(const struct group_service *service, struct string topic)
{
    const struct image *image = *service->image;
    const struct topic_config_sources sources = {
        .image = image, .config = service->config, .broker_id = -1, .topic = topic};
    struct topic_config settings;

    if (config_is_given(service->config, "offsets.retention.minutes") || !image_has_safe_defaults(image) ||
        image_topic_by_name(image, topic) == NULL) {
        return service->retention_ms;
    }
    topic_config_effective(&sources, &settings);
    if (!settings.cleanup_delete || settings.retention_ms < 0 || settings.retention_ms > OFFSET_RETENTION_MAX_MS) {
        return OFFSET_RETENTION_MAX_MS;
    }
    return settings.retention_ms > service->retention_ms ? settings.retention_ms : service->retention_ms;
}
