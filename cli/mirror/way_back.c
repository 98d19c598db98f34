/* millrace mirror reverse and offsets: the ways back to a former source. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/mirror/mirror_run.h"
#include "common/mirror/cutover.h"

#include <inttypes.h>

static void json_cuts(struct json_writer *json, const struct mirror_task_result_topics *topic)
{
    json_begin_object(json);
    json_member_string(json, "name", topic->name);
    json_member_string(json, "refusal", topic->refusal.size > 0 ? topic->refusal : STRING_NULL);
    json_name(json, "partitions");
    json_begin_array(json);
    for (int32_t i = 0; i < topic->cuts_count; i++) {
        json_begin_object(json);
        json_member_number(json, "partition", i);
        json_member_known(json, "cut_offset", topic->cuts[i].cut_offset);
        json_member_number(json, "discarded_records", mirror_cuts_loss(&topic->cuts[i], 1));
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

/* Leaves the JSON object open. Returns the number of records that the plan discards. */
static int64_t show_reversal(struct mirror_run *run, const struct mirror_task_result *plan)
{
    struct cli *cli = run->cli;
    int64_t loss = 0;
    struct table table;

    cli_rows_begin(cli, "topics", "TOPIC PARTITION> KEPT-BELOW> DISCARDED>", &table);
    for (int32_t i = 0; i < plan->topics_count; i++) {
        const struct mirror_task_result_topics *topic = &plan->topics[i];

        if (cli->json) {
            json_cuts(&cli->writer, topic);
        }
        for (int32_t j = 0; j < topic->cuts_count; j++) {
            table_string(&table, topic->name);
            table_known(&table, j);
            table_known(&table, topic->cuts[j].cut_offset);
            table_known(&table, mirror_cuts_loss(&topic->cuts[j], 1));
        }
        loss += mirror_cuts_loss(topic->cuts, topic->cuts_count);
    }
    if (cli->json) {
        json_end_array(&cli->writer);
        json_member_string(&cli->writer, "link", run->link);
        json_member_number(&cli->writer, "discarded_records", loss);
        mirror_json_findings(&cli->writer, plan);
        table_deinit(&table);
    } else {
        cli_table_end(cli, &table);
    }
    return loss;
}

static bool confirm_reversal(const struct mirror_run *run, int32_t count, int64_t loss)
{
    if (loss > 0) {
        return confirm(run->cli, "discard %" PRId64 " record%s and make %d topic%s read-only", loss, plural_s(loss),
                       count, plural_s(count));
    }
    return confirm_if_asked(run->cli, "make %d topic%s read-only here, as mirrors of %s", count, plural_s(count),
                            run->link.data);
}

/* Whether a leader may still have records that the reversal discards. It reports no end offset until they are gone. */
static bool has_pending_cuts(const struct mirror_view *view)
{
    for (const struct mirror_topic_view *topic = view->topics; topic < view->topics + view->topic_count; topic++) {
        for (int32_t i = 0; i < topic->stored->partition_count && topic->stored->state != MIRROR_PROMOTED; i++) {
            const struct mirror_partition_view *partition = &topic->partitions[i];

            if (mirror_cuts_loss(&partition->stored, 1) > 0 && partition->live.end_offset < 0 &&
                partition->stored.stop == MIRROR_STOP_NONE) {
                return true;
            }
        }
    }
    return false;
}

/* The leaders cut their logs after the backup, so the discarded records can be restored when the command returns. */
static void await_cuts(const struct mirror_run *run)
{
    struct session *session = run->cli->session;
    struct server *node = cli_node(run->cli);
    const uint64_t deadline = env_now_ns(session->env) + run->cli->timeout_ms * NS_PER_MS;
    struct mirror_status_call status = {.live = true};

    while (node != NULL && (!mirrors_fetch(node, run->link, true, &status) || has_pending_cuts(&status.view))) {
        if (session_is_past(session, deadline)) {
            cli_note("notice: some leaders have not saved the discarded records yet, and keep them until they have");
            break;
        }
        session_sleep(session, MIRROR_POLL_MS);
    }
    mirror_status_deinit(&status);
}

