/* See mirror_run.h. */
#include "cli/mirror/mirror_run.h"

#include "cli/client/cluster.h"
#include "common/mirror/cutover.h"
#include "common/wire/error.h"

#define REFUSALS_SHOWN 10
/* A node responds when its task's timeout has passed, and says what it has waited for. */
#define TASK_GRACE_MS 5000

int mirror_run(struct cli *cli, int (*body)(struct mirror_run *run))
{
    const struct arguments *arguments = &cli->arguments;
    struct mirror_run run = {.cli = cli};

    if (arguments->value_count > 0) {
        run.link = string_of(arguments->values[0]);
        run.pattern_count = arguments->value_count - 1;
        if (!mirror_link_name_valid(run.link)) {
            cli_error("\"%s\" is not the name of a link", arguments->values[0]);
            cli_hint("put the source's address into NAME.properties in the nodes' mirror.links.dir, and give NAME: "
                     "at most %d letters, digits, dots, dashes and underscores",
                     MIRROR_LINK_NAME_MAX);
            return EXIT_USAGE;
        }
    }
    arena_init(&run.arena, SIZE_MAX / 2);
    run.patterns = arena_need(&run.arena, (size_t)run.pattern_count + 1, sizeof(*run.patterns));
    for (int32_t i = 0; i < run.pattern_count; i++) {
        mirror_pattern_init(&run.patterns[i]);
        run.patterns[i].text = string_of(arguments->values[i + 1]);
    }
    const int code = body(&run);

    mirror_status_deinit(&run.status);
    reply_deinit(&run.task);
    arena_deinit(&run.arena);
    return code;
}

bool mirror_has_option(const struct mirror_run *run, const char *name)
{
    return arguments_has(&run->cli->arguments, name);
}

void mirror_hint_name_taken(void)
{
    cli_hint("if this cluster is or was the topic's source, do not delete it: run this on the cluster that has "
             "the mirrors, or after a cut-over see millrace mirror reverse --help");
}

/* cli_server_error with advice that fits mirroring. */
static void mirror_complain(const char *what, const struct server *node, int16_t code, struct string message)
{
    if (code == ERROR_POLICY_VIOLATION || code == ERROR_TOPIC_ALREADY_EXISTS) {
        /* The message of a policy violation has its remedy. */
        cli_error("%s: %s (%d) from %s: %.*s", what, kafka_error_name(code), code, node->name, STRING_ARGS(message));
        if (code == ERROR_TOPIC_ALREADY_EXISTS) {
            mirror_hint_name_taken();
        }
        return;
    }
    if (code != ERROR_UNSUPPORTED_VERSION) {
        cli_server_error(what, node->name, code, message);
        return;
    }
    cli_error("%s: %s: %.*s", what, node->name,
              STRING_ARGS(message.size > 0 ? message : STRING("the server is Kafka, or a release without mirroring")));
    cli_hint("run this against the Millrace cluster that has the mirrors; after upgrading its servers: "
             "millrace upgrade");
}

/* A node shows no links to a user without Describe on the cluster, but refuses only the query for live figures. */
static int16_t probe_describe_right(struct server *node)
{
    struct mirror_query query = {.link = STRING(""), .topic = STRING(""), .live = true};
    struct describe_cluster_request request;
    struct reply reply;

    describe_cluster_request_init(&request);
    request.mirror_query = &query;
    request.mirror_query_count = 1;
    const struct describe_cluster_response *body = server_query(node, API_DESCRIBE_CLUSTER, &request, &reply);
    const int16_t code = (int16_t)(body != NULL ? body->error_code : kafka_call_error(&reply.call));

    reply_deinit(&reply);
    return code;
}

bool mirror_load(struct mirror_run *run, bool live)
{
    struct server *node = cli_node(run->cli);

    if (node == NULL) {
        return false;
    }
    if (mirrors_fetch(node, run->link, live, &run->status) && run->status.view.link_count == 0) {
        run->status.error = probe_describe_right(node);
    }
    if (run->status.error != ERROR_NONE) {
        mirror_complain("cannot describe the mirrors", node, run->status.error, STRING_NULL);
    }
    return run->status.error == ERROR_NONE;
}

