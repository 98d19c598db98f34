/* What a storage node does as the coordinator of groups. Names, ranges and defaults are Kafka's. */
#include "common/config/node_config.h"

#include "common/base/attributes.h"

#define NONE CONFIG_FLAG_NONE
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS
#define MINUTES CONFIG_UNIT_MINUTES

static const char *const ASSIGNORS[] = {"uniform", "range", NULL};
static const char *const MIGRATION[] = {"disabled", "downgrade", "upgrade", "bidirectional", NULL};

static const struct config_definition rows[] = {
    CONFIG_INT32("group.min.session.timeout.ms", MS, NONE, "6000", 0, INT32_MAX,
                 "Minimum session timeout that a member of a classic group may request."),
    CONFIG_INT32("group.max.session.timeout.ms", MS, NONE, "1800000", 0, INT32_MAX,
                 "Maximum session timeout that a member of a classic group may request."),
    CONFIG_INT32("group.initial.rebalance.delay.ms", MS, NONE, "3000", 0, INT32_MAX,
                 "Time that the first rebalance of an empty classic group waits for more members."),
    CONFIG_INT32("group.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX,
                 "Maximum number of members of a classic group."),
    CONFIG_INT32("group.consumer.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Time without a heartbeat after which a member is removed from a consumer group."),
    CONFIG_INT32("group.consumer.min.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Minimum session timeout that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.session.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "Maximum session timeout that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Heartbeat interval given to the members of consumer groups."),
    CONFIG_INT32("group.consumer.min.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Minimum heartbeat interval that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.heartbeat.interval.ms", MS, NONE, "15000", 1, INT32_MAX,
                 "Maximum heartbeat interval that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.assignment.interval.ms", MS, NONE, "1000", 0, INT32_MAX,
                 "Minimum interval between two partition assignments of a consumer group. If not set, a group of fewer "
                 "than 10,000 members uses 1 ms per 10 members."),
    CONFIG_INT32("group.consumer.min.assignment.interval.ms", MS, NONE, "0", 0, INT32_MAX,
                 "Minimum assignment interval that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.assignment.interval.ms", MS, NONE, "15000", 0, INT32_MAX,
                 "Maximum assignment interval that can be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX,
                 "Maximum number of members of a consumer group."),
    CONFIG_LIST("group.consumer.assignors", NONE, "uniform,range", ASSIGNORS, NULL,
                "Server-side assignors available to consumer groups. The first is used if the members request none."),
    CONFIG_WORD("group.consumer.migration.policy", CONFIG_FLAG_ANY_CASE, "bidirectional", MIGRATION,
                "Directions in which a non-empty group may migrate between the classic and the consumer protocol."),
    CONFIG_INT32("group.streams.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Time without a heartbeat after which a member is removed from a streams group."),
    CONFIG_INT32("group.streams.min.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Minimum session timeout that can be set for a streams group."),
    CONFIG_INT32("group.streams.max.session.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "Maximum session timeout that can be set for a streams group."),
    CONFIG_INT32("group.streams.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Heartbeat interval given to the members of streams groups once they have their tasks."),
    CONFIG_INT32("group.streams.min.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Minimum heartbeat interval that can be set for a streams group."),
    CONFIG_INT32("group.streams.max.heartbeat.interval.ms", MS, NONE, "15000", 1, INT32_MAX,
                 "Maximum heartbeat interval that can be set for a streams group."),
    CONFIG_INT32("group.streams.assignment.interval.ms", MS, NONE, "1000", 0, INT32_MAX,
                 "Minimum interval between two task assignments of a streams group. If not set, small groups use a "
                 "shorter interval."),
    CONFIG_INT32("group.streams.min.assignment.interval.ms", MS, NONE, "0", 0, INT32_MAX,
                 "Minimum assignment interval that can be set for a streams group."),
    CONFIG_INT32("group.streams.max.assignment.interval.ms", MS, NONE, "15000", 0, INT32_MAX,
                 "Maximum assignment interval that can be set for a streams group."),
    CONFIG_INT32("group.streams.initial.rebalance.delay.ms", MS, NONE, "3000", 0, INT32_MAX,
                 "Time that the first rebalance of an empty streams group waits for more members."),
    CONFIG_INT32("group.streams.num.standby.replicas", PLAIN, NONE, "0", 0, INT32_MAX,
                 "Number of standby replicas of each stateful task."),
    CONFIG_INT32("group.streams.max.standby.replicas", PLAIN, NONE, "2", 0, INT32_MAX,
                 "Maximum number of standby replicas that can be set for a streams group."),
    CONFIG_INT32("group.streams.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX,
                 "Maximum number of members of a streams group."),
    CONFIG_INT32("offset.metadata.max.bytes", BYTES, NONE, "4096", 0, INT32_MAX,
                 "Maximum size of the metadata in an offset commit."),
    CONFIG_INT32("offsets.topic.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Number of partitions of __consumer_offsets, which is created when the first group needs it."),
    CONFIG_INT16("offsets.topic.replication.factor", NONE, "3", 1, 32,
                 "Replication factor of __consumer_offsets. With fewer nodes, replicas are added as nodes join."),
    CONFIG_INT32("offsets.topic.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Segment size of __consumer_offsets."),
    CONFIG_INT32("offsets.commit.timeout.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Time that an offset commit waits for replication before it fails with a retriable error."),
    CONFIG_INT32("offsets.retention.minutes", MINUTES, NONE, "10080", 1, INT32_MAX,
                 "Retention time of the committed offsets of a group without members."),
    CONFIG_INT64("offsets.retention.check.interval.ms", MS, NONE, "600000", 1, INT64_MAX / 1000000,
                 "Interval between checks for expired offsets."),
};

const struct config_table group_keys = {rows, ARRAY_COUNT(rows)};

/* Each setting with its limits. */
static const struct {
    const char *least;
    const char *value;
    const char *most;
} RANGES[] = {
    {"group.consumer.min.session.timeout.ms", "group.consumer.session.timeout.ms",
     "group.consumer.max.session.timeout.ms"},
    {"group.consumer.min.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {"group.consumer.min.assignment.interval.ms", "group.consumer.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {"group.streams.min.session.timeout.ms", "group.streams.session.timeout.ms",
     "group.streams.max.session.timeout.ms"},
    {"group.streams.min.heartbeat.interval.ms", "group.streams.heartbeat.interval.ms",
     "group.streams.max.heartbeat.interval.ms"},
    {"group.streams.min.assignment.interval.ms", "group.streams.assignment.interval.ms",
     "group.streams.max.assignment.interval.ms"},
};

/* Heartbeats have to come before the session ends. */
static const struct {
    const char *interval;
    const char *timeout;
} INTERVALS[] = {
    {"group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"},
    {"group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms"},
};

enum status group_config_check(const struct config *config, struct config_problem *problem)
{
    for (size_t i = 0; i < ARRAY_COUNT(RANGES); i++) {
        const int32_t value = config_int32(config, RANGES[i].value);

        if (value < config_int32(config, RANGES[i].least) || value > config_int32(config, RANGES[i].most)) {
            return config_invalid(problem, "%s: %d is not between %s (%d) and %s (%d)", RANGES[i].value, value,
                                  RANGES[i].least, config_int32(config, RANGES[i].least), RANGES[i].most,
                                  config_int32(config, RANGES[i].most));
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(INTERVALS); i++) {
        if (config_int32(config, INTERVALS[i].interval) >= config_int32(config, INTERVALS[i].timeout)) {
            return config_invalid(problem, "%s: must be less than %s", INTERVALS[i].interval, INTERVALS[i].timeout);
        }
    }
    return STATUS_OK;
}
