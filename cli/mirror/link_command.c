/* millrace mirror check, add, set, rm and ls: links and what they select. */
#include "cli/access/quota_text.h"
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/mirror/mirror_run.h"
#include "cli/text/position.h"
#include "cli/text/zone.h"
#include "common/metadata/records.h"
#include "common/mirror/cutover.h"

#include <time.h>

static struct mirror_pattern *option_patterns(struct mirror_run *run, const char *name, int32_t *count)
{
    const struct arguments *arguments = &run->cli->arguments;
    struct mirror_pattern *patterns = arena_need(&run->arena, arguments->option_count + 1, sizeof(*patterns));
    size_t at = 0;

    *count = 0;
    for (const char *text; (text = arguments_next(arguments, name, &at)) != NULL; (*count)++) {
        mirror_pattern_init(&patterns[*count]);
        patterns[*count].text = string_of(text);
    }
    return patterns;
}

/* The options that check, add and set have in common. */
static struct mirror_change selection_change(struct mirror_run *run, enum mirror_operation operation)
{
    struct mirror_change change = mirror_link_change(operation, run->link);

    change.topics = run->patterns;
    change.topics_count = run->pattern_count;
    change.excluded_topics = option_patterns(run, "exclude", &change.excluded_topics_count);
    change.groups = option_patterns(run, "group", &change.groups_count);
    change.excluded_groups = option_patterns(run, "exclude-group", &change.excluded_groups_count);
    change.set_groups = change.groups_count + change.excluded_groups_count > 0;
    change.acls = mirror_has_option(run, "acls") ? 1 : -1;
    return change;
}

static bool take_rate(const struct mirror_run *run, struct mirror_change *change)
{
    const char *text = arguments_value(&run->cli->arguments, "rate");
    struct config_problem problem;
    double rate = 0;

    if (text != NULL && strcmp(text, "none") != 0 && !quota_parse_value(QUOTA_FETCH, text, &rate, &problem)) {
        cli_error("--rate: \"%s\" is not a rate", text);
        cli_hint("give bytes per second, such as 50MB/s, or none");
        return false;
    }
    change->rate = text != NULL ? (int64_t)rate : -1;
    return true;
}

static bool take_replicas(const struct mirror_run *run, struct mirror_change *change)
{
    const char *text = arguments_value(&run->cli->arguments, "replicas");
    int64_t replicas = 0;

    if ((text == NULL || strcmp(text, "source") != 0) &&
        !cli_option_integer(run->cli, "replicas", 1, METADATA_REPLICAS_MAX, -1, &replicas)) {
        return false;
    }
    change->replicas = (int16_t)replicas;
    return true;
}

static bool take_start(const struct mirror_run *run)
{
    const char *text = arguments_value(&run->cli->arguments, "from");
    const int64_t now_ms = (int64_t)time(NULL) * 1000;
    struct position position;

    if (text == NULL) {
        return true;
    }
    if (position_parse(text, now_ms, &position) != STATUS_OK || position.stop ||
        (position.kind != POSITION_TIME && position.kind != POSITION_BEGINNING) || position.value > now_ms) {
        cli_error("--from: \"%s\" is not a time in the past", text);
        cli_hint("for example: 7d (ago), 2026-12-24T18:30 (UTC) or beginning");
        return false;
    }
    if (position_resembles_seconds(&position)) {
        cli_note(SECONDS_NOTE, text);
    }
    if (time_lacks_zone(text)) {
        cli_note(ZONE_NOTE, text);
    }
    for (int32_t i = 0; position.kind == POSITION_TIME && i < run->pattern_count; i++) {
        run->patterns[i].from_ms = position.value;
    }
    return true;
}

static const struct mirror_task_result *check_source(struct mirror_run *run, const struct mirror_change *change)
{
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);

    task.topics = change->topics;
    task.topics_count = change->topics_count;
    task.excluded_topics = change->excluded_topics;
    task.excluded_topics_count = change->excluded_topics_count;
    task.groups = change->groups;
    task.groups_count = change->groups_count;
    task.excluded_groups = change->excluded_groups;
    task.excluded_groups_count = change->excluded_groups_count;
    task.replicas = change->replicas;
    task.acls = change->acls == 1;
    task.as_stored = change->topics_count + change->excluded_topics_count == 0 && run->status.view.link_count > 0 &&
                     (run->status.view.links[0].stored->topics_count > 0 || run->status.view.topic_count > 0);
    return mirror_run_task(run, "check link", &task, true);
}

