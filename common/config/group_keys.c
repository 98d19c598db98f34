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
    CONFIG_INT32("group.share.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Time without a heartbeat after which a member is removed from a share group."),
    CONFIG_INT32("group.share.min.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "Minimum session timeout that can be set for a share group."),
    CONFIG_INT32("group.share.max.session.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "Maximum session timeout that can be set for a share group."),
    CONFIG_INT32("group.share.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Heartbeat interval given to the members of share groups once they have partitions."),
    CONFIG_INT32("group.share.min.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Minimum heartbeat interval that can be set for a share group."),
    CONFIG_INT32("group.share.max.heartbeat.interval.ms", MS, NONE, "15000", 1, INT32_MAX,
                 "Maximum heartbeat interval that can be set for a share group."),
    CONFIG_INT32("group.share.assignment.interval.ms", MS, NONE, "1000", 0, INT32_MAX,
                 "Minimum interval between two partition assignments of a share group. If not set, small groups use "
                 "a shorter interval."),
    CONFIG_INT32("group.share.min.assignment.interval.ms", MS, NONE, "0", 0, INT32_MAX,
                 "Minimum assignment interval that can be set for a share group."),
    CONFIG_INT32("group.share.max.assignment.interval.ms", MS, NONE, "15000", 0, INT32_MAX,
                 "Maximum assignment interval that can be set for a share group."),
    CONFIG_INT32("group.share.record.lock.duration.ms", MS, NONE, "30000", 1000, 3600000,
                 "Time for which a member of a share group holds an acquired record before it is delivered again."),
    CONFIG_INT32("group.share.min.record.lock.duration.ms", MS, NONE, "15000", 1000, 30000,
                 "Minimum record lock duration that can be set for a share group."),
    CONFIG_INT32("group.share.max.record.lock.duration.ms", MS, NONE, "43200000", 30000, 43200000,
                 "Maximum record lock duration that can be set for a share group."),
    CONFIG_INT32("group.share.delivery.count.limit", PLAIN, NONE, "5", 2, 10,
                 "Number of delivery attempts after which a share group archives a record."),
    CONFIG_INT32("group.share.min.delivery.count.limit", PLAIN, NONE, "2", 2, 5,
                 "Minimum delivery count limit that can be set for a share group."),
    CONFIG_INT32("group.share.max.delivery.count.limit", PLAIN, NONE, "10", 5, 25,
                 "Maximum delivery count limit that can be set for a share group."),
    CONFIG_INT32("group.share.partition.max.record.locks", PLAIN, NONE, "2000", 100, 10000,
                 "Maximum number of records of one partition that a share group has acquired at a time."),
    CONFIG_INT32("group.share.min.partition.max.record.locks", PLAIN, NONE, "100", 100, 2000,
                 "Minimum limit of record locks that can be set for a share group."),
    CONFIG_INT32("group.share.max.partition.max.record.locks", PLAIN, NONE, "4000", 2000, 10000,
                 "Maximum limit of record locks that can be set for a share group."),
    CONFIG_INT32("group.share.max.size", PLAIN, NONE, "1000", 1, 1000,
                 "Maximum number of members of a share group."),
    CONFIG_INT32("group.share.max.share.sessions", PLAIN, NONE, "2000", 1, INT32_MAX,
                 "Maximum number of share sessions on a node."),
    CONFIG_INT32("share.coordinator.state.topic.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Number of partitions of __share_group_state, which is created when the first share group needs it."),
    CONFIG_INT16("share.coordinator.state.topic.replication.factor", NONE, "3", 1, 32,
                 "Replication factor of __share_group_state. With fewer nodes, replicas are added as nodes join."),
    CONFIG_INT32("share.coordinator.state.topic.min.isr", PLAIN, NONE, "2", 1, 32,
                 "min.insync.replicas of __share_group_state, capped at its number of replicas."),
    CONFIG_INT32("share.coordinator.state.topic.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Segment size of __share_group_state."),
    CONFIG_INT32("share.coordinator.state.topic.prune.interval.ms", MS, NONE, "300000", 1, INT32_MAX,
                 "Interval at which records that are no longer needed are deleted from __share_group_state."),
    CONFIG_INT32("share.coordinator.snapshot.update.records.per.snapshot", PLAIN, NONE, "500", 0, 500,
                 "Maximum number of updates between two snapshots of the state of a share-partition."),
    CONFIG_INT32("share.coordinator.write.timeout.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "Time that a write to __share_group_state waits for replication before it fails with a retriable "
                 "error."),
    CONFIG_TEXT("errors.deadletterqueue.topic.name.prefix", NONE, "dlq.", NULL,
                "Prefix that the name of a dead-letter topic must have."),
    CONFIG_BOOLEAN("errors.deadletterqueue.auto.create.topics.enable", NONE, "false",
                   "Create a share group's dead-letter topic if it does not exist."),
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
                 "Retention time of the committed offsets of a group without members. Unless it is set, an offset "
                 "lasts as long as its topic keeps records, but at least this default and at most 365 days."),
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
    {"group.share.min.session.timeout.ms", "group.share.session.timeout.ms", "group.share.max.session.timeout.ms"},
    {"group.share.min.heartbeat.interval.ms", "group.share.heartbeat.interval.ms",
     "group.share.max.heartbeat.interval.ms"},
    {"group.share.min.assignment.interval.ms", "group.share.assignment.interval.ms",
     "group.share.max.assignment.interval.ms"},
    {"group.share.min.record.lock.duration.ms", "group.share.record.lock.duration.ms",
     "group.share.max.record.lock.duration.ms"},
    {"group.share.min.delivery.count.limit", "group.share.delivery.count.limit",
     "group.share.max.delivery.count.limit"},
    {"group.share.min.partition.max.record.locks", "group.share.partition.max.record.locks",
     "group.share.max.partition.max.record.locks"},
};

/* Heartbeats have to come before the session ends. */
static const struct {
    const char *interval;
    const char *timeout;
} INTERVALS[] = {
    {"group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"},
    {"group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms"},
    {"group.share.heartbeat.interval.ms", "group.share.session.timeout.ms"},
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
