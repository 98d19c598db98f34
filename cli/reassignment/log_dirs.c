/* Moves between log directories, as requests: see log_dirs.h. */
#include "cli/reassignment/log_dirs.h"

#include "cli/client/cluster.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/alter_replica_log_dirs.h"

#include <stdio.h>
#include <stdlib.h>

#define MOVES_PER_REQUEST 500
#define RETRY_MS 100

struct move_request {
    struct alter_replica_log_dirs_request_dirs dirs[MOVES_PER_REQUEST];
    struct alter_replica_log_dirs_request_dirs_topics topics[MOVES_PER_REQUEST];
};

static int compare_nodes(const void *left, const void *right)
{
    const int32_t a = ((const struct log_dir_move *)left)->node;
    const int32_t b = ((const struct log_dir_move *)right)->node;

    return (a > b) - (a < b);
}

/* The order of a response's partitions is not specified. */
static int16_t error_of_move(const struct alter_replica_log_dirs_response *body, const struct log_dir_move *move)
{
    for (int32_t i = 0; i < body->results_count; i++) {
        const struct alter_replica_log_dirs_response_results *topic = &body->results[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            if (topic->partitions[j].partition_index == move->partition &&
                string_equal(topic->topic_name, move->topic)) {
                return topic->partitions[j].error_code;
            }
        }
    }
    return ERROR_UNKNOWN_SERVER_ERROR;
}

/* False after an error line. */
static bool send_moves(struct server *node, struct log_dir_move *moves, size_t count, struct reply *reply)
{
    struct move_request *parts = memory_alloc_zero(1, sizeof(*parts));
    const struct alter_replica_log_dirs_request request = {.dirs = parts->dirs, .dirs_count = (int32_t)count};
    bool responded;

    for (size_t i = 0; i < count; i++) {
        parts->dirs[i].path = moves[i].path;
        parts->dirs[i].topics = &parts->topics[i];
        parts->dirs[i].topics_count = 1;
        parts->topics[i].name = moves[i].topic;
        parts->topics[i].partitions = &moves[i].partition;
        parts->topics[i].partitions_count = 1;
    }
    responded = server_call_or_complain(node, "apply log_dirs", API_ALTER_REPLICA_LOG_DIRS, &request, reply) != NULL;
    memory_free(parts);
    return responded;
}

/* Up to MOVES_PER_REQUEST moves of one node. Returns how many it accepted. */
static size_t apply_at_node(struct server *node, struct log_dir_move *moves, size_t count, uint64_t deadline_ns)
{
    size_t accepted = 0;

    while (count > 0) {
        const bool last_try = env_now_ns(node->session->env) >= deadline_ns;
        size_t pending = 0;
        struct reply reply;
        const bool responded = send_moves(node, moves, count, &reply);

        for (size_t i = 0; responded && i < count; i++) {
            const int16_t error = error_of_move(reply_body(&reply), &moves[i]);
            char what[600];

            if (error == ERROR_NONE) {
                accepted++;
            } else if (!last_try &&
                       (error == ERROR_REPLICA_NOT_AVAILABLE || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)) {
                moves[pending++] = moves[i];
            } else {
                snprintf(what, sizeof(what), "cannot move %.*s-%d to %.*s", STRING_ARGS(moves[i].topic),
                         moves[i].partition, STRING_ARGS(moves[i].path));
                cli_server_error(what, node->name, error, STRING_NULL);
            }
        }
        reply_deinit(&reply);
        count = pending;
        if (count > 0) {
            session_sleep(node->session, RETRY_MS);
        }
    }
    return accepted;
}

/* NULL after an error line. */
static struct server *connect_to_node(struct cli *cli, const struct describe_cluster_response *cluster, int32_t id)
{
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (cluster->brokers[i].broker_id == id && !cluster->brokers[i].is_fenced) {
            struct server *node = server_at_host(cli->session, cluster->brokers[i].host, cluster->brokers[i].port);

            if (node != NULL && server_wait(node, cli->timeout_ms)) {
                return node;
            }
        }
    }
    cli_error("cannot apply log_dirs: node %d is not available", id);
    cli_hint("apply the plan again when the node is back");
    return NULL;
}

size_t reassignments_apply_log_dirs(struct cli *cli, struct server *server, struct log_dir_move *moves, size_t count)
{
    const uint64_t deadline_ns = env_now_ns(cli->session->env) + cli->timeout_ms * NS_PER_MS;
    struct reply reply = {.done = false};
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(server, "apply log_dirs", &reply);
    size_t accepted = 0;

    qsort(moves, count, sizeof(*moves), compare_nodes);
    for (size_t first = 0, end = 0; cluster != NULL && first < count; first = end) {
        struct server *node = connect_to_node(cli, cluster, moves[first].node);

        while (end < count && moves[end].node == moves[first].node &&
               (node == NULL || end - first < MOVES_PER_REQUEST)) {
            end++;
        }
        if (node != NULL) {
            accepted += apply_at_node(node, moves + first, end - first, deadline_ns);
        }
    }
    reply_deinit(&reply);
    return accepted;
}
