/* The tables of keys that both programs know, and of Kafka's keys that neither has a use for. Names and defaults are
 * Kafka's; where a default differs, its row says why. Texts are ours. */
#include "common/config/server_config.h"

#define NONE CONFIG_FLAG_NONE
#define DYNAMIC CONFIG_FLAG_DYNAMIC
#define OWN CONFIG_FLAG_OWN
#define CLUSTER CONFIG_FLAG_CLUSTER
#define REQUIRED CONFIG_FLAG_REQUIRED
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS
#define HOURS CONFIG_UNIT_HOURS
#define MINUTES CONFIG_UNIT_MINUTES
#define MIB (INT64_C(1) << 20)

static const char *const process_roles[] = {"broker", "controller", NULL};
static const char *const log_formats[] = {"logfmt", "json", NULL};
static const char *const log_levels[] = {"error", "warn", "info", "debug", NULL};
static const char *const timestamp_types[] = {"CreateTime", "LogAppendTime", NULL};
static const char *const compression_types[] = {"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd", NULL};
static const char *const cleanup_policies[] = {"delete", "compact", NULL};
static const char *const durabilities[] = {"fsync", "interval", "memory", NULL};

static const struct config_definition identity_rows[] = {
    CONFIG_INT32("node.id", PLAIN, REQUIRED, NULL, 0, INT32_MAX,
                 "ID of this server. It must be unique among the storage nodes, or among the controllers, of the "
                 "cluster."),
    CONFIG_INT32("broker.id", PLAIN, NONE, NULL, -1, INT32_MAX,
                 "Alias of node.id. If both are set they must be equal; -1 means not set."),
    CONFIG_LIST("process.roles", NONE, NULL, process_roles, NULL,
                "Optional. If set, it must match the program: broker for a storage node, controller for a controller."),
    CONFIG_TEXT("cluster.id", OWN, NULL, NULL,
                "ID of the cluster; the server refuses to join any other. If not set, the server uses the ID stored on "
                "disk or received from the controllers."),
    CONFIG_LIST("controller.quorum.voters", NONE, NULL, NULL, config_check_voters,
                "Controllers that the quorum starts with, as id@host:port. Later changes are made with millrace quorum "
                "add and remove."),
    CONFIG_LIST("controller.quorum.bootstrap.servers", NONE, NULL, NULL, config_check_addresses,
                "Addresses of controllers, as host:port. Every server requires this key or controller.quorum.voters. "
                "A controller that has only this key joins a running quorum."),
    CONFIG_LIST("controller.listener.names", CONFIG_FLAG_ANY_CASE, "CONTROLLER", NULL, NULL,
                "Names of the listeners used by the controllers."),
    CONFIG_INT32("controller.quorum.request.timeout.ms", MS, NONE, "2000", 1, INT32_MAX,
                 "Timeout of a request to a controller, after which another controller is tried."),
    CONFIG_INT32("controller.quorum.retry.backoff.ms", MS, NONE, "20", 1, 60000,
                 "Backoff before a failed request to a controller is retried."),
    CONFIG_TEXT(MACHINE_NAME_KEY, OWN, NULL, machine_name_check,
                "Name of the machine that runs this server, by which the cluster notices servers that would fail "
                "together. If not set, it is the host name."),
    CONFIG_INT32("advertised.listeners.delay.ms", MS, OWN, "0", 0, 600000,
                 "Time after the start during which DNS may still give this server's earlier address. The server is "
                 "not ready meanwhile, and a node stays fenced unless a partition needs it."),
    CONFIG_TEXT("restart.notice.file", OWN, NULL, NULL,
                "File that a deployment creates while this server runs outdated programs or settings. The server then "
                "reports the notice restart_pending. Choose a file system in memory, such as /run."),
    CONFIG_WORD("log.format", OWN, "logfmt", log_formats,
                "Format of the server log, which is written to standard error."),
    CONFIG_WORD("log.level", OWN, "info", log_levels, "Minimum severity of the lines written to the server log."),
};

