/* millrace node restart-check: whether a node may stop now (common/metadata/restart_rule.h), together with the
 * controller on its machine. It needs Kafka's requests only, so it also works while the previous release is being
 * upgraded. What cannot be found out counts as unsafe, except the state of the node's certificate files. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/voters.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/node_command.h"
#include "cli/text/text.h"
#include "common/base/ids.h"
#include "common/metadata/restart_rule.h"
#include "common/rpc/cluster_rules.h"
#include "common/wire/error.h"
#include "wire/list_partition_reassignments.h"

#include <stdlib.h>

#define WHAT "check the restart"
#define EXIT_UNSAFE 3
/* For each step of connecting, which takes two round trips at most. */
#define PROBE_MS 2000
/* Every loop of a node takes part in the response, and one of them may hang. */
#define PROBLEMS_MS 10000
#define POLL_MS 500
#define TABLE_ROWS_MAX 50

struct blocker {
    struct blocker *next;
    struct string topic;
    int32_t partition;
    int32_t replicas;
    int32_t in_sync;
    int32_t min_isr;
    bool unavoidable; /* all its replicas are in sync, so waiting does not help */
};

struct restart_check {
    struct cli *cli;
    int32_t node_id;
    struct arena arena;
    struct reply cluster_reply, quorum_reply, topics_reply, moves_reply, configs_reply;
    const struct list_partition_reassignments_response *moves;
    int32_t *serving; /* the nodes that respond */
    int32_t serving_count;
    bool controlled; /* a controller is active */
    int32_t voter_id; /* the controller on the node's machine; -1: none */
    struct voter_restart voter;
    bool voter_needed; /* the quorum cannot spare it */
    struct string start_problem; /* why the node would not start again; null: it knows of nothing */
    struct blocker *blockers;
    struct blocker **last;
    int32_t blocker_count;
    int32_t ignored_count;
    bool unavoidable; /* one of the blockers is */
};

/* A node that does not respond may need the restart, so its silence forbids nothing. */
static void find_start_problem(struct restart_check *check, struct server *node)
{
    struct reply reply = {.done = false};
    const struct describe_cluster_response *body =
        server_wait(node, PROBE_MS) ? cluster_describe_problems(node, PROBLEMS_MS, &reply) : NULL;

    check->start_problem = arena_copy_string(&check->arena, cluster_problem(body, "certificate_refused"));
    reply_deinit(&reply);
}

/* A node that has just died stays in the ISRs until it is fenced, so each node is asked whether it is alive. */
static bool find_serving_nodes(struct restart_check *check, struct server *server)
{
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(server, WHAT, &check->cluster_reply);
    bool known = false;

    if (cluster == NULL) {
        return false;
    }
    check->serving = arena_need(&check->arena, (size_t)cluster->brokers_count + 1, sizeof(*check->serving));
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        (void)server_at_host(server->session, cluster->brokers[i].host, cluster->brokers[i].port);
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &cluster->brokers[i];
        struct server *peer = server_at_host(server->session, node->host, node->port);

        if (node->broker_id == check->node_id) {
            known = true;
            find_start_problem(check, peer);
        }
        if (node->broker_id == check->node_id || (!node->is_fenced && server_wait(peer, PROBE_MS))) {
            check->serving[check->serving_count++] = node->broker_id;
        }
    }
    if (!known) {
        cli_error("the cluster has no node %d", check->node_id);
        cli_hint("list the nodes: millrace node ls");
    }
    return known;
}

/* The node forwards DescribeQuorum to the active controller, so a response also shows that the node is not cut off
 * with old metadata. False after an error line. */
static bool find_controller(struct restart_check *check, struct server *server)
{
    const struct describe_quorum_response *body =
        server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &check->quorum_reply);
    const bool denied = body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED;

    check->controlled = body != NULL && body->error_code == ERROR_NONE && body->topics_count == 1 &&
                        body->topics[0].partitions_count == 1 && body->topics[0].partitions[0].error_code == ERROR_NONE;
    if (denied) {
        (void)server_check(server, WHAT, body->error_code, body->error_message);
    }
    return !denied;
}

/* The node's host, or null if it shares that with another node, as in a local cluster. */
static struct string own_host(const struct restart_check *check)
{
    const struct describe_cluster_response *cluster = reply_body(&check->cluster_reply);
    struct string host = STRING_NULL;
    int32_t sharing = 0;

    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        host = cluster->brokers[i].broker_id == check->node_id ? cluster->brokers[i].host : host;
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        sharing += string_equal(cluster->brokers[i].host, host);
    }
    return sharing == 1 ? host : STRING_NULL;
}

