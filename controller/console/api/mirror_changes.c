/* Pausing, resuming, promoting and failing over, by the rules of common/mirror/cutover.h. */
#include "common/client/mirror_calls.h"
#include "common/mirror/cutover.h"
#include "common/wire/error.h"
#include "controller/console/api/mirrors.h"
#include "controller/console/sample/clock.h"

/* Unless the checks of the source are slow, a promotion ends within the 45 s for which the console waits. */
#define PROMOTION_TIMEOUT_MAX_MS 25000
#define PROMOTION_GRACE_MS 3000
#define PROMOTION_POLL_MS 200
#define PROMOTIONS_MAX 2
/* Less than the call's timeout, so that the node can say what it has waited for. */
#define SOURCE_CHECK_MS (CHANGE_TIMEOUT_MS - 1000)

/* The number of changes that the controller has decided. The others did not fit into its batch. */
static int32_t decided_count(const struct incremental_alter_configs_response *response)
{
    int32_t count = 1;

    while (count < response->mirror_results_count &&
           response->mirror_results[count].error_code != ERROR_THROTTLING_QUOTA_EXCEEDED) {
        count++;
    }
    return count;
}

static struct outcome first_refusal(const void *response)
{
    const int32_t count = decided_count(response);

    for (int32_t i = 0; i < count; i++) {
        const struct mirror_change_result result = mirror_change_result_of(response, i);

        if (result.error_code != ERROR_NONE) {
            return (struct outcome){result.error_code, result.error_message};
        }
    }
    return (struct outcome){ERROR_NONE, STRING_NULL};
}

/* False if the request has failed, now or before. */
static bool submit_changes(struct request *request, struct mirror_change_list changes, bool validate_only)
{
    struct incremental_alter_configs_request body;
    const struct api_call call = {API_INCREMENTAL_ALTER_CONFIGS, MIRROR_REQUEST_VERSION, true, &body, first_refusal};

    for (int32_t sent = 0; sent < changes.count && !request->failed;) {
        const int32_t left = changes.count - sent;

        mirror_changes_request(&body, changes.items + sent,
                               left < MIRROR_CHANGES_PER_REQUEST ? left : MIRROR_CHANGES_PER_REQUEST);
        body.validate_only = validate_only;
        const void *response = request_change(request, &call, validate_only);

        sent += response != NULL ? decided_count(response) : 0;
    }
    return !request->failed;
}

/* The right is checked first, so that a denial does not tell whether the link exists. */
static bool select_for_change(struct request *request, enum mirror_operation operation,
                              struct mirror_selection *selection)
{
    const bool live = operation == MIRROR_FAILOVER;

    *selection = (struct mirror_selection){.topic = body_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL),
                                           .promotes = operation == MIRROR_PROMOTE};
    if (selection->topic.data != NULL && selection->topic.size == 0) {
        (void)request_invalid(request, "topic must not be empty; leave it out to change the whole link.");
    }
    return request_authorize(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME) &&
           request_mirrors(request, live, selection);
}

static bool selection_needs_seal(const struct mirror_selection *selection)
{
    return mirror_needs_seal(&selection->view, selection->topic.size == 0);
}

static bool pause_or_resume(struct request *request, enum mirror_operation operation,
                            struct mirror_selection *selection)
{
    const bool force = body_flag(request, "force");

    if (!select_for_change(request, operation, selection)) {
        return false;
    }
    const struct mirror_change_list changes = mirror_state_changes(&selection->view, operation, request->arena);

    if (changes.count == 0) {
        return request_fail(request, 409, "NO_MIRROR", "%s",
                            selection->view.topic_count > 0 ? "The topics are promoted." : "The link has no mirror.");
    }
    for (int32_t i = 0; i < changes.count; i++) {
        changes.items[i].force = force;
    }
    return submit_changes(request, changes, true) && submit_changes(request, changes, false);
}

void pause_mirrors(struct request *request)
{
    struct mirror_selection selection;

    (void)pause_or_resume(request, MIRROR_PAUSE, &selection);
    respond_done(request);
}

