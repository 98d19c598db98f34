/* millrace mirror status. What no leader reports is shown as "-", and as null in JSON. */
#include "cli/client/cluster.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/mirror/mirror_run.h"
#include "cli/progress/progress_line.h"
#include "cli/text/text.h"
#include "cli/text/times.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define MIRROR_REFRESH_MS 1000
#define FIGURE_COLUMNS "LAG> BEHIND> MIRRORED> SPEED> LEFT>"

static void json_figures(struct json_writer *json, const struct mirror_figures *figures)
{
    json_member_text(json, "verdict", mirror_verdict_name(figures->verdict));
    json_member_known(json, "lag", figures->lag_records);
    json_member_known(json, "lag_ms", figures->lag_ms);
    json_member_known(json, "last_known_lag", figures->last_lag_records);
    json_member_known(json, "percent_copied", mirror_progress_percent(figures));
    json_member_known(json, "seconds_left", mirror_seconds_left(figures));
    json_member_known(json, "records_per_second", figures->records_per_second);
    json_member_known(json, "bytes_per_second", figures->bytes_per_second);
    json_member_known(json, "open_transactions", figures->open_transactions);
    json_member_known(json, "lost_records", figures->lost_records);
    json_member_known(json, "stranded_records", figures->stranded_records);
}

static void json_mirror_partition(struct json_writer *json, const struct mirror_topic *topic,
                                  const struct mirror_partition_view *partition)
{
    const struct mirror_partition *stored = &partition->stored;

    json_begin_object(json);
    json_member_number(json, "partition", stored->index);
    json_member_known(json, "leader", partition->leader);
    json_figures(json, &partition->figures);
    json_member_known(json, "start_offset", partition->live.start_offset);
    json_member_known(json, "end_offset", partition->live.end_offset);
    json_member_known(json, "source_end_offset", mirror_source_end(topic, partition));
    json_member_known(json, "source_age_ms", partition->live.source_age_ms);
    json_member_known(json, "own_offset", partition->live.own_offset);
    json_member_bool(json, "throttled", partition->live.throttled);
    json_member_string(json, "waiting", partition->live.waiting.size > 0 ? partition->live.waiting : STRING_NULL);
    json_member_text(json, "stop", stored->stop != MIRROR_STOP_NONE ? mirror_stop_name(stored->stop) : NULL);
    json_member_known(json, "stop_offset", stored->stop_offset);
    json_end_object(json);
}

void mirror_json_topics(const struct mirror_run *run, bool live)
{
    struct json_writer *json = &run->cli->writer;

    json_name(json, "topics");
    json_begin_array(json);
    for (size_t i = 0; i < run->status.view.topic_count; i++) {
        const struct mirror_topic_view *topic = &run->status.view.topics[i];

        json_begin_object(json);
        json_member_string(json, "name", topic->stored->name);
        json_member_string(json, "link", topic->stored->link.size > 0 ? topic->stored->link : STRING_NULL);
        json_member_text(json, "state", mirror_state_name(topic->stored->state));
        json_member_number(json, "stopped_partitions", topic->figures.stopped);
        if (live) {
            json_figures(json, &topic->figures);
            json_name(json, "partitions");
            json_begin_array(json);
            for (int32_t j = 0; j < topic->stored->partition_count; j++) {
                json_mirror_partition(json, topic->stored, &topic->partitions[j]);
            }
            json_end_array(json);
        }
        json_end_object(json);
    }
    json_end_array(json);
}

static void json_status(const struct mirror_run *run, const struct mirror_remarks *remarks)
{
    struct json_writer *json = cli_json_begin(run->cli);

    json_member_bool(json, "healthy", !remarks->any_problem);
    json_name(json, "links");
    json_begin_array(json);
    for (size_t i = 0; i < run->status.view.link_count; i++) {
        const struct mirror_link_view *link = &run->status.view.links[i];

        json_begin_object(json);
        json_member_string(json, "name", link->stored->name);
        json_figures(json, &link->figures);
        json_member_known(json, "agent_node", link->agent_node);
        json_member_known(json, "topics_age_ms", link->agent.topics_age_ms);
        json_member_known(json, "groups_age_ms", link->agent.groups_age_ms);
        json_member_known(json, "groups_copied", link->agent.groups_copied);
        json_member_known(json, "groups_local", link->agent.groups_local);
        json_member_known(json, "acls_copied", link->agent.acls_copied);
        mirror_differences_json(&link->differences, json);
        json_end_object(json);
    }
    json_end_array(json);
    mirror_json_topics(run, true);
    mirror_remarks_json(remarks, json);
    cli_json_end(run->cli);
}

