/* millrace topic undelete and ls --deleted, and the purge of deleted topics (common/tier/tier.h). */
#include "cli/topic/deleted_topics.h"

#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/tier_status.h"
#include "cli/text/times.h"
#include "cli/topic/backup_download.h"
#include "cli/topic/copy_time.h"
#include "cli/topic/topic_commands.h"
#include "common/base/memory.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "wire/describe_cluster.h"

#include <inttypes.h>

#define ENDPOINT_NODES 1
#define ERASURE_POLL_MS 200

/* NULL after an error line. A Kafka broker responds with the count -1. */
static const struct describe_cluster_response *ask_deleted(struct server *server, struct reply *reply)
{
    struct describe_cluster_request request;
    const struct describe_cluster_response *body;

    describe_cluster_request_init(&request);
    request.endpoint_type = ENDPOINT_NODES;
    request.include_deleted_topics = true;
    body = server_call_or_complain(server, "list deleted topics", API_DESCRIBE_CLUSTER, &request, reply);
    return body != NULL && server_check(server, "list deleted topics", body->error_code, body->error_message) ? body
                                                                                                              : NULL;
}

/* --- topic ls --deleted --- */

static void deleted_json(struct json_writer *json, const struct tier_tombstone *topic)
{
    char id[UUID_TEXT_SIZE + 1];

    json_begin_object(json);
    json_member_string(json, "name", topic->name);
    json_member_text(json, "topic_id", uuid_format(topic->topic_id, id));
    json_member_number(json, "partitions", topic->partition_count);
    json_member_known(json, "records", topic->records);
    json_member_known(json, "bytes", topic->bytes);
    json_member_number(json, "deleted_ms", topic->deleted_ms);
    json_member_number(json, "expires_ms", topic->expires_ms);
    json_member_bool(json, "erasing", topic->erasing);
    json_end_object(json);
}

static void deleted_row(struct table *table, const struct tier_tombstone *topic, int64_t now_ms)
{
    char id[UUID_TEXT_SIZE + 1];
    char text[DURATION_TEXT_MAX];

    table_string(table, topic->name);
    table_cell(table, "%s", uuid_format(topic->topic_id, id));
    table_cell(table, "%" PRId32, topic->partition_count);
    if (topic->records >= 0) {
        table_cell(table, "%" PRId64, topic->records);
    } else {
        table_cell(table, "-");
    }
    table_size(table, topic->bytes);
    table_cell(table, "%s ago", duration_round(now_ms > topic->deleted_ms ? now_ms - topic->deleted_ms : 0, text));
    if (topic->erasing) {
        table_cell(table, "no: being erased");
    } else if (topic->expires_ms <= now_ms) {
        table_cell(table, "until erasing begins");
    } else {
        table_cell(table, "for %s", duration_round(topic->expires_ms - now_ms, text));
    }
}

int topic_ls_deleted_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    struct reply reply = {0};
    struct table table;
    const struct describe_cluster_response *body = server != NULL ? ask_deleted(server, &reply) : NULL;

    if (body != NULL) {
        cli_rows_begin(cli, "deleted_topics", "NAME ID PARTITIONS> OFFSETS> SIZE> DELETED UNDELETE", &table);
        for (int32_t i = 0; i < body->deleted_topics_count; i++) {
            if (cli->json) {
                deleted_json(&cli->writer, &body->deleted_topics[i]);
            } else {
                deleted_row(&table, &body->deleted_topics[i], env_wall_ms(cli->session->env));
            }
        }
        cli_rows_end(cli, &table, true);
    }
    reply_deinit(&reply);
    return body != NULL ? EXIT_DONE : EXIT_FAILED;
}

/* --- topic undelete --- */

/* The one deleted topic with this name, and with this id unless it is zero. NULL after an error line. */
static const struct tier_tombstone *choose_deleted(const struct describe_cluster_response *list, const char *name,
                                                   struct uuid id)
{
    const struct tier_tombstone *chosen = NULL;
    int count = 0;
    bool erasing = false;

    for (int32_t i = 0; i < list->deleted_topics_count; i++) {
        const struct tier_tombstone *topic = &list->deleted_topics[i];

        if (string_is(topic->name, name) && (uuid_is_zero(id) || uuid_equal(id, topic->topic_id))) {
            erasing = erasing || topic->erasing;
            chosen = topic->erasing ? chosen : topic;
            count += topic->erasing ? 0 : 1;
        }
    }
    if (count > 1) {
        cli_error("cannot undelete topic %s: %d deleted topics have this name", name, count);
        cli_hint("choose one with --id; they are listed by: millrace topic ls --deleted");
    } else if (count == 0) {
        cli_error("cannot undelete topic %s: %s", name,
                  erasing ? "its records are being erased" : "there is no such deleted topic that you may describe");
        cli_hint("only a tiered topic can be undeleted, or one with remote.backup.enable, within its "
                 "remote.undelete.ms: millrace topic ls --deleted");
    }
    return count == 1 ? chosen : NULL;
}

