/* millrace topic create and delete: changes that the controllers decide. Looking at topics is topic_describe.c,
 * trimming trim.c, settings config_command.c. */
#include "cli/client/cluster.h"
#include "cli/client/config_options.h"
#include "cli/client/confirm.h"
#include "cli/client/mirrors.h"
#include "cli/client/session.h"
#include "cli/text/times.h"
#include "cli/topic/deleted_topics.h"
#include "cli/topic/topic_commands.h"
#include "common/base/memory.h"
#include "common/config/cluster/change_preview.h"
#include "common/wire/error.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"

#include <stdio.h>

#define REPLICAS_MAX 1000
#define PARTITIONS_MAX 1000000

static int print_created(struct cli *cli, const struct server *server, const struct create_topics_response *body)
{
    const bool keep = arguments_has(&cli->arguments, "if-not-exists");
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct json_writer *json = &cli->writer;
    int code = EXIT_DONE;

    cli_list_begin(cli, "topics");
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct create_topics_response_topics *topic = &body->topics[i];
        const bool exists = topic->error_code == ERROR_TOPIC_ALREADY_EXISTS && keep;
        char id[UUID_TEXT_SIZE + 1];

        if (topic->error_code != ERROR_NONE && !exists) {
            cli_topic_error("create", topic->name, server->name, topic->error_code, topic->error_message);
            code = EXIT_FAILED;
        }
        if (cli->json) {
            json_begin_object(json);
            json_member_string(json, "name", topic->name);
            json_member_text(json, "error", topic->error_code != 0 ? kafka_error_name(topic->error_code) : NULL);
            json_member_string(json, "message", topic->error_message);
            json_member_text(json, "topic_id", uuid_format(topic->topic_id, id));
            json_member_number(json, "partitions", topic->num_partitions);
            json_member_number(json, "replicas", topic->replication_factor);
            json_end_object(json);
        } else if (exists) {
            cli_note("%.*s already exists", STRING_ARGS(topic->name));
        } else if (topic->error_code == ERROR_NONE) {
            cli_note("%.*s %s: %d partition%s, %d replica%s each", STRING_ARGS(topic->name),
                     dry ? "can be created" : "created",
                     topic->num_partitions, topic->num_partitions == 1 ? "" : "s", topic->replication_factor,
                     topic->replication_factor == 1 ? "" : "s");
        }
    }
    cli_list_end(cli);
    return code;
}

/* Shows the settings of new topics with their units. */
static void print_settings(const struct create_topics_request_topics_configs *configs, int32_t count)
{
    struct change_preview preview = {.type = CONFIG_TOPIC, .creates = true, .count = (size_t)count};
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    preview.changes = arena_need(&arena, preview.count + 1, sizeof(*preview.changes));
    for (int32_t i = 0; i < count; i++) {
        preview.changes[i] = (struct setting_change){.name = configs[i].name, .value = configs[i].value};
    }
    change_preview_build(&preview, &arena);
    for (int32_t i = 0; i < count; i++) {
        cli_note("%s", preview.changes[i].text);
    }
    if (preview.warning != NULL) {
        cli_note("%s", preview.warning);
    }
    arena_deinit(&arena);
}

static bool any_created(const struct create_topics_response *body)
{
    for (int32_t i = 0; i < body->topics_count; i++) {
        if (body->topics[i].error_code == ERROR_NONE) {
            return true;
        }
    }
    return false;
}

