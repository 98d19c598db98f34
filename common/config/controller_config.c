/* The controller's own keys and the rules between them. */
#include "common/config/controller_config.h"

#include "common/acl/groups.h"
#include "common/base/url.h"
#include "common/config/monitoring_config.h"
#include "common/config/node_config.h"
#include "common/config/store_config.h"
#include "common/config/token_keys.h"

#define NONE CONFIG_FLAG_NONE
#define OWN CONFIG_FLAG_OWN
#define LIVE (CONFIG_FLAG_OWN | CONFIG_FLAG_DYNAMIC)
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS

static const char *const console_accesses[] = {"auto", "metrics", "read", "write", NULL};
static const char *const balance_modes[] = {"off", "heal", "full", NULL};

static enum status check_node_ids(const struct config_value *value, struct arena *arena, struct config_problem *problem)
{
    int64_t id;

    (void)arena;
    for (size_t i = 0; i < value->item_count; i++) {
        if (!config_read_number(value->items[i], INT32_MAX, &id)) {
            return config_invalid(problem, "expected a list of node ids");
        }
    }
    return STATUS_OK;
}

/* DescribeConfigs shows the URL, so it must not hold a password. */
static enum status check_registry_url(const struct config_value *value, struct arena *arena,
                                      struct config_problem *problem)
{
    const char *url = value->text.data;

    (void)arena;
    if (value->text.size == 0 || (url_is_http(url_parse(url)) && strpbrk(url, "@, ") == NULL)) {
        return STATUS_OK;
    }
    return config_invalid(problem, "expected one URL, https://HOST:PORT or http://HOST:PORT, without credentials");
}

