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
                 "The shortest session timeout that a group's member may ask for."),
    CONFIG_INT32("group.max.session.timeout.ms", MS, NONE, "1800000", 0, INT32_MAX,
                 "The longest session timeout that a group's member may ask for."),
    CONFIG_INT32("group.initial.rebalance.delay.ms", MS, NONE, "3000", 0, INT32_MAX,
                 "How long the first member of an empty group waits for others before work is dealt out."),
    CONFIG_INT32("group.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX, "Members that a group may have."),
    CONFIG_INT32("group.consumer.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "How long a member of a consumer group may be silent before its partitions go to others."),
    CONFIG_INT32("group.consumer.min.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "The shortest session timeout that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.session.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "The longest session timeout that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "How often members of consumer groups are told to send heartbeats."),
    CONFIG_INT32("group.consumer.min.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "The shortest heartbeat interval that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.heartbeat.interval.ms", MS, NONE, "15000", 1, INT32_MAX,
                 "The longest heartbeat interval that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.assignment.interval.ms", MS, NONE, "1000", 0, INT32_MAX,
                 "The partitions of a consumer group are dealt out anew no sooner than this after the last time. "
                 "Unless it is set, a group of fewer than 10,000 members waits less: a millisecond for ten of them."),
    CONFIG_INT32("group.consumer.min.assignment.interval.ms", MS, NONE, "0", 0, INT32_MAX,
                 "The shortest assignment interval that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.assignment.interval.ms", MS, NONE, "15000", 0, INT32_MAX,
                 "The longest assignment interval that may be set for a consumer group."),
    CONFIG_INT32("group.consumer.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX,
                 "Members that a consumer group may have."),
    CONFIG_LIST("group.consumer.assignors", NONE, "uniform,range", ASSIGNORS, NULL,
                "How partitions may be dealt out to consumer groups; the first is for members that ask for none."),
    CONFIG_WORD("group.consumer.migration.policy", CONFIG_FLAG_ANY_CASE, "bidirectional", MIGRATION,
                "Which way a group that is in use may go between the classic and the consumer protocol."),
    CONFIG_INT32("group.streams.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "How long a member of a Kafka Streams application may be silent before its tasks go to others."),
    CONFIG_INT32("group.streams.min.session.timeout.ms", MS, NONE, "45000", 1, INT32_MAX,
                 "The shortest session timeout that may be set for a streams group."),
    CONFIG_INT32("group.streams.max.session.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "The longest session timeout that may be set for a streams group."),
    CONFIG_INT32("group.streams.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "How often members of streams groups are told to send heartbeats, once they have their tasks."),
    CONFIG_INT32("group.streams.min.heartbeat.interval.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "The shortest heartbeat interval that may be set for a streams group."),
    CONFIG_INT32("group.streams.max.heartbeat.interval.ms", MS, NONE, "15000", 1, INT32_MAX,
                 "The longest heartbeat interval that may be set for a streams group."),
    CONFIG_INT32("group.streams.assignment.interval.ms", MS, NONE, "1000", 0, INT32_MAX,
                 "The tasks of a streams group are dealt out anew no sooner than this after the last time; unless it "
                 "is set, sooner in small groups."),
    CONFIG_INT32("group.streams.min.assignment.interval.ms", MS, NONE, "0", 0, INT32_MAX,
                 "The shortest assignment interval that may be set for a streams group."),
    CONFIG_INT32("group.streams.max.assignment.interval.ms", MS, NONE, "15000", 0, INT32_MAX,
                 "The longest assignment interval that may be set for a streams group."),
    CONFIG_INT32("group.streams.initial.rebalance.delay.ms", MS, NONE, "3000", 0, INT32_MAX,
                 "How long the first member of an empty streams group waits for others before tasks are dealt out."),
    CONFIG_INT32("group.streams.num.standby.replicas", PLAIN, NONE, "0", 0, INT32_MAX,
                 "How many members keep the state of each task ready, beside the one that works on it."),
    CONFIG_INT32("group.streams.max.standby.replicas", PLAIN, NONE, "2", 0, INT32_MAX,
                 "The most standbys of a task that may be set for a streams group."),
    CONFIG_INT32("group.streams.max.size", PLAIN, NONE, "2147483647", 1, INT32_MAX,
                 "Members that a streams group may have."),
    CONFIG_INT32("offset.metadata.max.bytes", BYTES, NONE, "4096", 0, INT32_MAX,
                 "The longest text that a client may commit with an offset."),
    CONFIG_INT32("offsets.topic.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Partitions of __consumer_offsets when it is made, which is when the first group comes."),
    CONFIG_INT16("offsets.topic.replication.factor", NONE, "3", 1, 32,
                 "Replicas of __consumer_offsets; with fewer nodes it grows as nodes join."),
    CONFIG_INT32("offsets.topic.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Size at which a segment of __consumer_offsets is closed."),
    CONFIG_INT32("offsets.commit.timeout.ms", MS, NONE, "5000", 1, INT32_MAX,
                 "How long a commit waits for the replicas before its client is told to try again."),
    CONFIG_INT32("offsets.retention.minutes", MINUTES, NONE, "10080", 1, INT32_MAX,
                 "How long the offsets of a group without members are kept."),
    CONFIG_INT64("offsets.retention.check.interval.ms", MS, NONE, "600000", 1, INT64_MAX / 1000000,
                 "How often is looked for offsets that have been kept for long enough."),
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
            config_problem_set(problem, "%s: %d is not between %s (%d) and %s (%d)", RANGES[i].value, value,
                               RANGES[i].least, config_int32(config, RANGES[i].least), RANGES[i].most,
                               config_int32(config, RANGES[i].most));
            return STATUS_INVALID;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(INTERVALS); i++) {
        if (config_int32(config, INTERVALS[i].interval) >= config_int32(config, INTERVALS[i].timeout)) {
            config_problem_set(problem, "%s: has to be shorter than %s", INTERVALS[i].interval, INTERVALS[i].timeout);
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}
