/* millrace topic restore: brings a removal or an earlier backup of a topic back as a new topic. */
#include "cli/client/cluster.h"
#include "cli/text/position.h"
#include "cli/text/text.h"
#include "cli/text/zone.h"
#include "cli/topic/backup_download.h"
#include "cli/topic/copy_time.h"
#include "cli/topic/topic_commands.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdio.h>

#define BACKUP_POLL_MS 250
#define REMOVAL_WAIT_MS 15000
#define SPAN_TEXT_MAX ((2 * TIME_TEXT_MAX) + 4)

/* What a restore brings back. Each figure is -1 if it is unknown. */
struct restored {
    int32_t partitions; /* that have a backup */
    int64_t records;
    int64_t bytes;
    int64_t oldest_ms; /* when the partitions' backups were written */
    int64_t newest_ms;
};

static const struct restored unknown = {-1, -1, -1, -1, -1};

static struct restored restored_by_preview(const struct tier_change_result *result)
{
    const struct tier_restore_point *preview = result->preview;

    return result->preview_count > 0
               ? (struct restored){preview->partitions, preview->records, preview->bytes, preview->oldest_ms,
                                   preview->removal.size > 0 ? -1 : preview->before_ms - 1}
               : unknown;
}

static struct restored restored_by_report(const struct tier_report *report, int32_t partitions)
{
    const int32_t count = report != NULL ? partitions - report->without_copy_count : 0;

    return count > 0 ? (struct restored){count, report->copy_records, report->copy_bytes, report->oldest_copy_ms,
                                         report->newest_copy_ms}
                     : unknown;
}

static const char *span_format(const struct restored *restored, char text[SPAN_TEXT_MAX])
{
    const bool span = restored->oldest_ms != restored->newest_ms;
    char oldest[TIME_TEXT_MAX];
    char newest[TIME_TEXT_MAX];

    (void)snprintf(text, SPAN_TEXT_MAX, "%s%s%s", copy_time_format(restored->oldest_ms, oldest), span ? " to " : "",
                   span ? copy_time_format(restored->newest_ms, newest) : "");
    return text;
}

static void print_preview(struct string topic, int32_t partitions, const struct tier_change_result *result, bool dry)
{
    const struct restored restored = restored_by_preview(result);
    char content[BACKUP_CONTENT_TEXT_MAX];
    char span[SPAN_TEXT_MAX];

    if (result->preview_count > 0 && result->preview->removal.size > 0) {
        cli_note("%.*s %s: %s in %" PRId32 " of %" PRId32 " partitions, from the removal %.*s",
                 STRING_ARGS(result->name), dry ? "can be restored" : "will get",
                 backup_content_format(restored.records, -1, content), restored.partitions, partitions,
                 STRING_ARGS(result->preview->removal));
        return;
    }
    if (restored.partitions <= 0) {
        if (dry) {
            cli_note("%.*s can be restored; that backup is not listed, so its size is unknown",
                     STRING_ARGS(result->name));
        }
        return;
    }
    cli_note("%.*s %s: %s in %" PRId32 " of %" PRId32 " partitions, from the backup of %s", STRING_ARGS(result->name),
             dry ? "can be restored" : "will get", backup_content_format(restored.records, restored.bytes, content),
             restored.partitions, partitions, span_format(&restored, span));
    if (restored.records == 0) {
        cli_note("warning: that backup is empty; the earlier ones are listed by: millrace topic describe %.*s",
                 STRING_ARGS(topic));
    }
}

static void print_json(struct cli *cli, int32_t partitions, const struct tier_change_result *result,
                       const struct restored *restored, const struct backup_download *download)
{
    struct json_writer *json = cli_json_begin(cli);
    char id[UUID_TEXT_SIZE + 1];

    json_member_string(json, "name", result->name);
    json_member_text(json, "topic_id",
                     arguments_has(&cli->arguments, "dry-run") ? NULL : uuid_format(result->topic_id, id));
    json_member_number(json, "partitions", partitions);
    json_member_known(json, "records", restored->records);
    json_member_known(json, "bytes", restored->bytes);
    json_member_known(json, "oldest_copy_ms", restored->oldest_ms);
    json_member_known(json, "newest_copy_ms", restored->newest_ms);
    backup_download_json(download, json);
    cli_json_end(cli);
}

