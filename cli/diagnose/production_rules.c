/* See production_rules.h. */
#include "cli/diagnose/production_rules.h"

#include "common/acl/acl.h"
#include "common/base/integers.h"
#include "common/metadata/min_isr.h"
#include "common/tier/copies.h"

#include <fnmatch.h>

#define REPLICAS_MIN SAFE_REPLICAS
#define IN_SYNC_MIN (SAFE_REPLICAS - 1)
#define SUBJECTS_SHOWN 8
#define CERTIFICATE_MIN_MS (CERTIFICATE_DAYS_MIN * INT64_C(86400000))
/* Prometheus itself takes an older sample as stale. */
#define SCRAPE_AGE_MAX_MS 300000
/* Beyond two intervals, so that a short interval leaves time for the backup itself. */
#define BACKUP_GRACE_MS 60000

/* The kinds of facts that can be incomplete. */
enum { OF_SERVERS = 1, OF_TOPICS = 2, OF_ACTIVE = 4, OF_ACLS = 8 };

static const struct check {
    const char *name;
    unsigned reads;
    const char *passed;
} checks[] = {
    {"controllers", OF_SERVERS, "a majority of the controllers survives the loss of a host, or of a rack of nodes"},
    {"replicas", OF_SERVERS | OF_TOPICS, "present and new topics have at least 3 replicas"},
    {"in_sync", OF_TOPICS, "all replicas are in sync"},
    {"min_isr", OF_SERVERS | OF_TOPICS, "min.insync.replicas is at least 2, and below the replication factor"},
    {"durability", OF_SERVERS | OF_TOPICS, "records are synced before they are acknowledged"},
    {"journal", OF_SERVERS, "no server has found its data on ext4 without a journal"},
    {"unclean_election", OF_SERVERS | OF_TOPICS, "unclean leader election is off"},
    {"racks", OF_SERVERS | OF_TOPICS, "every replicated partition survives the loss of a rack"},
    {"hosts", OF_SERVERS, "no host has nodes of several racks"},
    {"authentication", OF_SERVERS, "all listeners authenticate their clients"},
    {"acls", OF_SERVERS | OF_ACLS, "all servers enforce ACLs, and none opens the cluster or all topics to every user"},
    {"tls", OF_SERVERS, "all listeners use TLS"},
    {"certificate", OF_SERVERS, "no certificate expires within 30 days"},
    {"backup", OF_SERVERS | OF_TOPICS | OF_ACTIVE, "the store has recent backups of the metadata and group offsets"},
    {"topic_backup", OF_SERVERS | OF_TOPICS, "every topic is tiered, or has a recent backup and those of a day"},
    {"metrics", OF_SERVERS, "all servers offer their metrics to other machines"},
    {"scrapes", OF_SERVERS, "the metrics of all servers were read in the last 5 minutes"},
};

enum rule_id {
    SERVER_SILENT, SERVER_UNDESCRIBED, ROLE_UNLISTED, ACTIVE_UNKNOWN, TOPICS_UNLISTED, TOPIC_UNDESCRIBED, ACLS_UNLISTED,
    FEW_CONTROLLERS, CONTROLLERS_TOGETHER,
    FEW_NODES, DEFAULT_FACTOR, DEFAULT_FACTOR_HIGH, INTERNAL_FACTOR, TOPIC_FACTOR, TOPIC_OUT_OF_SYNC,
    DEFAULT_MIN_ISR, INTERNAL_MIN_ISR, TOPIC_MIN_ISR_LOW, TOPIC_MIN_ISR_HIGH,
    DEFAULT_DURABILITY, TOPIC_DURABILITY, NO_JOURNAL, DEFAULT_UNCLEAN, TOPIC_UNCLEAN,
    NO_RACK, FEW_RACKS, DRAINED_RACK, TOPIC_PLACEMENT, SHARED_HOST,
    ANONYMOUS, PRESUMES_MEMBERS, NO_AUTHORIZER, ALLOWS_EVERYONE, PUBLIC_ACL, PLAINTEXT, STORE_PLAINTEXT, EXPIRES,
    NO_STORE, OTHER_STORE, METADATA_BACKUP, OFFSETS_BACKUP, TOPIC_UNCOVERED, TOPIC_COPIES, BRIEF_BACKUPS,
    NO_HTTP, HTTP_LOOPBACK, NOT_SCRAPED,
    RULE_COUNT
};