static bool shares_host(const struct restart_check *check)
{
    return own_host(check).data == NULL && ids_have(check->serving, check->serving_count, check->node_id);
}

/* A reboot also stops the controller that has the node's host name. */
static void check_voter(struct restart_check *check)
{
    const struct describe_quorum_response *quorum = reply_body(&check->quorum_reply);
    const struct string host = own_host(check);

    for (int32_t i = 0; host.data != NULL && i < quorum->nodes_count && !check->voter_needed; i++) {
        const struct describe_quorum_response_nodes *node = &quorum->nodes[i];
        const struct voter_restart voter = voter_restart_of(quorum_of(quorum), node->node_id);

        if (node->listeners_count > 0 && string_equal(node->listeners->host, host) &&
            voter.verdict != VOTER_RESTART_UNKNOWN_ID) {
            const bool unavoidable = voter.verdict == VOTER_RESTART_UNAVOIDABLE;

            check->voter_id = node->node_id;
            check->voter = voter;
            check->voter_needed = voter.verdict != VOTER_RESTART_SAFE &&
                                  !(unavoidable && arguments_has(&check->cli->arguments, "ignore-unavoidable"));
            check->unavoidable = check->unavoidable || (unavoidable && check->voter_needed);
        }
    }
}

static bool is_in_sync(const struct metadata_response_topics_partitions *partition, int32_t node_id)
{
    return partition->leader_id >= 0 && ids_have(partition->isr_nodes, partition->isr_nodes_count, node_id);
}

static int compare_topics(const void *a, const void *b)
{
    return string_compare(((const struct describe_configs_response_results *)a)->resource_name,
                          ((const struct describe_configs_response_results *)b)->resource_name);
}

/* min.insync.replicas of all topics, sorted by name. NULL after an error line. */
static const struct describe_configs_response *find_minimums(struct restart_check *check, struct server *server,
                                                             const struct metadata_response *topics)
{
    struct string key = STRING("min.insync.replicas");
    struct describe_configs_request request = {.resources_count = topics->topics_count};
    const struct describe_configs_response *body;

    request.resources = arena_need(&check->arena, (size_t)topics->topics_count + 1, sizeof(*request.resources));
    for (int32_t i = 0; i < topics->topics_count; i++) {
        request.resources[i] = (struct describe_configs_request_resources){.resource_type = RESOURCE_TOPIC,
                                                                           .resource_name = topics->topics[i].name,
                                                                           .configuration_keys = &key,
                                                                           .configuration_keys_count = 1};
    }
    body = server_call_or_complain(server, WHAT, API_DESCRIBE_CONFIGS, &request, &check->configs_reply);
    if (body != NULL && body->results_count > 1) {
        qsort(body->results, (size_t)body->results_count, sizeof(*body->results), compare_topics);
    }
    return body;
}

/* `adding` is by partition index. */
static void count_adding(const struct restart_check *check, const struct metadata_response_topics *topic,
                         int32_t *adding)
{
    for (int32_t t = 0; t < check->moves->topics_count; t++) {
        const struct list_partition_reassignments_response_topics *moving = &check->moves->topics[t];

        for (int32_t p = 0; p < moving->partitions_count && string_equal(moving->name, topic->name); p++) {
            if ((uint32_t)moving->partitions[p].partition_index < (uint32_t)topic->partitions_count) {
                adding[moving->partitions[p].partition_index] = moving->partitions[p].adding_replicas_count;
            }
        }
    }
}

static void check_topic(struct restart_check *check, const struct metadata_response_topics *topic, int32_t min_isr)
{
    int32_t *adding = arena_need(&check->arena, (size_t)topic->partitions_count + 1, sizeof(*adding));

    count_adding(check, topic, adding);
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        const struct metadata_response_topics_partitions *partition = &topic->partitions[p];
        const int32_t index = partition->partition_index;
        const int32_t added = (uint32_t)index < (uint32_t)topic->partitions_count ? adding[index] : 0;
        struct blocker found = {.topic = topic->name,
                                .partition = index,
                                .replicas = partition->replica_nodes_count - added,
                                .min_isr = min_isr};

        for (int32_t i = 0; i < partition->isr_nodes_count; i++) {
            found.in_sync += ids_have(check->serving, check->serving_count, partition->isr_nodes[i]) ? 1 : 0;
        }
        if (!is_in_sync(partition, check->node_id) ||
            !partition_blocks_restart(found.in_sync, found.replicas, min_isr)) {
            continue;
        }
        found.unavoidable = found.in_sync >= partition->replica_nodes_count;
        if (found.unavoidable && arguments_has(&check->cli->arguments, "ignore-unavoidable")) {
            check->ignored_count++;
            continue;
        }
        *check->last = memcpy(arena_need(&check->arena, 1, sizeof(found)), &found, sizeof(found));
        check->last = &(*check->last)->next;
        check->blocker_count++;
        check->unavoidable = check->unavoidable || found.unavoidable;
    }
}

