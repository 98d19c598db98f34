/* millrace move plan, apply, status, cancel: replicas go to other nodes. A plan is the JSON that Kafka's
 * kafka-reassign-partitions.sh reads and writes: {"version": 1, "partitions": [{"topic", "partition", "replicas"}]},
 * and optionally "log_dirs" beside "replicas". */
#include "cli/client/cluster.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/reassignment/apply.h"
#include "cli/reassignment/log_dirs.h"
#include "cli/reassignment/progress.h"
#include "cli/text/text.h"
#include "cli/text/text_file.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/json/json_place.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>


static void print_plan(struct cli *cli, const struct reassignment_plan *plan)
{
    struct json_writer *json = cli_json_begin(cli);

    json_member_number(json, "version", 1);
    json_name(json, "partitions");
    json_begin_array(json);
    for (size_t i = 0; i < plan->row_count; i++) {
        const struct reassignment_row *row = &plan->rows[i];

        if (row->changed) {
            json_begin_object(json);
            json_member_string(json, "topic", row->topic);
            json_member_number(json, "partition", row->partition);
            json_member_ids(json, "replicas", row->replicas, row->count);
            json_end_object(json);
        }
    }
    json_end_array(json);
    cli_json_end(cli);
}

/* What the options ask for; false after an error line. */
static bool fill_plan(struct reassignment_draft *draft, int64_t from, int64_t replicas)
{
    struct reassignment_plan *plan = &draft->plan;
    bool complete = true;

    if (from >= 0 && !reassignment_plan_knows(plan, (int32_t)from)) {
        cli_error("the cluster has no node %" PRId64, from);
        cli_hint("list the nodes: millrace node ls");
        return false;
    }
    if (from >= 0) {
        complete = reassignment_plan_empty(plan, (int32_t)from);
    }
    if (replicas > 0) {
        complete = reassignment_plan_replicas(plan, (int32_t)replicas) && complete;
    }
    if (from < 0 && replicas <= 0) {
        reassignment_plan_balance(plan);
    }
    if (!complete) {
        cli_error("not enough available nodes for the replication factor%s",
                  from >= 0 ? " without the node that --from excludes" : "");
        cli_hint("add nodes, or lower the replication factor with --replicas");
        return false;
    }
    (void)reassignment_draft_check_racks(draft, (int32_t)from, false);
    const char *advice = cluster_space_check(&draft->space, plan->rows, plan->row_count, NULL, 0, false)
                             ? "; to start the reassignment: millrace move apply FILE"
                             : "; the plan does not fit, so millrace move apply refuses it without --force";

    cli_note("%zu of %zu partitions would change%s", reassignment_plan_changes(plan), plan->row_count,
             reassignment_plan_changes(plan) > 0 ? advice : "");
    return true;
}

int move_plan_command(struct cli *cli)
{
    struct reassignment_draft draft;
    int64_t from;
    int64_t replicas;
    int code = EXIT_FAILED;

    if (!cli_option_integer(cli, "from", 0, INT32_MAX, -1, &from) ||
        !cli_option_integer(cli, "replicas", 1, REASSIGNMENT_REPLICAS_MAX, 0, &replicas)) {
        return EXIT_USAGE;
    }
    struct session *session = cli_session(cli);
    struct server *server = session != NULL ? session_metadata(session) : NULL;

    if (server == NULL || !reassignment_draft_init(&draft, cli, server, server, cli->arguments.values,
                                                   cli->arguments.value_count, "plan reassignments")) {
        return EXIT_FAILED;
    }
    if (fill_plan(&draft, from, replicas)) {
        print_plan(cli, &draft.plan);
        code = EXIT_DONE;
    }
    reassignment_draft_deinit(&draft);
    return code;
}

/* One partition of a plan; false if it is none. */
static bool read_row(const struct json_value *item, struct reassignment_row *row)
{
    const struct json_value *topic = item->kind == JSON_OBJECT ? json_find(item, "topic") : NULL;
    const struct json_value *partition = topic != NULL ? json_find(item, "partition") : NULL;
    const struct json_value *replicas = partition != NULL ? json_find(item, "replicas") : NULL;
    int64_t number;

    if (replicas == NULL || topic->kind != JSON_STRING || replicas->kind != JSON_ARRAY ||
        json_integer(partition, &number) != STATUS_OK || number < 0 || number > INT32_MAX) {
        return false;
    }
    *row = (struct reassignment_row){.topic = topic->text, .partition = (int32_t)number, .changed = true};
    for (const struct json_value *id = replicas->first; id != NULL; id = id->next) {
        if (row->count == REASSIGNMENT_REPLICAS_MAX || json_integer(id, &number) != STATUS_OK || number < 0 ||
            number > INT32_MAX) {
            return false;
        }
        row->replicas[row->count++] = (int32_t)number;
    }
    return row->count > 0;
}