static void append_link_lines(struct buffer *text, const struct mirror_link_view *link)
{
    const struct mirror_link_status *agent = &link->agent;
    char time[DURATION_TEXT_MAX];
    struct buffer line;

    buffer_init(&line);
    mirror_append_summary(&line, link);
    if (agent->groups_age_ms >= 0 && agent->groups_copied >= 0 && link->figures.verdict != MIRROR_VERDICT_PROMOTED) {
        buffer_append_format(&line, "; offsets of %d group%s mirrored %s ago", agent->groups_copied,
                             plural_s(agent->groups_copied), duration_round(agent->groups_age_ms, time));
    }
    if (agent->groups_local > 0) {
        buffer_append_format(&line, "; %d group%s moved here", agent->groups_local, plural_s(agent->groups_local));
    }
    if (link->stored->acls && agent->acls_copied >= 0) {
        buffer_append_format(&line, "; %d ACL%s", agent->acls_copied, plural_s(agent->acls_copied));
    }
    text_append_shown(text, (struct string){(const char *)line.data, line.size});
    buffer_append(text, "\n", 1);
    buffer_deinit(&line);
}

static void figure_cells(struct table *table, const struct mirror_topic *topic, const struct mirror_figures *figures)
{
    const bool copies = topic->state != MIRROR_PROMOTED;
    const int32_t percent = copies ? mirror_progress_percent(figures) : -1;
    char time[DURATION_TEXT_MAX];
    char size[SIZE_TEXT_MAX];

    table_known(table, copies ? figures->lag_records : -1);
    table_cell(table, "%s", duration_round(copies ? figures->lag_ms : -1, time));
    if (percent >= 0) {
        table_cell(table, "%d%%", percent);
    } else {
        table_cell(table, "-");
    }
    if (copies && figures->bytes_per_second >= 0) {
        table_cell(table, "%s/s", size_format(figures->bytes_per_second, size));
    } else {
        table_cell(table, "-");
    }
    table_cell(table, "%s", duration_round_seconds(copies ? mirror_seconds_left(figures) : -1, time));
}

/* "120,98,-": the offset at which each partition's own records begin. */
static void own_offsets_cell(struct table *table, const struct mirror_topic_view *topic)
{
    struct buffer text;

    buffer_init(&text);
    for (int32_t i = 0; i < topic->stored->partition_count; i++) {
        buffer_append_format(&text, "%s", i > 0 ? "," : "");
        if (topic->partitions[i].live.own_offset >= 0) {
            buffer_append_format(&text, "%" PRId64, topic->partitions[i].live.own_offset);
        } else {
            buffer_append(&text, "-", 1);
        }
    }
    table_string(table, topic->stored->state == MIRROR_PROMOTED ? (struct string){(const char *)text.data, text.size}
                                                                : STRING("-"));
    buffer_deinit(&text);
}

static void append_topic_table(struct buffer *text, const struct mirror_view *view)
{
    bool any_promoted = false;
    struct table table;

    for (size_t i = 0; i < view->topic_count; i++) {
        any_promoted = any_promoted || view->topics[i].stored->state == MIRROR_PROMOTED;
    }
    table_init(&table, any_promoted ? "TOPIC LINK STATE PARTITIONS> " FIGURE_COLUMNS " OWN-FROM"
                                    : "TOPIC LINK STATE PARTITIONS> " FIGURE_COLUMNS);
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic_view *topic = &view->topics[i];

        table_string(&table, topic->stored->name);
        table_string(&table, topic->stored->link.size > 0 ? topic->stored->link : STRING("-"));
        table_cell(&table, "%s", mirror_verdict_text(topic->figures.verdict));
        table_known(&table, topic->stored->partition_count);
        figure_cells(&table, topic->stored, &topic->figures);
        if (any_promoted) {
            own_offsets_cell(&table, topic);
        }
    }
    table_print(&table, cli_width(), text);
    table_deinit(&table);
}

