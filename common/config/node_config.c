/* The storage node's own keys and the rules between them. */
#include "common/config/node_config.h"

#include "common/config/controller_config.h"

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
                "Where clients and other nodes connect, as NAME://host:port; an empty host is every interface."),
    CONFIG_LIST("advertised.listeners", NONE, NULL, NULL, config_check_listeners,
                "What clients are told to connect to, where that differs from listeners; of a listener on every "
                "interface it is the machine's name or the address of its default route."),
    CONFIG_TEXT("broker.rack", NONE, NULL, NULL, "The rack or zone of this node; replicas are spread over racks."),
    /* Kafka's default is a folder below /tmp. */
    CONFIG_TEXT("log.dir", NONE, "/var/lib/millrace/node", NULL,
                "Where partitions are kept, if log.dirs is not given."),
    CONFIG_LIST("log.dirs", NONE, NULL, NULL, NULL, "Directories where partitions are kept, one per disk."),
    CONFIG_LIST("cordoned.log.dirs", DYNAMIC, "", cordoned_dirs, NULL,
                "*: the node gets no new replicas; set by millrace node drain, while it runs."),
    CONFIG_INT64("log.retention.check.interval.ms", MS, NONE, "300000", 1, INT64_MAX / 1000000,
                 "How often segments are looked at for retention."),
    CONFIG_INT64("log.flush.offset.checkpoint.interval.ms", MS, NONE, "60000", 1, INT64_MAX / 1000000,
                 "How often recovery points are written: what is synced need not be scanned after a crash."),
    CONFIG_INT32("num.recovery.threads.per.data.dir", PLAIN, NONE, "2", 1, 64,
                 "Threads of each log directory that open its partitions at start."),
    CONFIG_INT32("num.loops", PLAIN, OWN, "0", 0, 64,
                 "Event loops, each on its own thread; 0: one per processor that the node may use."),
    CONFIG_INT32("busy.poll.us", US, OWN, "0", 0, 1000,
                 "How long a loop looks for work before it sleeps: less latency for more CPU time."),
    CONFIG_INT32("fetch.max.bytes", BYTES, NONE, "57671680", 1024, INT32_MAX, "The largest answer to a fetch."),
    CONFIG_INT32("max.incremental.fetch.session.cache.slots", PLAIN, NONE, "1000", 0, 1000000,
                 "Incremental fetch sessions (KIP-227) that are kept."),
    CONFIG_INT32("broker.heartbeat.interval.ms", MS, NONE, "2000", 10, 60000,
                 "How often the node tells the controller that it lives."),
    CONFIG_WORD("replica.selector.class", NONE, NULL, selectors,
                "Set it to let consumers that give a client.rack read from a replica in their rack."),
    CONFIG_INT64("replica.lag.time.max.ms", MS, NONE, "30000", 1, INT64_MAX / 1000000,
                 "A replica that is behind its leader for this long is no longer in sync."),
    CONFIG_TEXT("inter.broker.listener.name", CONFIG_FLAG_ANY_CASE, NULL, NULL,
                "The listener by which nodes reach each other; if not given, the one named PLAINTEXT if both have "
                "it, else the first that both have."),
    /* Kafka's default is PLAINTEXT. Here that is only preferred: a cluster with TLS may have no such listener. */
    CONFIG_WORD("security.inter.broker.protocol", CONFIG_FLAG_ANY_CASE, NULL, protocols,
                "Nodes reach each other by the listener that is named like this protocol; instead of "
                "inter.broker.listener.name."),
    CONFIG_INT32("replica.fetch.max.bytes", BYTES, NONE, "1048576", 1, INT32_MAX,
                 "What a replica fetches of one partition at once; a larger batch comes all the same."),
    CONFIG_INT32("replica.fetch.response.max.bytes", BYTES, NONE, "10485760", 1, 1 << 30,
                 "What a loop's replicas fetch at once, of all partitions together."),
    CONFIG_INT32("replica.fetch.wait.max.ms", MS, NONE, "500", 1, 30000,
                 "How long a fetch waits at the leader when there is nothing new."),
    CONFIG_INT32("replica.fetch.backoff.ms", MS, NONE, "1000", 1, 3600000,
                 "The longest pause before a replica asks again after an error."),
    CONFIG_INT32("replica.socket.timeout.ms", MS, NONE, "30000", 1, 3600000,
                 "How long a replica waits for an overdue answer of its leader."),
    CONFIG_INT64("leader.replication.throttled.rate", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0, INT64_MAX,
                 "Bytes a second that this node sends to replicas which the topics' throttles name."),
    CONFIG_INT64("follower.replication.throttled.rate", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0,
                 INT64_MAX, "Bytes a second that this node fetches for replicas which the topics' throttles name."),
    CONFIG_INT64("replica.alter.log.dirs.io.max.bytes.per.second", BYTES, CONFIG_FLAG_DYNAMIC, "9223372036854775807", 0,
                 INT64_MAX, "Bytes a second that this node copies when replicas move between its log directories."),
    CONFIG_INT32("initial.broker.registration.timeout.ms", MS, NONE, "60000", 1, INT32_MAX,
                 "How long the node tries to register before it gives up and exits."),
    CONFIG_BOOLEAN("controlled.shutdown.enable", NONE, "true",
                   "On SIGTERM hand leadership to other replicas before going."),
};

const struct config_table node_keys = {rows, ARRAY_COUNT(rows)};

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
        config_problem_set(problem, "log.dirs: %zu directories are given, %d are possible", count, NODE_LOG_DIRS_MAX);
        return STATUS_INVALID;
    }
    for (size_t i = 0; i < count; i++) {
        if (dirs[i].size == 0 || dirs[i].size > 1024) {
            config_problem_set(problem, "log.dirs: a directory's name is empty or longer than 1024 bytes");
            return STATUS_INVALID;
        }
        for (size_t k = 0; k < i; k++) {
            if (string_equal(dirs[i], dirs[k])) {
                config_problem_set(problem, "log.dirs: %.*s is given twice", STRING_ARGS(dirs[i]));
                return STATUS_INVALID;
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
    size_t name_count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    const struct string *names = config_list(config, "controller.listener.names", &name_count);

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < name_count; k++) {
            if (string_equal(listeners[i].name, names[k])) {
                config_problem_set(problem, "listeners: %.*s is a controllers' listener (controller.listener.names)",
                                   STRING_ARGS(names[k]));
                return STATUS_INVALID;
            }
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
        config_problem_set(problem,
                           "security.inter.broker.protocol: give this or inter.broker.listener.name, not both");
        return STATUS_INVALID;
    }
    for (size_t i = 0; i < count; i++) {
        if (string_is(listeners[i].name, protocol)) {
            return STATUS_OK;
        }
    }
    config_problem_set(problem,
                       "security.inter.broker.protocol: no listener is named %s; name the one that nodes use by "
                       "inter.broker.listener.name",
                       protocol);
    return STATUS_INVALID;
}

/* It is the cluster that has to know, from the moment on in which it is said. */
static enum status check_cordoned(const struct config *config, struct config_problem *problem)
{
    size_t count;

    (void)config_list(config, "cordoned.log.dirs", &count);
    if (count > 0) {
        config_problem_set(problem, "cordoned.log.dirs: is set while the node runs, by millrace node drain");
        return STATUS_INVALID;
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
                   &node_keys, &group_keys, &transaction_keys},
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
