/* millrace node drain, undrain, remove: a node is emptied, filled again, forgotten. A drained node runs on and may be
 * stopped for good; it gets nothing new (cordoned.log.dirs, KIP-1066) until it is undrained. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/confirm.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/node_command.h"
#include "cli/reassignment/apply.h"
#include "common/base/ids.h"
#include "common/wire/error.h"
#include "wire/unregister_broker.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The interval at which the progress of reassignments is polled. */
#define POLL_MS 500

int32_t node_id_argument(const struct cli *cli)
{
    const char *text = cli->arguments.values[0];
    char *end;
    const long id = strtol(text, &end, 10);

    if (end == text || *end != 0 || id < 0 || id > INT32_MAX) {
        cli_error("\"%s\" is not a valid node id", text);
        cli_hint("list the nodes: millrace node ls");
        return -1;
    }
    return (int32_t)id;
}

/* Prints the result of a command that has succeeded, if it is wanted as JSON. */
static int node_done(struct cli *cli, int32_t id, const char *state)
{
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "node", id);
        json_member_text(&cli->writer, "state", state);
        cli_json_end(cli);
    }
    return EXIT_DONE;
}

/* Whether the node gets new replicas. False after an error line. */
static bool cordon(struct server *server, int32_t id, bool cordoned)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = STRING(CORDON_KEY),
        .config_operation = cordoned ? OPERATION_SET : OPERATION_UNSET,
        .value = cordoned ? STRING("*") : STRING_NULL};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_NODE, .configs = &config, .configs_count = 1};
    char name[16];

    snprintf(name, sizeof(name), "%d", id);
    resource.resource_name = string_of(name);
    return configs_alter(server, cordoned ? "drain the node" : "undrain the node", &resource, false);
}

/* The number of replicas on the node, including those being reassigned; -1: the Metadata request failed. */
static int64_t count_replicas(struct server *server, int32_t id)
{
    struct reply reply = {.done = false};
    const struct metadata_response *topics = cluster_topics(server, NULL, 0, &reply);
    const int64_t count = topics != NULL ? cluster_node_load(topics, id).holds : -1;

    reply_deinit(&reply);
    return count;
}

/* Only an ACL for all topics covers the name "*". */
bool sees_all_topics(struct server *server)
{
    const char *const name = "*";
    struct reply reply;
    const struct metadata_response *body = cluster_topics(server, &name, 1, &reply);
    const bool denied =
        body != NULL && body->topics_count == 1 && body->topics[0].error_code == ERROR_TOPIC_AUTHORIZATION_FAILED;

    if (denied) {
        cli_resource_error("cannot count the node's replicas", (struct named_resource){ACL_TOPIC, ACL_WILDCARD},
                           server->name, ERROR_TOPIC_AUTHORIZATION_FAILED, STRING_NULL);
    }
    reply_deinit(&reply);
    return !denied;
}

/* Plans and applies the moves that empty the node; false after an error line. */
static bool move_replicas_off(struct cli *cli, struct server *server, struct reassignment_draft *draft, int32_t id)
{
    struct reassignment_plan *plan = &draft->plan;
    const bool forced = arguments_has(&cli->arguments, "force");

    if (!reassignment_plan_empty(plan, id)) {
        cli_error("not enough other nodes for the replication factor of some topics");
        cli_hint("add or undrain a node, or lower their replication factor: millrace move plan --replicas N");
        cli_note("  internal topics grow back to offsets.topic.replication.factor, "
                 "transaction.state.log.replication.factor and share.coordinator.state.topic.replication.factor: "
                 "lower these in the nodes' configuration files first");
        return false;
    }
    if (!reassignment_draft_check_racks(draft, id, !forced) ||
        (!cluster_space_check(&draft->space, plan->rows, plan->row_count, NULL, 0, !forced) && !forced)) {
        return false;
    }
    return reassignments_apply(cli, server, plan->rows, plan->row_count, &draft->space, forced) ==
           (int64_t)reassignment_plan_changes(plan);
}

/* Begins the moves; false after an error line. */
static bool empty_node(struct cli *cli, struct server *server, struct server *metadata, int32_t id)
{
    struct reassignment_draft draft;
    bool begun = false;

    if (!reassignment_draft_init(&draft, cli, server, metadata, NULL, 0, "drain the node")) {
        return false;
    }
    if (reassignment_plan_knows(&draft.plan, id)) {
        begun = move_replicas_off(cli, server, &draft, id);
    } else {
        cli_error("the cluster has no node %d", id);
        cli_hint("list the nodes: millrace node ls");
    }
    reassignment_draft_deinit(&draft);
    return begun;
}

