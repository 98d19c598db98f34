/* millrace mirror pause, resume, promote and failover: changes of the state of a link's topics. Each has the controller
 * validate all its changes first, so that one refused topic does not leave the others half way. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/mirror/mirror_run.h"
#include "cli/text/times.h"
#include "common/mirror/cutover.h"

#include <inttypes.h>

/* Unless --timeout is given. Producers that already write here retry for two minutes by default. */
#define PROMOTE_DEFAULT_MS 60000
/* How long after an attempt's deadline its result is awaited. */
#define PROMOTE_GRACE_MS 10000
/* Longer than a promotion takes if nothing holds it back. */
#define PROMOTE_NOTE_MS 8000
#define COMPARE_AGAIN_MS 1000

static bool needs_seal(const struct mirror_run *run)
{
    return mirror_needs_seal(&run->status.view, run->pattern_count == 0);
}

/* `differences` may be NULL. */
static void print_states(const struct mirror_run *run, const struct mirror_differences *differences)
{
    const struct mirror_view *view = &run->status.view;
    struct table table;

    if (run->cli->json) {
        json_member_string(cli_json_begin(run->cli), "link", run->link);
        mirror_json_topics(run, false);
        if (differences != NULL) {
            mirror_differences_json(differences, &run->cli->writer);
        }
        cli_json_end(run->cli);
    } else {
        table_init(&table, "TOPIC STATE STOPPED>");
        for (size_t i = 0; i < view->topic_count; i++) {
            table_string(&table, view->topics[i].stored->name);
            table_cell(&table, "%s", view->topics[i].figures.verdict == MIRROR_VERDICT_DELETED
                                         ? mirror_verdict_name(MIRROR_VERDICT_DELETED)
                                         : mirror_state_name(view->topics[i].stored->state));
            table_known(&table, view->topics[i].figures.stopped);
        }
        cli_table_end(run->cli, &table);
    }
}

/* Prints the state of each selected topic now. */
static int report_states(struct mirror_run *run, bool done)
{
    if (!mirror_load_topics(run, false)) {
        return EXIT_FAILED;
    }
    print_states(run, NULL);
    return done ? EXIT_DONE : EXIT_FAILED;
}

static int change_states(struct mirror_run *run, enum mirror_operation operation, bool force)
{
    const char *action = mirror_operation_name((int8_t)operation);

    if (!mirror_load_topics(run, false)) {
        return EXIT_FAILED;
    }
    const struct mirror_change_list changes = mirror_state_changes(&run->status.view, operation, &run->arena);

    if (changes.count == 0) {
        cli_error("cannot %s: %s", action,
                  run->status.view.topic_count > 0 ? "the topics are promoted" : "the link has no mirror");
        return EXIT_FAILED;
    }
    for (int32_t i = 0; i < changes.count; i++) {
        changes.items[i].force = force;
    }
    if (!mirror_validate(run, action, changes.items, changes.count)) {
        return EXIT_FAILED;
    }
    const int code = report_states(run, mirror_apply(run, action, changes.items, changes.count));

    for (size_t i = 0; code == EXIT_DONE && operation == MIRROR_RESUME && i < run->status.view.topic_count; i++) {
        if (run->status.view.topics[i].figures.stopped > 0) {
            cli_error("some partitions are still stopped");
            cli_hint("see why: millrace mirror status %s", run->link.data);
            return EXIT_FAILED;
        }
    }
    return code;
}

static int pause_mirrors(struct mirror_run *run)
{
    return change_states(run, MIRROR_PAUSE, false);
}

int mirror_pause_command(struct cli *cli)
{
    return mirror_run(cli, pause_mirrors);
}

static int resume_mirrors(struct mirror_run *run)
{
    return change_states(run, MIRROR_RESUME, mirror_has_option(run, "force"));
}

int mirror_resume_command(struct cli *cli)
{
    return mirror_run(cli, resume_mirrors);
}

/* --- promote --- */

