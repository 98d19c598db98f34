/* The storage node's own keys and the rules between them. */
#include "common/config/node_config.h"

#include "common/config/controller_config.h"
#include "common/config/monitoring_config.h"
#include "common/config/store_config.h"
#include "common/config/token_keys.h"

#define NONE CONFIG_FLAG_NONE
#define OWN CONFIG_FLAG_OWN
#define DYNAMIC CONFIG_FLAG_DYNAMIC
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS
#define US CONFIG_UNIT_US

static const char *const cordoned_dirs[] = {"*", NULL};

static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL", NULL};

static const char *const selectors[] = {"org.apache.kafka.common.replica.RackAwareReplicaSelector", NULL};

static const struct config_definition rows[] = {
    /* Kafka listens on all interfaces by default; without TLS and SASL that is not for us to choose. */
    CONFIG_LIST("listeners", NONE, "PLAINTEXT://localhost:9092", NULL, config_check_listeners,
                "Listeners for clients and other nodes, as NAME://host:port. An empty host binds to all interfaces."),
    CONFIG_LIST("advertised.listeners", NONE, NULL, NULL, config_check_listeners,
                "Addresses advertised to clients, if they differ from listeners. A listener on all interfaces defaults "
                "to the machine's host name or the address of its default route."),
    CONFIG_LIST(REGISTRY_LISTENER, CONFIG_FLAG_OWN, NULL, NULL, monitoring_config_check_registry,
                "Turns the schema registry on, at http://host:port or https://host:port. An empty host binds to all "
                "interfaces. HTTPS uses the ssl.keystore settings or those with the prefix listener.name.http."),
    CONFIG_BOOLEAN("schema.registry.require.alter", CONFIG_FLAG_OWN, "false",
                   "Registering a new schema needs Alter on its topic instead of Write, so that producers cannot."),
    CONFIG_TEXT("broker.rack", NONE, NULL, NULL, "Rack or zone of this node. Replicas are spread across racks."),
    /* Kafka's default is a folder below /tmp. */
    CONFIG_TEXT("log.dir", NONE, "/var/lib/millrace/node", NULL,
                "Log directory to use if log.dirs is not set."),
    CONFIG_LIST("log.dirs", NONE, NULL, NULL, NULL, "Log directories, which store the partitions; one per disk."),
    CONFIG_LIST("cordoned.log.dirs", DYNAMIC, "", cordoned_dirs, NULL,
                "With *, no new replicas are assigned to the node. Set by millrace node drain; not allowed in the "
                "configuration file."),
    CONFIG_INT64("log.retention.check.interval.ms", MS, NONE, "300000", 1, INT64_MAX / 1000000,
                 "Interval between checks for segments that are past their retention."),
    CONFIG_INT64("log.flush.offset.checkpoint.interval.ms", MS, NONE, "60000", 1, INT64_MAX / 1000000,
                 "Interval between checkpoints of the recovery points. After a crash, only the log after its recovery "
                 "point is scanned."),
    CONFIG_INT64("log.wal.file.bytes", BYTES, OWN, "67108864", 0, 1 << 30,
                 "Size at which a file of the write-ahead log is retired. A log has two files, and serves up to 16 "
                 "event loops. 0 turns the log off: every partition of class fsync then syncs its own segment."),
    CONFIG_INT32("num.recovery.threads.per.data.dir", PLAIN, NONE, "2", 1, 64,
                 "Number of threads per log directory that load its partitions at startup."),
    CONFIG_BOOLEAN("log.end.marker.enable", CONFIG_FLAG_OWN, "true",
                   "Append a marker to a compacted log whose last record an earlier release has removed."),
    CONFIG_BOOLEAN("hot.keys.enable", CONFIG_FLAG_OWN, "true",
                   "Sample produced batches, so that millrace top and the metrics can show hot keys and clients."),
    CONFIG_TEXT("mirror.links.dir", OWN, "/etc/millrace/links", NULL,
                "Directory with a client properties file, NAME.properties, for each cluster that is mirrored. Every "
                "node needs the files; they are read again when they change."),
    CONFIG_INT32("mirror.topics.interval.ms", MS, OWN, "30000", 100, 3600000,
                 "Interval at which a link copies new topics and partitions, settings and ACLs from its source."),
    CONFIG_INT32("mirror.groups.interval.ms", MS, OWN, "5000", 100, 3600000,
                 "Interval at which a link copies group offsets from its source."),
    CONFIG_INT32("num.loops", PLAIN, OWN, "0", 0, 64,
                 "Number of event loops, each on its own thread; 0 means one per CPU available to the node, but at "
                 "most one per 64 MiB of its memory."),
    CONFIG_INT32("busy.poll.us", US, OWN, "0", 0, 1000,
                 "Time that an event loop polls for work before it sleeps. Lowers latency at the cost of CPU time."),
    CONFIG_INT32("fetch.max.bytes", BYTES, NONE, "57671680", 1024, INT32_MAX, "Maximum size of a fetch response."),
    CONFIG_INT32("max.incremental.fetch.session.cache.slots", PLAIN, NONE, "1000", 0, 1000000,
                 "Maximum number of incremental fetch sessions (KIP-227)."),
    CONFIG_INT32("broker.heartbeat.interval.ms", MS, NONE, "2000", 10, 60000,
                 "Maximum interval between the node's heartbeats to the active controller."),
    CONFIG_INT32("broker.silence.timeout.ms", MS, OWN, "1000", 0, 60000,
                 "Time after which this node considers another one silent if it answers no probe. A silent node leaves "
                 "the in-sync replicas early, and is fenced early if all nodes agree. 0 turns both off."),
    CONFIG_WORD("replica.selector.class", NONE, NULL, selectors,
                "If set, a consumer with client.rack can fetch from a replica in its own rack."),
    CONFIG_INT64("replica.lag.time.max.ms", MS, NONE, "30000", 1, INT64_MAX / 1000000,
                 "Time after which a follower that has not caught up with the leader is removed from the in-sync "
                 "replicas."),
    CONFIG_TEXT("inter.broker.listener.name", CONFIG_FLAG_ANY_CASE, NULL, NULL,
                "Listener for traffic between nodes. If not set, two nodes use the one named PLAINTEXT if both have "
                "it, otherwise the first that both have."),
    /* Kafka's default is PLAINTEXT. Here that is only preferred: a cluster with TLS may have no such listener. */
    CONFIG_WORD("security.inter.broker.protocol", CONFIG_FLAG_ANY_CASE, NULL, protocols,
                "Alternative to inter.broker.listener.name: traffic between nodes uses the listener that has the name "
                "of this protocol."),
    CONFIG_INT32("replica.fetch.max.bytes", BYTES, NONE, "1048576", 1, INT32_MAX,
                 "Maximum bytes per partition in a replica fetch. A single larger batch is still returned. If not "
                 "set, it grows with the round trip to the leader, up to replica.fetch.response.max.bytes."),
    CONFIG_INT32("replica.fetch.response.max.bytes", BYTES, NONE, "10485760", 1, 1 << 30,
                 "Maximum bytes in a replica fetch response, over all its partitions. Each event loop fetches "
                 "separately. The default is at most 1/64 of the node's memory."),
    CONFIG_INT32("replica.fetch.wait.max.ms", MS, NONE, "500", 1, 30000,
                 "Maximum time that a replica fetch waits at the leader for new records. If not set, an idle follower "
                 "waits for half of replica.socket.timeout.ms."),
    CONFIG_INT32("replica.fetch.backoff.ms", MS, NONE, "1000", 1, 3600000,
                 "Maximum backoff before a follower fetches again after an error."),
    CONFIG_INT32("replica.socket.timeout.ms", MS, NONE, "30000", 1, 3600000,
                 "Time that a follower waits for an overdue fetch response from the leader."),
    CONFIG_INT64("leader.replication.throttled.rate", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0, INT64_MAX,
                 "Maximum bytes per second that this node sends for the replicas in "
                 "leader.replication.throttled.replicas."),
    CONFIG_INT64("follower.replication.throttled.rate", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0,
                 INT64_MAX,
                 "Maximum bytes per second that this node fetches for the replicas in "
                 "follower.replication.throttled.replicas."),
    CONFIG_INT64("replica.alter.log.dirs.io.max.bytes.per.second", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0,
                 INT64_MAX,
                 "Maximum bytes per second that this node copies to move replicas between its log directories."),
    CONFIG_INT64("log.scrub.interval.ms", MS, DYNAMIC | OWN, "1209600000", 0, INT64_MAX,
                 "How often the background scrub reads and verifies all stored records; 0 turns it off."),
    CONFIG_INT64("log.scrub.max.bytes.per.second", BYTES, DYNAMIC | OWN, "67108864", 1024, INT64_MAX,
                 "Maximum bytes per second that the scrub reads from each log directory. A pass that an operator has "
                 "started runs at this rate."),
    CONFIG_INT64("remote.log.manager.copy.max.bytes.per.second", BYTES, DYNAMIC, "9223372036854775807", 1, INT64_MAX,
                 "Maximum bytes per second that this node uploads for tiered topics. Backups are not limited."),
    CONFIG_INT64("remote.log.manager.fetch.max.bytes.per.second", BYTES, DYNAMIC, "9223372036854775807", 1, INT64_MAX,
                 "Maximum bytes per second that this node downloads from the store for readers."),
    CONFIG_INT64("remote.log.manager.task.interval.ms", MS, NONE, "30000", 10, INT64_MAX / 8000000,
                 "Interval between checks of the retention and local retention of tiered topics."),
    CONFIG_INT64("remote.cache.bytes", BYTES, OWN, "1073741824", 1048576, INT64_MAX,
                 "Disk space for records that were downloaded from the store."),
    CONFIG_INT64("remote.upload.bytes", BYTES, OWN, "134217728", 1024, 1073741824,
                 "Size of the data objects in the store. A partition uploads as soon as this much is committed."),
    CONFIG_INT64("remote.upload.interval.ms", MS, OWN, "900000", 10, INT64_MAX / 8000000,
                 "Time after which committed records are uploaded even if they are fewer than remote.upload.bytes."),
    CONFIG_INT64("remote.local.keep.ms", MS, OWN, "300000", 0, INT64_MAX / 8000000,
                 "Time for which uploaded records stay on the disks, whatever the local retention."),
    CONFIG_INT64("remote.delete.delay.ms", MS, OWN, "3600000", 0, INT64_MAX / 8000000,
                 "Time for which an object stays in the store after its records were deleted."),
    CONFIG_INT64("remote.orphan.interval.ms", MS, OWN, "86400000", 100, INT64_MAX / 8000000,
                 "Interval between searches for objects that failed uploads have left in the store."),
    CONFIG_INT32("initial.broker.registration.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "Time that the node tries to register with the controllers at startup before it exits."),
    CONFIG_BOOLEAN("controlled.shutdown.enable", NONE, "true",
                   "On SIGTERM, transfer partition leadership to other replicas before shutting down."),
};

const struct config_table node_keys = {rows, ARRAY_COUNT(rows)};

/* What a storage node does as the coordinator of transactions. Names, ranges and defaults are Kafka's. */
static const struct config_definition transaction_rows[] = {
    CONFIG_INT32("transaction.max.timeout.ms", MS, NONE, "900000", 1, INT32_MAX,
                 "Maximum transaction timeout that a producer may request."),
    CONFIG_INT64("transactional.id.expiration.ms", MS, NONE, "604800000", 1, INT64_MAX / 1000000,
                 "Idle time after which a transactional ID expires."),
    CONFIG_INT32("transaction.state.log.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Number of partitions of __transaction_state, which is created when the first transactional producer "
                 "needs it."),
    CONFIG_INT16("transaction.state.log.replication.factor", NONE, "3", 1, 32,
                 "Replication factor of __transaction_state. With fewer nodes, replicas are added as nodes join."),
    CONFIG_INT32("transaction.state.log.min.isr", PLAIN, NONE, "2", 1, 32,
                 "min.insync.replicas of __transaction_state, capped at its number of replicas."),
    CONFIG_INT32("transaction.state.log.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Segment size of __transaction_state."),
};

const struct config_table transaction_keys = {transaction_rows, ARRAY_COUNT(transaction_rows)};

const struct string *node_config_log_dirs(const struct config *config, size_t *count)
{
    const struct string *dirs = config_list(config, "log.dirs", count);

    if (*count > 0) {
        return dirs;
    }
    *count = 1;
    return &config_find(config, STRING("log.dir"))->value.text;
}

/* A directory given twice would be locked by ourselves; a relative one depends on who starts the process. */
static enum status check_directories(const struct config *config, struct config_problem *problem)
{
    size_t count;
    const struct string *dirs = node_config_log_dirs(config, &count);

    if (count > NODE_LOG_DIRS_MAX) {
        return config_invalid(problem, "log.dirs: %zu directories are listed; the maximum is %d", count,
                              NODE_LOG_DIRS_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        if (dirs[i].size == 0 || dirs[i].size > 1024) {
            return config_invalid(problem, "log.dirs: a path is empty or longer than 1024 bytes");
        }
        for (size_t k = 0; k < i; k++) {
            if (string_equal(dirs[i], dirs[k])) {
                return config_invalid(problem, "log.dirs: %.*s is listed twice", STRING_ARGS(dirs[i]));
            }
        }
    }
    return STATUS_OK;
}

/* Controllers' listeners are not served by a storage node; Kafka lets a broker name them only in
 * controller.listener.names. */
static enum status check_listeners(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    const struct config_value *names = &config_find(config, STRING("controller.listener.names"))->value;

    for (size_t i = 0; i < count; i++) {
        if (config_value_has(names, listeners[i].name)) {
            return config_invalid(problem, "listeners: %.*s is reserved for controllers (controller.listener.names)",
                                  STRING_ARGS(listeners[i].name));
        }
    }
    return STATUS_OK;
}

struct string node_config_inter_broker(const struct config *config)
{
    const char *protocol = config_string(config, "security.inter.broker.protocol");

    return string_of(protocol != NULL ? protocol : config_string(config, "inter.broker.listener.name"));
}

static enum status check_inter_broker(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    const char *protocol = config_string(config, "security.inter.broker.protocol");
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    if (protocol == NULL) {
        return STATUS_OK;
    }
    if (config_string(config, "inter.broker.listener.name") != NULL) {
        return config_invalid(problem,
                              "security.inter.broker.protocol: set either this key or inter.broker.listener.name, not "
                              "both");
    }
    for (size_t i = 0; i < count; i++) {
        if (string_is(listeners[i].name, protocol)) {
            return STATUS_OK;
        }
    }
    return config_invalid(problem,
                          "security.inter.broker.protocol: no listener is named %s; set inter.broker.listener.name "
                          "instead",
                          protocol);
}

/* It is the cluster that has to know, from the moment on in which it is said. */
static enum status check_cordoned(const struct config *config, struct config_problem *problem)
{
    size_t count;

    (void)config_list(config, "cordoned.log.dirs", &count);
    if (count > 0) {
        return config_invalid(problem,
                              "cordoned.log.dirs: can only be set while the node runs; use millrace node drain");
    }
    return STATUS_OK;
}

static void node_config_check(struct config *config, struct arena *arena)
{
    struct config_problem problem;

    if (server_config_check(config, arena, "broker")) {
        (void)config_passes(config, check_listeners(config, arena, &problem), &problem);
        (void)config_passes(config, check_inter_broker(config, arena, &problem), &problem);
    }
    (void)config_passes(config, check_directories(config, &problem), &problem);
    (void)config_passes(config, check_cordoned(config, &problem), &problem);
    (void)config_passes(config, group_config_check(config, &problem), &problem);
}

const struct config_schema *node_config_schema(void)
{
    static const struct config_schema schema = {
        .tables = {&server_identity_keys, &server_network_keys, &server_security_keys, &server_topic_keys,
                   &server_monitoring_keys, &node_keys, &group_keys, &transaction_keys, &server_token_keys,
                   &server_oauth_keys, &server_store_keys},
        .other_role = &controller_keys,
        .foreign = server_foreign_keys,
        .harmless = server_harmless_settings,
        .check = node_config_check,
    };

    return &schema;
}

const struct config_definition *node_config_definition(struct string key)
{
    const struct config_schema *schema = node_config_schema();

    for (size_t i = 0; i < CONFIG_TABLES_MAX && schema->tables[i] != NULL; i++) {
        const struct config_definition *definition =
            config_definition_find(schema->tables[i]->rows, schema->tables[i]->count, key);

        if (definition != NULL) {
            return definition;
        }
    }
    return NULL;
}

bool node_config_is_idle(struct string key)
{
    const struct config_foreign_key *foreign = config_foreign_find(node_config_schema(), key);

    return node_config_definition(key) == NULL && foreign != NULL && foreign->why == NULL;
}