void resume_mirrors(struct request *request)
{
    struct mirror_selection selection;

    if (pause_or_resume(request, MIRROR_RESUME, &selection) && request_mirrors(request, false, &selection) &&
        selection.view.links[0].figures.stopped > 0) {
        (void)request_fail(request, 409, "STILL_STOPPED", "Some partitions are still stopped; the remarks say why.");
    }
    respond_done(request);
}

/* Right after a promotion, leaders that are still taking over cannot say where the copied records end. */
static bool list_differences(struct request *request, struct mirror_selection *selection,
                             const struct mirror_task_result *check, struct mirror_differences *list)
{
    const int64_t deadline_ms = clock_now_ms() + PROMOTION_GRACE_MS;

    while (request_mirrors(request, true, selection)) {
        *list = mirror_differences_of(&selection->view, selection->view.links, check, request->arena);
        if ((int8_t)list->state == check->compared || clock_now_ms() >= deadline_ms) {
            return true;
        }
        request_pause(request, PROMOTION_POLL_MS);
    }
    return false;
}

/* Whether the source responds, and all differences are accepted. A failure begins with the sentence `outcome`. */
static bool matches_source(struct request *request, struct mirror_selection *selection, const char *outcome)
{
    struct mirror_pattern only = {.text = selection->topic, .from_ms = -1};
    struct incremental_alter_configs_request body;
    const struct api_call call = {API_INCREMENTAL_ALTER_CONFIGS, MIRROR_REQUEST_VERSION, true, &body, NULL};
    const int32_t node = request_any_node(request);
    struct mirror_task task;

    if (node == UNKNOWN) {
        return request_fail(request, 503, "UNAVAILABLE", "No node responds.");
    }
    mirror_task_init(&task);
    task.kind = MIRROR_TASK_CHECK;
    task.as_stored = true;
    task.link = request->name;
    task.topics = &only;
    task.topics_count = selection->topic.size > 0;
    task.timeout_ms = SOURCE_CHECK_MS;
    mirror_task_request(&body, &task, true);
    const void *response = request_call(request, node_server(node), &call);

    if (response == NULL) {
        return false;
    }
    const struct mirror_task_result result = mirror_task_result_of(response);

    if (result.error_code != ERROR_NONE) {
        return request_check(request, result.error_code,
                             arena_format(request->arena,
                                          "%s The source cannot be checked: %.*s. If it is gone for good, fail over.",
                                          outcome, STRING_ARGS(result.error_message)));
    }
    struct mirror_differences list;

    if (!list_differences(request, selection, &result, &list)) {
        return false;
    }
    mirror_differences_narrow(&list, task.topics, task.topics_count);
    if (list.unaccepted > 0) {
        const struct mirror_difference *first = list.items;

        return request_fail(request, 409, mirror_loss_is_topic(&first->finding) ? "TOPIC_NOT_MIRRORED" : "DIFFERS",
                            "%s A mirror differs from its source: mend each loss, or use millrace mirror accept. Loss "
                            "1 of %zu is %.*s: %.*s.",
                            outcome, list.unaccepted, STRING_ARGS(first->name), STRING_ARGS(first->finding.message));
    }
    return mirror_differences_pass(&list) ||
           request_fail(request, 503, "UNAVAILABLE", "%s Note that %s.", outcome, mirror_differences_doubt(&list));
}

/* Goes on if the client disconnects, because the link has to be sealed afterwards. */
static bool await_promotion(struct request *request, const struct mirror_selection *selection, int64_t timeout_ms)
{
    const int64_t deadline_ms = clock_now_ms() + timeout_ms + PROMOTION_GRACE_MS;
    struct mirror_selection now = {.topic = selection->topic, .promotes = true};
    enum mirror_promotion promotion = MIRROR_PROMOTION_RUNNING;

    while (promotion == MIRROR_PROMOTION_RUNNING && clock_now_ms() < deadline_ms &&
           !atomic_load(&request->service->links.stopping)) {
        request_pause(request, PROMOTION_POLL_MS);
        const struct arena_mark mark = arena_mark(request->arena);

        if (!request_mirrors(request, false, &now)) {
            return false;
        }
        promotion = mirror_promotion_of(&now.view);
        arena_rewind(request->arena, &mark);
    }
    return promotion == MIRROR_PROMOTION_DONE ||
           request_fail(request, 409, "NOT_PROMOTED",
                        "Not all topics were promoted in time; the others stay mirrors. Stop the source's producers, "
                        "wait until the mirrors have caught up, and try again.");
}

