/* millrace queue redrive: common/client/redrive.h on the command's session. */
#include "common/client/redrive.h"

#include "cli/client/offsets.h"
#include "cli/client/properties.h"
#include "cli/queue/queue.h"
#include "cli/queue/queue_commands.h"
#include "common/wire/error.h"

#include <inttypes.h>

struct redrive_command {
    struct cli *cli;
    struct queue queue;
    struct dead_letters letters;
    struct redrive redrive;
};

static void report_obstacle(void *context, const struct redrive_obstacle *obstacle)
{
    const struct redrive_command *command = context;
    const struct string topic = command->letters.routes.topic;

    cli_error("%s", obstacle->text);
    if (obstacle->unnamed.data != NULL) {
        cli_hint("if all who can write to %.*s may also write to %.*s, add --topic %.*s", STRING_ARGS(topic),
                 STRING_ARGS(obstacle->unnamed), STRING_ARGS(obstacle->unnamed));
    }
    /* Any other topic was chosen by whoever may alter the group's configs, and may hold the records of others. */
    if (queue_owns_dead_letter_topic(&command->queue)) {
        cli_hint("to discard it after this run: millrace topic trim %.*s --partition %d --before %" PRId64,
                 STRING_ARGS(topic), obstacle->partition, obstacle->offset + 1);
    }
}

static void report_failure(void *context UNUSED, const char *action, const struct kafka_call *call)
{
    cli_partition_error(action, call->route.name, call->route.id,
                        call->target != NULL ? server_of(call->target)->name : "the metadata", kafka_call_error(call),
                        producer_call_message(call));
}

static int64_t redrive_now_ms(void *context)
{
    return env_wall_ms(((const struct redrive_command *)context)->queue.session->env);
}

static void show_result(const struct redrive_command *command)
{
    const struct redrive *redrive = &command->redrive;
    const struct string topics = redrive->topics.data != NULL ? redrive->topics : redrive->group;
    const int64_t remaining = command->letters.count - redrive->deleted;

    if (redrive->empty > 0) {
        cli_error("cannot return %" PRId64 " empty dead letter%s: " REDRIVE_EMPTY_CAUSE, redrive->empty,
                  redrive->empty == 1 ? "" : "s");
        cli_hint("their headers name the originals: millrace consume %.*s --exit --format '%%h\\n'",
                 STRING_ARGS(command->letters.routes.topic));
    }
    if (command->cli->json) {
        struct json_writer *json = cli_json_begin(command->cli);

        json_member_string(json, "name", redrive->group);
        json_member_number(json, "returned", redrive->returned);
        json_member_number(json, "remaining", remaining);
        cli_json_end(command->cli);
    } else {
        cli_note("%" PRId64 " dead letter%s %s to %.*s, %" PRId64 " remaining", redrive->returned,
                 redrive->returned == 1 ? "" : "s", redrive->dry_run ? "can be returned" : "returned",
                 STRING_ARGS(topics), remaining);
    }
}

static bool redrive_queue(struct redrive_command *command)
{
    static const struct redrive_ops OPS = {
        .obstacle = report_obstacle, .failed = report_failure, .now_ms = redrive_now_ms};
    const struct string topic = queue_config(&command->queue, DEAD_LETTER_TOPIC_KEY);
    struct redrive *redrive = &command->redrive;

    if (topic.size == 0) {
        cli_error("queue %.*s has no dead-letter topic (" DEAD_LETTER_TOPIC_KEY ")", STRING_ARGS(redrive->group));
        return false;
    }
    if (!dead_letters_load(&command->letters, &command->queue, topic)) {
        return false;
    }
    redrive->runner = session_runner(command->queue.session);
    redrive->ops = &OPS;
    redrive->context = command;
    redrive->positions = command->queue.positions.rows;
    redrive->position_count = command->queue.positions.count;
    redrive->letters = command->letters.offsets;
    redrive->resolved = command->letters.resolved;
    redrive->partition_count = (size_t)command->letters.partition_count;
    const bool done = redrive_run(redrive);

    show_result(command);
    return done && redrive->obstacles == 0 && redrive->empty == 0;
}

int queue_redrive_command(struct cli *cli)
{
    const struct string name = string_of(cli->arguments.values[0]);
    const char *topics = arguments_value(&cli->arguments, "topic");
    struct redrive_command command = {.cli = cli,
                                      .redrive = {.group = name,
                                                  .topics = topics != NULL ? string_of(topics) : STRING_NULL,
                                                  .dry_run = arguments_has(&cli->arguments, "dry-run")}};
    struct client_properties properties;

    if (!cli_option_integer(cli, "count", 1, INT64_MAX, INT64_MAX, &command.redrive.limit) ||
        !client_properties_read(cli, &properties)) {
        return EXIT_USAGE;
    }
    command.redrive.producer = properties.producer;
    const bool done = queue_load(&command.queue, cli, name) && redrive_queue(&command);

    dead_letters_deinit(&command.letters);
    queue_deinit(&command.queue);
    return done ? EXIT_DONE : EXIT_FAILED;
}