static const struct config_definition network_rows[] = {
    CONFIG_LIST("listener.security.protocol.map", NONE,
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT", NULL, NULL,
                "Security protocol of each listener, as NAME:PROTOCOL. If not set, a listener named SSL, "
                "SASL_PLAINTEXT or SASL_SSL uses that protocol, and in that case the controller listener must be "
                "mapped here."),
    /* Kafka's defaults are 102400, 102400 and 50: a window that the system cannot widen, and a queue that a burst of
     * new connections overflows. */
    CONFIG_INT32("socket.send.buffer.bytes", BYTES, NONE, "-1", -1, INT32_MAX,
                 "SO_SNDBUF of connections; -1 uses the operating system's default."),
    CONFIG_INT32("socket.receive.buffer.bytes", BYTES, NONE, "-1", -1, INT32_MAX,
                 "SO_RCVBUF of connections; -1 uses the operating system's default."),
    /* At most 1 GiB: what begins a connection between controllers would be a larger size (decision 2). */
    CONFIG_INT32("socket.request.max.bytes", BYTES, NONE, "104857600", 1024, 1073741824,
                 "Maximum size of a request. A connection that announces a larger request is closed. The default is "
                 "at most a quarter of the server's memory."),
    CONFIG_INT32("socket.listen.backlog.size", PLAIN, NONE, "4096", 1, 65535,
                 "Maximum number of connections waiting to be accepted."),
    CONFIG_INT64("connections.max.idle.ms", MS, NONE, "600000", -1, INT64_MAX / 1000000,
                 "Idle time after which a connection is closed; -1 means never."),
    CONFIG_INT32("max.connection.creation.rate", PLAIN, DYNAMIC, "2147483647", 1, INT32_MAX,
                 "Maximum number of new connections per second on a storage node. A controller ignores it."),
    CONFIG_INT32("max.connections", PLAIN, DYNAMIC, "2147483647", 1, INT32_MAX,
                 "Maximum number of open connections. The open file limit can lower it. A controller ignores dynamic "
                 "changes."),
    CONFIG_INT32("max.connections.per.ip", PLAIN, DYNAMIC, "2147483647", 1, INT32_MAX,
                 "Maximum number of open connections from one IP address. A controller ignores dynamic changes."),
    /* Kafka's default is -1, no limit: then requests in memory are bounded by nothing. */
    CONFIG_INT64("queued.max.request.bytes", BYTES, NONE, "268435456", 1048576, INT64_MAX,
                 "Maximum memory for requests that are being read or processed. At the limit the server stops reading "
                 "from sockets. The default is at most an eighth of the server's memory."),
    CONFIG_INT32("request.timeout.ms", MS, NONE, "30000", 1, INT32_MAX,
                 "Timeout of a request to another server, after which the connection is closed."),
    CONFIG_INT32("http.port", PLAIN, OWN, "9644", 0, 65535,
                 "Port of the HTTP listener for metrics and health probes; 0 disables it. If it is not set and the "
                 "default is in use, a controller takes 9645 and a node 9646."),
    CONFIG_TEXT("http.host", OWN, "127.0.0.1", NULL,
                "Address of the HTTP listener; empty binds to all interfaces. Unless it is a loopback address, the "
                "listener needs a login and uses TLS if the Kafka listeners do."),
    CONFIG_INT32("http.max.connections", PLAIN, OWN, "32", 1, 1000,
                 "Maximum number of open connections to the HTTP listener."),
};

