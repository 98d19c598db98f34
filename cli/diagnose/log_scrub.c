/* millrace log scrub: starts a pass of the scrub on each node, and with --wait polls for the result. */
#include "cli/diagnose/diagnose_commands.h"
#include "cli/diagnose/inventory.h"
#include "common/base/memory.h"
#include "common/rpc/problems.h"

#include <inttypes.h>
#include <stdio.h>

#define SCRUB_POLL_MS 200

struct node_scrub {
    const struct member *member;
    bool failed;                                      /* after an error line */
    struct describe_cluster_response_integrity first; /* when the pass was requested */
    struct describe_cluster_response_integrity last;
    struct reply reply; /* the last one */
};

/* Never reconnects, because a node's counters begin again when it restarts. */
static void scrub_query(const struct cli *cli, struct node_scrub *node, bool start)
{
    struct server *server = node->member->server;
    char what[sizeof("follow the scrub of ") + sizeof(node->member->name)];
    const struct describe_cluster_response *body;
    struct describe_cluster_request request;

    (void)snprintf(what, sizeof(what), "%s the scrub of %s", start ? "start" : "follow", node->member->name);
    node->failed = true;
    if (node->member->fenced) {
        cli_error("cannot %s: it is fenced", what);
        return;
    }
    if (!server_wait(server, cli->timeout_ms)) {
        server_complain(server, what, server_why(server));
        return;
    }
    describe_cluster_request_init(&request);
    request.include_problems = true;
    request.start_scrub = start;
    reply_deinit(&node->reply);
    body = server_call_or_complain(server, what, API_DESCRIBE_CLUSTER, &request, &node->reply);
    if (body == NULL || !server_check(server, what, body->error_code, body->error_message)) {
        return;
    }
    if (body->integrity_count <= 0) {
        cli_error("cannot %s: it is not Millrace, or is older", what);
        return;
    }
    node->failed = false;
    node->last = *body->integrity;
    if (start) {
        node->first = node->last;
    }
}

/* Waits for the passes without a limit, and then up to the command's timeout for the repairs. */
static void scrub_wait(const struct cli *cli, struct node_scrub *nodes, size_t count)
{
    uint64_t deadline_ns = 0;
    bool scrubbing = true;
    bool repairing = false;

    while (scrubbing || (repairing && !session_is_past(cli->session, deadline_ns))) {
        if (scrubbing) {
            deadline_ns = env_now_ns(cli->session->env) + cli->timeout_ms * NS_PER_MS;
        }
        session_sleep(cli->session, SCRUB_POLL_MS);
        scrubbing = false;
        repairing = false;
        for (struct node_scrub *node = nodes; node < nodes + count; node++) {
            if (!node->failed) {
                scrub_query(cli, node, false);
            }
            scrubbing = scrubbing || (!node->failed && node->last.scrub_requested);
            repairing = repairing || (!node->failed && node->last.repairing > 0);
        }
    }
}

static const char *scrub_state(const struct node_scrub *node, bool waited)
{
    if (node->failed) {
        return "unknown";
    }
    if (!waited) {
        return node->first.scrub_started ? "started" : "running";
    }
    return node->last.scrub_incomplete ? "incomplete" : "complete";
}

static void scrub_print_row(struct cli *cli, struct table *table, const struct node_scrub *node, bool waited)
{
    const struct {
        const char *name;
        int64_t value;
    } figures[] = {{"bytes", node->last.scrub_bytes - node->first.scrub_bytes},
                   {"found", node->last.found - node->first.found},
                   {"repaired", node->last.repaired - node->first.repaired},
                   {"damaged", node->last.damaged}};
    const size_t count = waited ? ARRAY_COUNT(figures) : 0;

    if (cli->json) {
        json_begin_object(&cli->writer);
        json_member_number(&cli->writer, "id", node->member->id);
        json_member_text(&cli->writer, "pass", scrub_state(node, waited));
        for (size_t i = 0; i < count; i++) {
            json_member_known(&cli->writer, figures[i].name, node->failed ? -1 : figures[i].value);
        }
        json_end_object(&cli->writer);
    }
    table_cell(table, "%d", node->member->id);
    table_cell(table, "%s", scrub_state(node, waited));
    for (size_t i = 0; i < count; i++) {
        table_cell(table, node->failed ? "-" : "%" PRId64, figures[i].value);
    }
}

/* Whether the node's pass is complete and no damage remains. False after error lines. */
static bool scrub_is_clean(const struct node_scrub *node)
{
    const struct describe_cluster_response *body = reply_body(&node->reply);

    if (node->last.scrub_incomplete) {
        cli_error("%s has not read all replicas: see scrub_skipped or log_directory_failed in its log",
                  node->member->name);
    }
    for (int32_t i = 0; node->last.damaged > 0 && i < body->problems_count; i++) {
        if (body->problems[i].severity != PROBLEM_NOTICE) {
            cli_error("%s: %.*s", node->member->name, STRING_ARGS(body->problems[i].message));
        }
    }
    return !node->last.scrub_incomplete && node->last.damaged == 0;
}

static bool scrub_nodes(struct cli *cli, struct node_scrub *nodes, size_t count)
{
    const bool wait = arguments_has(&cli->arguments, "wait");
    struct table table;
    bool clean = true;

    for (size_t i = 0; i < count; i++) {
        scrub_query(cli, &nodes[i], true);
        if (!nodes[i].failed && !nodes[i].first.scrub_started) {
            cli_note("%s continues the pass that was requested earlier", nodes[i].member->name);
        }
    }
    if (wait) {
        scrub_wait(cli, nodes, count);
    }
    cli_rows_begin(cli, "nodes", wait ? "NODE> PASS BYTES> FOUND> REPAIRED> DAMAGED>" : "NODE> PASS", &table);
    for (size_t i = 0; i < count; i++) {
        scrub_print_row(cli, &table, &nodes[i], wait);
    }
    cli_rows_end(cli, &table, true);
    for (size_t i = 0; i < count; i++) {
        clean = !nodes[i].failed && (!wait || scrub_is_clean(&nodes[i])) && clean;
        reply_deinit(&nodes[i].reply);
    }
    return clean;
}

int log_scrub_command(struct cli *cli)
{
    struct inventory inventory = {0};
    struct node_scrub *nodes;
    size_t count = 0;
    size_t named;
    bool clean = false;

    if (!cli_option_ids(cli, "node", INT32_MAX, &named)) {
        return EXIT_USAGE;
    }
    if (cli_session(cli) == NULL || !inventory_find(&inventory, cli->session, CLUSTER_NODES)) {
        return EXIT_FAILED;
    }
    nodes = memory_alloc_zero(inventory.count + 1, sizeof(*nodes));
    for (size_t i = 0; i < inventory.count; i++) {
        if (cli_option_selects(cli, "node", inventory.members[i].id)) {
            nodes[count++].member = &inventory.members[i];
        }
    }
    if (count > 0 && count >= named) {
        clean = scrub_nodes(cli, nodes, count);
    } else {
        cli_error("the cluster has no such node");
        cli_hint("list the nodes: millrace node ls");
    }
    memory_free(nodes);
    inventory_deinit(&inventory);
    return clean ? EXIT_DONE : EXIT_FAILED;
}
