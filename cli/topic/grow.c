/* millrace topic grow: adds partitions, and names the groups that can skip records in them. */
#include "cli/client/cluster.h"
#include "cli/client/groups.h"
#include "cli/group/group_list.h"
#include "cli/topic/topic_commands.h"
#include "common/client/growth.h"
#include "common/wire/error.h"
#include "wire/create_partitions.h"

#define GROWN_PARTITIONS_MAX 1000000
/* The command also works for somebody who can reach only the controllers. */
#define NODE_SEARCH_MS 3000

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
    const struct topic_growth *growth = context;
    const int32_t count = partition_count_at(node, growth->topic);

    return count == 0 || count >= growth->partitions_after;
}

struct listed_groups {
    struct arena *arena;
    struct buffer ids;   /* of struct string */
    struct buffer types; /* likewise */
};

static void keep_listed_group(void *context, const struct list_groups_response_groups *group, int32_t node_id UNUSED)
{
    struct listed_groups *listed = context;
    const struct string id = arena_copy_string(listed->arena, group->group_id);
    const struct string type = arena_copy_string(listed->arena, group->group_type);

    buffer_append(&listed->ids, &id, sizeof(id));
    buffer_append(&listed->types, &type, sizeof(type));
}

static bool positions_have_topic(const struct group_positions *positions, struct string topic)
{
    for (size_t i = 0; i < positions->count; i++) {
        if (string_equal(positions->rows[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

/* A failure prints an error line and makes the result incomplete, but never keeps the topic from growing. */
static void find_readers(struct cli *cli, struct topic_growth *growth, struct arena *arena)
{
    const uint32_t timeout_ms = cli->timeout_ms;
    struct listed_groups listed = {.arena = arena};

    cli->timeout_ms = timeout_ms < NODE_SEARCH_MS ? timeout_ms : NODE_SEARCH_MS;
    struct server *node = session_find_node(cli->session);

    cli->timeout_ms = timeout_ms;
    if (node == NULL || server_is_controller(node)) {
        growth->incomplete = true;
        return;
    }
    growth->incomplete = !groups_all_coordinated(node);
    growth->incomplete |= !groups_each(cli, keep_listed_group, &listed);
    const struct string *ids = (const void *)listed.ids.data;
    const struct string *types = (const void *)listed.types.data;
    const size_t count = listed.ids.size / sizeof(*ids);
    struct group_positions *positions = arena_need(arena, count + 1, sizeof(*positions));

    growth->incomplete |= count > 0 && !group_positions_fetch_many(cli->session, ids, count, positions);
    for (size_t i = 0; i < count; i++) {
        if (positions_have_topic(&positions[i], growth->topic)) {
            topic_growth_add_group(growth, ids[i], types[i], arena);
        } else {
            growth->incomplete |= positions[i].partial;
        }
        group_positions_free(&positions[i]);
    }
    buffer_deinit(&listed.ids);
    buffer_deinit(&listed.types);
}

static void print_growth(struct cli *cli, const struct create_partitions_response_results *result,
                         const struct topic_growth *growth, struct arena *arena)
{
    const struct string warning = topic_growth_warning(growth, arena);
    struct json_writer *json = &cli->writer;
    const bool done = result->error_code == ERROR_NONE;

    if (cli->json) {
        cli_list_begin(cli, "topics");
        json_begin_object(json);
        json_member_string(json, "name", result->name);
        json_member_text(json, "error", done ? NULL : kafka_error_name(result->error_code));
        json_member_string(json, "message", result->error_message);
        topic_growth_json(growth, arena, json);
        json_end_object(json);
        cli_list_end(cli);
    } else if (done) {
        cli_note("%.*s %s", STRING_ARGS(result->name),
                 arguments_has(&cli->arguments, "dry-run") ? "can be expanded" : "expanded");
    }
    if (warning.data != NULL) {
        cli_note("warning: %s", warning.data);
    }
}

static bool grow_topic(struct cli *cli, struct server *server, struct topic_growth *growth, struct arena *arena)
{
    struct create_partitions_request_topics topic = {
        .name = growth->topic, .count = growth->partitions_after, .assignments_count = -1};
    const struct create_partitions_request request = {.topics = &topic,
                                                      .topics_count = 1,
                                                      .timeout_ms = (int32_t)cli->timeout_ms,
                                                      .validate_only = arguments_has(&cli->arguments, "dry-run")};
    struct reply reply;

    growth->partitions_before = partition_count_at(server, growth->topic);
    const struct create_partitions_response *body =
        server_call_or_complain(server, "add partitions", API_CREATE_PARTITIONS, &request, &reply);
    const bool answered = body != NULL && body->results_count == 1;
    const bool done = answered && body->results->error_code == ERROR_NONE;

    if (done) {
        find_readers(cli, growth, arena);
    } else if (answered) {
        cli_topic_error("add partitions to", growth->topic, server->name, body->results->error_code,
                        body->results->error_message);
    } else if (body != NULL) {
        cli_error("cannot add partitions: the response of %s has no result for the topic", server->name);
    }
    if (answered) {
        print_growth(cli, body->results, growth, arena);
    }
    if (done && !request.validate_only) {
        cluster_settle_all(cli->session, node_has_partitions, growth);
    }
    reply_deinit(&reply);
    return done;
}

int topic_grow_command(struct cli *cli)
{
    int64_t partitions;
    struct arena arena;

    if (!cli_option_integer(cli, "partitions", 1, GROWN_PARTITIONS_MAX, 0, &partitions)) {
        return EXIT_USAGE;
    }
    if (partitions == 0) {
        cli_error("topic grow needs --partitions N, the new total");
        return EXIT_USAGE;
    }
    struct topic_growth growth = {.topic = string_of(cli->arguments.values[0]),
                                  .partitions_after = (int32_t)partitions};
    struct server *server = cli_admin(cli);

    arena_init(&arena, SIZE_MAX / 2);
    const bool done = server != NULL && grow_topic(cli, server, &growth, &arena);

    arena_deinit(&arena);
    return done ? EXIT_DONE : EXIT_FAILED;
}
