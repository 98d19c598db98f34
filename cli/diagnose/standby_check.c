/* See standby_check.h. */
#include "cli/diagnose/standby_check.h"

#include "common/client/mirror_calls.h"
#include "common/wire/error.h"

/* A check reads the offsets of all partitions and groups at the source, so it takes longer than the other steps. */
#define STANDBY_CHECK_LEAST_MS 20000
#define STANDBY_GRACE_MS 5000

static bool link_awaits_cut_over(const struct mirror_view *view, struct string link)
{
    for (size_t i = 0; i < view->topic_count; i++) {
        if (mirror_is_read_only(view->topics[i].stored->state) && string_equal(view->topics[i].stored->link, link)) {
            return true;
        }
    }
    return false;
}

/* Whether the link's agent reports it too, so that `doctor` has shown it. */
static bool agent_has_finding(const struct mirror_link_view *link, const struct mirror_finding *finding)
{
    for (size_t i = 0; i < link->finding_count; i++) {
        if (string_equal(link->findings[i].finding->name, finding->name) &&
            string_equal(link->findings[i].finding->subject, finding->subject)) {
            return true;
        }
    }
    return false;
}

static void judge_gaps(const struct mirror_link_view *link, const struct mirror_task_result *result,
                       struct findings *findings)
{
    const struct string name = link->stored->name;
    bool any = false;

    for (int32_t i = 0; i < result->findings_count; i++) {
        const struct mirror_finding *gap = &result->findings[i];

        any |= mirror_finding_is_gap(gap);
        if (mirror_finding_is_gap(gap) && !agent_has_finding(link, gap)) {
            findings_add(findings, SEVERITY_WARNING, "standby", NULL, "link %.*s: %.*s%s%.*s", STRING_ARGS(name),
                         STRING_ARGS(gap->subject), gap->subject.size > 0 ? ": " : "", STRING_ARGS(gap->message));
        }
    }
    if (!any) {
        findings_add(findings, SEVERITY_OK, "standby", NULL,
                     "link %.*s: no user, quota or feature of the source is missing here", STRING_ARGS(name));
    }
}

static void check_standby_link(struct server *node, const struct mirror_link_view *link, struct findings *findings)
{
    const uint32_t given_ms = node->session->cli->timeout_ms;
    struct incremental_alter_configs_request request;
    struct mirror_task_result result;
    struct mirror_task task;
    struct reply reply;

    mirror_task_init(&task);
    task.kind = MIRROR_TASK_CHECK;
    task.link = link->stored->name;
    task.as_stored = true;
    task.timeout_ms = (int32_t)(given_ms > STANDBY_CHECK_LEAST_MS ? given_ms : STANDBY_CHECK_LEAST_MS);
    mirror_task_request(&request, &task, true);
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = node->peer},
                                    .key = API_INCREMENTAL_ALTER_CONFIGS,
                                    .version_min = MIRROR_REQUEST_VERSION,
                                    .version_max = MIRROR_REQUEST_VERSION,
                                    .request = &request,
                                    .timeout_ms = (uint32_t)task.timeout_ms + STANDBY_GRACE_MS};

    if (session_call(node->session, call, &reply) == STATUS_OK) {
        result = mirror_task_result_of(reply_body(&reply));
    } else {
        result = (struct mirror_task_result){.error_code = kafka_call_error(&reply.call)};
    }
    if (result.error_code == ERROR_NONE) {
        judge_gaps(link, &result, findings);
    } else {
        findings_add(findings, SEVERITY_UNCHECKED, "standby",
                     result.error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED ? "run this with Alter on the cluster"
                                                                             : "see why: millrace mirror check LINK",
                     "link %.*s: users, quotas and settings were not compared with the source's: %s",
                     STRING_ARGS(task.link), kafka_error_name(result.error_code));
    }
    reply_deinit(&reply);
}

void standby_check(struct server *node, const struct mirror_view *view, struct findings *findings)
{
    for (size_t i = 0; i < view->link_count; i++) {
        const struct mirror_link_view *link = &view->links[i];

        /* A source that does not respond has been reported, and waiting for it would delay a failover. */
        if (link_awaits_cut_over(view, link->stored->name) && link->figures.verdict != MIRROR_VERDICT_STALLED) {
            check_standby_link(node, link, findings);
        }
    }
}