static void print_copy_times(const struct tier_report *copies)
{
    const bool span = copies->oldest_copy_ms != copies->newest_copy_ms;
    char oldest[TIME_TEXT_MAX];
    char newest[TIME_TEXT_MAX];

    if (copies->oldest_copy_ms > 0) {
        cli_note("the backups were written %s %s%s%s", span ? "from" : "at",
                 copy_time_format(copies->oldest_copy_ms, oldest), span ? " to " : "",
                 span ? copy_time_format(copies->newest_copy_ms, newest) : "");
    }
}

/* `download` is all zero for a dry run, and for a tiered topic. */
static void print_undeleted(struct cli *cli, const struct tier_tombstone *topic,
                            const struct tier_change_result *result, const struct backup_download *download)
{
    const struct tier_report *copies = download->report;
    const int64_t records = copies != NULL ? copies->copy_records : topic->records;
    const int64_t bytes = copies != NULL ? copies->copy_bytes : topic->bytes;
    char content[BACKUP_CONTENT_TEXT_MAX];
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    char text[UUID_TEXT_SIZE + 1];
    char age[DURATION_TEXT_MAX];

    if (topic->backup_incomplete) {
        cli_note("warning: " TIER_INCOMPLETE_BACKUP_FORMAT, STRING_ARGS(topic->name));
    }
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_string(json, "name", result->name);
        json_member_text(json, "topic_id", dry ? NULL : uuid_format(result->topic_id, text));
        json_member_number(json, "partitions", topic->partition_count);
        json_member_known(json, "records", records);
        json_member_known(json, "bytes", bytes);
        json_member_known(json, "max_timestamp", topic->max_timestamp);
        json_member_bool(json, "backup_incomplete", topic->backup_incomplete);
        backup_download_json(download, json);
        cli_json_end(cli);
        return;
    }
    if (topic->records < 0) {
        if (dry) {
            cli_note("%.*s can be undeleted; a dry run does not look for its backups", STRING_ARGS(result->name));
        } else if (copies != NULL && copies->without_copy_count < topic->partition_count) {
            cli_note("%.*s: %" PRId32 " of %" PRId32 " partitions undeleted from their newest backups%s%s",
                     STRING_ARGS(result->name), topic->partition_count - copies->without_copy_count,
                     topic->partition_count, records >= 0 ? "; " : "",
                     records >= 0 ? backup_content_format(records, bytes, content) : "");
            print_copy_times(copies);
            cli_note("records that are newer than the backups are missing, if there were any, and new records take "
                     "their offsets");
        }
        return;
    }
    cli_note("%.*s %s: %" PRId32 " partition%s, %s", STRING_ARGS(result->name), dry ? "can be undeleted" : "undeleted",
             topic->partition_count, topic->partition_count == 1 ? "" : "s",
             backup_content_format(records, bytes, content));
    cli_note("records that had not been uploaded are missing, if there were any, and new records take their offsets");
    if (topic->max_timestamp >= 0 && topic->max_timestamp <= topic->deleted_ms) {
        cli_note("the newest record is from %s before the deletion",
                 duration_round(topic->deleted_ms - topic->max_timestamp, age));
    }
}