static const char backup_advice[] = "if it has only just become the leader, or the backup was just enabled, try again "
                                    "in a minute; otherwise millrace status and the server's log say why";

static const struct rule {
    const char *check; /* NULL: it is about missing facts */
    const char *message;
    const char *advice;
} rules[RULE_COUNT] = {
    [SERVER_SILENT] = {NULL, "no response, so the setup is unknown", "correct the errors above"},
    [SERVER_UNDESCRIBED] = {NULL, "the setup is not reported",
                            "use a user with Describe and DescribeConfigs on the cluster"},
    [ROLE_UNLISTED] = {NULL, "not all could be listed",
                       "give --bootstrap a listener that all nodes have, and --controllers, on a machine that reaches "
                       "both"},
    [ACTIVE_UNKNOWN] = {NULL, "no active one has reported its backups", "see millrace status"},
    [TOPICS_UNLISTED] = {NULL, "the list may be incomplete",
                         "use a user with Describe on all topics; try again if topics were just created or deleted"},
    [TOPIC_UNDESCRIBED] = {NULL, "the settings are not reported", "use a user with DescribeConfigs on all topics"},
    [ACLS_UNLISTED] = {NULL, "they could not be listed", "use a user with Describe on the cluster"},
    [FEW_CONTROLLERS] = {"controllers", "fewer than 3 voters", "start more controllers, then: millrace quorum add ID"},
    [CONTROLLERS_TOGETHER] = {"controllers", "the loss of their host or rack leaves no majority",
                              "run each controller on its own machine, in its own rack"},
    [FEW_NODES] = {"replicas", "fewer than 3 are registered", "start more nodes"},
    [DEFAULT_FACTOR] = {"replicas", "new topics get fewer than 3 replicas",
                        "run 3 nodes, remove default.replication.factor from the servers' files, and finish any "
                        "upgrade: millrace upgrade"},
    [DEFAULT_FACTOR_HIGH] = {"replicas", "new topics need more replicas than there are nodes",
                             "start more nodes, or remove default.replication.factor from the servers' files"},
    [INTERNAL_FACTOR] = {"replicas", "internal topics get fewer than 3 replicas",
                         "remove offsets.topic.replication.factor, transaction.state.log.replication.factor and "
                         "share.coordinator.state.topic.replication.factor from the file"},
    [TOPIC_FACTOR] = {"replicas", "fewer than 3 replicas",
                      "millrace move plan TOPIC --replicas 3 | millrace move apply -"},
    [TOPIC_OUT_OF_SYNC] = {"in_sync", "replicas are out of sync",
                           "start the nodes that are down, and wait for them and for moves: millrace status --wait"},
    [DEFAULT_MIN_ISR] = {"min_isr", "min.insync.replicas of new topics is 1, or not below their replication factor",
                         "remove min.insync.replicas from the servers' files and from the dynamic settings, and finish "
                         "any upgrade: millrace upgrade"},
    [INTERNAL_MIN_ISR] = {"min_isr", "min.insync.replicas of internal topics is 1, or not below their factor",
                          "remove transaction.state.log.min.isr, share.coordinator.state.topic.min.isr and "
                          "min.insync.replicas from the file"},
    [TOPIC_MIN_ISR_LOW] = {"min_isr", "min.insync.replicas is 1, so an acknowledged record can be on one disk only",
                           "millrace config set topic TOPIC min.insync.replicas=2"},
    [TOPIC_MIN_ISR_HIGH] = {"min_isr", "min.insync.replicas requires all replicas, so the loss of a node stops writes",
                            "with 3 replicas: millrace config set topic TOPIC min.insync.replicas=2"},
    [DEFAULT_DURABILITY] = {"durability", "new topics acknowledge records before they are synced",
                            "remove log.durability from the nodes' files and from the dynamic settings"},
    [TOPIC_DURABILITY] = {"durability", "a power cut can lose acknowledged records",
                          "millrace config set topic TOPIC durability=fsync"},
    [NO_JOURNAL] = {"journal", "ext4 has no journal there, so a power cut can lose synced data",
                    "on one machine at a time: stop the servers, unmount the file system, run tune2fs -j DEVICE, mount "
                    "it, and start them"},
    [DEFAULT_UNCLEAN] = {"unclean_election", "new topics allow unclean leader election",
                         "remove unclean.leader.election.enable from the file and from the dynamic settings"},
    [TOPIC_UNCLEAN] = {"unclean_election", "an unclean leader election can lose acknowledged records",
                       "millrace config set topic TOPIC unclean.leader.election.enable=false"},
    [NO_RACK] = {"racks", "no rack is set", "set broker.rack to the machine's rack or zone"},
    [FEW_RACKS] = {"racks", "in fewer than 3 racks", "run nodes in three racks or zones"},
    [DRAINED_RACK] = {"racks", "drained, which leaves fewer than 3 racks for new topics",
                      "add a node to that rack, or: millrace node undrain ID"},
    [TOPIC_PLACEMENT] = {"racks", "the loss of one rack leaves a partition too few replicas for writes",
                         "millrace move plan | millrace move apply -"},
    [SHARED_HOST] = {"hosts", "a node of another rack advertises the same host", "run each node on its own machine"},
    [ANONYMOUS] = {"authentication", "clients need not authenticate",
                   "use SASL_SSL, or SSL with ssl.client.auth=required; for HTTP set http.authentication=basic"},
    [PRESUMES_MEMBERS] = {"authentication", "any trusted certificate can act as a cluster member",
                          "list the servers' subjects in cluster.members"},
    [NO_AUTHORIZER] = {"acls", "no authorizer is set",
                       "set authorizer.class.name and super.users in every server's file, as docs/acls.md describes"},
    [ALLOWS_EVERYONE] = {"acls", "everybody may use a resource that has no ACL",
                         "add the ACLs, then remove allow.everyone.if.no.acl.found from every server's file"},
    [PUBLIC_ACL] = {"acls", "an ACL allows this to every user",
                    "give the users their own ACLs, then: millrace acl rm '*' OPERATION RESOURCE"},
    [PLAINTEXT] = {"tls", "traffic is not encrypted",
                   "use SASL_SSL or SSL in listener.security.protocol.map; for HTTP set http.ssl.enable=true"},
    [STORE_PLAINTEXT] = {"tls", "records and credentials go to the store unencrypted",
                         "use https:// in remote.storage.s3.endpoint; for a proxy on the same machine, add --accept "
                         "tls:store"},
    [EXPIRES] = {"certificate", "the certificate or its CA has less than 30 days left",
                 "replace its file; the server reloads it without a restart"},
    [NO_STORE] = {"backup", "there is no store for backups", "set remote.storage.url in every server's file"},
    [OTHER_STORE] = {"backup", "the store has another address than on the active controller, so an election may send "
                               "the backups elsewhere",
                     "give all controllers the same remote.storage.url and remote.storage.s3.endpoint; if both "
                     "addresses lead to one store, add --accept backup:store"},
    [METADATA_BACKUP] = {"backup", "no recent backup of the metadata is confirmed", backup_advice},
    [OFFSETS_BACKUP] = {"backup", "no recent backup is confirmed for some group offsets or queues", backup_advice},
    [TOPIC_UNCOVERED] = {"topic_backup", "new records are not backed up",
                         "give the servers a store, and remove remote.backup.enable and log.remote.backup.enable; for "
                         "a tiered topic, unset remote.log.copy.disable and remote.copy.lag.ms"},
    [TOPIC_COPIES] = {"topic_backup", "no recent backup is confirmed for some partitions with remote.backup.enable",
                      backup_advice},
    [BRIEF_BACKUPS] = {"topic_backup", "earlier backups stay for less than a day, so a mistake may be noticed too late",
                       "remove remote.backup.retention.ms from these topics, the cluster and the nodes' files, and "
                       "finish any upgrade: millrace upgrade"},
    [NO_HTTP] = {"metrics", "there is no HTTP listener", "set http.port to a free port"},
    [HTTP_LOOPBACK] = {"metrics", "metrics are served on loopback only",
                       "set http.host=0.0.0.0 and http.metrics.password"},
    [NOT_SCRAPED] = {"scrapes", "nothing has read the metrics in the last 5 minutes, so no alert can fire",
                     "let Prometheus through the firewall, and configure it: millrace generate prometheus"},
};

