/* See balance_command.h. The active controller describes its balancer in tagged fields of DescribeQuorum. */
#include "cli/cluster/balance_command.h"

#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/text/text.h"
#include "cli/text/times.h"
#include "common/balance/view.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdio.h>

#define PLANNING_POLL_MS 100
#define TEXT_SIZE 400

static struct describe_quorum_request request_for(enum balancer_view view)
{
    struct describe_quorum_request request = cluster_quorum_request;

    request.include_balancer = (int8_t)view;
    return request;
}

/* NULL after an error line. The reply is for reply_deinit in any case. */
static const struct describe_quorum_response_balancer *ask(struct server *server, enum balancer_view view,
                                                           struct reply *reply)
{
    const char *what = "describe the balancer";
    const struct describe_quorum_request request = request_for(view);
    const struct describe_quorum_response *body =
        server_call_or_complain(server, what, API_DESCRIBE_QUORUM, &request, reply);

    if (body == NULL || !server_check(server, what, body->error_code, body->error_message)) {
        return NULL;
    }
    if (body->balancer_count < 1) {
        cli_error("cannot %s: %s is not a Millrace server, or the cluster has none", what, server->name);
        cli_hint("reassign partitions by hand: millrace move plan");
        return NULL;
    }
    return body->balancer;
}

static const char *work_text(const struct describe_quorum_response_balancer *balancer, char text[TEXT_SIZE])
{
    char time[DURATION_TEXT_MAX];

    (void)snprintf(text, TEXT_SIZE, "%s%d step%s, %.1f MB to copy, about %.20s",
                   balancer->truncated ? "more than " : "", balancer->steps_left, balancer->steps_left == 1 ? "" : "s",
                   (double)balancer->bytes_left / 1e6, duration_round_seconds(balancer->seconds_left, time));
    return text;
}

static void format_line(const struct describe_quorum_response_balancer *balancer, char *line, size_t size)
{
    char work[TEXT_SIZE];

    (void)snprintf(line, size, "mode %.*s, %.*s: %.*s%s%s", STRING_ARGS(balancer->mode), STRING_ARGS(balancer->state),
                   STRING_ARGS(balancer->summary), balancer->steps_left > 0 ? "; left: " : "",
                   balancer->steps_left > 0 ? work_text(balancer, work) : "");
}

void balance_describe_briefly(const struct describe_quorum_response *body, char *line, size_t size)
{
    line[0] = '\0';
    if (body != NULL && body->error_code == ERROR_NONE && body->balancer_count > 0) {
        format_line(body->balancer, line, size);
    }
}

static void write_step(struct json_writer *json, const struct describe_quorum_response_balancer_steps *step)
{
    json_begin_object(json);
    json_member_string(json, "topic", step->topic);
    json_member_number(json, "partition", step->partition);
    json_member_string(json, "reason", step->reason);
    json_member_string(json, "explanation", step->explanation);
    json_member_ids(json, "from", step->from_nodes, step->from_nodes_count);
    json_member_ids(json, "to", step->to_nodes, step->to_nodes_count);
    json_member_bool(json, "running", step->running);
    json_member_number(json, "total_bytes", step->bytes);
    json_member_number(json, "copied_bytes", step->copied);
    json_member_number(json, "seconds_left", step->seconds_left);
    json_end_object(json);
}

