/* millrace group lag and watch: how far groups are behind, in records and in time. What is not known is shown as "-",
 * never as 0. */
#include "cli/client/cluster.h"
#include "cli/client/share_groups.h"
#include "cli/group/group_commands.h"
#include "cli/group/group_list.h"
#include "cli/group/lag_details.h"
#include "common/base/memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define WATCH_MS 1000
#define TIMER_SLACK_MS 10 /* timers and measurements round to milliseconds */
#define PARTITION_COLUMNS "GROUP TOPIC PARTITION> COMMITTED> END> LAG> BEHIND>"

static void time_cell(struct table *table, int64_t ms)
{
    char text[AGE_TEXT_SIZE];

    table_string(table, string_of(lag_age_text(ms, text)));
}

static void position_row(struct cli *cli, struct table *table, const char *group, const struct lag_position *row,
                         const struct lag_details *details, size_t index)
{
    struct json_writer *json = &cli->writer;

    if (cli->json) {
        json_begin_object(json);
        json_member_text(json, "group", group);
        json_member_string(json, "topic", row->topic);
        json_member_number(json, "partition", row->partition);
        json_member_known(json, "committed", row->facts.committed);
        json_member_known(json, "start_offset", row->facts.end >= 0 ? row->facts.start : KAFKA_UNKNOWN);
        json_member_known(json, "end_offset", row->facts.end);
        json_member_known(json, "lag", row->lag.records);
        json_member_known(json, "lag_ms", row->lag.ms);
        lag_details_members(details, index, json);
        json_end_object(json);
    }
    table_string(table, string_of(group));
    table_string(table, row->topic);
    table_cell(table, "%d", row->partition);
    table_known(table, row->facts.committed);
    table_known(table, row->facts.end);
    table_known(table, row->lag.records);
    time_cell(table, row->lag.ms);
    lag_details_cells(details, index, table);
}

/* The lag counts only the records that are left, so the row alone does not show the loss. */
static void note_deleted(const char *group, const struct lag_position *row)
{
    if (row->lag.basis == LAG_BELOW_START) {
        cli_note("group %s: offsets %" PRId64 " to %" PRId64 " of %.*s-%d were deleted before it committed them", group,
                 row->facts.committed, row->facts.start - 1, STRING_ARGS(row->topic), row->partition);
    }
}

static void position_rows(struct cli *cli, struct table *table, const char *group,
                          const struct group_positions *positions, struct group_history *history)
{
    struct lag_details details;
    size_t blocked = 0;

    lag_details_find(&details, cli->session, string_of(group), positions, history);
    for (size_t i = 0; i < positions->count; i++) {
        position_row(cli, table, group, &positions->rows[i], &details, i);
        blocked += details.transactions[i].blocks ? 1 : 0;
        note_deleted(group, &positions->rows[i]);
    }
    if (blocked > 0) {
        cli_note("group %s: with read_committed, it waits at an open transaction in %zu partition%s", group, blocked,
                 blocked == 1 ? "" : "s");
        cli_hint("list the open transactions: millrace txn ls");
    }
    lag_details_deinit(&details);
}

/* The whole group's lag. Notes what makes it unknown or an upper bound. */
static struct lag_total total_of(const char *group, const struct group_positions *positions)
{
    struct lag_total sum = {0};
    bool measured = false;

    for (size_t i = 0; i < positions->count; i++) {
        lag_total_add(&sum, positions->rows[i].lag);
        measured = measured || positions->rows[i].lag.basis != LAG_NO_POSITION;
    }
    if (sum.unknown > 0) {
        cli_note("group %s: the lag is at least %" PRId64 "; it is unknown in %zu partition%s, where the leader does "
                 "not respond or the commit is beyond the end",
                 group, sum.records_known, sum.unknown, sum.unknown == 1 ? "" : "s");
    }
    if (sum.uncommitted > 0) {
        cli_note("group %s has no commit in %zu subscribed partition%s, where the whole log counts as lag", group,
                 sum.uncommitted, sum.uncommitted == 1 ? "" : "s");
    }
    if (positions->partial) {
        cli_note("group %s: its members' topics are unknown, so partitions without a commit may be missing", group);
    }
    if (!measured || positions->partial) {
        sum.records = sum.ms_max = KAFKA_UNKNOWN;
    }
    return sum;
}