struct subjects {
    size_t count;
    struct buffer shown;
};

struct verdict {
    const struct production_facts *facts;
    struct arena *arena;
    struct subjects broken[RULE_COUNT];
    struct subjects accepted[RULE_COUNT];
    bool *exception_used;
    unsigned unknown;
};

/* --- exceptions and subjects --- */

static bool exception_names(const char *exception, const char *check)
{
    return string_is((struct string){exception, strcspn(exception, ":")}, check);
}

bool production_exception_valid(const char *text)
{
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        if (exception_names(text, checks[i].name)) {
            return text[strlen(text) - 1] != ':';
        }
    }
    return false;
}

void production_append_checks(struct buffer *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        buffer_append_format(out, "%s%s", i > 0 ? ", " : "", checks[i].name);
    }
}

/* Records that `subject` breaks the rule. Patterns are matched against `key`; NULL: none matches. */
static void flag(struct verdict *verdict, enum rule_id rule, const char *subject, const char *key)
{
    struct subjects *subjects = &verdict->broken[rule];

    for (size_t i = 0; rules[rule].check != NULL && i < verdict->facts->exception_count; i++) {
        const char *exception = verdict->facts->exceptions[i];
        const char *colon = strchr(exception, ':');

        if (exception_names(exception, rules[rule].check) &&
            (colon == NULL || (key != NULL && fnmatch(colon + 1, key, 0) == 0))) {
            verdict->exception_used[i] = true;
            subjects = &verdict->accepted[rule];
        }
    }
    if (subjects->count++ < SUBJECTS_SHOWN) {
        buffer_append_format(&subjects->shown, "%s%s", subjects->count > 1 ? ", " : "", subject);
    }
}