static void print_json(struct cli *cli, const struct describe_quorum_response_balancer *balancer)
{
    struct json_writer *json = cli_json_begin(cli);

    json_member_string(json, "mode", balancer->mode);
    json_member_string(json, "state", balancer->state);
    json_member_string(json, "summary", balancer->summary);
    json_member_number(json, "steps_left", balancer->steps_left);
    json_member_bool(json, "truncated", balancer->truncated);
    json_member_number(json, "bytes_left", balancer->bytes_left);
    json_member_number(json, "seconds_left", balancer->seconds_left);
    json_name(json, "nodes");
    json_begin_array(json);
    for (int32_t i = 0; i < balancer->nodes_count; i++) {
        json_begin_object(json);
        json_member_number(json, "id", balancer->nodes[i].node_id);
        json_member_string(json, "state", balancer->nodes[i].state);
        json_member_number(json, "replicas", balancer->nodes[i].replicas);
        json_member_number(json, "load_bytes_per_second", balancer->nodes[i].load);
        json_member_number(json, "disk_percent", balancer->nodes[i].disk_percent);
        json_end_object(json);
    }
    json_end_array(json);
    json_name(json, "steps");
    json_begin_array(json);
    for (int32_t i = 0; i < balancer->steps_count; i++) {
        write_step(json, &balancer->steps[i]);
    }
    json_end_array(json);
    json_member_known(json, "unhealed_total", balancer->unhealed_total);
    json_name(json, "unhealed");
    json_begin_array(json);
    for (int32_t i = 0; i < balancer->unhealed_count; i++) {
        const struct describe_quorum_response_balancer_unhealed *row = &balancer->unhealed[i];

        json_begin_object(json);
        json_member_string(json, "topic", row->topic);
        json_member_number(json, "partition", row->partition);
        json_member_number(json, "node", row->node_id);
        json_member_string(json, "reason", row->reason);
        json_member_string(json, "explanation", row->explanation);
        json_end_object(json);
    }
    json_end_array(json);
    cli_json_end(cli);
}

/* The protocol and the JSON keep their values; people read the names in docs/troubleshooting.md. */
static struct string node_state_name(struct string state)
{
    if (string_is(state, "up")) {
        return STRING("online");
    }
    return string_is(state, "down") ? STRING("fenced") : state;
}

static void print_nodes(struct cli *cli, const struct describe_quorum_response_balancer *balancer)
{
    struct table table;

    table_init(&table, "NODE> STATE REPLICAS> LOAD> DISK>");
    for (int32_t i = 0; i < balancer->nodes_count; i++) {
        const struct describe_quorum_response_balancer_nodes *node = &balancer->nodes[i];

        table_cell(&table, "%d", node->node_id);
        table_string(&table, node_state_name(node->state));
        table_cell(&table, "%d", node->replicas);
        table_cell(&table, "%.2f MB/s", (double)node->load / 1e6);
        table_cell(&table, node->disk_percent >= 0 ? "%d%%" : "-", node->disk_percent);
    }
    cli_table_end(cli, &table);
}

static void print_steps(struct cli *cli, const struct describe_quorum_response_balancer *balancer, bool with_progress)
{
    struct table table;
    char time[DURATION_TEXT_MAX];

    table_init(&table, with_progress ? "TOPIC PARTITION> FROM TO SIZE> REPLICATED> LEFT> REASON"
                                     : "TOPIC PARTITION> FROM TO SIZE> REASON");
    for (int32_t i = 0; i < balancer->steps_count; i++) {
        const struct describe_quorum_response_balancer_steps *step = &balancer->steps[i];

        table_string(&table, step->topic);
        table_cell(&table, "%d", step->partition);
        id_list_cell(&table, step->from_nodes, step->from_nodes_count);
        id_list_cell(&table, step->to_nodes, step->to_nodes_count);
        table_cell(&table, "%.1f MB", (double)step->bytes / 1e6);
        if (with_progress) {
            table_cell(&table, step->running ? "%.0f%%" : "queued",
                       step->bytes > 0 ? 100 * (double)step->copied / (double)step->bytes : 0.0);
            table_cell(&table, "%s", step->running ? duration_round_seconds(step->seconds_left, time) : "-");
        }
        table_cell(&table, "%.*s: %.*s", STRING_ARGS(step->reason), STRING_ARGS(step->explanation));
    }
    cli_table_end(cli, &table);
    if (balancer->steps_left > balancer->steps_count) {
        cli_note("%d further steps are not listed", balancer->steps_left - balancer->steps_count);
    }
}