/* Until nothing is left on the node. */
static bool wait_until_empty(struct session *session, struct server *metadata, int32_t id)
{
    int64_t reported = -1;

    for (;;) {
        const int64_t left = count_replicas(metadata, id);

        if (left == 0) {
            return true;
        }
        if (left < 0) {
            cli_error("%s no longer returns topic metadata; the reassignments continue in the background",
                      metadata->name);
            return false;
        }
        if (left != reported) {
            cli_note("%" PRId64 " replica%s left on node %d", left, left == 1 ? "" : "s", id);
            reported = left;
        }
        session_sleep(session, POLL_MS);
    }
}

int node_drain_command(struct cli *cli)
{
    const int32_t id = node_id_argument(cli);
    struct server *server = id >= 0 ? cli_admin(cli) : NULL;
    struct server *metadata = server != NULL ? session_metadata(cli->session) : NULL;

    if (id < 0) {
        return EXIT_USAGE;
    }
    if (metadata == NULL || !sees_all_topics(metadata) || !cordon(server, id, true)) {
        return EXIT_FAILED;
    }
    if (!empty_node(cli, server, metadata, id)) {
        /* Reassignments that have started continue, but the node accepts new replicas again. */
        (void)cordon(server, id, false);
        return EXIT_FAILED;
    }
    if (arguments_has(&cli->arguments, "no-wait")) {
        cli_note("node %d is draining; check the progress: millrace move status", id);
        return node_done(cli, id, "draining");
    }
    if (!wait_until_empty(cli->session, metadata, id)) {
        return EXIT_FAILED;
    }
    cli_note("node %d is empty: it can be stopped, and removed with millrace node remove %d", id, id);
    return node_done(cli, id, "drained");
}

static bool leaves(const void *context, struct string topic,
                   const struct list_partition_reassignments_response_topics_partitions *row)
{
    (void)topic;
    return ids_have(row->removing_replicas, row->removing_replicas_count, *(const int32_t *)context);
}

/* Cancels the reassignments that would remove replicas from the node; false after an error line. */
static bool cancel_removals(const struct cli *cli, struct server *server, int32_t id)
{
    size_t count;
    const int64_t cancelled = reassignments_cancel(cli, server, leaves, &id, &count);

    return cancelled == (int64_t)count;
}

int node_undrain_command(struct cli *cli)
{
    const int32_t id = node_id_argument(cli);
    struct server *server = id >= 0 ? cli_admin(cli) : NULL;

    if (id < 0) {
        return EXIT_USAGE;
    }
    if (server == NULL || !cordon(server, id, false) || !cancel_removals(cli, server, id)) {
        return EXIT_FAILED;
    }
    cli_note("node %d accepts new replicas again; to rebalance the existing ones: millrace move plan", id);
    return node_done(cli, id, "undrained");
}

/* False after an error line: a node that runs would register again, and what it holds would lose a replica for good. */
static bool may_be_removed(struct server *metadata, int32_t id, bool forced)
{
    struct reply reply = {.done = false};
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(metadata, "remove the node", &reply);
    const int64_t replicas = count_replicas(metadata, id);
    bool may = cluster != NULL && (forced || sees_all_topics(metadata));

    for (int32_t i = 0; may && i < cluster->brokers_count; i++) {
        if (cluster->brokers[i].broker_id == id && !cluster->brokers[i].is_fenced) {
            cli_error("node %d is running and would register again immediately", id);
            cli_hint("stop it first");
            may = false;
        }
    }
    if (may && replicas != 0 && !forced) {
        cli_error("node %d still has %" PRId64 " replicas", id, replicas);
        cli_hint("reassign them: millrace node drain %d; or abandon them with --force", id);
        may = false;
    }
    reply_deinit(&reply);
    return may;
}

int node_remove_command(struct cli *cli)
{
    const int32_t id = node_id_argument(cli);
    struct server *server = id >= 0 ? cli_admin(cli) : NULL;
    struct server *metadata = server != NULL ? session_metadata(cli->session) : NULL;
    struct unregister_broker_request request;
    struct reply reply;
    int code = EXIT_FAILED;

    if (id < 0) {
        return EXIT_USAGE;
    }
    if (metadata == NULL || !may_be_removed(metadata, id, arguments_has(&cli->arguments, "force")) ||
        !confirm(cli, "remove node %d from the cluster", id)) {
        return EXIT_FAILED;
    }
    unregister_broker_request_init(&request);
    request.broker_id = id;
    const struct unregister_broker_response *body =
        server_call_or_complain(server, "remove the node", API_UNREGISTER_BROKER, &request, &reply);

    if (body != NULL && server_check(server, "remove the node", body->error_code, body->error_message)) {
        cli_note("node %d removed", id);
        code = node_done(cli, id, "removed");
    }
    reply_deinit(&reply);
    return code;
}