/* Appends a struct log_dir_move to `moves` for each directory that a partition of a plan names. False if its "log_dirs"
 * is not a list of "any" or an absolute path for each replica. */
static bool read_log_dirs(const struct json_value *item, const struct reassignment_row *row, struct buffer *moves)
{
    const struct json_value *paths = json_find(item, "log_dirs");
    int32_t count = 0;

    if (paths == NULL || paths->kind != JSON_ARRAY) {
        return paths == NULL || paths->kind == JSON_NULL;
    }
    for (const struct json_value *path = paths->first; path != NULL; path = path->next, count++) {
        if (count == row->count || path->kind != JSON_STRING || path->text.size == 0) {
            return false;
        }
        if (path->text.data[0] == '/') {
            const struct log_dir_move move = {
                .topic = row->topic, .partition = row->partition, .node = row->replicas[count], .path = path->text};

            buffer_append(moves, &move, sizeof(move));
        } else if (!string_is(path->text, "any")) {
            return false;
        }
    }
    return count == row->count;
}

/* The rows of a plan, in `arena`; NULL after an error line. `log_dirs`: as `moves` of read_log_dirs. */
static struct reassignment_row *read_plan(const char *name, struct string text, struct arena *arena, size_t *count,
                                          struct buffer *log_dirs)
{
    struct json_value *plan;
    const struct json_value *partitions = NULL;
    struct reassignment_row *rows;
    size_t error_at;

    if (json_read(text, arena, &plan, &error_at) != STATUS_OK) {
        cli_error("%s: invalid JSON at %s", name, json_place_of(text, error_at).text);
        return NULL;
    }
    if (plan->kind == JSON_OBJECT) {
        partitions = json_find(plan, "partitions");
    }
    if (partitions == NULL || partitions->kind != JSON_ARRAY) {
        cli_error("%s: not a reassignment plan: the \"partitions\" array is missing", name);
        cli_hint("create a plan: millrace move plan > FILE");
        return NULL;
    }
    *count = 0;
    for (const struct json_value *item = partitions->first; item != NULL; item = item->next) {
        (*count)++;
    }
    rows = arena_need(arena, *count, sizeof(*rows));
    *count = 0;
    for (const struct json_value *item = partitions->first; item != NULL; item = item->next) {
        if (!read_row(item, &rows[(*count)++])) {
            cli_error("%s: partition %zu of the plan needs a topic, a partition and 1 to %d replicas", name, *count,
                      REASSIGNMENT_REPLICAS_MAX);
            return NULL;
        }
        if (!read_log_dirs(item, &rows[*count - 1], log_dirs)) {
            cli_error("%s: log_dirs of partition %zu of the plan needs \"any\" or an absolute path for each replica",
                      name, *count);
            return NULL;
        }
    }
    return rows;
}

/* The controller judges each row alone, so it would start the others. False after an error line. */
static bool plan_names_known_nodes(struct server *server, const struct reassignment_row *rows, size_t count)
{
    struct reply reply;
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(server, "apply the plan", &reply);
    bool valid = cluster != NULL;

    for (const struct reassignment_row *row = rows; valid && row < rows + count; row++) {
        for (int32_t i = 0; valid && i < row->count; i++) {
            bool known = false;

            for (int32_t k = 0; k < cluster->brokers_count; k++) {
                known = known || cluster->brokers[k].broker_id == row->replicas[i];
            }
            valid = known && !ids_have(row->replicas, i, row->replicas[i]);
            if (!valid) {
                cli_error("nothing was started: the plan for %.*s-%d names node %d%s", STRING_ARGS(row->topic),
                          row->partition, row->replicas[i], known ? " twice" : ", which the cluster does not have");
                cli_hint("list the nodes: millrace node ls");
            }
        }
    }
    reply_deinit(&reply);
    return valid;
}

/* Returns as reassignments_apply, and -1 also if the plan does not fit the cluster. */
static int64_t start_reassignments(const struct cli *cli, struct server *server, struct reassignment_row *rows,
                                   size_t count, const struct buffer *log_dirs)
{
    const bool forced = arguments_has(&cli->arguments, "force");
    struct cluster_space space;

    if (!plan_names_known_nodes(server, rows, count)) {
        return -1;
    }
    cluster_space_init(&space, server);
    const bool fits = cluster_space_check(&space, rows, count, (const void *)log_dirs->data,
                                          log_dirs->size / sizeof(struct log_dir_move), !forced);
    const int64_t accepted = fits || forced ? reassignments_apply(cli, server, rows, count, &space, forced) : -1;

    cluster_space_deinit(&space);
    return accepted;
}