static void sum_row(struct cli *cli, struct table *table, const char *group, const struct group_positions *positions)
{
    const struct lag_total sum = total_of(group, positions);

    if (cli->json) {
        json_begin_object(&cli->writer);
        json_member_text(&cli->writer, "group", group);
        json_member_number(&cli->writer, "partitions", (int64_t)positions->count);
        json_member_known(&cli->writer, "lag", sum.records);
        json_member_known(&cli->writer, "lag_ms", sum.ms_max);
        json_member_number(&cli->writer, "unknown_partitions", (int64_t)sum.unknown);
        json_member_number(&cli->writer, "uncommitted_partitions", (int64_t)sum.uncommitted);
        json_end_object(&cli->writer);
    }
    table_string(table, string_of(group));
    table_cell(table, "%zu", positions->count);
    table_known(table, sum.records);
    time_cell(table, sum.ms_max);
}

/* Names of groups; each owned. */
struct names {
    char **items;
    bool *share; /* whether each is a share group */
    size_t count;
};

static void add_name(void *context, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct names *names = context;

    (void)node_id;
    names->items = memory_resize(names->items, names->count + 1, sizeof(*names->items));
    names->share = memory_resize(names->share, names->count + 1, sizeof(*names->share));
    names->share[names->count] = string_is(group->protocol_type, "share");
    names->items[names->count++] = memory_copy_text(group->group_id.data, group->group_id.size);
}

struct search {
    struct string name;
    bool found;
    bool share;
};

static void match_name(void *context, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct search *search = context;

    (void)node_id;
    if (string_equal(group->group_id, search->name)) {
        search->found = true;
        search->share = string_is(group->protocol_type, "share");
    }
}

/* One that has committed nothing may be there all the same. */
static bool group_is_there(struct cli *cli, const char *name, bool *share)
{
    struct search search = {.name = string_of(name)};

    if (!groups_each(cli, match_name, &search)) {
        return false;
    }
    if (!search.found) {
        cli_error("group %s does not exist", name);
        cli_hint("check the name: millrace group ls");
    }
    *share = search.share;
    return search.found;
}

/* The measured positions of `count` groups, for positions_free. `listed` is NULL for named groups. After an error
 * line, only the first *measured are valid. */
static struct group_positions *measure_groups(struct cli *cli, const char *const *names, size_t count,
                                              const struct names *listed, size_t *measured)
{
    struct group_positions *positions = memory_alloc_zero(count + 1, sizeof(*positions));
    struct string *groups = memory_alloc_zero(count + 1, sizeof(*groups));

    for (size_t i = 0; i < count; i++) {
        groups[i] = string_of(names[i]);
    }
    bool done = group_positions_fetch_many(cli_session(cli), groups, count, positions);

    *measured = 0;
    for (size_t i = 0; i < count && done; i++) {
        bool share = listed != NULL && listed->share[i];

        done = listed != NULL || positions[i].count > 0 || group_is_there(cli, names[i], &share);
        if (done && share) {
            group_positions_free(&positions[i]);
            done = share_positions_fetch(cli->session, groups[i], &positions[i]);
            group_positions_measure(cli->session, &positions[i], 1);
        }
        *measured += done ? 1 : 0;
    }
    memory_free(groups);
    return positions;
}

static void positions_free(struct group_positions *positions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        group_positions_free(&positions[i]);
    }
    memory_free(positions);
}

/* One table: of the named groups by partition, of all groups one row each. `listed` is NULL for named groups, which may
 * have a history each. */
static bool show_lag(struct cli *cli, const char *const *names, size_t count, const struct names *listed,
                     struct group_history *histories)
{
    const char *columns = histories != NULL ? PARTITION_COLUMNS LAG_TREND_COLUMN LAG_DETAIL_COLUMNS
                                            : PARTITION_COLUMNS LAG_DETAIL_COLUMNS;
    size_t measured;
    struct group_positions *positions = measure_groups(cli, names, count, listed, &measured);
    struct table table;