static void seal_promoted_link(struct request *request, struct mirror_selection *selection)
{
    struct mirror_change seal = mirror_link_change(MIRROR_SEAL, request->name);

    if (submit_changes(request, (struct mirror_change_list){.items = &seal, .count = 1}, false) &&
        request_mirrors(request, false, selection) && mirror_promotion_of(&selection->view) != MIRROR_PROMOTION_DONE) {
        (void)request_fail(request, 409, "NOT_PROMOTED",
                           "The link has created a mirror meanwhile, which is not promoted. Try again.");
    }
}

void promote_mirrors(struct request *request)
{
    const int64_t timeout_ms = body_integer(
        request, "timeout_ms", (struct bounds){1, PROMOTION_TIMEOUT_MAX_MS, PROMOTION_TIMEOUT_MAX_MS}, OPTIONAL);
    struct mirror_selection selection;

    if (!select_for_change(request, MIRROR_PROMOTE, &selection)) {
        return;
    }
    const struct string left_out = mirror_left_out_text(selection.left_out, request->name, request->arena);

    if (selection.left_out > 0 && selection.view.topic_count == 0) {
        (void)request_fail(request, 409, "NO_MIRROR", "Nothing was promoted: %.*s", STRING_ARGS(left_out));
        return;
    }
    const struct mirror_change_list changes = mirror_state_changes(&selection.view, MIRROR_PROMOTE, request->arena);
    const bool seals = selection_needs_seal(&selection);
    struct hold *hold = request_hold(request, HOLD_PROMOTION, PROMOTIONS_MAX, PROMOTIONS_MAX);

    if (hold == NULL) {
        (void)request_fail(request, 429, "TOO_MANY_PROMOTIONS", "Other promotions are in progress; try again later.");
    }
    for (int32_t i = 0; i < changes.count; i++) {
        changes.items[i].timeout_ms = (int32_t)timeout_ms;
    }
    if ((changes.count > 0 || seals) && submit_changes(request, changes, true) &&
        matches_source(request, &selection, "Nothing was promoted.") && submit_changes(request, changes, false) &&
        await_promotion(request, &selection, timeout_ms)) {
        if (seals) {
            seal_promoted_link(request, &selection);
        }
        if (!request->failed) {
            (void)matches_source(request, &selection, "The topics are promoted.");
        }
    }
    request_release(request, hold);
    respond_warned(request, left_out);
}

void fail_over_mirrors(struct request *request)
{
    const bool apply = body_flag(request, "apply");
    struct json_writer *json = request->json;
    struct mirror_selection selection;

    if (!select_for_change(request, MIRROR_FAILOVER, &selection)) {
        return;
    }
    struct mirror_change_list changes = mirror_state_changes(&selection.view, MIRROR_FAILOVER, request->arena);
    const struct mirror_risks risks = mirror_failover_risks(&selection.view);
    const struct mirror_link_view *link = &selection.view.links[0];
    const int32_t topics = changes.count;

    if (selection_needs_seal(&selection)) {
        changes.items[changes.count++] = mirror_link_change(MIRROR_SEAL, request->name);
    }
    if (!submit_changes(request, changes, true) || (apply && !submit_changes(request, changes, false))) {
        return;
    }
    json_begin_object(json);
    json_member_bool(json, "applied", apply);
    json_member_number(json, "topics", topics);
    json_member_number(json, "missing_records", risks.missing_records);
    json_member_number(json, "unknown_partitions", risks.unknown_partitions);
    json_member_known(json, "open_transactions", link->figures.open_transactions);
    json_member_known(json, "groups_age_ms", risks.groups_age_ms);
    json_member_bool(json, "source_alive", risks.source_alive);
    mirror_differences_json(&link->differences, json);
    json_end_object(json);
}