static int undelete_topic(struct server *server, const struct tier_tombstone *topic, struct tier_change change)
{
    struct cli *cli = server->session->cli;
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct reply reply;
    const void *body = tier_change_send(server, change, dry, &reply);
    const struct tier_change_result result =
        body != NULL ? tier_change_result_of(body) : (struct tier_change_result){.error_code = ERROR_NETWORK_EXCEPTION};
    struct backup_download download = {0};
    bool complete = false;

    if (result.error_code == ERROR_NONE && dry) {
        print_undeleted(cli, topic, &result, &download);
        complete = true;
    } else if (result.error_code == ERROR_NONE) {
        const char *name = change.new_name.size > 0 ? change.new_name.data : cli->arguments.values[0];
        const bool copied = topic->records < 0;

        if (copied) {
            backup_download_await(cli->session, name, result.topic_id, &download);
        }
        print_undeleted(cli, topic, &result, &download);
        if (!cli->json) {
            cli_note("restart idempotent producers that have kept running: they can fail if records are missing");
        }
        complete = !copied || backup_download_check(&download, result.name, "exists again", true);
        backup_download_deinit(&download);
        cluster_settle(cli->session, &name, 1, true);
    } else if (result.error_code == ERROR_TOPIC_ALREADY_EXISTS) {
        cli_error("cannot undelete topic %.*s: %.*s", STRING_ARGS(topic->name), STRING_ARGS(result.error_message));
        cli_hint("choose another name with --as, or first stop the clients that create the topic, and delete it");
    } else if (result.error_code == ERROR_TOPIC_AUTHORIZATION_FAILED && change.new_name.size > 0) {
        cli_error("cannot undelete topic %.*s: %.*s", STRING_ARGS(topic->name), STRING_ARGS(result.error_message));
        cli_hint("this needs Delete and Read on the deleted topic, and Create on the new name");
    } else if (result.error_code == ERROR_INVALID_REPLICATION_FACTOR) {
        cli_error("cannot undelete topic %.*s: %.*s", STRING_ARGS(topic->name), STRING_ARGS(result.error_message));
        cli_hint("ask for fewer replicas with --replicas, or add nodes: millrace node ls");
    } else if (body != NULL) {
        cli_topic_error("undelete", topic->name, server->name, result.error_code, result.error_message);
    }
    reply_deinit(&reply);
    return complete ? EXIT_DONE : EXIT_FAILED;
}

int topic_undelete_command(struct cli *cli)
{
    const char *id = arguments_value(&cli->arguments, "id");
    const char *new_name = arguments_value(&cli->arguments, "as");
    struct tier_change change = tier_change_of(TIER_UNDELETE, UUID_ZERO);
    struct reply reply = {0};
    int64_t replicas;
    int code = EXIT_FAILED;

    if (!cli_option_integer(cli, "replicas", 1, METADATA_REPLICAS_MAX, -1, &replicas)) {
        return EXIT_USAGE;
    }
    if (id != NULL && (uuid_parse(string_of(id), &change.topic_id) != STATUS_OK || uuid_is_zero(change.topic_id))) {
        cli_error("--id: \"%s\" is not a topic id", id);
        return EXIT_USAGE;
    }
    if (new_name != NULL && new_name[0] == '\0') {
        cli_error("--as: the name must not be empty");
        return EXIT_USAGE;
    }
    struct server *server = cli_admin(cli);
    const struct describe_cluster_response *list = server != NULL ? ask_deleted(server, &reply) : NULL;
    const struct tier_tombstone *topic =
        list != NULL ? choose_deleted(list, cli->arguments.values[0], change.topic_id) : NULL;

    if (topic != NULL) {
        change.topic_id = topic->topic_id;
        change.new_name = string_of(new_name != NULL ? new_name : "");
        change.replication_factor = (int16_t)replicas;
        code = undelete_topic(server, topic, change);
    }
    reply_deinit(&reply);
    return code;
}

/* --- topic delete --- */

void deleted_topics_warn_of_gap(const struct delete_topics_response_responses *row)
{
    if (row->undelete_ms > 0 && row->backup_gap.data != NULL) {
        cli_note("warning: the newest records of %.*s may not be in the store, and then cannot be undeleted: %.*s",
                 STRING_ARGS(row->name), STRING_ARGS(row->backup_gap));
    }
}

void deleted_topics_warn_of_pending(struct session *session, const char *const *names, int32_t count)
{
    struct server *node = session_find_node(session);
    struct string *topics = memory_alloc_zero((size_t)count, sizeof(*topics));
    struct tier_status status = {0};

    for (int32_t i = 0; i < count; i++) {
        topics[i] = string_of(names[i]);
    }
    if (node != NULL) {
        tier_status_fetch(node, topics, count, &status);
    }
    for (size_t i = 0; i < status.view.topic_count; i++) {
        const struct tier_topic_view *topic = &status.view.topics[i];
        const int64_t pending = topic->figures.pending_bytes;
        char size[SIZE_TEXT_MAX];

        if (pending != 0 && topic->status.copy_disabled) {
            cli_note("warning: %s of %.*s is not uploaded to the store, and so cannot be undeleted",
                     pending > 0 ? size_format(pending, size) : "an unknown amount", STRING_ARGS(topic->status.name));
        }
    }
    tier_status_deinit(&status);
    memory_free(topics);
}

