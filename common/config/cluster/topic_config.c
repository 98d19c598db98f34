/* The table of topic configs. Names, defaults and ranges are Kafka 4.4's, except for those marked as ours and
 * for min.insync.replicas. */
#include "common/config/cluster/topic_config.h"

#include "common/base/assert.h"
#include "common/metadata/topic_name.h"

#define MS_PER_MINUTE INT64_C(60000)
#define MS_PER_HOUR INT64_C(3600000)

/* Looking for the nearest key takes up to a quarter of a millisecond, and a request may have 100,000 unknown ones. */
#define HINTS_MAX 16

#define LONG_MAX_TEXT "9223372036854775807"

static const char *const policies[] = {"delete", "compact", NULL};
static const char *const codecs[] = {"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd", NULL};
static const char *const timestamp_types[] = {"CreateTime", "LogAppendTime", NULL};
static const char *const durabilities[] = {"fsync", "interval", "memory", NULL};
#define STRATEGY(name) "io.confluent.kafka.serializers.subject." name "NameStrategy"
static const char *const strategies[] = {STRATEGY("Topic"), STRATEGY("Record"), STRATEGY("TopicRecord"), NULL};

static bool is_number(struct string text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
    }
    return text.size > 0;
}

/* KIP-73: "*", or the replicas by partition and node. */
static enum status check_replicas(const struct config_value *value, struct arena *arena UNUSED,
                                  struct config_problem *problem)
{
    for (size_t i = 0; i < value->item_count; i++) {
        const struct string item = value->items[i];
        const char *colon = item.size > 0 ? memchr(item.data, ':', item.size) : NULL;
        const size_t size = colon != NULL ? (size_t)(colon - item.data) : 0;

        if (!(string_is(item, "*") && value->item_count == 1) &&
            (colon == NULL || !is_number((struct string){item.data, size}) ||
             !is_number((struct string){colon + 1, item.size - size - 1}))) {
            return config_invalid(problem,
                                  "%.*s is not a valid replica: expected PARTITION:NODE, or a single * for all",
                                  (int)(item.size < 40 ? item.size : 40), item.data);
        }
    }
    return STATUS_OK;
}

#define SYNONYM(key_text) {{key_text, 1}}
#define DYNAMIC CONFIG_FLAG_DYNAMIC