static void warn_of_expiry(const struct tier_change_result *result)
{
    if (result->may_expire) {
        cli_note("warning: %.*s has a limited retention, as a topic policy may require, so its records can expire",
                 STRING_ARGS(result->name));
    }
}

static void print_restored(int32_t partitions, const struct tier_change_result *result, const struct restored *restored)
{
    char content[BACKUP_CONTENT_TEXT_MAX];
    char span[SPAN_TEXT_MAX];

    cli_note("%.*s: %" PRId32 " of %" PRId32 " partitions restored from backups of %s%s%s", STRING_ARGS(result->name),
             restored->partitions, partitions, span_format(restored, span), restored->records >= 0 ? "; " : "",
             restored->records >= 0 ? backup_content_format(restored->records, restored->bytes, content) : "");
    if (!result->may_expire) {
        cli_note("its retention is unlimited: delete it when you are done");
    }
}

static void explain_not_restored(struct string topic, const struct tier_change_result *result)
{
    cli_error("cannot restore topic %.*s: %.*s", STRING_ARGS(topic),
              STRING_ARGS(result->error_message.size > 0 ? result->error_message
                                                         : string_of(kafka_error_name(result->error_code))));
    if (result->error_code == ERROR_TOPIC_ALREADY_EXISTS) {
        cli_hint("choose another name with --as");
    } else if (result->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        cli_hint("this needs Read on the topic, and Create on the new name");
    } else if (result->error_code == ERROR_INVALID_REPLICATION_FACTOR) {
        cli_hint("ask for fewer replicas with --replicas, or add nodes: millrace node ls");
    } else if (result->error_code == ERROR_OFFSET_NOT_AVAILABLE) {
        cli_hint("the backup needs the store, the partitions' leaders and the end of their open transactions: "
                 "millrace doctor");
    } else if (result->error_code == ERROR_POLICY_VIOLATION || result->error_code == ERROR_RESOURCE_NOT_FOUND) {
        cli_hint("the backups, if there are any, are listed by: millrace topic describe %.*s", STRING_ARGS(topic));
    }
}

/* Repeats the request while the backup of its removal is being made. False after an error line.
 * `result` borrows from `reply`. */
static bool send_restore(struct server *server, struct string topic, struct tier_change change, bool dry,
                         struct reply *reply, struct tier_change_result *result)
{
    struct session *session = server->session;
    const uint64_t end_ns = env_now_ns(session->env) + (session->cli->timeout_ms * NS_PER_MS);

    for (;;) {
        reply_deinit(reply);
        const void *body = tier_change_send(server, change, dry, reply);

        if (body == NULL) {
            return false;
        }
        *result = tier_change_result_of(body);
        if (result->error_code != ERROR_OFFSET_NOT_AVAILABLE || session_is_past(session, end_ns)) {
            break;
        }
        session_sleep(session, BACKUP_POLL_MS);
    }
    if (result->error_code != ERROR_NONE) {
        explain_not_restored(topic, result);
    }
    return result->error_code == ERROR_NONE;
}

/* False after an error line. */
static bool check_none_lost(const struct tier_change_result *result)
{
    const int64_t lost = result->preview_count > 0 ? result->preview->lost : 0;

    if (lost > 0) {
        cli_error("%" PRId64 " offset%s of the removal cannot be restored", lost, lost == 1 ? "" : "s");
        cli_hint("an earlier backup may have them: restore it with --before TIME");
    }
    return lost <= 0;
}

static bool await_restored(struct cli *cli, int32_t partitions, const struct tier_change_result *result)
{
    struct backup_download download = {0};

    backup_download_await(cli->session, arguments_value(&cli->arguments, "as"), result->topic_id, &download);
    const bool of_removal = result->preview_count > 0 && result->preview->removal.size > 0;
    const struct restored restored =
        restored_by_report(download.report, of_removal ? result->preview->partitions : partitions);

    if (cli->json) {
        print_json(cli, partitions, result, &restored, &download);
    } else if (restored.partitions > 0 && download.report->downloads_pending == 0) {
        print_restored(partitions, result, &restored);
    }
    warn_of_expiry(result);
    const bool complete = backup_download_check(&download, result->name, "was created", false);

    backup_download_deinit(&download);
    return complete;
}

static bool restore_topic(struct server *server, const struct metadata_response_topics *topic,
                          struct tier_change change)
{
    struct cli *cli = server->session->cli;
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct reply reply = {0};
    struct tier_change_result result;
    bool complete = send_restore(server, topic->name, change, dry, &reply, &result);