bool mirror_load_link(struct mirror_run *run, bool live)
{
    if (!mirror_load(run, live)) {
        return false;
    }
    if (run->link.size > 0 && run->status.view.link_count == 0) {
        cli_error("the cluster has no link %s", run->link.data);
        cli_hint("name the link before any topics, on the cluster that has the mirrors; it exists after its first "
                 "add; list the links: millrace mirror ls");
        return false;
    }
    return true;
}

bool mirror_load_topics(struct mirror_run *run, bool live)
{
    struct mirror_view *view = &run->status.view;
    size_t kept = 0;

    if (!mirror_load_link(run, live)) {
        return false;
    }
    for (int32_t i = 0; i < run->pattern_count; i++) {
        size_t at = 0;

        while (at < view->topic_count &&
               !mirror_pattern_matches(run->patterns[i].text, view->topics[at].stored->name)) {
            at++;
        }
        if (at == view->topic_count) {
            cli_error("no mirror of link %s matches %s", run->link.data, run->patterns[i].text.data);
            cli_hint("list its topics: millrace mirror status %s", run->link.data);
            return false;
        }
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        if (run->pattern_count == 0 ||
            mirror_patterns_find(run->patterns, run->pattern_count, view->topics[i].stored->name) != NULL) {
            view->topics[kept++] = view->topics[i];
        }
    }
    view->topic_count = kept;
    run->left_out = run->promotes && run->pattern_count == 0 ? mirror_leave_out_deleted(view) : 0;
    for (size_t i = 0; i < view->link_count; i++) {
        mirror_differences_narrow(&view->links[i].differences, run->patterns, run->pattern_count);
    }
    return true;
}

/* --- changes --- */

struct change_wait {
    struct mirror_changes_call call;
    struct string link;
    int64_t link_generation; /* before the changes; -1: there was no link */
};

static bool is_lost_response(int16_t code)
{
    return code == ERROR_REQUEST_TIMED_OUT || code == ERROR_NETWORK_EXCEPTION || code == ERROR_NOT_CONTROLLER;
}

static bool changes_accepted(struct mirror_run *run, const char *action, const struct server *node,
                             const struct mirror_changes_call *call)
{
    int32_t refused = 0;

    for (int32_t i = 0; i < call->count; i++) {
        const struct mirror_change *change = &call->changes[i];
        const int16_t code = call->results[i].error_code;

        if (is_lost_response(code)) {
            cli_error("cannot %s %s: no active controller responds through %s (%s); %s", action, run->link.data,
                      node->name, kafka_error_name(code),
                      call->validate_only ? "nothing was changed" : "the change may have been made");
            cli_hint("check the controllers, then repeat the command: millrace status");
            return false;
        }
        if (code != ERROR_NONE && refused++ < REFUSALS_SHOWN) {
            const struct string what =
                arena_format(&run->arena, "cannot %s %s %.*s", action, change->topic.size > 0 ? "topic" : "link",
                             STRING_ARGS(change->topic.size > 0 ? change->topic : change->link));

            mirror_complain(what.data, node, code, call->results[i].error_message);
        }
    }
    if (refused > REFUSALS_SHOWN) {
        cli_note("%d more changes were refused", refused - REFUSALS_SHOWN);
    }
    if (refused > 0 && refused < call->count) {
        cli_note(call->validate_only ? "nothing was changed" : "the other changes were made");
    }
    return refused == 0;
}

static int64_t link_generation(const struct mirror_view *view)
{
    return view->link_count > 0 ? view->links[0].stored->generation : -1;
}

static bool node_has_changes(const void *context, struct server *node)
{
    const struct change_wait *wait = context;
    struct mirror_status_call status = {.live = false};
    const bool known = mirrors_fetch(node, wait->link, false, &status);
    bool current = true;

    for (int32_t i = 0; known && current && i < wait->call.count; i++) {
        const struct mirror_change *change = &wait->call.changes[i];
        const struct mirror_topic_view *topic = mirror_view_find(&status.view, change->topic);

        current = change->topic.size > 0
                      ? topic != NULL && topic->stored->generation >= wait->call.results[i].generation
                      : link_generation(&status.view) != wait->link_generation;
    }
    mirror_status_deinit(&status);
    return current;
}