/* The notices among these name what the operator can still put right before the promotion. */
static bool matters_at_cut_over(const struct mirror_finding *finding)
{
    static const char *const NAMES[] = {"pattern_unmatched", "group_behind",   "group_at_source", "share_group",
                                        "acl_denies_write",  "topic_excluded", "groups_excluded", "no_groups"};

    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        if (string_is(finding->name, NAMES[i])) {
            return true;
        }
    }
    return mirror_finding_is_gap(finding);
}

/* A check changes nothing, but only a refused copy shows that a queue is in use here. The link's agent knows those. */
static void note_before_cut_over(const struct mirror_run *run, const struct mirror_task_result *check)
{
    const struct mirror_link_view *link = &run->status.view.links[0];

    (void)mirror_note_findings(run, check, matters_at_cut_over);
    for (int32_t i = 0; i < check->findings_count; i++) {
        const struct mirror_finding *finding = &check->findings[i];

        for (size_t k = 0; string_is(finding->name, "share_group") && k < link->finding_count; k++) {
            if (string_is(link->findings[k].finding->name, "group_behind") &&
                string_equal(link->findings[k].finding->subject, finding->subject)) {
                mirror_note_finding(link->findings[k].finding);
            }
        }
    }
}

/* Leaves a new check in run->result. One that has failed in part, as during an election, is repeated for a while. */
static bool compare_with_source(struct mirror_run *run, const char *action)
{
    struct session *session = run->cli->session;
    const uint64_t deadline = env_now_ns(session->env) + run->cli->timeout_ms * NS_PER_MS;
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);

    task.as_stored = true;
    task.topics = run->patterns;
    task.topics_count = run->pattern_count;
    while (mirror_run_task(run, action, &task, true) != NULL && mirror_load_topics(run, true)) {
        if (mirror_checked_differences(run).state != MIRROR_COMPARISON_STALE || session_is_past(session, deadline)) {
            return true;
        }
        session_sleep(session, COMPARE_AGAIN_MS);
    }
    return false;
}

/* Prints the states and the differences after compare_with_source. */
static int report_comparison(struct mirror_run *run, const char *failure)
{
    const struct mirror_differences list = mirror_checked_differences(run);

    print_states(run, &list);
    mirror_note_differences(run, &list);
    if (!mirror_differences_pass(&list)) {
        cli_error("%s: link %s %s its source", failure, run->link.data,
                  list.unaccepted > 0 ? "differs from" : "could not be compared completely with");
    }
    return mirror_differences_pass(&list) ? EXIT_DONE : EXIT_FAILED;
}

static bool node_has_promotions(const void *context, struct server *node)
{
    const struct mirror_run *run = context;
    struct mirror_status_call status = {.live = false};
    const bool known = mirrors_fetch(node, run->link, false, &status);
    const bool current = !known || mirror_count_in_state(&status.view, MIRROR_PROMOTED) >= run->status.view.topic_count;

    mirror_status_deinit(&status);
    return current;
}

/* Waits until no topic is promoting any more. The link's agent completes or cancels each attempt. */
static bool await_promotions(struct mirror_run *run, uint32_t timeout_ms)
{
    struct session *session = run->cli->session;
    const struct mirror_view *view = &run->status.view;
    const uint64_t began = env_now_ns(session->env);
    const uint64_t deadline = began + ((uint64_t)timeout_ms + PROMOTE_GRACE_MS) * NS_PER_MS;
    uint64_t note_at = began + PROMOTE_NOTE_MS * NS_PER_MS;

    for (;;) {
        const bool note = session_is_past(session, note_at);

        if (!mirror_load_topics(run, note)) {
            return false;
        }
        const size_t left = view->topic_count - mirror_count_in_state(view, MIRROR_PROMOTED);

        if (mirror_promotion_of(view) == MIRROR_PROMOTION_DONE) {
            cluster_settle_all(session, node_has_promotions, run);
            return true;
        }
        if (mirror_promotion_of(view) == MIRROR_PROMOTION_FAILED || session_is_past(session, deadline)) {
            cli_error("%zu of %zu topics were not promoted, and are still mirrors", left, view->topic_count);
            if (mirror_load_topics(run, true)) {
                mirror_note_remarks(run);
            }
            cli_hint("correct that, and repeat the command; even with an idle source, it takes six seconds");
            return false;
        }
        if (note) {
            mirror_note_remarks(run);
            note_at = env_now_ns(session->env) + PROMOTE_NOTE_MS * NS_PER_MS;
        }
        session_sleep(session, MIRROR_POLL_MS);
    }
}