static bool reverse_topics(struct mirror_run *run, const struct mirror_task_result *plan, int64_t loss,
                           bool *queues_follow)
{
    struct mirror_change *changes = arena_need(&run->arena, (size_t)plan->topics_count, sizeof(*changes));
    int32_t errors = mirror_note_findings(run, plan, NULL);
    int32_t count = 0;

    for (int32_t i = 0; i < plan->topics_count; i++) {
        const struct mirror_task_result_topics *topic = &plan->topics[i];

        if (topic->refusal.size > 0) {
            /* A topic that an earlier run has reversed is no obstacle, so the command can be repeated. */
            cli_note("%s: topic %.*s: %.*s", topic->mirrored ? "notice" : "error", STRING_ARGS(topic->name),
                     STRING_ARGS(topic->refusal));
            errors += !topic->mirrored;
        } else {
            changes[count] = mirror_reverse_change(run->link, plan, topic);
            changes[count++].force = loss > 0;
        }
    }
    if (errors > 0) {
        cli_error("nothing was reversed");
        cli_hint("correct the errors above, or name other topics: millrace mirror reverse %s TOPIC", run->link.data);
        return false;
    }
    if (loss > 0) {
        cli_note("the discarded records are kept: millrace topic describe lists them as a removal if the topic is "
                 "backed up, and otherwise the nodes set them aside for millrace log export");
    }
    if (!mirror_validate(run, "reverse", changes, count)) {
        return false;
    }
    if (mirror_has_option(run, "dry-run")) {
        cli_note("dry run: nothing was changed");
        return true;
    }
    if (count > 0 && (!confirm_reversal(run, count, loss) || !mirror_apply(run, "reverse", changes, count))) {
        return false;
    }
    *queues_follow = count == 0 || mirror_follow_queues(run, changes, count);
    if (loss > 0) {
        await_cuts(run);
    }
    cli_note("%d topic%s reversed; follow the progress: millrace mirror status %s", count, plural_s(count),
             run->link.data);
    return true;
}

/* A pattern that matches no topic of the plan, or NULL. */
static const struct mirror_pattern *unplanned_pattern(const struct mirror_run *run,
                                                      const struct mirror_task_result *plan)
{
    for (int32_t i = 0; i < run->pattern_count; i++) {
        int32_t at = 0;

        while (at < plan->topics_count && !mirror_pattern_matches(run->patterns[i].text, plan->topics[at].name)) {
            at++;
        }
        if (at == plan->topics_count) {
            return &run->patterns[i];
        }
    }
    return NULL;
}

static bool add_new_topics(struct mirror_run *run, struct mirror_change *add)
{
    if (mirror_add_quietly(run, add)) {
        return true;
    }
    cli_error("the topics are reversed, but link %s may lack those that are new since the cut-over", run->link.data);
    cli_hint("correct the errors above and repeat the command, or choose the topics: millrace mirror add %s PATTERN",
             run->link.data);
    return false;
}

