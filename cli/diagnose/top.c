/* millrace top: the busiest partitions of all nodes, with their heaviest keys and clients. */
#include "cli/diagnose/diagnose_commands.h"
#include "cli/diagnose/inventory.h"
#include "cli/text/text.h"
#include "common/base/memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define WHAT "list hot partitions"
#define REFRESH_MS 1000
#define COUNT_DEFAULT 10
#define COUNT_MAX 100
#define RATE_MAX ((int64_t)1 << 50)

struct hot_row {
    int32_t node_id;
    const struct describe_cluster_response_hot_partitions *partition;
    int32_t name;  /* in a list of keys or clients: the index in the partition's */
    int64_t bytes; /* per second; the lists are sorted by it */
};

struct hot_list {
    struct hot_row *rows;
    size_t count;
    size_t capacity;
};

/* A server's numbers are not trusted to be in range. */
static int64_t rate_of(int64_t rate)
{
    return rate < 0 ? 0 : rate > RATE_MAX ? RATE_MAX : rate;
}

static double share_of(double share)
{
    return share > 0 ? (share < 1 ? share : 1) : 0;
}

static int64_t bytes_of_share(const struct describe_cluster_response_hot_partitions *partition, double share)
{
    return (int64_t)(share_of(share) * (double)rate_of(partition->bytes_in_per_second));
}

static void list_add(struct hot_list *list, struct hot_row row)
{
    MEMORY_GROW(list->rows, list->capacity, list->count + 1);
    list->rows[list->count++] = row;
}

static int compare_rows(const void *a, const void *b)
{
    const int64_t left = ((const struct hot_row *)a)->bytes;
    const int64_t right = ((const struct hot_row *)b)->bytes;

    return (left < right) - (left > right);
}

static void list_keep_heaviest(struct hot_list *list, size_t count)
{
    if (list->count > 1) {
        qsort(list->rows, list->count, sizeof(*list->rows), compare_rows);
    }
    list->count = list->count < count ? list->count : count;
}

static void write_share(struct json_writer *json, const struct hot_row *row, double share)
{
    json_name(json, "share");
    json_real(json, (double)(int)(share_of(share) * 1000 + 0.5) / 1000);
    json_member_number(json, "bytes_per_second", bytes_of_share(row->partition, share));
    json_end_object(json);
}

static void write_partition(struct json_writer *json, const struct hot_row *row)
{
    const struct describe_cluster_response_hot_partitions *partition = row->partition;

    json_begin_object(json);
    json_member_string(json, "topic", partition->topic);
    json_member_number(json, "partition", partition->partition);
    json_member_number(json, "node", row->node_id);
    json_member_number(json, "bytes_in_per_second", partition->bytes_in_per_second);
    json_member_number(json, "bytes_out_per_second", partition->bytes_out_per_second);
    json_member_number(json, "sampled_records", partition->sampled_records);
    json_name(json, "keys");
    (partition->keys_count < 0 ? json_null : json_begin_array)(json);
    for (int32_t i = 0; i < partition->keys_count; i++) {
        json_begin_object(json);
        json_name(json, "key");
        json_bytes(json, partition->keys[i].key);
        json_member_number(json, "size", partition->keys[i].size);
        write_share(json, row, partition->keys[i].share);
    }
    if (partition->keys_count >= 0) {
        json_end_array(json);
    }
    json_name(json, "clients");
    json_begin_array(json);
    for (int32_t i = 0; i < partition->clients_count; i++) {
        json_begin_object(json);
        json_member_string(json, "principal", partition->clients[i].principal);
        json_member_string(json, "client_id", partition->clients[i].client_id);
        write_share(json, row, partition->clients[i].share);
    }
    json_end_array(json);
    json_end_object(json);
}

static void add_name_row(struct table *table, const struct hot_row *row, bool of_keys)
{
    const struct describe_cluster_response_hot_partitions *partition = row->partition;
    const double share = of_keys ? partition->keys[row->name].share : partition->clients[row->name].share;
    struct buffer text;

    table_cell(table, "%.*s-%d", STRING_ARGS(partition->topic), partition->partition);
    table_size(table, row->bytes);
    table_cell(table, "%.0f%%", 100 * share_of(share));
    if (!of_keys) {
        table_string(table, partition->clients[row->name].principal);
        table_string(table, partition->clients[row->name].client_id);
        return;
    }
    buffer_init(&text);
    text_append_escaped(&text, partition->keys[row->name].key);
    buffer_append_format(&text, "%s",
                         (size_t)partition->keys[row->name].size > partition->keys[row->name].key.size ? "..."
                         : text.size == 0                                                              ? "(empty)"
                                                                                                       : "");
    table_string(table, (struct string){(const char *)text.data, text.size});
    buffer_deinit(&text);
}

/* A table of the heaviest keys or clients of these partitions. It is half as long, so that all fits on one screen. */
static void print_names(const struct hot_list *partitions, bool of_keys, size_t count, struct buffer *out)
{
    struct hot_list names = {0};
    struct table table;

    for (size_t i = 0; i < partitions->count; i++) {
        struct hot_row row = partitions->rows[i];
        const struct describe_cluster_response_hot_partitions *partition = row.partition;

        for (row.name = 0; row.name < (of_keys ? partition->keys_count : partition->clients_count); row.name++) {
            row.bytes = bytes_of_share(partition,
                                       of_keys ? partition->keys[row.name].share : partition->clients[row.name].share);
            list_add(&names, row);
        }
    }
    list_keep_heaviest(&names, (count + 1) / 2);
    table_init(&table, of_keys ? "PARTITION IN/S> SHARE> KEY" : "PARTITION IN/S> SHARE> PRINCIPAL CLIENT-ID");
    for (size_t i = 0; i < names.count; i++) {
        add_name_row(&table, &names.rows[i], of_keys);
    }
    if (names.count > 0) {
        buffer_append(out, "\n", 1);
        table_print(&table, cli_width(), out);
    }
    table_deinit(&table);
    memory_free(names.rows);
}