static const struct config_definition topic_rows[] = {
    CONFIG_INT32("num.partitions", PLAIN, NONE, "1", 1, 100000,
                 "Default number of partitions of a new topic."),
    CONFIG_INT16("default.replication.factor", NONE, "3", 1, 32,
                 "Default replication factor of a new topic. Unless it is set, a topic in a cluster of fewer than "
                 "three nodes has a replica on each, and gets more as nodes join."),
    CONFIG_INT32("min.insync.replicas", PLAIN, DYNAMIC, "2", 1, 32,
                 "Minimum number of in-sync replicas for a write with acks=all to succeed. Unless it is set, it is 1 "
                 "for a partition with fewer than three replicas."),
    CONFIG_BOOLEAN("unclean.leader.election.enable", DYNAMIC, "false",
                   "Allow an out-of-sync replica to become leader if no other is available. This can lose acknowledged "
                   "records."),
    CONFIG_BOOLEAN("log.deletion.paused", DYNAMIC | OWN, "false",
                   "Suspend retention and compaction of all topics, and the expiry of group offsets. A restore of the "
                   "metadata turns this on."),
    CONFIG_BOOLEAN("log.remote.backup.enable", DYNAMIC | OWN, "true",
                   "Whether topics that are not tiered are backed up, if there is a store. To turn that off, set it "
                   "for the whole cluster, or in the files of the controllers or of all nodes."),
    CONFIG_INT32("remote.backup.interval.ms", MS, OWN, "600000", 100, INT32_MAX,
                 "How often the metadata, the group offsets and the state of queues are backed up to the store."),
    CONFIG_INT32("remote.backup.topic.interval.ms", MS, OWN, "3600000", 100, INT32_MAX,
                 "How often topics with remote.backup.enable are copied to the store."),
    CONFIG_INT64("remote.backup.retention.ms", MS, DYNAMIC | OWN, "86400000", 0, INT64_MAX,
                 "Time for which a backup can still be restored after a newer one has replaced it. It is at least "
                 "remote.backup.topic.interval.ms."),
    CONFIG_INT32("remote.restore.nodes", PLAIN, DYNAMIC | OWN | CLUSTER, "1", 1, INT32_MAX,
                 "How many nodes a cluster that is restored from the store waits for before it places the replicas. "
                 "The restore sets it. Only the value for the whole cluster counts."),
    CONFIG_BOOLEAN("remote.old.cluster.gone", DYNAMIC | OWN | CLUSTER, "false",
                   "After a restore from the store: the old cluster will never run again, so its objects may be "
                   "deleted. Only the value for the whole cluster counts."),
    CONFIG_INT32("message.max.bytes", BYTES, DYNAMIC, "1048588", 0, INT32_MAX, "Maximum size of a record batch."),
    CONFIG_INT32("max.decompressed.message.bytes", BYTES, DYNAMIC, "67108864", 1, INT32_MAX,
                 "Maximum size of a record batch after decompression. Every produced batch is checked, whatever "
                 "compression.type is."),
    CONFIG_WORD("compression.type", DYNAMIC, "producer", compression_types,
                "Compression codec of stored batches; producer retains the producer's codec."),
    {.name = "compression.gzip.level",
     .type = CONFIG_TYPE_INT32,
     .flags = DYNAMIC,
     .standard = "-1",
     .min = -1,
     .max = 9,
     .check = config_check_gzip_level,
     .doc = "Compression level used when a node compresses with gzip."},
    CONFIG_INT32("compression.lz4.level", PLAIN, DYNAMIC, "9", 1, 17,
                 "Compression level used when a node compresses with lz4."),
    CONFIG_INT32("compression.zstd.level", PLAIN, DYNAMIC, "3", -131072, 22,
                 "Compression level used when a node compresses with zstd."),
    CONFIG_WORD("log.message.timestamp.type", DYNAMIC, "CreateTime", timestamp_types,
                "Whether a record's timestamp is set by the producer (CreateTime) or by the leader (LogAppendTime)."),
    CONFIG_INT64("log.message.timestamp.before.max.ms", MS, DYNAMIC, "9223372036854775807", 0, INT64_MAX,
                 "Maximum time by which a record's timestamp may precede the node's clock."),
    CONFIG_INT64("log.message.timestamp.after.max.ms", MS, DYNAMIC, "3600000", 0, INT64_MAX,
                 "Maximum time by which a record's timestamp may be ahead of the node's clock."),
    CONFIG_LIST("log.cleanup.policy", DYNAMIC, "delete", cleanup_policies, NULL,
                "Cleanup policy: delete removes segments by retention time and size, compact retains the latest record "
                "of each key, and an empty list retains everything."),
    CONFIG_DOUBLE("log.cleaner.min.cleanable.ratio", DYNAMIC, "0.5", 0, 1,
                  "Minimum ratio of uncompacted bytes to total bytes at which a log is compacted."),
    CONFIG_INT64("log.cleaner.min.compaction.lag.ms", MS, DYNAMIC, "0", 0, INT64_MAX,
                 "Minimum time that a record stays uncompacted."),
    CONFIG_INT64("log.cleaner.max.compaction.lag.ms", MS, DYNAMIC, "9223372036854775807", 1, INT64_MAX,
                 "Maximum time that a record stays ineligible for compaction."),
    CONFIG_INT64("log.cleaner.delete.retention.ms", MS, DYNAMIC, "86400000", 0, INT64_MAX,
                 "Retention time of tombstones in a compacted log."),
    /* Kafka's default is 134217728. A map that is too small for a log's new keys costs more rounds, no record. */
    CONFIG_INT64("log.cleaner.dedupe.buffer.size", BYTES, DYNAMIC, "268435456", 1048576, INT64_MAX,
                 "Memory for key deduplication during compaction, in total for all event loops. Each key takes 21 "
                 "bytes. The default is at most 1/16 of the node's memory."),
    CONFIG_INT64("log.cleaner.backoff.ms", MS, DYNAMIC, "15000", 0, INT32_MAX,
                 "Minimum interval between two compactions of a log, unless the first had no room for all keys."),
    CONFIG_DOUBLE("log.cleaner.io.max.bytes.per.second", DYNAMIC, "1.7976931348623157E308", 0, INT64_MAX,
                  "Maximum bytes per second that compaction reads and writes on a node; 0 means no limit."),
    CONFIG_INT32("log.segment.bytes", BYTES, DYNAMIC, "1073741824", MIB, INT32_MAX,
                 "Size at which a new segment is rolled."),
    CONFIG_INT64("log.roll.ms", MS, DYNAMIC, NULL, 1, INT64_MAX,
                 "Age at which a new segment is rolled. Overrides log.roll.hours."),
    CONFIG_INT32("log.roll.hours", HOURS, NONE, "168", 1, INT32_MAX, "Age at which a new segment is rolled."),
    CONFIG_INT64("log.roll.jitter.ms", MS, DYNAMIC, NULL, 0, INT64_MAX,
                 "Maximum random jitter subtracted from the segment roll time. Overrides log.roll.jitter.hours."),
    CONFIG_INT32("log.roll.jitter.hours", HOURS, NONE, "0", 0, INT32_MAX,
                 "Maximum random jitter subtracted from the segment roll time."),
    CONFIG_INT64("log.retention.ms", MS, DYNAMIC, NULL, -1, INT64_MAX,
                 "Age at which a segment is deleted; -1 means no limit. Overrides log.retention.minutes and "
                 "log.retention.hours."),
    CONFIG_INT32("log.retention.minutes", MINUTES, NONE, NULL, -1, INT32_MAX,
                 "Age at which a segment is deleted; -1 means no limit. Overrides log.retention.hours."),
    CONFIG_INT32("log.retention.hours", HOURS, NONE, "168", -1, INT32_MAX,
                 "Age at which a segment is deleted; -1 means no limit."),
    CONFIG_INT64("log.retention.bytes", BYTES, DYNAMIC, "-1", -1, INT64_MAX,
                 "Size of a partition above which its oldest segments are deleted; -1 means no limit."),
    CONFIG_INT64("log.local.retention.ms", MS, DYNAMIC, "-2", -2, INT64_MAX,
                 "Age at which an uploaded segment of a tiered topic leaves the disk; -2 means the retention time."),
    CONFIG_INT64("log.local.retention.bytes", BYTES, DYNAMIC, "-2", -2, INT64_MAX,
                 "Local size of a tiered partition above which uploaded segments leave the disk; -2 means the "
                 "retention size."),
    CONFIG_INT64("log.remote.copy.lag.ms", MS, DYNAMIC, "0", -1, INT64_MAX,
                 "Age before which records are not uploaded; -1 means the local retention time."),
    CONFIG_INT64("log.remote.copy.lag.bytes", BYTES, DYNAMIC, "-1", -1, INT64_MAX,
                 "Bytes that must follow records for them to be uploaded earlier; -1 means the local retention size."),
    CONFIG_INT64("log.remote.undelete.ms", MS, DYNAMIC | CONFIG_FLAG_OWN, "86400000", 0, INT64_MAX,
                 "Time for which a deleted topic can be undeleted from the store. The controllers' value applies."),
    CONFIG_INT64("log.remote.undelete.max.ms", MS, DYNAMIC | CONFIG_FLAG_OWN, "-1", -1, INT64_MAX,
                 "Cap on every topic's remote.undelete.ms; -1 means none. The controllers' value applies."),
    CONFIG_INT64("log.segment.delete.delay.ms", MS, DYNAMIC, "60000", 0, INT64_MAX,
                 "Delay before the files of a deleted segment are removed from disk."),
    CONFIG_INT32("log.index.interval.bytes", BYTES, DYNAMIC, "4096", 0, INT32_MAX,
                 "Bytes of log between two index entries."),
    CONFIG_INT32("log.index.size.max.bytes", BYTES, DYNAMIC, "10485760", 4, INT32_MAX,
                 "Size of an index file at which a new segment is rolled."),
    CONFIG_INT64("log.flush.interval.messages", PLAIN, DYNAMIC, "9223372036854775807", 1, INT64_MAX,
                 "Number of records after which a partition is synced to disk."),
    CONFIG_INT64("log.flush.interval.ms", MS, DYNAMIC, NULL, 0, INT64_MAX,
                 "Maximum time that a record stays unsynced."),
    CONFIG_WORD("log.durability", DYNAMIC | OWN, "fsync", durabilities,
                "When records are synced to disk: fsync syncs before the acknowledgement; interval syncs according to "
                "log.flush.interval.messages and log.flush.interval.ms (by default every second); memory leaves it to "
                "the page cache, as Kafka does by default."),
    CONFIG_BOOLEAN("auto.create.topics.enable", NONE, "true",
                   "Create a missing topic when a client requests its metadata and allows automatic creation."),
    CONFIG_BOOLEAN("delete.topic.enable", NONE, "true", "Allow clients to delete topics."),
    CONFIG_INT32("producer.id.expiration.ms", MS, DYNAMIC, "86400000", 1, INT32_MAX,
                 "Idle time after which the state of an idempotent producer expires."),
};