int topic_create_command(struct cli *cli)
{
    struct create_topics_request request;
    struct create_topics_request_topics_configs *configs = NULL;
    int32_t config_count = 0;
    int64_t partitions;
    int64_t replicas;
    struct reply reply;
    int code = EXIT_FAILED;

    if (!cli_option_integer(cli, "partitions", 1, PARTITIONS_MAX, -1, &partitions) ||
        !cli_option_integer(cli, "replicas", 1, REPLICAS_MAX, -1, &replicas) ||
        !config_options_take(cli, &configs, &config_count)) {
        memory_free(configs);
        return EXIT_USAGE;
    }
    struct server *server = cli_admin(cli);

    if (server == NULL) {
        memory_free(configs);
        return EXIT_FAILED;
    }
    create_topics_request_init(&request);
    request.timeout_ms = (int32_t)cli->timeout_ms;
    request.validate_only = arguments_has(&cli->arguments, "dry-run");
    request.topics_count = cli->arguments.value_count;
    request.topics = memory_alloc_zero((size_t)request.topics_count, sizeof(*request.topics));
    for (int32_t i = 0; i < request.topics_count; i++) {
        create_topics_request_topics_init(&request.topics[i]);
        request.topics[i].name = string_of(cli->arguments.values[i]);
        request.topics[i].num_partitions = (int32_t)partitions;
        request.topics[i].replication_factor = (int16_t)replicas;
        request.topics[i].configs = configs;
        request.topics[i].configs_count = config_count;
    }
    if (server_call_or_complain(server, "create topics", API_CREATE_TOPICS, &request, &reply) != NULL) {
        code = print_created(cli, server, reply_body(&reply));
        if (any_created(reply_body(&reply))) {
            print_settings(configs, config_count);
        }
        if (code == EXIT_DONE && !request.validate_only) {
            cluster_settle(cli->session, cli->arguments.values, request.topics_count, true);
        }
    }
    reply_deinit(&reply);
    memory_free(request.topics);
    memory_free(configs);
    return code;
}

/* The outcome for one topic of a change that has nothing else to report. */
struct topic_result {
    struct string name;
    int16_t code;
    struct string message;
    int64_t undelete_ms; /* of a deletion: for how long it can be undone */
    bool backed_up;      /* ... and with all its records */
};

/* Prints error lines, then the results; EXIT_FAILED if any topic failed. */
static int print_results(struct cli *cli, const struct server *server, const char *verb, const char *done,
                         const struct topic_result *results, int32_t count)
{
    struct json_writer *json = &cli->writer;
    int code = EXIT_DONE;

    for (int32_t i = 0; i < count; i++) {
        if (results[i].code != ERROR_NONE) {
            cli_topic_error(verb, results[i].name, server->name, results[i].code, results[i].message);
            code = EXIT_FAILED;
        }
    }
    cli_list_begin(cli, "topics");
    for (int32_t i = 0; i < count; i++) {
        if (cli->json) {
            json_begin_object(json);
            json_member_string(json, "name", results[i].name);
            json_member_text(json, "error", results[i].code != ERROR_NONE ? kafka_error_name(results[i].code) : NULL);
            json_member_string(json, "message", results[i].message);
            if (results[i].undelete_ms > 0) {
                json_member_number(json, "undelete_ms", results[i].undelete_ms);
                json_member_bool(json, "backed_up", results[i].backed_up);
            }
            json_end_object(json);
        } else if (results[i].undelete_ms > 0) {
            char time[DURATION_TEXT_MAX];

            cli_note("%.*s %s; its %srecords can be brought back for %s: millrace topic undelete %.*s",
                     STRING_ARGS(results[i].name), done, results[i].backed_up ? "" : "uploaded ",
                     duration_round(results[i].undelete_ms, time), STRING_ARGS(results[i].name));
        } else if (results[i].code == ERROR_NONE) {
            cli_note("%.*s %s", STRING_ARGS(results[i].name), done);
        }
    }
    cli_list_end(cli);
    return code;
}

bool topic_warn_if_internal(const char *topic)
{
    const char *loss = internal_topic_loss(string_of(topic));

    if (loss != NULL) {
        cli_note("warning: %s", loss);
    }
    return loss != NULL;
}

/* Returns whether a node has answered. */
static bool note_deleted_mirrors(struct cli *cli)
{
    struct mirror_status_call mirrors = {.live = false};
    const bool answered = mirrors_peek(cli->session, &mirrors);

    for (int i = 0; i < cli->arguments.value_count; i++) {
        const char *name = cli->arguments.values[i];
        const struct mirror_topic_view *topic = mirror_view_find(&mirrors.view, string_of(name));

        if (topic != NULL && mirror_is_read_only(topic->stored->state)) {
            cli_note("%s is a mirror, and its source is not changed; to copy it again: millrace mirror add %.*s %s",
                     name, STRING_ARGS(topic->stored->link), name);
        }
    }
    mirror_status_deinit(&mirrors);
    return answered;
}