/* False after an error line. */
static bool check_topics(struct restart_check *check, struct server *server)
{
    const struct list_partition_reassignments_request all = {.timeout_ms = (int32_t)check->cli->timeout_ms,
                                                             .topics_count = -1};
    const struct describe_configs_response *minimums;
    const struct metadata_response *topics;

    check->moves = server_call_or_complain(server, WHAT, API_LIST_PARTITION_REASSIGNMENTS, &all, &check->moves_reply);
    if (check->moves == NULL || !server_check(server, WHAT, check->moves->error_code, check->moves->error_message)) {
        return false;
    }
    topics = cluster_topics(server, NULL, 0, &check->topics_reply);
    if (topics == NULL) {
        server_complain_call(server, WHAT, API_METADATA, &check->topics_reply);
        return false;
    }
    minimums = find_minimums(check, server, topics);
    for (int32_t i = 0; minimums != NULL && i < topics->topics_count; i++) {
        const struct describe_configs_response_results key = {.resource_name = topics->topics[i].name};
        const struct describe_configs_response_results *result =
            minimums->results_count > 0
                ? bsearch(&key, minimums->results, (size_t)minimums->results_count, sizeof(key), compare_topics)
                : NULL;

        if (result != NULL && result->error_code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
            continue; /* it was deleted a moment ago */
        }
        if (result == NULL || result->configs_count != 1 || result->configs[0].value.data == NULL) {
            const bool explained = result != NULL && result->error_code != ERROR_NONE;

            cli_topic_error("read min.insync.replicas of", key.resource_name, server->name,
                            explained ? result->error_code : (int16_t)ERROR_UNKNOWN_SERVER_ERROR,
                            explained ? result->error_message : STRING_NULL);
            return false;
        }
        check_topic(check, &topics->topics[i],
                    (int32_t)strtol(arena_copy_string(&check->arena, result->configs[0].value).data, NULL, 10));
    }
    return minimums != NULL;
}

static void print_json(const struct restart_check *check, bool safe)
{
    struct json_writer *json = cli_json_begin(check->cli);

    json_member_number(json, "node", check->node_id);
    json_member_bool(json, "safe", safe);
    json_member_bool(json, "controller_active", check->controlled);
    json_member_known(json, "controller", check->voter_id);
    json_member_bool(json, "controller_needed", check->voter_needed);
    json_member_string(json, "start_problem", check->start_problem);
    json_member_number(json, "ignored", check->ignored_count);
    json_name(json, "blockers");
    json_begin_array(json);
    for (const struct blocker *blocker = check->blockers; blocker != NULL; blocker = blocker->next) {
        json_begin_object(json);
        json_member_string(json, "topic", blocker->topic);
        json_member_number(json, "partition", blocker->partition);
        json_member_number(json, "replicas", blocker->replicas);
        json_member_number(json, "in_sync", blocker->in_sync);
        json_member_number(json, "min_insync_replicas", blocker->min_isr);
        json_member_bool(json, "unavoidable", blocker->unavoidable);
        json_end_object(json);
    }
    json_end_array(json);
    cli_json_end(check->cli);
}

static void print_blockers(const struct restart_check *check)
{
    struct table table;

    table_init(&table, "TOPIC PARTITION> REPLICAS> IN-SYNC> MIN-ISR> WOULD");
    for (const struct blocker *blocker = check->blockers; blocker != NULL; blocker = blocker->next) {
        if (table_rows(&table) < TABLE_ROWS_MAX) {
            table_string(&table, blocker->topic);
            table_cell(&table, "%d", blocker->partition);
            table_cell(&table, "%d", blocker->replicas);
            table_cell(&table, "%d", blocker->in_sync);
            table_cell(&table, "%d", blocker->min_isr);
            table_cell(&table, "%s%s", blocker->in_sync == 1 ? "lose its leader" : "refuse acks=all",
                       blocker->unavoidable ? " (unavoidable)" : "");
        }
    }
    cli_table_end(check->cli, &table);
    if (check->blocker_count > TABLE_ROWS_MAX) {
        cli_note("only %d partitions are shown; -o json lists all", TABLE_ROWS_MAX);
    }
    cli_hint(check->unavoidable ? "waiting does not help the unavoidable ones; add replicas: millrace move plan "
                                  "--replicas N; or accept the outage: --ignore-unavoidable"
                                : "see what millrace status reports, and wait for the replicas to catch up: --wait");
}

