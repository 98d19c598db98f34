/* See backup_summary.h. */
#include "cli/cluster/backup_summary.h"

#include "cli/client/cluster.h"
#include "cli/text/mirror_text.h"
#include "cli/text/times.h"
#include "common/base/integers.h"
#include "common/wire/error.h"

void backup_summary_start(struct server *node, struct reply *reply)
{
    static const struct tier_query query = {.topics_count = -1, .copies = true, .latest_only = true};
    static const struct describe_cluster_request request = {
        .endpoint_type = CLUSTER_NODES, .tier_query = (void *)&query, .tier_query_count = 1};

    server_start(node, API_DESCRIBE_CLUSTER, 0, &request, reply);
}

struct backup_summary backup_summary_await(struct session *session, struct reply *reply)
{
    const struct describe_cluster_response *body = reply_await(session, reply);
    const int64_t now_ms = env_wall_ms(session->env);

    if (body == NULL || body->error_code != ERROR_NONE || body->tier_report_count == 0) {
        return (struct backup_summary){.known = false};
    }
    struct backup_summary summary = {.known = true, .topics = body->tier_report->backups_count, .oldest_age_ms = -1};

    for (int32_t i = 0; i < summary.topics; i++) {
        /* A leader advances this time also when it finds nothing new to copy, so an idle topic does not age. */
        const int64_t backed_up_ms = body->tier_report->backups[i].backed_up_ms;

        if (backed_up_ms < 0) {
            summary.incomplete++;
        } else {
            summary.oldest_age_ms = int64_max(summary.oldest_age_ms, int64_max(now_ms - backed_up_ms, 0));
        }
    }
    return summary;
}

void backup_summary_append(struct buffer *out, const struct backup_summary *summary)
{
    char age[DURATION_TEXT_MAX];

    if (!summary->known) {
        buffer_append_format(out, "unknown");
        return;
    }
    buffer_append_format(out, "%d topic%s", summary->topics, plural_s(summary->topics));
    if (summary->oldest_age_ms >= 0) {
        buffer_append_format(out, ", the oldest %s ago", duration_round_seconds(summary->oldest_age_ms / 1000, age));
    }
    if (summary->incomplete > 0) {
        buffer_append_format(out, ", %d without a complete backup yet", summary->incomplete);
    }
}

void backup_summary_json(struct json_writer *json, const struct backup_summary *summary)
{
    json_name(json, "backups");
    if (!summary->known) {
        json_null(json);
        return;
    }
    json_begin_object(json);
    json_member_number(json, "topics", summary->topics);
    json_member_number(json, "incomplete", summary->incomplete);
    json_member_known(json, "oldest_age_ms", summary->oldest_age_ms);
    json_end_object(json);
}