static bool confirm_delete(const struct cli *cli)
{
    const int count = cli->arguments.value_count;
    const char *consequence = "";
    struct buffer names;
    bool agreed;

    buffer_init(&names);
    for (int i = 0; i < count; i++) {
        buffer_append_format(&names, "%s%s", i > 0 ? ", " : "", cli->arguments.values[i]);
        consequence = topic_warn_if_internal(cli->arguments.values[i]) ? INTERNAL_STATE_LOST : consequence;
    }
    agreed = confirm(cli, "delete %d topic%s (%.*s) and all records%s%s", count, count == 1 ? "" : "s",
                     (int)names.size, (const char *)names.data,
                     arguments_has(&cli->arguments, "purge") ? ", also those in the store" : "", consequence);
    buffer_deinit(&names);
    return agreed;
}

static int finish_deletion(struct cli *cli, struct server *server, const struct delete_topics_response *body)
{
    const size_t count = (size_t)body->responses_count;
    struct delete_topics_response_responses *rows = memory_alloc_zero(count + 1, sizeof(*rows));
    struct topic_result *results = memory_alloc_zero(count + 1, sizeof(*results));

    for (size_t i = 0; i < count; i++) {
        rows[i] = body->responses[i];
    }
    const bool whole =
        !arguments_has(&cli->arguments, "purge") || deleted_topics_purge(server, rows, body->responses_count);

    for (size_t i = 0; i < count; i++) {
        results[i] = (struct topic_result){.name = rows[i].name,
                                           .code = rows[i].error_code,
                                           .message = rows[i].error_message,
                                           .undelete_ms = rows[i].undelete_ms,
                                           .backed_up = rows[i].backed_up};
        deleted_topics_warn_of_gap(&rows[i]);
    }
    const int code = print_results(cli, server, "delete", "deleted", results, body->responses_count);

    memory_free(results);
    memory_free(rows);
    return whole ? code : EXIT_FAILED;
}

int topic_delete_command(struct cli *cli)
{
    const int32_t count = cli->arguments.value_count;
    struct delete_topics_request request;
    struct reply reply;
    int code = EXIT_FAILED;
    struct session *session = cli_session(cli);

    if (session != NULL && (arguments_has(&cli->arguments, "yes") || confirm_will_ask(cli))) {
        const bool answered = note_deleted_mirrors(cli);

        if (answered && !arguments_has(&cli->arguments, "purge")) {
            deleted_topics_warn_of_pending(session, cli->arguments.values, count);
        }
    }
    if (!confirm_delete(cli)) {
        return EXIT_FAILED;
    }
    struct server *server = session != NULL ? session_admin(session) : NULL;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    delete_topics_request_init(&request);
    request.timeout_ms = (int32_t)cli->timeout_ms;
    request.purge = arguments_has(&cli->arguments, "purge");
    request.topics_count = count;
    request.topics = memory_alloc_zero((size_t)count, sizeof(*request.topics));
    request.topic_names_count = count;
    request.topic_names = memory_alloc_zero((size_t)count, sizeof(*request.topic_names));
    for (int32_t i = 0; i < count; i++) {
        request.topics[i].name = string_of(cli->arguments.values[i]);
        request.topic_names[i] = string_of(cli->arguments.values[i]);
    }
    /* Version 5 and older name topics in another field; those fields are ours to choose once the version is known. */
    if (server_version(server, API_DELETE_TOPICS) < 6) {
        request.topics_count = 0;
    }
    if (server_call_or_complain(server, "delete topics", API_DELETE_TOPICS, &request, &reply) != NULL) {
        code = finish_deletion(cli, server, reply_body(&reply));
        if (code == EXIT_DONE) {
            cluster_settle(session, cli->arguments.values, count, false);
        }
    }
    reply_deinit(&reply);
    memory_free(request.topics);
    memory_free(request.topic_names);
    return code;
}