static void print_tables(struct cli *cli, const struct hot_list *list, size_t count)
{
    bool hidden = false;
    struct table table;

    table_init(&table, "PARTITION NODE> IN/S> OUT/S>");
    for (size_t i = 0; i < list->count; i++) {
        const struct describe_cluster_response_hot_partitions *partition = list->rows[i].partition;

        table_cell(&table, "%.*s-%d", STRING_ARGS(partition->topic), partition->partition);
        table_cell(&table, "%d", list->rows[i].node_id);
        table_size(&table, partition->bytes_in_per_second);
        table_size(&table, partition->bytes_out_per_second);
        hidden = hidden || partition->keys_count < 0;
    }
    if (list->count > 0) {
        table_print(&table, cli_width(), &cli->text);
    } else {
        buffer_append_format(&cli->text, "No partition has had traffic in the last seconds.\n");
    }
    table_deinit(&table);
    print_names(list, true, count, &cli->text);
    print_names(list, false, count, &cli->text);
    if (hidden && !arguments_has(&cli->arguments, "no-keys")) {
        buffer_append_format(&cli->text, "\nKeys are shown only with Read on their topic.\n");
    }
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_clear(&cli->text);
}

/* The rows borrow from `reply`. False after an error line. */
static bool ask_node(const struct cli *cli, const struct member *node, size_t count, struct reply *reply,
                     struct hot_list *list)
{
    const struct describe_cluster_response *body;
    struct describe_cluster_request request;

    describe_cluster_request_init(&request);
    request.hot_partitions = (int32_t)count;
    request.hot_topic = string_of(cli->arguments.value_count > 0 ? cli->arguments.values[0] : "");
    request.include_hot_keys = !arguments_has(&cli->arguments, "no-keys");
    body = server_call_or_complain(node->server, WHAT, API_DESCRIBE_CLUSTER, &request, reply);
    if (body == NULL || !server_check(node->server, WHAT, body->error_code, body->error_message)) {
        return false;
    }
    if (!body->hot_partitions_known) {
        cli_error("cannot " WHAT ": %s is not a Millrace node", node->server->name);
    }
    for (int32_t i = 0; i < body->hot_partitions_count; i++) {
        const struct describe_cluster_response_hot_partitions *partition = &body->hot_partitions[i];
        const int64_t bytes = rate_of(partition->bytes_in_per_second) + rate_of(partition->bytes_out_per_second);

        list_add(list, (struct hot_row){.node_id = node->id, .partition = partition, .bytes = bytes});
    }
    return body->hot_partitions_known;
}

/* Returns how many nodes have responded; *complete: all that are not fenced have. */
static size_t show(struct cli *cli, size_t count, bool *complete)
{
    struct inventory nodes = {0};
    struct hot_list list = {0};
    struct reply *replies;
    size_t responded = 0;

    *complete = inventory_find(&nodes, cli->session, CLUSTER_NODES);
    replies = memory_alloc_zero(nodes.count + 1, sizeof(*replies));
    for (size_t i = 0; i < nodes.count; i++) {
        if (!nodes.members[i].fenced) {
            const bool right = ask_node(cli, &nodes.members[i], count, &replies[i], &list);

            responded += right ? 1 : 0;
            *complete = *complete && right;
        }
    }
    list_keep_heaviest(&list, count);
    if (responded > 0 && cli->json) {
        cli_list_begin(cli, "partitions");
        for (size_t i = 0; i < list.count; i++) {
            write_partition(&cli->writer, &list.rows[i]);
        }
        cli_list_end(cli);
    } else if (responded > 0) {
        print_tables(cli, &list, count);
    }
    for (size_t i = 0; i < nodes.count; i++) {
        reply_deinit(&replies[i]);
    }
    memory_free(replies);
    memory_free(list.rows);
    inventory_deinit(&nodes);
    return responded;
}

/* False after an error line. */
static bool topic_exists(struct cli *cli)
{
    struct server *server = cli_node(cli);
    struct reply reply = {.done = false};
    const bool exists = server != NULL && cluster_argument_topics(cli, server, WHAT, &reply) != NULL;

    reply_deinit(&reply);
    return exists;
}

int top_command(struct cli *cli)
{
    const bool live = !cli->json && !arguments_has(&cli->arguments, "once") && isatty(STDOUT_FILENO);
    bool complete;
    int64_t count;

    if (!cli_option_integer(cli, "count", 1, COUNT_MAX, COUNT_DEFAULT, &count)) {
        return EXIT_USAGE;
    }
    if (cli_session(cli) == NULL || (cli->arguments.value_count > 0 && !topic_exists(cli))) {
        return EXIT_FAILED;
    }
    if (show(cli, (size_t)count, &complete) == 0 || !live) {
        return complete ? EXIT_DONE : EXIT_FAILED;
    }
    while (cli_print(bytes_of_string(STRING("\033[H\033[2J")))) {
        (void)show(cli, (size_t)count, &complete);
        session_sleep(cli->session, REFRESH_MS);
    }
    return EXIT_DONE;
}