static void print_unhealed(struct cli *cli, const struct describe_quorum_response_balancer *balancer, bool after_table)
{
    struct table table;

    if (balancer->unhealed_count <= 0) {
        return;
    }
    if (after_table) {
        (void)cli_print(bytes_of("\n", 1));
    }
    table_init(&table, "TOPIC PARTITION> DEAD-NODE> NOT-HEALED-BECAUSE");
    for (int32_t i = 0; i < balancer->unhealed_count; i++) {
        table_string(&table, balancer->unhealed[i].topic);
        table_cell(&table, "%d", balancer->unhealed[i].partition);
        table_cell(&table, "%d", balancer->unhealed[i].node_id);
        table_string(&table, balancer->unhealed[i].explanation);
    }
    cli_table_end(cli, &table);
    if (balancer->unhealed_total > balancer->unhealed_count) {
        cli_note("%d of %d partitions that cannot be healed now are listed", balancer->unhealed_count,
                 balancer->unhealed_total);
    }
}

static void print_status(struct cli *cli, const struct describe_quorum_response_balancer *balancer)
{
    char line[2 * TEXT_SIZE];

    format_line(balancer, line, sizeof(line));
    text_append_shown(&cli->text, string_of(line));
    buffer_append_format(&cli->text, "\n\n");
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_clear(&cli->text);
    print_nodes(cli, balancer);
    if (balancer->steps_count > 0) {
        (void)cli_print(bytes_of("\n", 1));
        print_steps(cli, balancer, true);
    }
    print_unhealed(cli, balancer, true);
}

static void print_plan(struct cli *cli, const struct describe_quorum_response_balancer *balancer)
{
    char work[TEXT_SIZE];

    if (balancer->steps_count == 0) {
        print_unhealed(cli, balancer, false);
        cli_note("no move is needed, or none is possible: see millrace balance status");
        return;
    }
    print_steps(cli, balancer, false);
    print_unhealed(cli, balancer, true);
    cli_note("%s", work_text(balancer, work));
    if (!string_is(balancer->mode, "full")) {
        cli_note("to have all of this carried out: millrace config set cluster balance.mode=full");
    }
}

static int show(struct cli *cli, enum balancer_view view)
{
    struct server *server = cli_admin(cli);
    struct reply reply;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const uint64_t deadline_ns = env_now_ns(cli->session->env) + cli->timeout_ms * NS_PER_MS;
    const struct describe_quorum_response_balancer *balancer = ask(server, view, &reply);

    while (balancer != NULL && string_is(balancer->state, "planning")) {
        if (env_now_ns(cli->session->env) >= deadline_ns) {
            cli_error("the controller has not completed the plan in time");
            cli_hint("try again with a longer --timeout");
            balancer = NULL;
        } else {
            reply_deinit(&reply);
            session_sleep(cli->session, PLANNING_POLL_MS);
            balancer = ask(server, view, &reply);
        }
    }
    if (balancer != NULL && cli->json) {
        print_json(cli, balancer);
    } else if (balancer != NULL && view == BALANCER_VIEW_PREVIEW) {
        print_plan(cli, balancer);
    } else if (balancer != NULL) {
        print_status(cli, balancer);
    }
    reply_deinit(&reply);
    return balancer != NULL ? EXIT_DONE : EXIT_FAILED;
}

int balance_plan_command(struct cli *cli)
{
    return show(cli, BALANCER_VIEW_PREVIEW);
}

int balance_status_command(struct cli *cli)
{
    return show(cli, BALANCER_VIEW_STATUS);
}

static int set_paused(struct cli *cli, bool paused)
{
    struct server *server = cli_admin(cli);
    struct incremental_alter_configs_request_resources_configs config = {.name = STRING("balance.paused"),
                                                                         .config_operation = OPERATION_SET,
                                                                         .value = string_of(paused ? "true" : "false")};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_NODE, .resource_name = STRING(""), .configs = &config, .configs_count = 1};

    if (server == NULL ||
        !configs_alter(server, paused ? "pause the balancer" : "resume the balancer", &resource, false)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_bool(cli_json_begin(cli), "paused", paused);
        cli_json_end(cli);
    }
    cli_note("%s", paused ? "the balancer is paused, healing included; to stop its running moves: millrace move cancel"
                          : "the balancer is resumed; see what it does: millrace balance status");
    return EXIT_DONE;
}

int balance_pause_command(struct cli *cli)
{
    return set_paused(cli, true);
}

int balance_resume_command(struct cli *cli)
{
    return set_paused(cli, false);
}