/* Ascending by name. */
static const struct topic_config_definition definitions[] = {
    {CONFIG_LIST("cleanup.policy", DYNAMIC, "delete", policies, NULL,
                 "Cleanup policy: delete removes segments by retention time and size, compact retains the latest "
                 "record of each key, and an empty list retains everything."),
     SYNONYM("log.cleanup.policy")},
    {{.name = "compression.gzip.level",
      .type = CONFIG_TYPE_INT32,
      .flags = DYNAMIC,
      .standard = "-1",
      .min = -1,
      .max = 9,
      .check = config_check_gzip_level,
      .doc = "Compression level if compression.type is gzip; -1 is the codec's default."},
     SYNONYM("compression.gzip.level")},
    {CONFIG_INT32("compression.lz4.level", CONFIG_UNIT_NONE, DYNAMIC, "9", 1, 17,
                  "Compression level if compression.type is lz4."),
     SYNONYM("compression.lz4.level")},
    {CONFIG_WORD("compression.type", DYNAMIC, "producer", codecs,
                 "Compression codec of stored batches. With producer, batches retain the producer's codec; otherwise "
                 "the leader recompresses them."),
     SYNONYM("compression.type")},
    {CONFIG_INT32("compression.zstd.level", CONFIG_UNIT_NONE, DYNAMIC, "3", -131072, 22,
                  "Compression level if compression.type is zstd."),
     SYNONYM("compression.zstd.level")},
    {CONFIG_BOOLEAN("confluent.key.schema.validation", DYNAMIC | CONFIG_FLAG_OWN, "false",
                    "Refuse a record unless its key is null or has a schema id that is registered for this topic."),
     {{0}}},
    {CONFIG_WORD("confluent.key.subject.name.strategy", DYNAMIC | CONFIG_FLAG_OWN, STRATEGY("Topic"), strategies,
                 "Subject under which schema validation expects the schema of a key: TOPIC-key, the schema's "
                 "record name, or TOPIC-RECORD."),
     {{0}}},
    {CONFIG_BOOLEAN("confluent.value.schema.validation", DYNAMIC | CONFIG_FLAG_OWN, "false",
                    "Refuse a record unless its value is null or has a schema id that is registered for this topic."),
     {{0}}},
    {CONFIG_WORD("confluent.value.subject.name.strategy", DYNAMIC | CONFIG_FLAG_OWN, STRATEGY("Topic"), strategies,
                 "Subject under which schema validation expects the schema of a value: TOPIC-value, the schema's "
                 "record name, or TOPIC-RECORD."),
     {{0}}},
    {CONFIG_INT64("delete.retention.ms", CONFIG_UNIT_MS, DYNAMIC, "86400000", 0, INT64_MAX,
                  "Retention time of tombstones in a compacted topic."),
     SYNONYM("log.cleaner.delete.retention.ms")},
    {CONFIG_BOOLEAN("delivery.headers.enable", DYNAMIC | CONFIG_FLAG_OWN, "false",
                    "Whether share groups obey the record headers for scheduled delivery and expiry. Not for compacted "
                    "topics."),
     {{0}}},
    {CONFIG_INT64("delivery.max.delay.ms", CONFIG_UNIT_MS, DYNAMIC | CONFIG_FLAG_OWN, "604800000", 0, INT64_MAX,
                  "Maximum time by which a record may be scheduled ahead, with delivery.headers.enable."),
     {{0}}},
    {CONFIG_WORD("durability", DYNAMIC | CONFIG_FLAG_OWN, "fsync", durabilities,
                 "When records are synced to disk: fsync syncs before the acknowledgement; interval syncs according to "
                 "flush.messages and flush.ms (by default every second); memory syncs at segment rolls and shutdown, "
                 "as Kafka does."),
     SYNONYM("log.durability")},
    {CONFIG_BOOLEAN("errors.deadletterqueue.group.enable", DYNAMIC, "false",
                    "Whether share groups may use this topic as a dead letter queue."),
     {{0}}},
    {CONFIG_INT64("file.delete.delay.ms", CONFIG_UNIT_MS, DYNAMIC, "60000", 0, INT64_MAX,
                  "Delay before the files of a deleted segment or topic are removed from disk."),
     SYNONYM("log.segment.delete.delay.ms")},
    {CONFIG_INT64("flush.messages", CONFIG_UNIT_NONE, DYNAMIC, LONG_MAX_TEXT, 1, INT64_MAX,
                  "Number of records after which a partition is synced to disk. Redundant with durability=fsync."),
     SYNONYM("log.flush.interval.messages")},
    {CONFIG_INT64("flush.ms", CONFIG_UNIT_MS, DYNAMIC, LONG_MAX_TEXT, 0, INT64_MAX,
                  "Maximum time that a record stays unsynced. Redundant with durability=fsync."),
     {{"log.flush.interval.ms", 1}, {"log.flush.scheduler.interval.ms", 1}}},
    {CONFIG_LIST("follower.replication.throttled.replicas", DYNAMIC, "", NULL, check_replicas,
                 "Replicas whose replication is throttled on the follower side, as partition:broker pairs or *."),
     {{0}}},
    {CONFIG_INT32("index.interval.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "4096", 0, INT32_MAX,
                  "Bytes of log between two entries of the offset index. Values above 65536 are treated as 65536."),
     SYNONYM("log.index.interval.bytes")},
    {CONFIG_LIST("leader.replication.throttled.replicas", DYNAMIC, "", NULL, check_replicas,
                 "Replicas whose replication is throttled on the leader side, as partition:broker pairs or *."),
     {{0}}},
    {CONFIG_INT64("local.retention.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "-2", -2, INT64_MAX,
                  "Local size of a tiered partition above which uploaded segments leave the disk; -2 means "
                  "retention.bytes, which is also the maximum."),
     SYNONYM("log.local.retention.bytes")},
    {CONFIG_INT64("local.retention.ms", CONFIG_UNIT_MS, DYNAMIC, "-2", -2, INT64_MAX,
                  "Age at which an uploaded segment of a tiered topic leaves the disk; -2 means retention.ms, which "
                  "is also the maximum."),
     SYNONYM("log.local.retention.ms")},
    {CONFIG_INT64("max.compaction.lag.ms", CONFIG_UNIT_MS, DYNAMIC, LONG_MAX_TEXT, 1, INT64_MAX,
                  "Maximum time that a record stays ineligible for compaction."),
     SYNONYM("log.cleaner.max.compaction.lag.ms")},
    {CONFIG_INT32("max.decompressed.message.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "67108864", 1, INT32_MAX,
                  "Maximum size of a record batch after decompression. Every produced batch is checked, whatever "
                  "compression.type is."),
     SYNONYM("max.decompressed.message.bytes")},
    {CONFIG_INT32("max.message.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "1048588", 0, INT32_MAX,
                  "Maximum size of a record batch as the producer sends it."),
     SYNONYM("message.max.bytes")},
    {CONFIG_INT64("message.timestamp.after.max.ms", CONFIG_UNIT_MS, DYNAMIC, "3600000", 0, INT64_MAX,
                  "Maximum time by which a record's timestamp may be ahead of the node's clock."),
     SYNONYM("log.message.timestamp.after.max.ms")},
    {CONFIG_INT64("message.timestamp.before.max.ms", CONFIG_UNIT_MS, DYNAMIC, LONG_MAX_TEXT, 0, INT64_MAX,
                  "Maximum time by which a record's timestamp may precede the node's clock."),
     SYNONYM("log.message.timestamp.before.max.ms")},
    {CONFIG_WORD("message.timestamp.type", DYNAMIC, "CreateTime", timestamp_types,
                 "Whether a record's timestamp is set by the producer (CreateTime) or by the leader (LogAppendTime)."),
     SYNONYM("log.message.timestamp.type")},
    {CONFIG_DOUBLE("min.cleanable.dirty.ratio", DYNAMIC, "0.5", 0, 1,
                   "Minimum ratio of uncompacted bytes to total bytes at which a log is compacted."),
     SYNONYM("log.cleaner.min.cleanable.ratio")},
    {CONFIG_INT64("min.compaction.lag.ms", CONFIG_UNIT_MS, DYNAMIC, "0", 0, INT64_MAX,
                  "Minimum time that a record stays uncompacted."),
     SYNONYM("log.cleaner.min.compaction.lag.ms")},
    {CONFIG_INT32("min.insync.replicas", CONFIG_UNIT_NONE, DYNAMIC, "2", 1, INT32_MAX,
                  "Minimum number of in-sync replicas for a write with acks=all to succeed. Unless it is set, it is 1 "
                  "for a partition with fewer than three replicas."),
     SYNONYM("min.insync.replicas")},
    {CONFIG_BOOLEAN("preallocate", DYNAMIC, "false", "Preallocate the full size of a new segment on disk."),
     SYNONYM("log.preallocate")},
    {CONFIG_BOOLEAN("remote.backup.enable", DYNAMIC | CONFIG_FLAG_OWN, "false",
                    "Back up this topic, which is not tiered, to the store periodically, so that a restore from the "
                    "store brings its records back. If there is a store, the default is log.remote.backup.enable."),
     {{0}}},
    {CONFIG_INT64("remote.backup.retention.ms", CONFIG_UNIT_MS, DYNAMIC | CONFIG_FLAG_OWN, "86400000", 0, INT64_MAX,
                  "Time for which a backup can still be restored after a newer one has replaced it. It is at least "
                  "remote.backup.topic.interval.ms."),
     SYNONYM("remote.backup.retention.ms")},
    {CONFIG_INT64("remote.copy.lag.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "-1", -1, INT64_MAX,
                  "Bytes that must follow records for them to be uploaded before remote.copy.lag.ms; -1 means the "
                  "local retention size."),
     SYNONYM("log.remote.copy.lag.bytes")},
    {CONFIG_INT64("remote.copy.lag.ms", CONFIG_UNIT_MS, DYNAMIC, "0", -1, INT64_MAX,
                  "Age before which records are not uploaded; -1 means the local retention time."),
     SYNONYM("log.remote.copy.lag.ms")},
    {CONFIG_BOOLEAN("remote.log.copy.disable", DYNAMIC, "false",
                    "Upload no more records of a tiered topic. Those in the store stay readable."),
     {{0}}},
    {CONFIG_BOOLEAN("remote.log.delete.on.disable", DYNAMIC, "false",
                    "Allow remote.storage.enable to be turned off, which deletes the records that are only in the "
                    "store."),
     {{0}}},
    {CONFIG_BOOLEAN("remote.storage.enable", DYNAMIC, "false",
                    "Upload records to the store, so that they can leave the disks. Not for compacted topics, or with "
                    "delivery.headers.enable."),
     {{0}}},
    {CONFIG_INT64("remote.undelete.ms", CONFIG_UNIT_MS, DYNAMIC | CONFIG_FLAG_OWN, "86400000", 0, INT64_MAX,
                  "Time for which the store keeps a deleted topic, or its backups after remote.backup.enable is "
                  "turned off; 0 erases them at once. At most log.remote.undelete.max.ms."),
     SYNONYM("log.remote.undelete.ms")},
    {CONFIG_INT64("retention.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "-1", -1, INT64_MAX,
                  "Size of a partition above which its oldest segments are deleted; -1 means no limit."),
     SYNONYM("log.retention.bytes")},
    {CONFIG_INT64("retention.ms", CONFIG_UNIT_MS, DYNAMIC, "604800000", -1, INT64_MAX,
                  "Age at which a segment is deleted; -1 means no limit."),
     {{"log.retention.ms", 1}, {"log.retention.minutes", MS_PER_MINUTE}, {"log.retention.hours", MS_PER_HOUR}}},
    {CONFIG_BOOLEAN(REGISTRY_MANAGED, DYNAMIC | CONFIG_FLAG_OWN, "false",
                    "For _schemas: only the built-in schema registry writes to it, and it cannot be deleted or grown. "
                    "Set by millrace schema adopt."),
     {{0}}},
    {CONFIG_INT32("segment.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "1073741824", 1048576, INT32_MAX,
                  "Size at which a new segment is rolled."),
     SYNONYM("log.segment.bytes")},
    {CONFIG_INT32("segment.index.bytes", CONFIG_UNIT_BYTES, DYNAMIC, "10485760", 4, INT32_MAX,
                  "Maximum size of an offset or time index file. Values below 4096 are treated as 4096."),
     SYNONYM("log.index.size.max.bytes")},
    {CONFIG_INT64("segment.jitter.ms", CONFIG_UNIT_MS, DYNAMIC, "0", 0, INT64_MAX,
                  "Maximum random jitter subtracted from segment.ms, so that partitions do not all roll at once."),
     {{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", MS_PER_HOUR}}},
    {CONFIG_INT64("segment.ms", CONFIG_UNIT_MS, DYNAMIC, "604800000", 1, INT64_MAX,
                  "Age at which a new segment is rolled."),
     {{"log.roll.ms", 1}, {"log.roll.hours", MS_PER_HOUR}}},
    {CONFIG_BOOLEAN("unclean.leader.election.enable", DYNAMIC, "false",
                    "Allow an out-of-sync replica to become leader if no other is available. This can lose "
                    "acknowledged records."),
     SYNONYM("unclean.leader.election.enable")},
};

size_t topic_config_count(void)
{
    return ARRAY_COUNT(definitions);
}

const struct topic_config_definition *topic_config_at(size_t index)
{
    ASSERT(index < ARRAY_COUNT(definitions));
    return &definitions[index];
}

const struct topic_config_definition *topic_config_find(struct string name)
{
    for (size_t i = 0; i < ARRAY_COUNT(definitions); i++) {
        if (string_is(name, definitions[i].definition.name)) {
            return &definitions[i];
        }
    }
    return NULL;
}

void topic_config_unknown(struct string name, int *hints, struct config_problem *problem)
{
    const char *nearest = NULL;
    size_t least = SIZE_MAX;

    if (string_is(name, "replication.factor") || string_is(name, "default.replication.factor")) {
        config_problem_set(problem, "unknown topic config %.*s; give a new topic --replicas N, and change an existing "
                           "one with: millrace move plan TOPIC --replicas N | millrace move apply -",
                           STRING_ARGS(name));
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(definitions) && *hints < HINTS_MAX; i++) {
        const size_t distance = config_name_distance(name, string_of(definitions[i].definition.name));

        if (distance < least) {
            least = distance;
            nearest = definitions[i].definition.name;
        }
    }
    (*hints)++;
    if (least <= 1 + name.size / 4) {
        config_problem_set(problem, "unknown topic config %.*s; did you mean %s?", STRING_ARGS(name), nearest);
    } else {
        config_problem_set(problem, "unknown topic config %.*s", STRING_ARGS(name));
    }
}

enum status topic_config_check(struct string name, struct string value, struct arena *arena,
                               struct string *canonical, struct config_problem *problem)
{
    const struct topic_config_definition *definition = topic_config_find(name);
    struct config_value parsed;
    enum status status;

    if (definition == NULL) {
        topic_config_unknown(name, &(int){0}, problem);
        return STATUS_INVALID;
    }
    if (value.data == NULL) {
        return config_invalid(problem, "%s: a value is required; delete the config to restore the default",
                              definition->definition.name);
    }
    status = config_value_parse(&definition->definition, value, arena, &parsed, problem);
    if (status != STATUS_OK) {
        return status;
    }
    *canonical = parsed.text;
    return STATUS_OK;
}
