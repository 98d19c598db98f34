/* Configs of consumer, share and streams groups. Names and defaults are Kafka's, except for those marked as ours. */
#include "common/config/cluster/group_config.h"

#include "common/base/attributes.h"
#include "common/config/cluster/share_config.h"
#include "common/config/config.h"
#include "common/metadata/image.h"
#include "common/metadata/topic_name.h"

#define ROW(kind, key, least, default_text, text)                                                                     \
    {CONFIG_INT32(kind "." key, CONFIG_UNIT_MS, CONFIG_FLAG_DYNAMIC, default_text, least, INT32_MAX, text),            \
     "group." kind "." key, "group." kind ".min." key, "group." kind ".max." key}

#define SHARE_COUNT(key, least, default_text, text)                                                                   \
    {CONFIG_INT32("share." key, CONFIG_UNIT_NONE, CONFIG_FLAG_DYNAMIC, default_text, least, INT32_MAX, text),          \
     "group.share." key, "group.share.min." key, "group.share.max." key}
#define DYNAMIC CONFIG_FLAG_DYNAMIC
#define OWN (CONFIG_FLAG_DYNAMIC | CONFIG_FLAG_OWN)

static const char *const ISOLATION_LEVELS[] = {"read_committed", "read_uncommitted", NULL};
static const char *const ORDERINGS[] = {"none", "key", NULL};

static enum status check_offset_reset(const struct config_value *value, struct arena *arena UNUSED,
                                      struct config_problem *problem)
{
    enum share_offset_reset reset;
    int64_t duration_ms;

    return share_offset_reset_parse(value->text, &reset, &duration_ms)
               ? STATUS_OK
               : config_invalid(problem, "expected latest, earliest, or by_duration: with an ISO 8601 duration such as "
                                         "PT12H or P1DT30M");
}

static enum status check_dead_letter_topic(const struct config_value *value, struct arena *arena UNUSED,
                                           struct config_problem *problem)
{
    const struct string name = value->text;

    if (name.size > 0 && (!topic_name_valid(name) || (name.size > 1 && memcmp(name.data, "__", 2) == 0))) {
        return config_invalid(problem, "expected a valid topic name that does not start with __");
    }
    return STATUS_OK;
}

static const struct group_config_definition rows[] = {
    ROW("consumer", "assignment.interval.ms", 0, "1000",
        "Minimum interval between two partition assignments of the group."),
    ROW("consumer", "heartbeat.interval.ms", 1, "5000",
        "Heartbeat interval given to the members of the consumer group."),
    ROW("consumer", "session.timeout.ms", 1, "45000",
        "Time without a heartbeat after which a member is removed from the consumer group."),
    {.definition = CONFIG_BOOLEAN("errors.deadletterqueue.copy.record.enable", DYNAMIC, "false",
                                  "Copy the key, value and headers of a record into its dead letter.")},
    {.definition = CONFIG_LIST("errors.deadletterqueue.resolved", OWN, "", NULL, NULL,
                               "Dead letters that were returned or discarded one by one, and that a redrive deletes "
                               "without returning them. The console maintains this list.")},
    {.definition = CONFIG_TEXT("errors.deadletterqueue.topic.name", DYNAMIC, "", check_dead_letter_topic,
                               "Topic that receives the records which the share group rejects or gives up on; empty "
                               "means none. The topic needs errors.deadletterqueue.group.enable.")},
    ROW("share", "assignment.interval.ms", 0, "1000",
        "Minimum interval between two partition assignments of the share group."),
    {.definition = CONFIG_TEXT("share.auto.offset.reset", DYNAMIC, "latest", check_offset_reset,
                               "Where the share group starts to read a topic: latest, earliest, or by_duration: with "
                               "an ISO 8601 duration such as PT12H.")},
    SHARE_COUNT("delivery.count.limit", 2, "5", "Number of delivery attempts after which a record is archived."),
    {.definition = CONFIG_BOOLEAN("share.delivery.pacing.enable", OWN, "false",
                                  "Give a member no more records than it asks for and can finish well within their "
                                  "lock, and honour an accept that comes after the lock has expired.")},
    ROW("share", "heartbeat.interval.ms", 1, "5000", "Heartbeat interval given to the members of the share group."),
    {.definition = CONFIG_WORD("share.isolation.level", DYNAMIC, "read_uncommitted", ISOLATION_LEVELS,
                               "With read_committed, the share group skips aborted transactions and waits for open "
                               "ones.")},
    {.definition = CONFIG_WORD("share.ordering", OWN, "none", ORDERINGS,
                               "With key, a record is delivered only when all earlier records with its key in its "
                               "partition are finished.")},
    SHARE_COUNT("partition.max.record.locks", 100, "2000",
                "Maximum number of records of one partition that the share group has acquired at a time."),
    ROW("share", "record.lock.duration.ms", 1000, "30000",
        "Time for which a member holds an acquired record before it is delivered again."),
    {.definition = CONFIG_BOOLEAN("share.renew.acknowledge.enable", DYNAMIC, "true",
                                  "Allow members to renew the locks of their records.")},
    {.definition = CONFIG_INT32("share.retry.backoff.max.ms", CONFIG_UNIT_MS, OWN, "900000", 0, INT32_MAX,
                                "Maximum delay before a record is delivered again.")},
    {.definition = CONFIG_INT32("share.retry.backoff.ms", CONFIG_UNIT_MS, OWN, "0", 0, INT32_MAX,
                                "Delay before a record that was released, or whose lock expired, is delivered again. "
                                "It doubles with each further attempt.")},
    ROW("share", "session.timeout.ms", 1, "45000",
        "Time without a heartbeat after which a member is removed from the share group."),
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