/* Shows the result, and leaves the JSON object open. */
static int32_t begin_check_report(struct mirror_run *run, const struct mirror_task_result *result)
{
    if (run->cli->json) {
        json_member_string(cli_json_begin(run->cli), "link", run->link);
    }
    return mirror_show_check(run, result);
}

static void end_check_report(const struct mirror_run *run, const char *name, bool value)
{
    if (run->cli->json) {
        json_member_bool(&run->cli->writer, name, value);
        cli_json_end(run->cli);
    }
}

/* Not an error, because a check is the way to try a corrected link file before `resume`. */
static void note_stopped_mirrors(const struct mirror_run *run)
{
    int32_t count = 0;

    for (size_t i = 0; i < run->status.view.topic_count; i++) {
        const struct mirror_topic_view *topic = &run->status.view.topics[i];

        count += topic->figures.verdict == MIRROR_VERDICT_STOPPED &&
                 (run->pattern_count == 0 ||
                  mirror_patterns_find(run->patterns, run->pattern_count, topic->stored->name) != NULL);
    }
    if (count > 0) {
        cli_note("notice: the link has %d stopped mirror%s; see why: millrace mirror status %s", count, plural_s(count),
                 run->link.data);
    }
}

static int check_link(struct mirror_run *run)
{
    struct mirror_change change = selection_change(run, MIRROR_ADD);

    if (!take_replicas(run, &change) || !take_start(run)) {
        return EXIT_USAGE;
    }
    const struct mirror_task_result *result = mirror_load(run, true) ? check_source(run, &change) : NULL;

    if (result == NULL) {
        return EXIT_FAILED;
    }
    const struct mirror_differences differences = mirror_checked_differences(run);
    const bool ready = begin_check_report(run, result) == 0 && mirror_differences_pass(&differences);

    note_stopped_mirrors(run);
    end_check_report(run, "ready", ready);
    return ready ? EXIT_DONE : EXIT_FAILED;
}

int mirror_check_command(struct cli *cli)
{
    return mirror_run(cli, check_link);
}

/* --- add --- */

static void note_late_acls(const struct mirror_run *run)
{
    const struct mirror_view *view = &run->status.view;

    if (mirror_has_option(run, "acls") && view->link_count > 0 && !view->links[0].stored->acls &&
        mirror_count_in_state(view, MIRROR_PROMOTED) > 0) {
        cli_note("notice: the ACLs of promoted topics are not mirrored; use acl export at the source, and acl import "
                 "here");
    }
}

/* Waits until the link's agent has created the mirrors that the check has announced. */
static bool await_mirrors(struct mirror_run *run, const struct mirror_task_result *result)
{
    struct session *session = run->cli->session;
    const uint64_t deadline = env_now_ns(session->env) + run->cli->timeout_ms * NS_PER_MS;
    const char **names = arena_need(&run->arena, (size_t)result->topics_count + 1, sizeof(*names));
    int count = 0;

    while (mirror_load_link(run, false)) {
        const struct mirror_link *link = run->status.view.links[0].stored;
        int missing = 0;

        for (int32_t i = 0; i < result->topics_count; i++) {
            const struct mirror_task_result_topics *topic = &result->topics[i];

            missing += topic->refusal.size == 0 && mirror_link_selects_topic(link, topic->name) != NULL &&
                       mirror_view_find(&run->status.view, topic->name) == NULL;
        }
        if (missing == 0) {
            for (int32_t i = 0; i < result->topics_count; i++) {
                if (!result->topics[i].mirrored &&
                    mirror_view_find(&run->status.view, result->topics[i].name) != NULL) {
                    names[count++] = arena_copy_string(&run->arena, result->topics[i].name).data;
                }
            }
            cluster_settle(session, names, count, true);
            cli_note("link %s has %d new mirror%s; follow the progress: millrace mirror status %s", run->link.data,
                     count, plural_s(count), run->link.data);
            return true;
        }
        if (session_is_past(session, deadline)) {
            cli_error("link %s is saved, but has not created %d of its mirrors yet; it keeps trying", run->link.data,
                      missing);
            if (mirror_load(run, true)) {
                mirror_note_remarks(run);
            }
            return false;
        }
        session_sleep(session, MIRROR_POLL_MS);
    }
    return false;
}