    if (complete && !cli->json) {
        print_preview(topic->name, topic->partitions_count, &result, dry);
    }
    if (complete && dry) {
        const struct restored restored = restored_by_preview(&result);

        if (cli->json) {
            print_json(cli, topic->partitions_count, &result, &restored, &(struct backup_download){0});
        }
        warn_of_expiry(&result);
        complete = check_none_lost(&result);
    } else if (complete) {
        complete = await_restored(cli, topic->partitions_count, &result);
        complete = check_none_lost(&result) && complete;
        cluster_settle(cli->session, &change.new_name.data, 1, true);
    }
    reply_deinit(&reply);
    return complete;
}

/* `--before now` just after a removal means the backup that is being made for it. Gives up silently. */
static void await_removals(struct session *session, struct string topic)
{
    const uint64_t end_ns = env_now_ns(session->env) + (REMOVAL_WAIT_MS * NS_PER_MS);

    for (bool held = true; held && !session_is_past(session, end_ns);) {
        struct tier_status status = {0};

        tier_status_ask_all(session, (struct tier_query){.copies = true, .topics = &topic, .topics_count = 1}, &status);
        const struct tier_backup_status *backup =
            status.first != NULL && status.first->backups_count > 0 ? status.first->backups : NULL;

        held = backup != NULL && backup->removals_count > 0 && backup->removals->kept_ms < 0 &&
               env_wall_ms(session->env) - backup->removals->before_ms < REMOVAL_WAIT_MS;
        tier_status_deinit(&status);
        session_sleep(session, held ? BACKUP_POLL_MS : 0);
    }
}

int topic_restore_command(struct cli *cli)
{
    const char *removal = arguments_value(&cli->arguments, "removal");
    const char *before = arguments_value(&cli->arguments, "before");
    const char *new_name = arguments_value(&cli->arguments, "as");
    struct tier_change change = tier_change_of(TIER_RESTORE, UUID_ZERO);
    struct reply reply = {0};
    int64_t replicas;
    bool restored = false;

    if ((before == NULL) == (removal == NULL) || new_name == NULL || new_name[0] == '\0') {
        cli_error("topic restore needs --as NAME, and either --removal NAME or --before TIME");
        cli_hint("the backups are listed by: millrace topic describe %s", cli->arguments.values[0]);
        return EXIT_USAGE;
    }
    if (before != NULL && !moment_parse(before, 0, &change.before_ms)) {
        cli_error("--before: \"%s\" is not a time such as 2026-12-24T18:30 (UTC), a duration such as 2h, or now",
                  before);
        return EXIT_USAGE;
    }
    if (!cli_option_integer(cli, "replicas", 1, METADATA_REPLICAS_MAX, -1, &replicas)) {
        return EXIT_USAGE;
    }
    if (before != NULL && time_lacks_zone(before)) {
        cli_note(ZONE_NOTE, before);
    }
    struct server *admin = cli_admin(cli);
    struct server *server = admin != NULL ? session_metadata(cli->session) : NULL;

    if (server != NULL && before != NULL && strcmp(before, "now") == 0) {
        await_removals(cli->session, string_of(cli->arguments.values[0]));
    }
    if (server == NULL ||
        (before != NULL && !moment_parse(before, env_wall_ms(cli->session->env), &change.before_ms))) {
        return EXIT_FAILED;
    }
    const struct metadata_response *body = cluster_topics(server, cli->arguments.values, 1, &reply);

    if (body == NULL || body->topics_count != 1) {
        server_complain(server, "find the topic", reply.call.status);
    } else if (body->topics->partitions_count == 0) {
        cli_topic_error("restore", body->topics->name, server->name, body->topics->error_code, STRING_NULL);
        if (body->topics->error_code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
            cli_hint("a deleted topic must first be undeleted: millrace topic ls --deleted");
        }
    } else {
        change.topic_id = body->topics->topic_id;
        change.new_name = string_of(new_name);
        change.removal = string_of(removal != NULL ? removal : "");
        change.request_id = (int64_t)(env_random(cli->session->env) | 1);
        change.replication_factor = (int16_t)replicas;
        change.skip_space_check = arguments_has(&cli->arguments, "force");
        restored = restore_topic(admin, body->topics, change);
    }
    reply_deinit(&reply);
    return restored ? EXIT_DONE : EXIT_FAILED;
}