static int reverse_link(struct mirror_run *run)
{
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_PLAN_REVERSE);

    task.topics = run->patterns;
    task.topics_count = run->pattern_count;
    const struct mirror_task_result *plan =
        mirror_load(run, false) ? mirror_run_task(run, "reverse link", &task, true) : NULL;

    if (plan == NULL) {
        return EXIT_FAILED;
    }
    const struct mirror_pattern *unmatched = unplanned_pattern(run, plan);

    if (plan->topics_count == 0 || unmatched != NULL) {
        (void)mirror_note_findings(run, plan, NULL);
        cli_error("the source of link %s has promoted no topic of this cluster%s%s", run->link.data,
                  unmatched != NULL ? " that matches " : "", unmatched != NULL ? unmatched->text.data : "");
        cli_hint("run this on the former source, with a link to the cluster where promote or failover was run");
        return EXIT_FAILED;
    }
    const struct mirror_view *view = &run->status.view;
    struct mirror_change add =
        mirror_way_back_change(run->link, view->link_count > 0 ? view->links[0].stored : NULL,
                               plan->forward_link_count > 0 ? plan->forward_link : NULL, &run->arena);
    const bool adds = run->pattern_count == 0 && add.topics_count > 0;
    const int64_t loss = show_reversal(run, plan);

    if (adds) {
        mirror_note_selection(&add);
    } else if (run->pattern_count == 0) {
        cli_note("notice: no link's patterns are known; to mirror new topics too: millrace mirror add %s PATTERN",
                 run->link.data);
    }
    bool queues_follow = true;
    const bool done = reverse_topics(run, plan, loss, &queues_follow);
    const bool reversed = done && !mirror_has_option(run, "dry-run");
    const bool added = reversed && adds && add_new_topics(run, &add);

    if (run->cli->json) {
        json_member_bool(&run->cli->writer, "reversed", reversed);
        json_member_bool(&run->cli->writer, "added", added);
        cli_json_end(run->cli);
    }
    return done && queues_follow && added == (reversed && adds) ? EXIT_DONE : EXIT_FAILED;
}

int mirror_reverse_command(struct cli *cli)
{
    return mirror_run(cli, reverse_link);
}

/* --- offsets --- */

static bool show_groups(struct mirror_run *run, const struct mirror_task_result *result, bool dry_run)
{
    struct cli *cli = run->cli;
    struct table table;

    if (cli->json) {
        json_member_string(cli_json_begin(cli), "link", run->link);
        json_member_bool(&cli->writer, "dry_run", dry_run);
        mirror_json_groups(&cli->writer, result);
        mirror_json_findings(&cli->writer, result);
        cli_json_end(cli);
    } else {
        table_init(&table, "GROUP PARTITIONS> OFFSETS");
        for (int32_t i = 0; i < result->groups_count; i++) {
            const bool refused = result->groups[i].refusal.size > 0 || result->groups[i].error_code != 0;

            table_string(&table, result->groups[i].name);
            table_known(&table, result->groups[i].partition_count);
            table_cell(&table, "%s", refused ? "refused" : dry_run ? "can be sent" : "sent");
        }
        cli_table_end(cli, &table);
    }
    return mirror_note_findings(run, result, NULL) + mirror_note_refused_groups(result, "error") == 0;
}

static int copy_offsets_back(struct mirror_run *run)
{
    static const char action[] = "send offsets to the source of link";
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_OFFSETS_TO_SOURCE);
    const bool dry_run = mirror_has_option(run, "dry-run");

    if (!mirror_has_option(run, "to-source")) {
        cli_error("--to-source is required: offsets are mirrored from the source without a command");
        return EXIT_USAGE;
    }
    task.groups = run->patterns;
    task.groups_count = run->pattern_count;
    const struct mirror_task_result *result =
        mirror_load_link(run, false) ? mirror_run_task(run, action, &task, true) : NULL;

    if (result != NULL && result->groups_count == 0) {
        (void)mirror_note_findings(run, result, NULL);
        cli_error("no such group has committed offsets here on a mirror of link %s", run->link.data);
        cli_hint("offsets can be sent back only before the promotion; list the groups: millrace group lag");
        return EXIT_FAILED;
    }
    if (result != NULL && !dry_run) {
        result = confirm(run->cli, "overwrite the offsets of %d group%s at the source of link %s with those here",
                         result->groups_count, plural_s(result->groups_count), run->link.data)
                     ? mirror_run_task(run, action, &task, false)
                     : NULL;
    }
    const bool done = result != NULL && show_groups(run, result, dry_run);

    if (done && !dry_run) {
        cli_note("the link mirrors a group's offsets again only after it is deleted here: millrace group delete GROUP");
    }
    return done ? EXIT_DONE : EXIT_FAILED;
}

int mirror_offsets_command(struct cli *cli)
{
    return mirror_run(cli, copy_offsets_back);
}