/* The link is sealed last, so that a promotion that times out leaves it as it was. */
static bool seal_link(struct mirror_run *run)
{
    struct mirror_change seal = mirror_link_change(MIRROR_SEAL, run->link);

    if (!needs_seal(run)) {
        return true;
    }
    if (!mirror_apply(run, "seal", &seal, 1) || !mirror_load_topics(run, false)) {
        return false;
    }
    if (mirror_promotion_of(&run->status.view) != MIRROR_PROMOTION_DONE) {
        cli_error("link %s has created a mirror meanwhile, which is not promoted", run->link.data);
        cli_hint("repeat the command");
        return false;
    }
    return true;
}

static int promote_mirrors(struct mirror_run *run)
{
    const uint32_t timeout_ms =
        arguments_global(&run->cli->arguments, "timeout") != NULL ? run->cli->timeout_ms : PROMOTE_DEFAULT_MS;

    run->promotes = true;
    if (!mirror_load_topics(run, true)) {
        return EXIT_FAILED;
    }
    if (run->left_out > 0) {
        cli_note("notice: %s", mirror_left_out_text(run->left_out, run->link, &run->arena).data);
    }
    if (run->status.view.topic_count == 0) {
        cli_error("cannot promote link %s: it has no mirror", run->link.data);
        cli_hint("see what its patterns match: millrace mirror check %s", run->link.data);
        return EXIT_FAILED;
    }
    const struct mirror_change_list changes = mirror_state_changes(&run->status.view, MIRROR_PROMOTE, &run->arena);

    for (int32_t i = 0; i < changes.count; i++) {
        changes.items[i].timeout_ms = (int32_t)timeout_ms;
    }
    if (changes.count == 0 && !needs_seal(run)) { /* the command is repeated, and the source may be gone */
        const struct mirror_differences latest = mirror_latest_differences(run);

        print_states(run, &latest);
        mirror_note_differences(run, &latest);
        return latest.unaccepted == 0 ? EXIT_DONE : EXIT_FAILED;
    }
    if (!mirror_validate(run, "promote", changes.items, changes.count)) {
        return EXIT_FAILED;
    }
    if (!compare_with_source(run, "promote link")) {
        cli_note("if the source is gone for good: millrace mirror failover %s", run->link.data);
        return EXIT_FAILED;
    }
    const struct mirror_differences before = mirror_checked_differences(run);

    note_before_cut_over(run, &run->result);
    if (!mirror_differences_pass(&before) || mirror_has_option(run, "dry-run")) {
        if (mirror_differences_pass(&before)) {
            cli_note("dry run: %d topic%s can be promoted; nothing was changed", changes.count,
                     plural_s(changes.count));
        }
        return report_comparison(run, "nothing was promoted");
    }
    if (changes.count > 0) {
        if (!confirm_if_asked(run->cli, "end the mirroring of %d topic%s from %s, whose producers must have stopped",
                              changes.count, plural_s(changes.count), run->link.data) ||
            !mirror_apply(run, "promote", changes.items, changes.count)) {
            return EXIT_FAILED;
        }
        cli_note("waiting until the source's last records and group offsets are mirrored");
    }
    if (!await_promotions(run, timeout_ms) || !seal_link(run) || !compare_with_source(run, "check the promoted link")) {
        return report_states(run, false);
    }
    return report_comparison(run, "the topics are promoted, but something may be left behind");
}

int mirror_promote_command(struct cli *cli)
{
    return mirror_run(cli, promote_mirrors);
}

/* --- failover --- */

