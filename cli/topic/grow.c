/* millrace topic grow: adds partitions. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/confirm.h"
#include "cli/topic/topic_commands.h"
#include "common/wire/error.h"
#include "wire/create_partitions.h"

#define GROWN_PARTITIONS_MAX 1000000

/* 0: the server does not tell. */
static int32_t partition_count_at(struct server *server, struct string topic)
{
    const char *name = topic.data;
    struct reply reply;
    const struct metadata_response *body = cluster_topics(server, &name, 1, &reply);
    const int32_t count = body != NULL && body->topics_count == 1 ? body->topics->partitions_count : 0;

    reply_deinit(&reply);
    return count;
}

static bool node_has_partitions(const void *context, struct server *node)
{
    const struct create_partitions_request_topics *topic = context;
    const int32_t count = partition_count_at(node, topic->name);

    return count == 0 || count >= topic->count;
}

static void print_growth(struct cli *cli, const struct create_partitions_response_results *result)
{
    struct json_writer *json = &cli->writer;
    const bool done = result->error_code == ERROR_NONE;

    if (cli->json) {
        cli_list_begin(cli, "topics");
        json_begin_object(json);
        json_member_string(json, "name", result->name);
        json_member_text(json, "error", done ? NULL : kafka_error_name(result->error_code));
        json_member_string(json, "message", result->error_message);
        json_end_object(json);
        cli_list_end(cli);
    } else if (done) {
        cli_note("%.*s %s", STRING_ARGS(result->name),
                 arguments_has(&cli->arguments, "dry-run") ? "can be expanded" : "expanded");
    }
}

static bool grow_topic(struct cli *cli, struct server *server, struct string name, int32_t count)
{
    struct create_partitions_request_topics topic = {.name = name, .count = count, .assignments_count = -1};
    const struct create_partitions_request request = {.topics = &topic,
                                                      .topics_count = 1,
                                                      .timeout_ms = (int32_t)cli->timeout_ms,
                                                      .validate_only = arguments_has(&cli->arguments, "dry-run")};
    struct reply reply;

    const struct create_partitions_response *body =
        server_call_or_complain(server, "add partitions", API_CREATE_PARTITIONS, &request, &reply);
    const bool answered = body != NULL && body->results_count == 1;
    const bool done = answered && body->results->error_code == ERROR_NONE;

    if (answered && !done) {
        cli_topic_error("add partitions to", name, server->name, body->results->error_code,
                        body->results->error_message);
    } else if (!answered && body != NULL) {
        cli_error("cannot add partitions: the response of %s has no result for the topic", server->name);
    }
    if (answered) {
        print_growth(cli, body->results);
    }
    if (done && !request.validate_only) {
        cluster_settle_all(cli->session, node_has_partitions, &topic);
    }
    reply_deinit(&reply);
    return done;
}

static bool setting_contains(struct server *server, int8_t type, struct string name, const char *key, const char *word)
{
    struct reply reply;
    struct string wanted = string_of(key);
    const struct describe_configs_response_results *result = configs_describe(server, type, name, &wanted, 1, &reply);
    const struct string value = result != NULL ? configs_value(result, key) : STRING_NULL;
    const bool found = value.size > 0 && memmem(value.data, value.size, word, strlen(word)) != NULL;

    reply_deinit(&reply);
    return found;
}

/* Growth sends keys to other partitions, which cannot be undone. Most topics tolerate that, but these two kinds rely on
 * finding all records of a key in one partition. */
static bool growth_is_confirmed(const struct cli *cli, struct server *server, struct string name)
{
    if (setting_contains(server, RESOURCE_TOPIC, name, "cleanup.policy", "compact")) {
        return confirm(cli, "grow the compacted topic %.*s, whose new values and tombstones then miss the old ones",
                       STRING_ARGS(name));
    }
    return !setting_contains(server, RESOURCE_GROUP, name, "share.ordering", "key") ||
           confirm(cli, "grow the ordered queue %.*s, whose new jobs can then overtake the waiting ones of their key",
                   STRING_ARGS(name));
}

int topic_grow_command(struct cli *cli)
{
    int64_t partitions;

    if (!cli_option_integer(cli, "partitions", 1, GROWN_PARTITIONS_MAX, 0, &partitions)) {
        return EXIT_USAGE;
    }
    if (partitions == 0) {
        cli_error("topic grow needs --partitions N, the new total");
        return EXIT_USAGE;
    }
    struct server *server = cli_admin(cli);
    const struct string name = string_of(cli->arguments.values[0]);
    const bool done = server != NULL &&
                      (arguments_has(&cli->arguments, "dry-run") || growth_is_confirmed(cli, server, name)) &&
                      grow_topic(cli, server, name, (int32_t)partitions);

    return done ? EXIT_DONE : EXIT_FAILED;
}