static const struct config_definition rows[] = {
    CONFIG_LIST("listeners", NONE, "CONTROLLER://localhost:9093", NULL, config_check_listeners,
                "Listeners for storage nodes, other controllers and the CLI, as NAME://host:port. An empty host binds "
                "to all interfaces."),
    CONFIG_LIST("advertised.listeners", NONE, NULL, NULL, config_check_listeners,
                "Addresses advertised to clients and other servers, if they differ from listeners."),
    CONFIG_TEXT("log.dir", NONE, "/var/lib/millrace/controller", NULL,
                "Directory of the metadata log if neither metadata.log.dir nor log.dirs is set."),
    CONFIG_LIST("log.dirs", NONE, NULL, NULL, NULL,
                "The first of these directories holds the metadata log if metadata.log.dir is not set."),
    CONFIG_TEXT("metadata.log.dir", NONE, NULL, NULL, "Directory of the metadata log and its snapshots."),
    CONFIG_INT32("controller.quorum.election.timeout.ms", MS, NONE, "1000", 20, 60000,
                 "Time without contact with the quorum leader after which a controller starts an election."),
    CONFIG_INT32("quorum.heartbeat.ms", MS, OWN, "100", 5, 30000,
                 "Interval between heartbeats from the quorum leader to the other controllers."),
    CONFIG_INT64("metadata.log.max.record.bytes.between.snapshots", BYTES, NONE, "20971520", 1, INT64_MAX,
                 "Bytes of new metadata records after which a snapshot is written."),
    CONFIG_INT64("metadata.log.max.snapshot.interval.ms", MS, NONE, "3600000", 0, UINT32_MAX,
                 "Maximum time from a new metadata record to the next snapshot; 0 takes snapshots by size only."),
    CONFIG_INT32("broker.session.timeout.ms", MS, NONE, "9000", 50, INT32_MAX,
                 "Time without a heartbeat after which a storage node is fenced and its partitions get new leaders."),
    CONFIG_BOOLEAN("auto.leader.rebalance.enable", NONE, "true",
                   "Move the leadership of a partition back to its preferred (first) replica when that replica is in "
                   "sync."),
    CONFIG_INT64("leader.imbalance.check.interval.seconds", PLAIN, NONE, "300", 1, INT32_MAX,
                 "Interval between checks for partitions that are not led by their preferred replica."),
    CONFIG_WORD("balance.mode", LIVE, "heal", balance_modes,
                "What the balancer does: off (nothing), heal (replace the replicas of dead nodes) or full (also even "
                "out racks, load, disks and replica counts)."),
    CONFIG_BOOLEAN("balance.paused", LIVE, "false", "The balancer starts no moves; running ones complete."),
    CONFIG_INT64("balance.heal.delay.ms", MS, LIVE, "900000", 100, INT32_MAX,
                 "Time without a heartbeat after which a node's replicas are replaced. The balancer also waits for a "
                 "third of this time after any node has stopped or restarted."),
    CONFIG_LIST("balance.maintenance.nodes", LIVE, NULL, NULL, check_node_ids,
                "Ids of nodes that are expected to return. The balancer moves no replicas to or from them."),
    CONFIG_LIST("balance.excluded.topics", LIVE, NULL, NULL, NULL,
                "Names of topics whose partitions the balancer moves only to heal them."),
    CONFIG_INT64("balance.interval.ms", MS, LIVE, "30000", 100, 3600000,
                 "Interval between the balancer's plans. Nodes report their load twice as often."),
    CONFIG_INT64("balance.load.window.ms", MS, LIVE, "300000", 100, INT32_MAX,
                 "Time over which load is averaged, and for which an imbalance must last before it is corrected."),
    CONFIG_INT64("balance.load.min.rate", BYTES, LIVE, "1048576", 1, INT64_MAX,
                 "Bytes per second that a node must exceed before load is evened out."),
    CONFIG_INT64("balance.cooldown.ms", MS, LIVE, "1800000", 0, INT32_MAX,
                 "Time after any reassignment of a partition during which the balancer moves it only to heal it."),
    CONFIG_INT32("balance.disk.max.percent", PLAIN, LIVE, "80", 10, 100,
                 "No reassignment fills a log directory beyond this unless it is forced. In mode full the balancer "
                 "relieves those that exceed it."),
    CONFIG_INT64("balance.move.rate", BYTES, LIVE, "67108864", 16, INT64_C(1) << 40,
                 "Maximum bytes per second that a node copies for the balancer, in addition to what is being produced "
                 "to those partitions. The rate is lowered while produce latency is raised."),
    CONFIG_INT32("balance.moves.per.node", PLAIN, LIVE, "2", 1, 16,
                 "Maximum number of the balancer's moves that copy to a node, and from a node, at a time. "
                 "Besides them, 32 times as many may heal replicas below 1 MiB."),
    CONFIG_TEXT(GROUPS_CLAIM_KEY, LIVE, NULL, NULL,
                "Claim of OAuth tokens that lists the user's groups for ACLs, such as groups or realm_access.roles. It "
                "is set for the running cluster and not in a file."),
    CONFIG_TEXT("topic.policy.name.pattern", LIVE, NULL, NULL,
                "Regular expression that the whole name of a new topic must match. Like all of topic.policy, it is "
                "set for the running cluster and not in a file."),
    CONFIG_INT32("topic.policy.partitions.max", PLAIN, LIVE, "0", 0, INT32_MAX,
                 "Maximum number of partitions of a topic; 0 sets no limit."),
    CONFIG_INT32("topic.policy.replicas.min", PLAIN, LIVE, "0", 0, INT16_MAX,
                 "Minimum replication factor of a topic; 0 sets no limit."),
    CONFIG_LIST("topic.policy.configs", LIVE, NULL, NULL, NULL,
                "Bounds for the effective configs of topics, such as retention.ms<=30d,durability=fsync."),
    CONFIG_TEXT("topic.policy.protected.pattern", LIVE, NULL, NULL,
                "Regular expression for the names of topics that cannot be deleted."),
    CONFIG_TEXT("topic.policy.exempt.pattern", LIVE, NULL, NULL,
                "Regular expression for the names of topics to which only topic.policy.protected.pattern applies."),
    CONFIG_INT64("event.retention.ms", MS, OWN, "2592000000", 0, INT64_MAX,
                 "How long the cluster keeps the history of changes that millrace events shows. 0 keeps none."),
    CONFIG_BOOLEAN("console.enable", OWN, "true", "Serve the web console and the HTTP API on the HTTP listener."),
    CONFIG_WORD("console.anonymous.access", OWN | CONFIG_FLAG_ANY_CASE, "auto", console_accesses,
                "What the console and the HTTP API offer on a cluster without authentication: metrics (health and the "
                "names of topics and nodes), read (also messages, groups and settings) or write (also changes). auto "
                "is write if the HTTP listener is on loopback, and metrics otherwise."),
    CONFIG_LIST("console.allowed.hosts", OWN, NULL, NULL, NULL,
                "Host names by which browsers may reach the console and the HTTP API, in addition to numeric "
                "addresses, localhost, http.host and this controller's host in controller.quorum.voters."),
    CONFIG_TEXT("console.node.listener.name", OWN, NULL, NULL,
                "The nodes' listener to which the console connects as a cluster member. If not set, a node's first "
                "listener with the controllers' security protocol, or else its first."),
    CONFIG_TEXT("console.schema.registry.url", OWN, NULL, check_registry_url,
                "URL of the schema registry with whose schemas the console and the HTTP API decode and encode "
                "records. If not set, they read the topic _schemas."),
    CONFIG_PASSWORD("console.schema.registry.basic.auth.user.info", OWN,
                    "USER:PASSWORD for basic authentication at the schema registry."),
    CONFIG_PASSWORD("console.schema.registry.bearer.auth.token", OWN,
                    "Token for bearer authentication at the schema registry."),
    CONFIG_TEXT("console.schema.registry.ssl.ca.location", OWN, NULL, NULL,
                "PEM file with the CA certificates for the schema registry, instead of the system's."),
};