static void flag_if(struct verdict *verdict, bool broken, enum rule_id rule, const char *subject, const char *key)
{
    if (broken) {
        flag(verdict, rule, subject, key);
    }
}

static void flag_unknown(struct verdict *verdict, unsigned kind, enum rule_id rule, const char *subject)
{
    verdict->unknown |= kind;
    flag(verdict, rule, subject, NULL);
}

/* --- topics --- */

/* Empty if the node has none, or is not listed. Either has a finding of its own. */
static struct string rack_of_node(const struct production_facts *facts, int32_t id)
{
    for (size_t i = 0; i < facts->server_count; i++) {
        if (!facts->servers[i].controller && facts->servers[i].id == id) {
            return facts->servers[i].rack;
        }
    }
    return STRING_NULL;
}

static int32_t most_in_one_rack(const struct production_facts *facts, const int32_t *nodes, int32_t count)
{
    int32_t most = 0;

    for (int32_t i = 0; i < count; i++) {
        const struct string rack = rack_of_node(facts, nodes[i]);
        int32_t together = 1;

        for (int32_t k = i + 1; rack.size > 0 && k < count; k++) {
            together += string_equal(rack, rack_of_node(facts, nodes[k]));
        }
        most = together > most ? together : most;
    }
    return most;
}

static void judge_topic(struct verdict *verdict, const struct production_topic *topic)
{
    const struct metadata_response_topics *metadata = topic->metadata;
    const char *name = arena_format(verdict->arena, "topic %.*s", STRING_ARGS(metadata->name)).data;
    const char *key = name + strlen("topic ");
    int64_t factor = INT32_MAX;
    bool out_of_sync = false;
    bool crowded = false;

    for (int32_t i = 0; i < metadata->partitions_count; i++) {
        const struct metadata_response_topics_partitions *partition = &metadata->partitions[i];
        const int32_t count = partition->replica_nodes_count;
        const int32_t together = most_in_one_rack(verdict->facts, partition->replica_nodes, count);

        factor = int64_min(factor, count);
        out_of_sync |= partition->isr_nodes_count < count || partition->leader_id < 0;
        crowded |= together > 1 && count - together < int64_max(topic->min_isr, 1);
    }
    flag_if(verdict, factor < REPLICAS_MIN, TOPIC_FACTOR, name, key);
    flag_if(verdict, out_of_sync, TOPIC_OUT_OF_SYNC, name, key);
    flag_if(verdict, crowded, TOPIC_PLACEMENT, name, key);
    if (!topic->described) {
        flag_unknown(verdict, OF_TOPICS, TOPIC_UNDESCRIBED, name);
        return;
    }
    /* With one replica no value is better than another, and the factor has its own finding. */
    flag_if(verdict, factor > 1 && topic->min_isr < IN_SYNC_MIN, TOPIC_MIN_ISR_LOW, name, key);
    flag_if(verdict, factor > 1 && topic->min_isr >= factor, TOPIC_MIN_ISR_HIGH, name, key);
    flag_if(verdict, !topic->fsync, TOPIC_DURABILITY, name, key);
    flag_if(verdict, topic->unclean_election, TOPIC_UNCLEAN, name, key);
    flag_if(verdict, !metadata->is_internal && !topic->copied && !topic->uploaded, TOPIC_UNCOVERED, name, key);
    flag_if(verdict, topic->copied && topic->brief_backups, BRIEF_BACKUPS, name, key);
}