static int apply_plan(struct cli *cli, struct server *server, struct reassignment_row *rows, size_t count,
                      struct buffer *log_dirs)
{
    const size_t dir_count = log_dirs->size / sizeof(struct log_dir_move);
    const int64_t accepted = start_reassignments(cli, server, rows, count, log_dirs);
    size_t dirs_accepted = 0;

    if (accepted < 0) {
        return EXIT_FAILED;
    }
    cli_note("%" PRId64 " of %zu reassignments started; check their progress: millrace move status", accepted,
             count);
    if (dir_count > 0 && accepted < (int64_t)count) {
        cli_error("the plan's log_dirs were not applied, because part of the plan was rejected");
    } else if (dir_count > 0) {
        dirs_accepted =
            reassignments_apply_log_dirs(cli, server, (struct log_dir_move *)(void *)log_dirs->data, dir_count);
        cli_note("%zu of %zu replicas assigned to the log directories in the plan", dirs_accepted, dir_count);
    }
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "accepted", accepted);
        json_member_number(&cli->writer, "refused", (int64_t)count - accepted);
        json_member_number(&cli->writer, "log_dirs_accepted", (int64_t)dirs_accepted);
        json_member_number(&cli->writer, "log_dirs_refused", (int64_t)(dir_count - dirs_accepted));
        cli_json_end(cli);
    }
    return accepted == (int64_t)count && dirs_accepted == dir_count ? EXIT_DONE : EXIT_FAILED;
}

int move_apply_command(struct cli *cli)
{
    const char *name = cli->arguments.values[0];
    struct buffer text;
    struct buffer log_dirs;
    struct arena arena;
    struct reassignment_row *rows = NULL;
    size_t count = 0;

    buffer_init(&text);
    buffer_init(&log_dirs);
    arena_init(&arena, 4 * TEXT_FILE_BYTES_MAX);
    const int error = text_file_read(name, &text);

    if (error != 0) {
        cli_error("cannot read %s: %s", name, text_file_error(error));
    } else {
        rows = read_plan(name, (struct string){(const char *)text.data, text.size}, &arena, &count, &log_dirs);
    }
    struct server *server = rows != NULL ? cli_admin(cli) : NULL;
    const int code = server != NULL ? apply_plan(cli, server, rows, count, &log_dirs) : EXIT_FAILED;

    arena_deinit(&arena);
    buffer_deinit(&log_dirs);
    buffer_deinit(&text);
    return code;
}

static void status_rows(struct cli *cli, struct table *table, const struct list_partition_reassignments_response *body,
                        const struct reassignment_progress *progress)
{
    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            const struct list_partition_reassignments_response_topics_partitions *row = &body->topics[i].partitions[j];

            if (cli->json) {
                json_begin_object(&cli->writer);
                json_member_string(&cli->writer, "topic", body->topics[i].name);
                json_member_number(&cli->writer, "partition", row->partition_index);
                json_member_ids(&cli->writer, "replicas", row->replicas, row->replicas_count);
                json_member_ids(&cli->writer, "joining", row->adding_replicas, row->adding_replicas_count);
                json_member_ids(&cli->writer, "leaving", row->removing_replicas, row->removing_replicas_count);
                json_member_number(&cli->writer, "copied_bytes", progress->copied);
                json_member_number(&cli->writer, "total_bytes", progress->total);
                json_member_bool(&cli->writer, "total_known", !progress->unknown);
                json_end_object(&cli->writer);
            }
            table_string(table, body->topics[i].name);
            table_cell(table, "%d", row->partition_index);
            id_list_cell(table, row->replicas, row->replicas_count);
            id_list_cell(table, row->adding_replicas, row->adding_replicas_count);
            id_list_cell(table, row->removing_replicas, row->removing_replicas_count);
            if (progress->unknown) {
                table_cell(table, "unknown");
            } else {
                table_cell(table, "%d%%",
                           progress->total > 0 ? (int)(100 * (double)progress->copied / (double)progress->total) : 100);
            }
            progress++;
        }
    }
}

static struct reassignment_progress sum_up(const struct reassignment_progress *rows, size_t count)
{
    struct reassignment_progress sum = {0};