static bool send_mirror_changes(struct mirror_run *run, const char *action, struct mirror_change *changes,
                                int32_t count, bool validate_only)
{
    struct server *node = count > 0 ? cli_node(run->cli) : NULL;

    if (node == NULL) {
        return count == 0;
    }
    struct session_flag answered = {.env = node->session->env};
    struct change_wait wait = {.call = {.route = {.kind = KAFKA_TO_SERVER, .server = node->peer},
                                        .changes = changes,
                                        .count = count,
                                        .validate_only = validate_only,
                                        .timeout_ms = run->cli->timeout_ms,
                                        .done = session_flag_set,
                                        .context = &answered},
                               .link = run->link,
                               .link_generation = link_generation(&run->status.view)};

    mirror_changes_start(session_client(node->session), &wait.call);
    const bool done = session_await(node->session, &answered.set) && changes_accepted(run, action, node, &wait.call);

    if (done && !validate_only) {
        cluster_settle_all(node->session, node_has_changes, &wait);
    }
    mirror_changes_deinit(&wait.call);
    return done;
}

bool mirror_validate(struct mirror_run *run, const char *action, struct mirror_change *changes, int32_t count)
{
    return send_mirror_changes(run, action, changes, count, true);
}

bool mirror_apply(struct mirror_run *run, const char *action, struct mirror_change *changes, int32_t count)
{
    return send_mirror_changes(run, action, changes, count, false);
}

/* --- tasks --- */

struct mirror_task mirror_task_for(const struct mirror_run *run, enum mirror_task_kind kind)
{
    struct mirror_task task;

    mirror_task_init(&task);
    task.kind = (int8_t)kind;
    task.link = run->link;
    task.timeout_ms = (int32_t)run->cli->timeout_ms;
    return task;
}

static void hint_link_file(const struct mirror_run *run)
{
    if (mirror_pattern_matches(STRING("*.properties"), run->link)) {
        cli_hint("name the link without .properties");
    } else {
        cli_hint("check the source, and its address and credentials in %s.properties in the nodes' mirror.links.dir",
                 run->link.data);
    }
}

const struct mirror_task_result *mirror_run_task(struct mirror_run *run, const char *action, struct mirror_task *task,
                                                 bool dry_run)
{
    const char *what = arena_format(&run->arena, "cannot %s %s", action, run->link.data).data;
    struct server *node = cli_node(run->cli);
    struct incremental_alter_configs_request request;

    if (node == NULL) {
        return NULL;
    }
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = node->peer},
                                    .key = API_INCREMENTAL_ALTER_CONFIGS,
                                    .version_min = MIRROR_REQUEST_VERSION,
                                    .version_max = MIRROR_REQUEST_VERSION,
                                    .request = &request,
                                    .timeout_ms = (uint32_t)task->timeout_ms + TASK_GRACE_MS};

    mirror_task_request(&request, task, dry_run);
    reply_deinit(&run->task);
    if (session_call(node->session, call, &run->task) != STATUS_OK) {
        server_complain_call(node, what + strlen("cannot "), call.key, &run->task);
        return NULL;
    }
    run->result = mirror_task_result_of(reply_body(&run->task));
    const int16_t code = run->result.error_code;

    if (code == ERROR_UNSUPPORTED_VERSION || code == ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        mirror_complain(what, node, code, run->result.error_message);
    } else if (code != ERROR_NONE) {
        /* The usual advice for the code would be about this command's own connection. */
        cli_error("%s: %s (%d) from %s: %.*s", what, kafka_error_name(code), code, node->name,
                  STRING_ARGS(run->result.error_message));
        hint_link_file(run);
    }
    return code == ERROR_NONE ? &run->result : NULL;
}