/* --- servers --- */

static void judge_listener(struct verdict *verdict, const char *server, const struct setup_listener *listener)
{
    const char *key = arena_copy_string(verdict->arena, listener->name).data;
    const char *name = arena_format(verdict->arena, "%s listener %.*s", server, STRING_ARGS(listener->name)).data;
    const int64_t expiry_ms = listener->certificate_expiry_ms;

    flag_if(verdict, listener->anonymous, ANONYMOUS, name, key);
    flag_if(verdict, !listener->anonymous && listener->presumes_members, PRESUMES_MEMBERS, name, key);
    flag_if(verdict, !listener->encrypted, PLAINTEXT, name, key);
    flag_if(verdict, expiry_ms >= 0 && expiry_ms < verdict->facts->now_ms + CERTIFICATE_MIN_MS, EXPIRES, name, key);
}

static bool backup_is_late(const struct setup_backup *backup, int64_t expected)
{
    return expected > 0 &&
           (backup->stored < expected || (double)backup->age_ms > 2 * (double)backup->interval_ms + BACKUP_GRACE_MS);
}

/* How many partitions the node must copy: of group offsets and queues, or else of topics with remote.backup.enable. */
static int64_t copies_expected(const struct production_facts *facts, int32_t node, bool internal)
{
    int64_t count = 0;

    for (size_t i = 0; i < facts->topic_count; i++) {
        const struct metadata_response_topics *topic = facts->topics[i].metadata;
        const bool copied = internal ? whole_copy_is_automatic(topic->name) : facts->topics[i].copied;

        for (int32_t k = 0; copied && k < topic->partitions_count; k++) {
            count += topic->partitions[k].leader_id == node;
        }
    }
    return count;
}

/* A copy of the store has its marker too, so a standby controller cannot notice that it uses one. Nodes do. */
static bool store_differs_from_active(const struct production_facts *facts, const struct server_setup *setup)
{
    for (size_t i = 0; i < facts->server_count; i++) {
        const struct server_setup *other = facts->servers[i].setup;

        if (other != NULL && other->active && other->store_url.size > 0 && setup->store_url.size > 0) {
            return !string_equal(setup->store_url, other->store_url) ||
                   !string_equal(setup->store_endpoint, other->store_endpoint);
        }
    }
    return false;
}

