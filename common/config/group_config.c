/* Configs of consumer and streams groups. Names and defaults are Kafka's. */
#include "common/config/group_config.h"

#include "common/base/attributes.h"
#include "common/config/config.h"

#define ROW(kind, key, least, default_text, text)                                                                     \
    {CONFIG_INT32(kind "." key, CONFIG_UNIT_MS, CONFIG_FLAG_DYNAMIC, default_text, least, INT32_MAX, text),            \
     "group." kind "." key, "group." kind ".min." key, "group." kind ".max." key}

static const struct group_config_definition rows[] = {
    ROW("consumer", "assignment.interval.ms", 0, "1000",
        "Minimum interval between two partition assignments of the group."),
    ROW("consumer", "heartbeat.interval.ms", 1, "5000",
        "Heartbeat interval given to the members of the consumer group."),
    ROW("consumer", "session.timeout.ms", 1, "45000",
        "Time without a heartbeat after which a member is removed from the consumer group."),
    ROW("streams", "assignment.interval.ms", 0, "1000",
        "Minimum interval between two task assignments of the streams group."),
    ROW("streams", "heartbeat.interval.ms", 1, "5000",
        "Heartbeat interval given to the members of the streams group."),
    {CONFIG_INT32(GROUP_CONFIG_STREAMS_INITIAL_DELAY, CONFIG_UNIT_MS, CONFIG_FLAG_DYNAMIC, "3000", 0, INT32_MAX,
                  "Time that the first rebalance of an empty streams group waits for more members."),
     "group.streams.initial.rebalance.delay.ms", NULL, NULL},
    {CONFIG_INT32(GROUP_CONFIG_STREAMS_STANDBYS, CONFIG_UNIT_NONE, CONFIG_FLAG_DYNAMIC, "0", 0, INT32_MAX,
                  "Number of standby replicas of each stateful task."),
     "group.streams.num.standby.replicas", NULL, "group.streams.max.standby.replicas"},
    ROW("streams", "session.timeout.ms", 1, "45000",
        "Time without a heartbeat after which a member is removed from the streams group."),
};

size_t group_config_count(void)
{
    return ARRAY_COUNT(rows);
}

const struct group_config_definition *group_config_at(size_t index)
{
    return &rows[index];
}

const struct group_config_definition *group_config_find(struct string name)
{
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (string_is(name, rows[i].definition.name)) {
            return &rows[i];
        }
    }
    return NULL;
}

struct string group_config_passed_limit(const struct config *config, struct string name, struct string value,
                                        struct arena *arena)
{
    const struct group_config_definition *row = group_config_find(name);
    struct config_problem problem;
    struct config_value parsed;

    if (row == NULL || config_value_parse(&row->definition, value, arena, &parsed, &problem) != STATUS_OK) {
        return STRING_NULL;
    }
    if (row->min_key != NULL && parsed.integer < config_int32(config, row->min_key)) {
        return arena_format(arena, "%s must be greater than or equal to %s", row->definition.name, row->min_key);
    }
    if (row->max_key != NULL && parsed.integer > config_int32(config, row->max_key)) {
        return arena_format(arena, "%s must be less than or equal to %s", row->definition.name, row->max_key);
    }
    return STRING_NULL;
}