const struct config_table server_identity_keys = {identity_rows, ARRAY_COUNT(identity_rows)};
const struct config_table server_network_keys = {network_rows, ARRAY_COUNT(network_rows)};
const struct config_table server_topic_keys = {topic_rows, ARRAY_COUNT(topic_rows)};

/* The first pattern that fits decides. Refused is what a user would miss without being told: encryption,
 * authentication, quotas, tiering. Accepted is what tunes machinery that Millrace does not have, so that Kafka's sample
 * files can be used. */
const struct config_foreign_key server_foreign_keys[] = {
    {"broker.id.generation.enable", "broker IDs are not generated: set node.id on every server"},
    {"zookeeper.*", "ZooKeeper is not supported: list the controllers in controller.quorum.voters"},
    {"ssl.engine.factory.class", "Java classes cannot be loaded"},
    {"ssl.protocol", NULL},
    {"ssl.provider", NULL},
    {"ssl.secure.random.implementation", NULL},
    {"ssl.keymanager.algorithm", NULL},
    {"ssl.trustmanager.algorithm", NULL},
    {"ssl.allow.*", NULL},
    {"sasl.kerberos.*", "Kerberos (GSSAPI) is not supported: use SCRAM"},
    {"sasl.oauthbearer.scope.claim.name", NULL},
    {"sasl.oauthbearer.*", "servers only validate tokens: cluster members authenticate with SCRAM or PLAIN"},
    {"sasl.login.*", NULL},
    {"sasl.client.callback.handler.class", "Java classes cannot be loaded"},
    {"sasl.mechanism", NULL},
    {"security.protocol", NULL},
    {"security.*", "security providers are not supported"},
    {"principal.builder.class", "Java classes cannot be loaded"},
    {"max.connections.per.ip.overrides", "connection limits for individual addresses are not supported"},
    {"quota.window.*", NULL},
    {"quota.*", "default quotas are set with millrace quota or kafka-configs.sh"},
    {"client.quota.callback.class", "Java classes cannot be loaded"},
    {"remote.log.storage.manager.*", "plugins cannot be loaded: name the store in remote.storage.url"},
    {"remote.storage.enable", "it is a topic config; on servers, remote.storage.url enables tiered storage"},
    {"remote.storage.s3.bucket*", "name the bucket in remote.storage.url, as s3://BUCKET"},
    {"remote.storage.s3.access*", "credentials belong in remote.storage.s3.credentials.file or the environment"},
    {"remote.storage.s3.secret*", "credentials belong in remote.storage.s3.credentials.file or the environment"},
    {"rsm.config.*", NULL},
    {"remote.log.*", NULL},
    {"remote.fetch.max.wait.ms", NULL},
    {"remote.list.offsets.request.timeout.ms", NULL},
    {"rlmm.config.*", NULL},
    {"follower.fetch.last.tiered.offset.enable", "a new follower always copies the leader's local log"},
    {"create.topic.policy.class.name", "Java classes cannot be loaded"},
    {"alter.config.policy.class.name", "Java classes cannot be loaded"},
    {"early.start.listeners", NULL},
    {"inter.broker.listener.name", NULL},
    {"controller.quorum.auto.join.enable", "a new controller observes the quorum until: millrace quorum add ID"},
    {"background.threads", NULL},
    {"broker.silence.reconnect.enable", NULL}, /* not Kafka's, but the manual of release 0.8.0 shows it */
    {"num.network.threads", NULL},
    {"num.io.threads", NULL},
    {"num.replica.alter.log.dirs.threads", NULL},
    {"queued.max.requests", NULL},
    {"metric.reporters", NULL},
    {"metrics.*", NULL},
    {"auto.include.jmx.reporter", NULL},
    {"kafka.*", NULL},
    {"log.cleaner.*", NULL},
    {"log.flush.scheduler.interval.ms", NULL},
    {"log.flush.start.offset.checkpoint.interval.ms", NULL},
    {"log.message.downconversion.enable", NULL},
    {"log.dir.failure.timeout.ms", NULL},
    {"metadata.log.segment.*", NULL},
    {"metadata.max.*", NULL},
    {"controller.quorum.fetch.*", NULL},
    {"controller.quorum.election.backoff.max.ms", NULL},
    {"controller.quorum.append.linger.ms", NULL},
    {"controller.performance.*", NULL},
    {"controller.socket.timeout.ms", NULL},
    {"server.max.startup.time.ms", NULL},
    {"log.preallocate", NULL},
    {"replica.*", NULL},
    {"num.replica.fetchers", NULL},
    {"leader.imbalance.*", NULL},
    {"group.*", NULL},
    {"offsets.*", NULL},
    {"offset.metadata.max.bytes", NULL},
    {"transaction.*", NULL},
    {"share.*", NULL},
    {"errors.deadletterqueue.*", NULL},
    {"telemetry.max.bytes", NULL},
    {"internal.*", NULL},
    {"alter.log.dirs.replication.quota.window.*", NULL},
    {"controller.quota.window.*", NULL},
    {"replication.quota.window.*", NULL},
    {"controlled.shutdown.max.retries", NULL},
    {"controlled.shutdown.retry.backoff.ms", NULL},
    {"delete.records.purgatory.purge.interval.requests", NULL},
    {"fetch.purgatory.purge.interval.requests", NULL},
    {"producer.purgatory.purge.interval.requests", NULL},
    {"inter.broker.protocol.version", NULL},
    {"log.message.format.version", NULL},
    {"log.initial.task.delay.ms", NULL},
    {"max.request.partition.size.limit", NULL},
    {"producer.id.expiration.check.interval.ms", NULL},
    {"reserved.broker.max.id", NULL},
    {"socket.connection.setup.timeout.*", NULL},
    {"unclean.leader.election.interval.ms", NULL},
    {"unstable.*", NULL},
    {"confluent.support.*", NULL},
    {NULL, NULL},
};

/* Refused keys with the value that switches their feature off, or that asks for what Millrace does anyway. */
const struct config_pair server_harmless_settings[] = {
    {"broker.id.generation.enable", "false"},
    {"controller.quorum.auto.join.enable", "false"},
    {"follower.fetch.last.tiered.offset.enable", "false"},
    {"principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
    {"zookeeper.metadata.migration.enable", "false"},
    {NULL, NULL},
};