static void judge_backups(struct verdict *verdict, const struct production_server *server)
{
    const struct server_setup *setup = server->setup;

    if (!setup->has_store) {
        flag(verdict, NO_STORE, server->name, NULL);
    } else if (server->controller) {
        flag_if(verdict, setup->active && backup_is_late(&setup->state_backup, 1), METADATA_BACKUP, server->name, NULL);
        flag_if(verdict, store_differs_from_active(verdict->facts, setup), OTHER_STORE, server->name, "store");
    } else if (backup_is_late(&setup->state_backup, copies_expected(verdict->facts, server->id, true))) {
        flag(verdict, OFFSETS_BACKUP, server->name, NULL);
    }
    if (!server->controller &&
        backup_is_late(&setup->topic_backup, copies_expected(verdict->facts, server->id, false))) {
        flag(verdict, TOPIC_COPIES, server->name, NULL);
    }
}

/* A factor that is too low has its own finding. */
static bool min_isr_is_unsafe(int32_t min_isr, int32_t factor)
{
    return min_isr < IN_SYNC_MIN || min_isr >= int64_max(factor, REPLICAS_MIN);
}

static void judge_setup(struct verdict *verdict, const struct production_server *server)
{
    const struct server_setup *setup = server->setup;
    const bool node = !server->controller;
    const bool broken[RULE_COUNT] = {
        [DEFAULT_FACTOR] = setup->replication_factor < REPLICAS_MIN,
        [DEFAULT_FACTOR_HIGH] = setup->replication_factor > int64_max(setup->node_count, REPLICAS_MIN),
        [INTERNAL_FACTOR] = node && setup->internal_factor < REPLICAS_MIN,
        [DEFAULT_MIN_ISR] = min_isr_is_unsafe(setup->min_insync_replicas, setup->replication_factor),
        [INTERNAL_MIN_ISR] = node && min_isr_is_unsafe(setup->internal_min_isr, setup->internal_factor),
        [DEFAULT_DURABILITY] = node && !setup->fsync,
        [DEFAULT_UNCLEAN] = setup->unclean_election,
        [NO_AUTHORIZER] = !setup->authorizer,
        [ALLOWS_EVERYONE] = setup->authorizer && setup->allow_if_no_acl,
        [NO_HTTP] = !server->serves_http,
        [HTTP_LOOPBACK] = server->serves_http && setup->http.loopback,
        [NOT_SCRAPED] = setup->scrape_age_ms < 0 || setup->scrape_age_ms > SCRAPE_AGE_MAX_MS,
    };

    for (enum rule_id rule = 0; rule < RULE_COUNT; rule++) {
        flag_if(verdict, broken[rule], rule, server->name, NULL);
    }
    for (int32_t i = 0; i < setup->unjournaled_dirs_count; i++) {
        const char *path = arena_copy_string(verdict->arena, setup->unjournaled_dirs[i]).data;

        flag(verdict, NO_JOURNAL, arena_format(verdict->arena, "%s directory %s", server->name, path).data, path);
    }
    for (int32_t i = 0; i < setup->listeners_count; i++) {
        judge_listener(verdict, server->name, &setup->listeners[i]);
    }
    if (server->serves_http && !setup->http.loopback) {
        judge_listener(verdict, server->name, &setup->http);
    }
    flag_if(verdict, string_starts_with(setup->store_endpoint, STRING("http://")), STORE_PLAINTEXT, server->name,
            "store");
    judge_backups(verdict, server);
}

/* Controllers have no rack setting, so that of a node on the same host stands in. Empty if there is none. */
static struct string rack_of_host(const struct production_facts *facts, struct string host)
{
    for (size_t i = 0; i < facts->server_count; i++) {
        if (facts->servers[i].rack.size > 0 && string_equal(facts->servers[i].host, host)) {
            return facts->servers[i].rack;
        }
    }
    return STRING_NULL;
}