    cli_rows_begin(cli, "groups", listed != NULL ? "GROUP PARTITIONS> LAG> BEHIND>" : columns, &table);
    for (size_t i = 0; i < measured; i++) {
        if (listed != NULL) {
            sum_row(cli, &table, names[i], &positions[i]);
        } else {
            (void)total_of(names[i], &positions[i]);
            position_rows(cli, &table, names[i], &positions[i], histories != NULL ? &histories[i] : NULL);
        }
    }
    positions_free(positions, count);
    cli_rows_end(cli, &table, measured == count);
    return measured == count;
}

/* `watches`: groups without a coordinator get their error line, and are no reason to end. */
static int show_groups(struct cli *cli, bool watches, struct group_history *histories)
{
    struct names all = {0};
    struct server *node;
    bool complete;
    bool done;

    if (cli_session(cli) == NULL) {
        return EXIT_FAILED;
    }
    if (cli->arguments.value_count > 0) {
        done = show_lag(cli, cli->arguments.values, (size_t)cli->arguments.value_count, NULL, histories);
        return done ? EXIT_DONE : EXIT_FAILED;
    }
    node = session_node(cli->session);
    if (node == NULL) {
        return EXIT_FAILED;
    }
    complete = groups_all_coordinated(node);
    done = groups_each(cli, add_name, &all) && show_lag(cli, (const char *const *)all.items, all.count, &all, NULL);
    for (size_t i = 0; i < all.count; i++) {
        memory_free(all.items[i]);
    }
    memory_free(all.items);
    memory_free(all.share);
    return done && (complete || watches) ? EXIT_DONE : EXIT_FAILED;
}

/* Takes the first measurement for --trend, and waits until a second one can follow. False after an error line. */
static bool begin_histories(struct cli *cli, struct group_history *histories)
{
    const size_t count = (size_t)cli->arguments.value_count;
    size_t measured = 0;

    if (cli_session(cli) == NULL) {
        return false;
    }
    struct group_positions *positions = measure_groups(cli, cli->arguments.values, count, NULL, &measured);

    for (size_t i = 0; i < measured; i++) {
        group_history_add(&histories[i], &positions[i], (int64_t)(env_now_ns(cli->session->env) / NS_PER_MS), NULL);
    }
    positions_free(positions, count);
    if (measured == count) {
        cli_note("measuring the trend for %d s", LAG_TREND_SPAN_MS / 1000);
        session_sleep(cli->session, LAG_TREND_SPAN_MS + TIMER_SLACK_MS);
    }
    return measured == count;
}

static void histories_free(struct group_history *histories, int count)
{
    for (int i = 0; i < count; i++) {
        group_history_deinit(&histories[i]);
    }
    memory_free(histories);
}

int group_lag_command(struct cli *cli)
{
    if (!arguments_has(&cli->arguments, "trend")) {
        return show_groups(cli, false, NULL);
    }
    if (cli->arguments.value_count == 0) {
        cli_error("--trend needs the name of a group");
        return EXIT_USAGE;
    }
    struct group_history *histories = memory_alloc_zero((size_t)cli->arguments.value_count, sizeof(*histories));
    const int code = begin_histories(cli, histories) ? show_groups(cli, false, histories) : EXIT_FAILED;

    histories_free(histories, cli->arguments.value_count);
    return code;
}

int group_watch_command(struct cli *cli)
{
    struct group_history *histories = memory_alloc_zero((size_t)cli->arguments.value_count + 1, sizeof(*histories));
    int code;

    for (;;) {
        if (isatty(STDOUT_FILENO) && !cli->json) {
            (void)cli_print(bytes_of("\033[H\033[2J", 7));
        }
        code = show_groups(cli, true, histories);
        if (code != EXIT_DONE || ferror(stdout)) {
            break;
        }
        session_sleep(cli->session, WATCH_MS);
    }
    histories_free(histories, cli->arguments.value_count);
    return code;
}
