/* See backup_download.h. */
#include "cli/topic/backup_download.h"

#include "cli/client/cluster.h"
#include "cli/progress/progress_line.h"
#include "cli/text/text.h"
#include "common/base/integers.h"
#include "wire/incremental_alter_configs.h"

#include <inttypes.h>
#include <stdio.h>

#define POLL_MS 200
/* A download that ends sooner is not announced. */
#define ANNOUNCE_NS (3 * NS_PER_SECOND)

const void *tier_change_send(struct server *server, struct tier_change change, bool dry, struct reply *reply)
{
    struct incremental_alter_configs_request request;

    tier_change_request(&request, &change);
    request.validate_only = dry;
    return server_call_or_complain(server, tier_operation_name(change.operation), API_INCREMENTAL_ALTER_CONFIGS,
                                   &request, reply);
}

/* Asks all nodes. Returns a number that changes whenever a lookup or a download advances. */
static uint64_t download_poll(struct session *session, struct uuid topic_id, struct backup_download *download)
{
    uint64_t progress = 0;

    backup_download_deinit(download);
    tier_status_ask_all(session, (struct tier_query){.undeleted = topic_id}, &download->status);
    const struct tier_report *first = download->status.first;

    for (size_t i = 0; i < download->status.call_count; i++) {
        const struct tier_report *report = download->status.reports[i];

        progress += report != NULL ? (uint64_t)report->downloaded_bytes : 0;
        download->failing |= report != NULL && report->downloads_failing;
    }
    if (first == NULL) {
        return 0;
    }
    download->bytes = (int64_t)progress;
    download->report = first->copies_pending == 0 ? first : NULL;
    return progress - (uint64_t)first->copies_pending - (uint64_t)first->downloads_pending;
}

/* The bytes that all replicas of the topic download together; 0 if that is unknown. */
static int64_t bytes_to_download(struct session *session, const char *topic, const struct tier_report *report)
{
    struct server *node = session_find_node(session);
    struct partition_totals totals = {0};
    struct reply reply = {0};
    const struct metadata_response *body = node != NULL ? cluster_topics(node, &topic, 1, &reply) : NULL;

    if (body != NULL && body->topics_count == 1) {
        partition_totals_add(&totals, body->topics);
    }
    reply_deinit(&reply);
    return totals.partitions > 0 ? report->copy_bytes / totals.partitions * totals.replicas : 0;
}

void backup_download_await(struct session *session, const char *topic, struct uuid topic_id,
                           struct backup_download *download)
{
    struct progress_sample sample = {"downloaded"};
    int64_t bytes_before = INT64_MAX;
    const uint64_t begin_ns = env_now_ns(session->env);
    uint64_t progress_ns = begin_ns;
    uint64_t progress = 0;
    bool announced = session->cli->json;

    for (;;) {
        const uint64_t before = progress;

        progress = download_poll(session, topic_id, download);
        const uint64_t now_ns = env_now_ns(session->env);

        progress_ns = progress != before ? now_ns : progress_ns;
        if ((download->report != NULL && download->report->downloads_pending == 0) || session->interrupted ||
            now_ns - progress_ns >= session->cli->timeout_ms * NS_PER_MS) {
            return;
        }
        if (!announced && download->report != NULL && now_ns - begin_ns >= ANNOUNCE_NS) {
            cli_note("the nodes are downloading the backup; they continue if you stop this command");
            announced = true;
        }
        bytes_before = download->status.first != NULL ? int64_min(bytes_before, download->bytes) : bytes_before;
        if (download->report != NULL && progress_line_is_due()) {
            sample.count = sample.done = download->bytes - bytes_before;
            sample.total = sample.total > 0 ? sample.total : bytes_to_download(session, topic, download->report);
            progress_line_show(sample);
        }
        session_sleep(session, POLL_MS);
    }
}

void backup_download_deinit(struct backup_download *download)
{
    tier_status_deinit(&download->status);
    *download = (struct backup_download){0};
}