/* Adds the patterns as the check has seen the source. */
static bool save_patterns(struct mirror_run *run, struct mirror_change *change, const struct mirror_task_result *result)
{
    change->source_cluster_id = result->source_cluster_id;
    change->existing_topics =
        arena_need(&run->arena, (size_t)result->topics_count + 1, sizeof(*change->existing_topics));
    change->existing_topics_count = result->topics_count;
    for (int32_t i = 0; i < result->topics_count; i++) {
        change->existing_topics[i] = (struct mirror_change_existing_topics){
            .name = result->topics[i].name, .partition_count = result->topics[i].partition_count};
    }
    return mirror_apply(run, "add", change, 1);
}

/* NULL if the controller would refuse the change, or if the source cannot be checked. */
static const struct mirror_task_result *check_addition(struct mirror_run *run, struct mirror_change *change)
{
    change->existing_topics_count = 0;
    return mirror_load(run, false) && mirror_validate(run, "add", change, 1) ? check_source(run, change) : NULL;
}

bool mirror_add_quietly(struct mirror_run *run, struct mirror_change *change)
{
    const struct mirror_task_result *result = check_addition(run, change);

    return result != NULL && mirror_note_obstacles(run, result) == 0 && save_patterns(run, change, result) &&
           await_mirrors(run, result);
}

static int add_link(struct mirror_run *run)
{
    struct mirror_change change = selection_change(run, MIRROR_ADD);

    if (!take_rate(run, &change) || !take_replicas(run, &change) || !take_start(run)) {
        return EXIT_USAGE;
    }
    const struct mirror_task_result *result = check_addition(run, &change);

    if (result == NULL) {
        return EXIT_FAILED;
    }
    const bool ready = begin_check_report(run, result) == 0 || mirror_has_option(run, "force");
    const bool dry_run = mirror_has_option(run, "dry-run");

    note_late_acls(run);
    if (!ready) {
        cli_error("nothing was added to link %s", run->link.data);
        cli_hint("correct the errors above, leave topics out with --exclude, or add what is possible with --force");
    } else if (dry_run) {
        cli_note("dry run: nothing was changed");
    }
    const bool added = ready && !dry_run && save_patterns(run, &change, result);
    const bool done = added ? await_mirrors(run, result) : ready && dry_run;

    end_check_report(run, "added", added);
    return done ? EXIT_DONE : EXIT_FAILED;
}

int mirror_add_command(struct cli *cli)
{
    return mirror_run(cli, add_link);
}

/* --- ls --- */

static void json_patterns(struct json_writer *json, const char *name, const struct mirror_pattern *patterns,
                          int32_t count)
{
    json_name(json, name);
    json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        json_string(json, patterns[i].text);
    }
    json_end_array(json);
}

static void json_link(struct json_writer *json, const struct mirror_link *link)
{
    json_begin_object(json);
    json_member_string(json, "name", link->name);
    json_member_string(json, "source_cluster_id",
                       link->source_cluster_id.size > 0 ? link->source_cluster_id : STRING_NULL);
    json_member_string(json, "owner", link->owner.size > 0 ? link->owner : STRING_NULL);
    json_member_known(json, "rate_bytes_per_second", link->rate > 0 ? link->rate : -1);
    json_member_known(json, "replicas", link->replicas > 0 ? link->replicas : -1);
    json_member_bool(json, "acls", link->acls);
    json_member_bool(json, "sealed", link->sealed);
    json_patterns(json, "topics", link->topics, link->topics_count);
    json_patterns(json, "excluded_topics", link->excluded_topics, link->excluded_topics_count);
    json_patterns(json, "groups", link->groups, link->groups_count);
    json_patterns(json, "excluded_groups", link->excluded_groups, link->excluded_groups_count);
    json_end_object(json);
}

static void append_patterns(struct buffer *text, const char *before, const struct mirror_pattern *patterns,
                            int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        buffer_append_format(text, "%s%.*s", i > 0 ? "," : before, STRING_ARGS(patterns[i].text));
    }
}

void mirror_note_selection(const struct mirror_change *change)
{
    struct buffer text = {0};

    append_patterns(&text, "", change->topics, change->topics_count);
    append_patterns(&text, " except ", change->excluded_topics, change->excluded_topics_count);
    cli_note("link %.*s will also mirror %snew topics that match %.*s", STRING_ARGS(change->link),
             change->acls == 1 ? "the ACLs, and " : "", (int)text.size, (const char *)text.data);
    buffer_deinit(&text);
}