const struct config_table controller_keys = {rows, ARRAY_COUNT(rows)};

const struct config_definition *controller_config_dynamic(struct string key)
{
    const struct config_definition *definition = config_definition_find(rows, ARRAY_COUNT(rows), key);

    return definition != NULL && (definition->flags & CONFIG_FLAG_DYNAMIC) != 0 ? definition : NULL;
}

bool controller_config_is_access_rule(struct string key)
{
    return string_starts_with(key, STRING("topic.policy.")) || string_is(key, GROUPS_CLAIM_KEY);
}

const char *controller_config_directory(const struct config *config)
{
    const char *directory = config_string(config, "metadata.log.dir");
    size_t count;
    const struct string *dirs = config_list(config, "log.dirs", &count);

    if (directory != NULL) {
        return directory;
    }
    return count > 0 ? dirs[0].data : config_string(config, "log.dir");
}

static enum status check_voters(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    size_t count;
    const struct config_voter *voters = server_config_voters(config, arena, &count);
    int32_t id;

    if (config_is_null(config, "node.id") || config_is_refused(config, "controller.quorum.voters") || count == 0) {
        return STATUS_OK; /* a missing or invalid key has been reported, or the controller joins a quorum */
    }
    id = config_int32(config, "node.id");
    for (size_t i = 0; i < count; i++) {
        if (voters[i].id == id) {
            return STATUS_OK;
        }
    }
    return config_invalid(problem,
                          "controller.quorum.voters: this controller (node.id %d) is not listed; to join a running "
                          "quorum, set controller.quorum.bootstrap.servers instead",
                          (int)id);
}

static void controller_config_check(struct config *config, struct arena *arena)
{
    const int32_t heartbeat_ms = config_int32(config, "quorum.heartbeat.ms");
    const int32_t election_ms = config_int32(config, "controller.quorum.election.timeout.ms");
    struct config_problem problem;

    (void)server_config_check(config, arena, "controller");
    (void)config_passes(config, check_voters(config, arena, &problem), &problem);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (controller_config_is_access_rule(string_of(rows[i].name)) && config_is_given(config, rows[i].name)) {
            config_problem_set(&problem, "%s: set it for all servers at once, with millrace config set cluster",
                               rows[i].name);
            (void)config_passes(config, STATUS_INVALID, &problem);
        }
    }
    if ((int64_t)heartbeat_ms * 2 > election_ms) {
        config_problem_set(&problem,
                           "quorum.heartbeat.ms: %d is more than half of controller.quorum.election.timeout.ms, %d",
                           (int)heartbeat_ms, (int)election_ms);
        (void)config_passes(config, STATUS_INVALID, &problem);
    }
}

const struct config_schema *controller_config_schema(void)
{
    static const struct config_schema schema = {
        .tables = {&server_identity_keys, &server_network_keys, &server_security_keys, &server_topic_keys,
                   &server_monitoring_keys, &controller_keys, &server_token_keys, &server_oauth_keys,
                   &server_store_keys},
        .other_role = &node_keys,
        .foreign = server_foreign_keys,
        .harmless = server_harmless_settings,
        .check = controller_config_check,
    };

    return &schema;
}
