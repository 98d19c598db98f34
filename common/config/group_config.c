/* Configs of consumer and streams groups. Names and defaults are Kafka's. */
#include "common/config/group_config.h"

#include "common/base/attributes.h"
#include "common/config/config.h"

#define ROW(kind, key, least, default_text, text)                                                                     \
    {CONFIG_INT32(kind "." key, CONFIG_UNIT_MS, CONFIG_FLAG_DYNAMIC, default_text, least, INT32_MAX, text),            \
     "group." kind "." key, "group." kind ".min." key, "group." kind ".max." key}

static const struct group_config_definition rows[] = {
    ROW("consumer", "assignment.interval.ms", 0, "1000",
        "The group's partitions are dealt out anew no sooner than this after the last time."),
    ROW("consumer", "heartbeat.interval.ms", 1, "5000", "How often the group's members are told to send heartbeats."),
    ROW("consumer", "session.timeout.ms", 1, "45000",
        "How long a member of the group may be silent before its partitions go to others."),
    ROW("streams", "assignment.interval.ms", 0, "1000",
        "The application's tasks are dealt out anew no sooner than this after the last time."),
    ROW("streams", "heartbeat.interval.ms", 1, "5000",
        "How often the application's members are told to send heartbeats."),
    {CONFIG_INT32(GROUP_CONFIG_STREAMS_INITIAL_DELAY, CONFIG_UNIT_MS, CONFIG_FLAG_DYNAMIC, "3000", 0, INT32_MAX,
                  "How long the application's first member waits for others before tasks are dealt out."),
     "group.streams.initial.rebalance.delay.ms", NULL, NULL},
    {CONFIG_INT32(GROUP_CONFIG_STREAMS_STANDBYS, CONFIG_UNIT_NONE, CONFIG_FLAG_DYNAMIC, "0", 0, INT32_MAX,
                  "How many members keep the state of each task ready, beside the one that works on it."),
     "group.streams.num.standby.replicas", NULL, "group.streams.max.standby.replicas"},
    ROW("streams", "session.timeout.ms", 1, "45000",
        "How long a member of the application may be silent before its tasks go to others."),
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