static void print_risks(const struct mirror_run *run)
{
    const struct mirror_view *view = &run->status.view;
    char time[DURATION_TEXT_MAX];
    struct table table;

    table_init(&table, "TOPIC PARTITION> END> KNOWN-MISSING> SOURCE-SEEN> OPEN-TRANSACTIONS>");
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic *topic = view->topics[i].stored;

        for (int32_t j = 0; topic->state != MIRROR_PROMOTED && j < topic->partition_count; j++) {
            const struct mirror_partition_view *partition = &view->topics[i].partitions[j];

            table_string(&table, topic->name);
            table_known(&table, j);
            table_known(&table, partition->live.end_offset);
            table_known(&table, partition->figures.last_lag_records);
            table_cell(&table, "%s%s", duration_round(partition->live.source_age_ms, time),
                       partition->live.source_age_ms >= 0 ? " ago" : "");
            table_known(&table, partition->figures.open_transactions);
        }
    }
    cli_table_end(run->cli, &table);
}

static void note_risks(const struct mirror_run *run)
{
    const struct mirror_risks risks = mirror_failover_risks(&run->status.view);
    char time[DURATION_TEXT_MAX];

    cli_note("missing: %" PRId64 " known record%s, and all that the source has accepted since it was last seen",
             risks.missing_records, plural_s(risks.missing_records));
    if (risks.unknown_partitions > 0) {
        cli_note("the lag of %" PRId64 " partition%s is unknown", risks.unknown_partitions,
                 plural_s(risks.unknown_partitions));
    }
    cli_note("open transactions are aborted, so one that was committed at the source may be here in part");
    if (risks.groups_age_ms >= 0) {
        cli_note("groups repeat what they have consumed since their offsets were last mirrored, %s ago",
                 duration_round(risks.groups_age_ms, time));
    } else {
        cli_note("groups repeat what they have consumed since their offsets were last mirrored, at an unknown time");
    }
    if (risks.deleted_topics > 0) {
        cli_note("the source no longer has %" PRId64 " of these topics; delete those that are not needed, or the way "
                 "back will create them there again", risks.deleted_topics);
    }
    if (risks.source_alive) {
        cli_note("the source has responded recently; if it still does, promote loses nothing");
    }
}

static int fail_over(struct mirror_run *run)
{
    struct cli *cli = run->cli;

    if (!mirror_load_topics(run, true)) {
        return EXIT_FAILED;
    }
    struct mirror_change_list changes = mirror_state_changes(&run->status.view, MIRROR_FAILOVER, &run->arena);
    const int32_t topics = changes.count;
    const bool dry_run = mirror_has_option(run, "dry-run");

    if (needs_seal(run)) {
        changes.items[changes.count++] = mirror_link_change(MIRROR_SEAL, run->link);
    }
    if (cli->json) {
        json_member_string(cli_json_begin(cli), "link", run->link);
        mirror_json_topics(run, true);
        mirror_differences_json(&run->status.view.links[0].differences, &cli->writer);
    } else if (topics > 0) {
        print_risks(run);
    }
    if (topics > 0) {
        note_risks(run);
    }
    mirror_note_differences(run, &run->status.view.links[0].differences);
    const bool done =
        mirror_validate(run, "fail over", changes.items, changes.count) &&
        (dry_run || changes.count == 0 ||
         (confirm(cli, "end the mirroring of %d topic%s without the missing records", topics, plural_s(topics)) &&
          mirror_apply(run, "fail over", changes.items, changes.count)));

    if (cli->json) {
        json_member_bool(&cli->writer, "failed_over", done && !dry_run);
        cli_json_end(cli);
    }
    if (done && dry_run) {
        cli_note("dry run: nothing was changed");
    } else if (done && topics == 0) {
        cli_note("no topic is left to fail over");
    } else if (done) {
        cli_note("%d topic%s promoted; keep producers away from the source if it returns", topics, plural_s(topics));
        cli_note("restart transactional producers; others go on once their addresses lead here");
    }
    return done ? EXIT_DONE : EXIT_FAILED;
}

int mirror_failover_command(struct cli *cli)
{
    return mirror_run(cli, fail_over);
}