static void judge_controllers(struct verdict *verdict, size_t voters)
{
    const struct production_facts *facts = verdict->facts;

    flag_if(verdict, voters > 0 && voters < REPLICAS_MIN, FEW_CONTROLLERS, "controllers", NULL);
    for (size_t i = 0; voters >= REPLICAS_MIN && i < facts->server_count; i++) {
        const struct production_server *server = &facts->servers[i];
        const struct string rack = rack_of_host(facts, server->host);
        size_t lost = 0;

        for (size_t k = 0; server->controller && k < facts->server_count; k++) {
            const struct production_server *other = &facts->servers[k];

            lost += other->controller && (string_equal(server->host, other->host) ||
                                          (rack.size > 0 && string_equal(rack, rack_of_host(facts, other->host))));
        }
        flag_if(verdict, 2 * lost >= voters, CONTROLLERS_TOGETHER, server->name, NULL);
    }
}

static bool is_drained(const struct production_server *node)
{
    return node->setup != NULL && node->setup->cordoned;
}

/* Whether one of the first `count` servers is a node in `rack`. With `open`, drained nodes do not count. */
static bool rack_has_node(const struct production_facts *facts, size_t count, struct string rack, bool open)
{
    for (size_t i = 0; i < count; i++) {
        if (string_equal(rack, facts->servers[i].rack) && !(open && is_drained(&facts->servers[i]))) {
            return true;
        }
    }
    return false;
}

static void judge_nodes(struct verdict *verdict, size_t nodes)
{
    const struct production_facts *facts = verdict->facts;
    size_t racks = 0;
    size_t open_racks = 0;

    flag_if(verdict, nodes > 0 && nodes < REPLICAS_MIN, FEW_NODES, "nodes", NULL);
    for (size_t i = 0; i < facts->server_count; i++) {
        const struct production_server *node = &facts->servers[i];

        if (node->rack.size == 0) {
            flag_if(verdict, !node->controller, NO_RACK, node->name, NULL);
            continue;
        }
        racks += !rack_has_node(facts, i, node->rack, false);
        open_racks += !is_drained(node) && !rack_has_node(facts, i, node->rack, true);
        flag_if(verdict, !string_equal(node->rack, rack_of_host(facts, node->host)), SHARED_HOST, node->name, NULL);
    }
    flag_if(verdict, racks > 0 && racks < REPLICAS_MIN, FEW_RACKS, "nodes", NULL);
    for (size_t i = 0; open_racks < REPLICAS_MIN && i < facts->server_count; i++) {
        const struct production_server *node = &facts->servers[i];

        flag_if(verdict, node->rack.size > 0 && !rack_has_node(facts, facts->server_count, node->rack, true),
                DRAINED_RACK, node->name, NULL);
    }
}

/* Listings silently omit nodes without the client's listener and topics that the ACLs hide, so their lengths are
 * compared with the servers' own counts. */
static void judge_servers(struct verdict *verdict)
{
    const struct production_facts *facts = verdict->facts;
    int64_t registered = 1;
    int64_t topics = -1;
    size_t nodes = 0;
    bool active = false;

    for (size_t i = 0; i < facts->server_count; i++) {
        const struct production_server *server = &facts->servers[i];

        nodes += !server->controller;
        if (server->setup == NULL) {
            flag_unknown(verdict, OF_SERVERS, server->responds ? SERVER_UNDESCRIBED : SERVER_SILENT, server->name);
            continue;
        }
        registered = int64_max(registered, server->setup->node_count);
        topics = int64_max(topics, server->setup->topic_count);
        active |= server->setup->active;
        judge_setup(verdict, server);
    }
    if ((int64_t)nodes < registered) {
        flag_unknown(verdict, OF_SERVERS, ROLE_UNLISTED, "nodes");
    }
    if (nodes == facts->server_count) {
        flag_unknown(verdict, OF_SERVERS, ROLE_UNLISTED, "controllers");
    } else if (!active) {
        flag_unknown(verdict, OF_ACTIVE, ACTIVE_UNKNOWN, "controllers");
    }
    if (topics < 0 || (int64_t)facts->topic_count < topics) {
        flag_unknown(verdict, OF_TOPICS, TOPICS_UNLISTED, "topics");
    }
    judge_controllers(verdict, facts->server_count - nodes);
    judge_nodes(verdict, nodes);
}

/* --- ACLs --- */