static void print_text(const struct restart_check *check, bool safe)
{
    struct buffer *text = &check->cli->text;

    buffer_append_format(text, "Node %d", check->node_id);
    if (check->voter_id >= 0) {
        buffer_append_format(text, " and controller %d, which shares its machine,", check->voter_id);
    }
    buffer_append_format(text, " may %sstop now", safe ? "" : "not ");
    if (!check->controlled) {
        buffer_append_format(text, ": no active controller responds, so its partitions would get no new leader");
    } else if (check->start_problem.data != NULL) {
        buffer_append_format(text, ": ");
        text_append_shown(text, check->start_problem);
    } else if (check->voter_needed) {
        buffer_append_format(text, ": %d of the %d voters would remain in sync, which is no majority",
                             check->voter.remaining, check->voter.voters);
    } else if (!safe) {
        buffer_append_format(text, ": %d partition%s the node\n", check->blocker_count,
                             check->blocker_count == 1 ? " needs" : "s need");
    } else if (check->ignored_count > 0) {
        buffer_append_format(text, "; %d partition%s will be unavailable meanwhile", check->ignored_count,
                             check->ignored_count == 1 ? "" : "s");
    }
    buffer_append(text, "\n", 1);
    (void)cli_print(buffer_bytes(text));
    buffer_clear(text);
    if (check->blocker_count > 0) {
        print_blockers(check);
    } else if (check->voter_needed) {
        cli_hint(check->unavoidable ? "waiting does not help; accept the outage: --ignore-unavoidable"
                                    : "see what millrace quorum reports, and wait for the others: --wait");
    } else if (safe && shares_host(check)) {
        cli_hint("other nodes have the same host name, so no controller was checked: millrace quorum restart-check ID");
    }
}

/* Returns the exit code. Sets `last` if waiting cannot help. Prints a verdict if the node may stop or `last` is set. */
static int check_once(struct cli *cli, int32_t node_id, bool *last)
{
    struct restart_check check = {.cli = cli, .node_id = node_id, .voter_id = -1};
    struct server *server = cli_node(cli);
    int code = EXIT_FAILED;

    arena_init(&check.arena, SIZE_MAX / 2);
    check.last = &check.blockers;
    if (server != NULL && sees_all_topics(server) && find_controller(&check, server) &&
        find_serving_nodes(&check, server) && (!check.controlled || check_topics(&check, server))) {
        if (check.controlled) {
            check_voter(&check);
        }
        const bool needed = check.blocker_count > 0 || check.voter_needed;

        code = check.controlled && !needed && check.start_problem.data == NULL ? EXIT_DONE : EXIT_UNSAFE;
        *last = *last || check.unavoidable;
        if (*last || code == EXIT_DONE) {
            (cli->json ? print_json : print_text)(&check, code == EXIT_DONE);
        }
    }
    reply_deinit(&check.cluster_reply);
    reply_deinit(&check.quorum_reply);
    reply_deinit(&check.topics_reply);
    reply_deinit(&check.moves_reply);
    reply_deinit(&check.configs_reply);
    arena_deinit(&check.arena);
    return code;
}

int node_restart_check_command(struct cli *cli)
{
    const int32_t node_id = node_id_argument(cli);
    struct session *session = node_id >= 0 ? cli_session(cli) : NULL;
    uint64_t deadline_ns;

    if (session == NULL) {
        return node_id < 0 ? EXIT_USAGE : EXIT_FAILED;
    }
    deadline_ns = env_now_ns(session->env) + (arguments_has(&cli->arguments, "wait") ? cli->timeout_ms * NS_PER_MS : 0);
    for (;;) {
        bool last = env_now_ns(session->env) >= deadline_ns;
        const int code = check_once(cli, node_id, &last);

        if (last || code != EXIT_UNSAFE) {
            return code;
        }
        session_sleep(session, POLL_MS);
    }
}