void mirror_note_finding(const struct mirror_finding *finding)
{
    cli_note("%s: %.*s%s%.*s", finding->error ? "error" : "notice", STRING_ARGS(finding->subject),
             finding->subject.size > 0 ? ": " : "", STRING_ARGS(finding->message));
}

/* Prints the notice at `index` for all of its kind, unless an earlier one has done so. */
static void note_kind_once(const struct mirror_task_result *result, int32_t index)
{
    const struct mirror_finding *notice = &result->findings[index];
    size_t others = 0;

    for (int32_t i = 0; i < result->findings_count; i++) {
        const struct mirror_finding *other = &result->findings[i];

        if (i != index && !other->error && other->loss <= 0 && string_equal(other->name, notice->name)) {
            if (i < index) {
                return;
            }
            others++;
        }
    }
    if (others == 0) {
        mirror_note_finding(notice);
    } else {
        cli_note("notice: %.*s%s%.*s" MIRROR_MORE_FORMAT, STRING_ARGS(notice->subject),
                 notice->subject.size > 0 ? ": " : "", STRING_ARGS(notice->message), others);
    }
}

int32_t mirror_note_findings(const struct mirror_run *run, const struct mirror_task_result *result,
                             bool (*wanted)(const struct mirror_finding *notice))
{
    int32_t errors = 0;

    for (int32_t i = 0; i < result->findings_count; i++) {
        const struct mirror_finding *finding = &result->findings[i];

        if (finding->loss > 0 || (!finding->error && wanted != NULL && !wanted(finding))) {
            continue;
        }
        if (finding->error || mirror_has_option(run, "details")) {
            mirror_note_finding(finding);
        } else {
            note_kind_once(result, i);
        }
        errors += finding->error;
    }
    return errors;
}

void mirror_json_findings(struct json_writer *json, const struct mirror_task_result *result)
{
    json_name(json, "findings");
    json_begin_array(json);
    for (int32_t i = 0; i < result->findings_count; i++) {
        const struct mirror_finding *finding = &result->findings[i];

        json_begin_object(json);
        json_member_string(json, "name", finding->name);
        json_member_text(json, "severity", finding->error ? "error" : "notice");
        json_member_string(json, "subject", finding->subject);
        json_member_string(json, "message", finding->message);
        json_end_object(json);
    }
    json_end_array(json);
}

static struct string group_refusal(const struct mirror_task_result_groups *group)
{
    if (group->refusal.size > 0) {
        return group->refusal;
    }
    return group->error_code != ERROR_NONE ? string_of(kafka_error_name(group->error_code)) : STRING_NULL;
}

int32_t mirror_note_refused_groups(const struct mirror_task_result *result, const char *severity)
{
    int32_t count = 0;

    for (int32_t i = 0; i < result->groups_count; i++) {
        const struct string refusal = group_refusal(&result->groups[i]);

        if (refusal.size > 0) {
            cli_note("%s: group %.*s: %.*s", severity, STRING_ARGS(result->groups[i].name), STRING_ARGS(refusal));
            count++;
        }
    }
    return count;
}

void mirror_json_groups(struct json_writer *json, const struct mirror_task_result *result)
{
    json_name(json, "groups");
    json_begin_array(json);
    for (int32_t i = 0; i < result->groups_count; i++) {
        json_begin_object(json);
        json_member_string(json, "name", result->groups[i].name);
        json_member_known(json, "partitions", result->groups[i].partition_count);
        json_member_string(json, "refusal", group_refusal(&result->groups[i]));
        json_end_object(json);
    }
    json_end_array(json);
}

void mirror_note_remarks(struct mirror_run *run)
{
    struct mirror_remarks remarks;

    mirror_remarks_collect(&run->status.view, &run->arena, &remarks);
    for (size_t i = 0; i < remarks.count; i++) {
        cli_note("%s", remarks.items[i].message.data);
        if (remarks.items[i].remedy != NULL) {
            cli_hint("%s", remarks.items[i].remedy);
        }
    }
    if (remarks.omitted > 0) {
        cli_note("%zu more are not shown", remarks.omitted);
    }
}