static void flush_cell(struct table *table, struct buffer *text, const char *empty)
{
    table_string(table, text->size > 0 ? (struct string){(const char *)text->data, text->size} : string_of(empty));
    buffer_clear(text);
}

static void link_row(struct table *table, const struct mirror_link *link)
{
    struct buffer text;

    buffer_init(&text);
    table_string(table, link->name);
    table_string(table, link->source_cluster_id.size > 0 ? link->source_cluster_id : STRING("-"));
    table_string(table, link->owner.size > 0 ? link->owner : STRING("-"));
    if (link->rate > 0) {
        quota_append_value(&text, QUOTA_FETCH, (double)link->rate);
    }
    flush_cell(table, &text, "none");
    table_cell(table, "%s", link->acls ? "yes" : "no");
    table_cell(table, "%s", link->sealed ? "yes" : "no");
    buffer_append_format(&text, "%s", link->groups_count == 0 ? "*" : "");
    append_patterns(&text, "", link->groups, link->groups_count);
    append_patterns(&text, " except ", link->excluded_groups, link->excluded_groups_count);
    flush_cell(table, &text, "-");
    append_patterns(&text, "", link->topics, link->topics_count);
    append_patterns(&text, " except ", link->excluded_topics, link->topics_count > 0 ? link->excluded_topics_count : 0);
    flush_cell(table, &text, "-");
    if (link->replicas > 0) {
        buffer_append_format(&text, "%d", link->replicas);
    }
    flush_cell(table, &text, "source");
    buffer_deinit(&text);
}

static int list_links(struct mirror_run *run)
{
    const struct mirror_view *view = &run->status.view;
    struct table table;

    if (!mirror_load(run, false)) {
        return EXIT_FAILED;
    }
    cli_rows_begin(run->cli, "links", "LINK SOURCE OWNER RATE ACLS SEALED GROUPS TOPICS REPLICAS", &table);
    for (size_t i = 0; i < view->link_count; i++) {
        if (run->cli->json) {
            json_link(&run->cli->writer, view->links[i].stored);
        } else {
            link_row(&table, view->links[i].stored);
        }
    }
    cli_rows_end(run->cli, &table, true);
    return EXIT_DONE;
}

int mirror_ls_command(struct cli *cli)
{
    return mirror_run(cli, list_links);
}

/* --- set and rm --- */

static int set_link(struct mirror_run *run)
{
    struct mirror_change change = selection_change(run, MIRROR_SET);

    if (mirror_has_option(run, "no-acls") && change.acls == 1) {
        cli_error("--acls and --no-acls exclude each other");
        return EXIT_USAGE;
    }
    if (mirror_has_option(run, "no-acls")) {
        change.acls = 0;
    }
    if (!take_rate(run, &change) || !take_replicas(run, &change)) {
        return EXIT_USAGE;
    }
    if (!mirror_load_link(run, false)) {
        return EXIT_FAILED;
    }
    note_late_acls(run);
    return mirror_apply(run, "change", &change, 1) ? list_links(run) : EXIT_FAILED;
}

int mirror_set_command(struct cli *cli)
{
    return mirror_run(cli, set_link);
}

/* Nothing reports the losses after the removal, and the link's own comparison may be half a minute old. */
static size_t note_last_differences(struct mirror_run *run)
{
    const struct mirror_differences list = mirror_latest_differences(run);

    mirror_note_differences(run, &list);
    return list.unaccepted;
}

static int remove_link(struct mirror_run *run)
{
    struct mirror_change change = mirror_link_change(MIRROR_REMOVE, run->link);
    const bool whole = run->pattern_count == 0;

    change.topics = run->patterns;
    change.topics_count = run->pattern_count;
    if (!mirror_load_link(run, whole) || !mirror_validate(run, "remove", &change, 1)) {
        return EXIT_FAILED;
    }
    const char *losses = whole && note_last_differences(run) > 0 ? " with its list of losses" : "";

    if ((whole && !confirm(run->cli, "remove link %s%s and stop watching its source", run->link.data, losses)) ||
        !mirror_apply(run, "remove", &change, 1)) {
        return EXIT_FAILED;
    }
    if (whole) {
        cli_note("link %s removed%s; its file on the nodes can be deleted", run->link.data, losses);
    } else {
        cli_note("no such mirrors will be created; those that exist go on until they are promoted or deleted");
    }
    return whole && !run->cli->json ? EXIT_DONE : list_links(run);
}

int mirror_rm_command(struct cli *cli)
{
    return mirror_run(cli, remove_link);
}