/* Returns the error of the change, which is NETWORK_EXCEPTION after an error line. */
static int16_t purge_deleted(struct server *server, const struct tier_tombstone *topic)
{
    struct reply reply;
    const void *body = tier_change_send(server, tier_change_of(TIER_PURGE, topic->topic_id), false, &reply);
    int16_t error = ERROR_NETWORK_EXCEPTION;

    if (body != NULL) {
        error = tier_change_error(body);
    }
    reply_deinit(&reply);
    return error;
}

/* The report of the node that knows most about an erasure; NULL: none has responded. */
static const struct tier_report *erasure_report(const struct tier_status *status)
{
    const struct tier_report *best = status->first;

    for (size_t i = 0; i < status->call_count; i++) {
        if (status->reports[i] != NULL && status->reports[i]->erasure > best->erasure) {
            best = status->reports[i];
        }
    }
    return best;
}

/* A purge is recorded at once, but its user must not believe that the records are gone before they are. Waits until
 * *end_ns, which it postpones while a node erases. False after an error line. */
static bool await_erasure(struct session *session, struct string name, struct uuid topic_id, uint64_t *end_ns)
{
    for (;;) {
        struct tier_status status = {0};

        tier_status_ask_all(session, (struct tier_query){.purged = topic_id}, &status);
        const struct tier_report *report = erasure_report(&status);
        const enum tier_erasure state = report != NULL ? (enum tier_erasure)report->erasure : TIER_ERASURE_WAITING;
        const bool done = state == TIER_ERASURE_DONE || state <= TIER_ERASURE_NEEDLESS;

        if (done || state == TIER_ERASURE_WORKING) {
            *end_ns = env_now_ns(session->env) + (session->cli->timeout_ms * NS_PER_MS);
        }
        const bool failed = !done && (state == TIER_ERASURE_BLOCKED || session_is_past(session, *end_ns));

        if (failed) {
            cli_error("the records of %.*s are still in the store: %.*s", STRING_ARGS(name),
                      STRING_ARGS(report != NULL && report->obstacle.data != NULL ? report->obstacle
                                                                                  : STRING("no node has erased them")));
            cli_hint("the cluster erases them as soon as it can, and lists the topic until then: "
                     "millrace topic ls --deleted");
        } else if (state == TIER_ERASURE_UNKNOWN) {
            cli_note("records stay in the store as long as their topic is listed: millrace topic ls --deleted");
        }
        tier_status_deinit(&status);
        if (done || failed) {
            return done;
        }
        session_sleep(session, ERASURE_POLL_MS);
    }
}

bool deleted_topics_purge(struct server *server, struct delete_topics_response_responses *rows, int32_t count)
{
    struct reply reply;
    const struct describe_cluster_response *list = ask_deleted(server, &reply);
    uint64_t end_ns = env_now_ns(server->session->env) + (server->session->cli->timeout_ms * NS_PER_MS);
    struct buffer purged = {0}; /* of struct tier_tombstone, with only the name and the id */
    bool erased = list != NULL;

    for (int32_t i = 0; list != NULL && i < count; i++) {
        struct delete_topics_response_responses *row = &rows[i];
        const int16_t first_error = row->error_code;

        /* A node's list may be older than the deletion. A server without a list has no store. */
        if (first_error == ERROR_NONE && list->deleted_topics_count >= (server_is_controller(server) ? 1 : 0)) {
            const struct tier_tombstone topic = {.name = row->name, .topic_id = row->topic_id};

            buffer_append(&purged, &topic, sizeof(topic));
        }
        for (int32_t j = 0; j < list->deleted_topics_count; j++) {
            const struct tier_tombstone *topic = &list->deleted_topics[j];

            if (!string_equal(topic->name, row->name)) {
                continue;
            }
            if (first_error == ERROR_NONE && !topic->erasing && !uuid_equal(topic->topic_id, row->topic_id)) {
                cli_note("an earlier topic %.*s can still be undeleted; repeat the command to erase it too",
                         STRING_ARGS(row->name));
            } else if (first_error == ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
                       (row->error_code == first_error || row->error_code == ERROR_NONE)) {
                row->error_code = purge_deleted(server, topic);
                row->error_message = STRING_NULL;
                buffer_append(&purged, topic, row->error_code == ERROR_NONE ? sizeof(*topic) : 0);
            }
        }
    }
    const struct tier_tombstone *topics = (const void *)purged.data;

    for (size_t i = 0; i < purged.size / sizeof(*topics); i++) {
        erased &= await_erasure(server->session, topics[i].name, topics[i].topic_id, &end_ns);
    }
    buffer_deinit(&purged);
    reply_deinit(&reply);
    return erased;
}