/* Rights that only describe, and rights on named topics, are taken as deliberate. */
static void judge_public_acls(struct verdict *verdict, const struct describe_acls_response_resources *resource)
{
    const bool cluster = resource->resource_type == ACL_CLUSTER;
    const bool all_topics = resource->resource_type == ACL_TOPIC && resource->pattern_type == ACL_LITERAL &&
                            string_equal(resource->resource_name, ACL_WILDCARD);

    for (int32_t i = 0; (cluster || all_topics) && i < resource->acls_count; i++) {
        const int8_t operation = resource->acls[i].operation;
        const char *key = acl_operation_name(operation);

        if (operation != ACL_DESCRIBE && operation != ACL_DESCRIBE_CONFIGS && operation != ACL_IDEMPOTENT_WRITE) {
            flag(verdict, PUBLIC_ACL,
                 arena_format(verdict->arena, "%s on %s", key, cluster ? "cluster" : "topic:*").data, key);
        }
    }
}

/* --- findings --- */

/* Frees the subjects' text. */
static void report_rule(struct findings *findings, enum severity severity, const struct rule *rule,
                        struct subjects *subjects)
{
    if (subjects->count > SUBJECTS_SHOWN) {
        buffer_append_format(&subjects->shown, " and %zu more", subjects->count - SUBJECTS_SHOWN);
    }
    if (subjects->count > 0) {
        buffer_append(&subjects->shown, "", 1);
        findings->subject = (const char *)subjects->shown.data;
        findings_add(findings, severity, rule->check != NULL ? rule->check : "production",
                     severity != SEVERITY_ACCEPTED ? rule->advice : NULL, "%s", rule->message);
    }
    findings->subject = "cluster";
    buffer_deinit(&subjects->shown);
}

static void report_check(struct findings *findings, struct verdict *verdict, const struct check *check)
{
    size_t found = 0;

    for (size_t i = 0; i < RULE_COUNT; i++) {
        if (rules[i].check != NULL && strcmp(rules[i].check, check->name) == 0) {
            found += verdict->broken[i].count + verdict->accepted[i].count;
            report_rule(findings, SEVERITY_ERROR, &rules[i], &verdict->broken[i]);
            report_rule(findings, SEVERITY_ACCEPTED, &rules[i], &verdict->accepted[i]);
        }
    }
    if (found == 0 && (verdict->unknown & check->reads) != 0) {
        findings_add(findings, SEVERITY_UNCHECKED, check->name, NULL, "unknown whether %s", check->passed);
    } else if (found == 0) {
        findings_add(findings, SEVERITY_OK, check->name, NULL, "%s", check->passed);
    }
}

void production_judge(struct findings *findings, const struct production_facts *facts)
{
    struct verdict verdict = {.facts = facts, .arena = &findings->arena};

    verdict.exception_used = arena_need(verdict.arena, facts->exception_count + 1, sizeof(bool));
    judge_servers(&verdict);
    if (facts->public_acls == NULL) {
        flag_unknown(&verdict, OF_ACLS, ACLS_UNLISTED, "ACLs");
    }
    for (int32_t i = 0; facts->public_acls != NULL && i < facts->public_acls->resources_count; i++) {
        judge_public_acls(&verdict, &facts->public_acls->resources[i]);
    }
    for (size_t i = 0; i < facts->topic_count; i++) {
        judge_topic(&verdict, &facts->topics[i]);
    }
    for (size_t i = 0; rules[i].check == NULL; i++) {
        report_rule(findings, SEVERITY_UNCHECKED, &rules[i], &verdict.broken[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        report_check(findings, &verdict, &checks[i]);
    }
    for (size_t i = 0; verdict.unknown == 0 && i < facts->exception_count; i++) {
        if (!verdict.exception_used[i]) {
            findings_add(findings, SEVERITY_WARNING, "production", "remove it, or it may hide a later fault",
                         "--accept %s covers nothing", facts->exceptions[i]);
        }
    }
}

size_t production_unchecked(const struct findings *findings)
{
    size_t count = 0;

    for (const struct finding *finding = findings->first; finding != NULL; finding = finding->next) {
        count += finding_is_required_check(finding);
    }
    return count;
}