static void append_partition_table(struct buffer *text, const struct mirror_view *view)
{
    struct table table;

    table_init(&table, "TOPIC PARTITION> LEADER> STATE END> SOURCE-END> " FIGURE_COLUMNS " OWN-FROM>");
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic *topic = view->topics[i].stored;

        for (int32_t j = 0; j < topic->partition_count; j++) {
            const struct mirror_partition_view *partition = &view->topics[i].partitions[j];

            table_string(&table, topic->name);
            table_known(&table, j);
            table_known(&table, partition->leader);
            table_cell(&table, "%s%s", mirror_verdict_text(partition->figures.verdict),
                       partition->live.throttled ? ", throttled" : "");
            table_known(&table, partition->live.end_offset);
            table_known(&table, mirror_source_end(topic, partition));
            figure_cells(&table, topic, &partition->figures);
            table_known(&table, partition->live.own_offset);
        }
    }
    table_print(&table, 0, text);
    table_deinit(&table);
}

/* How many subjects the remarks from `first` to before `end` have that are notices of the same kind as `notice`. */
static size_t count_like_notice(const struct mirror_remark *notice, const struct mirror_remark *first,
                                const struct mirror_remark *end)
{
    size_t count = 0;

    for (; first < end; first++) {
        if (!first->problem && string_equal(first->link, notice->link) && string_equal(first->name, notice->name)) {
            count += first->subjects;
        }
    }
    return count;
}

static void print_mirror_status(const struct mirror_run *run, const struct mirror_remarks *remarks)
{
    const struct mirror_view *view = &run->status.view;
    struct buffer *text = &run->cli->text;

    if (view->link_count + view->topic_count == 0) {
        cli_note("the cluster has no mirrors; to begin: millrace mirror add --help");
        return;
    }
    for (size_t i = 0; i < view->link_count; i++) {
        append_link_lines(text, &view->links[i]);
    }
    buffer_append_format(text, "%s", view->link_count > 0 ? "\n" : "");
    (mirror_has_option(run, "partitions") ? append_partition_table : append_topic_table)(text, view);
    for (size_t i = 0; i < remarks->count; i++) {
        const struct mirror_remark *remark = &remarks->items[i];
        const bool brief = !remark->problem && !mirror_has_option(run, "details");
        const size_t others = brief ? count_like_notice(remark, remark + 1, remarks->items + remarks->count) : 0;

        if (remark->listed || (brief && count_like_notice(remark, remarks->items, remark) > 0)) {
            continue;
        }
        buffer_append_format(text, "%s%-9s", i == 0 ? "\n" : "", remark->problem ? "Problem" : "Notice");
        text_append_shown(text, remark->link);
        buffer_append_format(text, "%s", remark->link.size > 0 ? ": " : "");
        text_append_shown(text, remark->message);
        if (others > 0) {
            buffer_append_format(text, MIRROR_MORE_FORMAT, others);
        }
        if (remark->remedy != NULL) {
            buffer_append_format(text, "\n%-9swhat to do: ", "");
            cli_append_commands(text, string_of(remark->remedy));
        }
        buffer_append(text, "\n", 1);
    }
    if (remarks->omitted > 0) {
        buffer_append_format(text, "%zu more are not shown: name a link or topics\n", remarks->omitted);
    }
    for (size_t i = 0; i < view->link_count; i++) {
        mirror_append_differences(run, text, view->links[i].stored->name, &view->links[i].differences);
    }
    (void)cli_print(buffer_bytes(text));
    buffer_clear(text);
}