    for (size_t i = 0; i < count; i++) {
        sum.copied += rows[i].copied;
        sum.total += rows[i].total;
        sum.unknown = sum.unknown || rows[i].unknown;
    }
    return sum;
}

/* The interval between the two samples from which the remaining time is estimated. */
#define RATE_MS 1000

static void print_time_left(struct cli *cli, const struct describe_cluster_response *cluster,
                            const struct list_partition_reassignments_response *body,
                            struct reassignment_progress before)
{
    struct reassignment_progress *rows;
    struct reassignment_progress now;
    const uint64_t before_ns = env_now_ns(cli->session->env);
    size_t count;

    if (before.unknown) {
        cli_note("no estimate: a partition has no available replica to copy from; check the cluster: millrace status");
        return;
    }
    session_sleep(cli->session, RATE_MS);
    rows = reassignments_measure(cli, cluster, body, &count);
    now = sum_up(rows, count);
    memory_free(rows);
    const int64_t seconds = reassignment_seconds_left(before, now, env_now_ns(cli->session->env) - before_ns);

    if (now.copied >= now.total) {
        cli_note("all data is copied; the last replicas are joining the ISR");
    } else if (seconds == 0) {
        cli_note("all but the newest records are copied");
    } else if (seconds > 0) {
        cli_note("%.1f of %.1f MB copied, %" PRId64 " s left at the current rate", (double)now.copied / 1e6,
                 (double)now.total / 1e6, seconds);
    } else if (now.copied > before.copied) {
        cli_note("%.1f of %.1f MB copied, not catching up: records are written faster than they are copied",
                 (double)now.copied / 1e6, (double)now.total / 1e6);
    } else {
        cli_note("%.1f of %.1f MB copied, no progress in the last second", (double)now.copied / 1e6,
                 (double)now.total / 1e6);
    }
}

static void print_moves(struct cli *cli, const struct describe_cluster_response *cluster,
                        const struct list_partition_reassignments_response *body)
{
    size_t count;
    struct reassignment_progress *progress = reassignments_measure(cli, cluster, body, &count);
    struct table table;

    cli_rows_begin(cli, "moves", "TOPIC PARTITION> REPLICAS JOINING LEAVING REPLICATED>", &table);
    status_rows(cli, &table, body, progress);
    cli_rows_end(cli, &table, cli->json || count > 0);
    if (!cli->json && count == 0) {
        cli_note("no reassignment is in progress");
    } else if (!cli->json) {
        print_time_left(cli, cluster, body, sum_up(progress, count));
    }
    memory_free(progress);
}

int move_status_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    struct reply cluster_reply = {.done = false};
    struct reply reply = {.done = false};

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_cluster_response *cluster =
        cluster_nodes_or_complain(server, "list reassignments", &cluster_reply);
    const struct list_partition_reassignments_response *body =
        cluster != NULL ? reassignments_list(cli, server, &reply) : NULL;

    if (body != NULL) {
        print_moves(cli, cluster, body);
    }
    reply_deinit(&reply);
    reply_deinit(&cluster_reply);
    return body != NULL ? EXIT_DONE : EXIT_FAILED;
}

static bool is_named(const void *context, struct string topic,
                     const struct list_partition_reassignments_response_topics_partitions *row)
{
    const struct cli *cli = context;

    (void)row;
    for (int i = 0; i < cli->arguments.value_count; i++) {
        if (string_is(topic, cli->arguments.values[i])) {
            return true;
        }
    }
    return cli->arguments.value_count == 0;
}

/* False after an error line. */
static bool named_topics_exist(struct cli *cli)
{
    struct server *server = session_metadata(cli->session);
    struct reply reply = {.done = false};
    const bool exist = server != NULL && cluster_argument_topics(cli, server, "cancel reassignments", &reply) != NULL;

    reply_deinit(&reply);
    return exist;
}

int move_cancel_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    size_t count;

    if (server == NULL || (cli->arguments.value_count > 0 && !named_topics_exist(cli))) {
        return EXIT_FAILED;
    }
    const int64_t accepted = reassignments_cancel(cli, server, is_named, cli, &count);

    if (accepted >= 0 && cli->json) {
        json_member_number(cli_json_begin(cli), "cancelled", accepted);
        json_member_number(&cli->writer, "refused", (int64_t)count - accepted);
        cli_json_end(cli);
    } else if (accepted >= 0) {
        cli_note("%" PRId64 " reassignment%s cancelled", accepted, accepted == 1 ? "" : "s");
    }
    return accepted == (int64_t)count ? EXIT_DONE : EXIT_FAILED;
}
