/* The controller's own keys and the rules between them. */
#include "common/config/controller_config.h"

#include "common/config/monitoring_config.h"
#include "common/config/node_config.h"
#include "common/config/token_keys.h"

#define NONE CONFIG_FLAG_NONE
#define OWN CONFIG_FLAG_OWN
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS

static const char *const console_accesses[] = {"auto", "metrics", "read", "write", NULL};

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
};

const struct config_table controller_keys = {rows, ARRAY_COUNT(rows)};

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

    if (config_is_null(config, "node.id") || config_is_refused(config, "controller.quorum.voters") ||
        (count == 0 && !config_is_given(config, "controller.quorum.bootstrap.servers"))) {
        return STATUS_OK; /* the missing or invalid key has been reported */
    }
    id = config_int32(config, "node.id");
    for (size_t i = 0; i < count; i++) {
        if (voters[i].id == id) {
            return STATUS_OK;
        }
    }
    return config_invalid(problem, "controller.quorum.voters: this controller (node.id %d) is not listed", (int)id);
}

static void controller_config_check(struct config *config, struct arena *arena)
{
    const int32_t heartbeat_ms = config_int32(config, "quorum.heartbeat.ms");
    const int32_t election_ms = config_int32(config, "controller.quorum.election.timeout.ms");
    struct config_problem problem;

    (void)server_config_check(config, arena, "controller");
    (void)config_passes(config, check_voters(config, arena, &problem), &problem);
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
                   &server_monitoring_keys, &controller_keys, &server_token_keys, &server_oauth_keys},
        .other_role = &node_keys,
        .foreign = server_foreign_keys,
        .harmless = server_harmless_settings,
        .check = controller_config_check,
    };

    return &schema;
}