/* Whether every topic is caught up or promoted. *hopeless: one will not be without an operator. */
static bool all_caught_up(const struct mirror_view *view, bool *hopeless)
{
    bool all = true;

    for (size_t i = 0; i < view->topic_count; i++) {
        const enum mirror_verdict verdict = view->topics[i].figures.verdict;

        all = all && verdict <= MIRROR_VERDICT_CAUGHT_UP;
        *hopeless = *hopeless || verdict >= MIRROR_VERDICT_STRANDED || verdict == MIRROR_VERDICT_PAUSED;
    }
    /* Until the comparison is complete, group offsets may be missing. The source of a promoted link may be gone. */
    for (size_t i = 0; i < view->link_count; i++) {
        const enum mirror_verdict verdict = view->links[i].figures.verdict;

        all = all && (verdict == MIRROR_VERDICT_PROMOTED || verdict > MIRROR_VERDICT_CAUGHT_UP ||
                      view->links[i].differences.state == MIRROR_COMPARISON_CURRENT);
    }
    return all;
}

/* Whether a current comparison, at most `age_ms` old, has found a loss, which waiting will not mend. */
static bool has_losses(const struct mirror_view *view, int64_t age_ms)
{
    for (size_t i = 0; i < view->link_count; i++) {
        const struct mirror_differences *list = &view->links[i].differences;

        if (list->unaccepted > 0 && list->state == MIRROR_COMPARISON_CURRENT && list->age_ms <= age_ms) {
            return true;
        }
    }
    return false;
}

static void show_catching_up(const struct mirror_view *view)
{
    struct progress_sample sample = {"mirrored", "records"};
    bool known = true;

    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_figures *figures = &view->topics[i].figures;

        if (view->topics[i].stored->state != MIRROR_PROMOTED) {
            known = known && figures->copied_records >= 0 && figures->lag_records >= 0;
            sample.count += figures->copied_records;
            sample.total += figures->copied_records + figures->lag_records;
        }
    }
    sample.done = sample.count;
    if (known) {
        progress_line_show(sample);
    }
}

static int show_mirror_status(struct mirror_run *run)
{
    const bool wait = mirror_has_option(run, "wait");
    const bool watch = mirror_has_option(run, "watch");
    struct session *session = cli_session(run->cli);

    if (session == NULL) {
        return EXIT_FAILED;
    }
    const uint64_t began = env_now_ns(session->env);
    const uint64_t deadline = began + run->cli->timeout_ms * NS_PER_MS;

    while (mirror_load_topics(run, true)) {
        const struct arena_mark mark = arena_mark(&run->arena);
        struct mirror_remarks remarks;
        bool hopeless = false;

        if (mirror_has_option(run, "details")) {
            mirror_remarks_collect_details(&run->status.view, &run->arena, &remarks);
        } else {
            mirror_remarks_collect(&run->status.view, &run->arena, &remarks);
        }
        const bool caught_up = wait && all_caught_up(&run->status.view, &hopeless);
        const bool good = (!wait || caught_up) && !remarks.any_problem;
        const bool late = session_is_past(session, deadline);
        /* A loss from before the command may have been mended since. */
        const int64_t waited_ms = (int64_t)((env_now_ns(session->env) - began) / NS_PER_MS);
        const bool differs = caught_up && has_losses(&run->status.view, late ? INT64_MAX : waited_ms);
        const bool last = wait ? good || hopeless || differs || late : !watch;

        if (watch && !run->cli->json && isatty(STDOUT_FILENO)) {
            (void)cli_print(bytes_of("\033[H\033[2J", 7));
        }
        if (last || watch) {
            (run->cli->json ? json_status : print_mirror_status)(run, &remarks);
        }
        if (differs) {
            cli_error("the mirrors have caught up, but differ from their source");
        } else if (last && wait && !good) {
            cli_error("the mirrors %s", hopeless ? "are paused, stopped or stranded, so waiting will not help"
                                                 : "have not caught up within --timeout");
        }
        if (last || ferror(stdout)) {
            return good ? EXIT_DONE : EXIT_FAILED;
        }
        if (!watch) {
            show_catching_up(&run->status.view);
        }
        arena_rewind(&run->arena, &mark);
        session_sleep(session, watch ? MIRROR_REFRESH_MS : MIRROR_POLL_MS);
    }
    return EXIT_FAILED;
}

int mirror_status_command(struct cli *cli)
{
    return mirror_run(cli, show_mirror_status);
}