/* Prints an error line if there are any partitions. */
static void complain_of_partitions(struct string topic, const char *state, const char *fault, const int32_t *partitions,
                                   int32_t count)
{
    struct buffer list = {0};

    for (int32_t i = 0; i < count; i++) {
        buffer_append_format(&list, "%s%" PRId32, i > 0 ? ", " : "", partitions[i]);
    }
    if (count > 0) {
        cli_error("topic %.*s %s, but these partitions %s: %.*s", STRING_ARGS(topic), state, fault, (int)list.size,
                  (const char *)list.data);
    }
    buffer_deinit(&list);
}

static void name_transactions(struct string topic, const char *state, const struct tier_report *report, bool lost)
{
    struct buffer list = {0};

    for (int32_t i = 0; i < report->undecided_list_count; i++) {
        buffer_append_format(&list, "%sproducer %" PRId64 " in partition %" PRId32, i > 0 ? ", " : "",
                             report->undecided_list[i].producer_id, report->undecided_list[i].partition);
    }
    buffer_append_format(&list, "%s", report->undecided > report->undecided_list_count ? ", and more" : "");
    if (lost) {
        cli_error("topic %.*s %s, but the backup lacks the outcome of these transactions, so they count as aborted: "
                  "%.*s", STRING_ARGS(topic), state, (int)list.size, (const char *)list.data);
        cli_hint("their records can be read with: millrace consume %.*s -X isolation.level=read_uncommitted",
                 STRING_ARGS(topic));
    } else {
        cli_note("warning: these transactions were still open at the time of the backup, so they count as aborted: "
                 "%.*s", (int)list.size, (const char *)list.data);
    }
    buffer_deinit(&list);
}

bool backup_download_check(const struct backup_download *download, struct string topic, const char *state, bool cut)
{
    const struct tier_report *report = download->report;

    if (report == NULL) {
        cli_error("topic %.*s %s, but whether the store has its records is not known yet", STRING_ARGS(topic), state);
        cli_hint("the controller keeps looking; see millrace status, and millrace topic describe %.*s --offsets",
                 STRING_ARGS(topic));
        return false;
    }
    complain_of_partitions(topic, state, "have no complete backup and are empty", report->without_copy,
                           report->without_copy_count);
    complain_of_partitions(topic, state, "may lack records, because a newer backup is damaged or incomplete",
                           report->with_older_copy, report->with_older_copy_count);
    if (report->undecided > 0) {
        name_transactions(topic, state, report, cut);
    }
    if (report->downloads_pending > 0) {
        cli_error("topic %.*s %s, but %" PRId32 " of its partitions have no leader yet, because %s", STRING_ARGS(topic),
                  state, report->downloads_pending,
                  download->failing ? "the download of the backup fails" : "a replica has not downloaded the backup");
        cli_hint(download->failing ? "check the store and the free disk space; the nodes keep trying, and log the "
                                     "cause as copy_download_failed; after damage, try: millrace topic restore"
                                   : "start the nodes that are down, and then run: millrace status --wait");
    }
    return report->without_copy_count <= 0 && report->with_older_copy_count <= 0 && (report->undecided <= 0 || !cut) &&
           report->downloads_pending <= 0;
}

static void partitions_json(struct json_writer *json, const char *name, const int32_t *partitions, int32_t count)
{
    json_name(json, name);
    json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        json_number(json, partitions[i]);
    }
    json_end_array(json);
}

void backup_download_json(const struct backup_download *download, struct json_writer *json)
{
    const struct tier_report *report = download->report;

    if (report == NULL) {
        json_member_text(json, "partitions_without_copy", NULL);
        json_member_text(json, "partitions_with_older_copy", NULL);
    } else {
        partitions_json(json, "partitions_without_copy", report->without_copy, report->without_copy_count);
        partitions_json(json, "partitions_with_older_copy", report->with_older_copy, report->with_older_copy_count);
    }
    json_member_known(json, "partitions_downloading", report != NULL ? report->downloads_pending : -1);
    json_member_known(json, "undecided_transactions", report != NULL ? report->undecided : -1);
}

const char *backup_content_format(int64_t records, int64_t bytes, char text[BACKUP_CONTENT_TEXT_MAX])
{
    char size[SIZE_TEXT_MAX];

    (void)snprintf(text, BACKUP_CONTENT_TEXT_MAX, "%" PRId64 " offset%s%s%s", records, records == 1 ? "" : "s",
                   bytes >= 0 ? ", " : "", bytes >= 0 ? size_format(bytes, size) : "");
    return text;
}
