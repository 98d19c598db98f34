/* millrace queue delete. The group goes first: if it has members, its coordinator refuses and nothing is lost. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/confirm.h"
#include "cli/queue/queue.h"
#include "cli/queue/queue_commands.h"
#include "cli/topic/deleted_topics.h"
#include "common/config/cluster/topic_policy.h"
#include "common/wire/error.h"
#include "wire/delete_topics.h"

struct deletion {
    struct cli *cli;
    struct queue queue;
    struct arena arena;
    const char *topics[2];
    int topic_count;
};

/* Only the topics of a queue that looks as `queue create` makes it. Any share consumer can create a group with the name
 * of an ordinary topic, and deleting that group must not delete the topic. */
static void choose_topics(struct deletion *deletion)
{
    const struct queue *queue = &deletion->queue;
    const struct string dead = arena_format(&deletion->arena, DEAD_LETTER_PREFIX "%.*s", STRING_ARGS(queue->name));

    if (arguments_has(&deletion->cli->arguments, "keep-topics") || !queue_owns_dead_letter_topic(queue)) {
        return;
    }
    if (queue_reads(queue, queue->name)) {
        deletion->topics[deletion->topic_count++] = deletion->cli->arguments.values[0];
    }
    deletion->topics[deletion->topic_count++] = dead.data;
}

static bool confirm_deletion(const struct deletion *deletion)
{
    const char *name = deletion->cli->arguments.values[0];

    if (deletion->topic_count == 0) {
        return confirm(deletion->cli, "delete queue %s, but no topic", name);
    }
    return confirm(deletion->cli, "delete queue %s and all records of %s%s%s", name, deletion->topics[0],
                   deletion->topic_count > 1 ? " and " : "", deletion->topic_count > 1 ? deletion->topics[1] : "");
}

/* A group's configs outlive it, and would apply to the next group of this name. */
static bool delete_configs(struct deletion *deletion)
{
    const struct describe_configs_response_results *configs = deletion->queue.configs;
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_GROUP,
        .resource_name = deletion->queue.name,
        .configs = arena_need(&deletion->arena, (size_t)configs->configs_count + 1, sizeof(*resource.configs))};
    struct server *node = cli_node(deletion->cli);

    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (queue_sets(&deletion->queue, configs->configs[i].name)) {
            resource.configs[resource.configs_count].name = configs->configs[i].name;
            resource.configs[resource.configs_count++].config_operation = OPERATION_UNSET;
        }
    }
    return resource.configs_count == 0 ||
           (node != NULL && configs_alter(node, "remove the queue's settings", &resource, false));
}

static bool delete_topic(struct cli *cli, const char *name)
{
    struct delete_topics_request_topics topic = {.name = string_of(name)};
    const struct delete_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = (int32_t)cli->timeout_ms};
    struct server *server = cli_admin(cli);
    struct reply reply;

    if (server == NULL) {
        return false;
    }
    const struct delete_topics_response *body =
        server_call_or_complain(server, "delete the queue's topics", API_DELETE_TOPICS, &request, &reply);
    bool done = body != NULL && body->responses_count == 1;

    if (done && body->responses->error_code != ERROR_NONE &&
        body->responses->error_code != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        cli_topic_error("delete", topic.name, server->name, body->responses->error_code,
                        body->responses->error_message);
        done = false;
    } else if (done) {
        deleted_topics_warn_of_gap(body->responses);
    }
    reply_deinit(&reply);
    return done;
}

static void report(const struct deletion *deletion)
{
    struct cli *cli = deletion->cli;

    if (!cli->json) {
        cli_note("%s deleted%s", cli->arguments.values[0], deletion->topic_count == 0 ? "; no topic was deleted" : "");
        return;
    }
    struct json_writer *json = cli_json_begin(cli);

    json_member_string(json, "name", deletion->queue.name);
    json_name(json, "topics");
    json_begin_array(json);
    for (int i = 0; i < deletion->topic_count; i++) {
        json_string(json, string_of(deletion->topics[i]));
    }
    json_end_array(json);
    cli_json_end(cli);
}

/* The controller would refuse the topic only after the group is gone. True after an error line. */
static bool has_protected_topic(struct deletion *deletion)
{
    struct string key = STRING(TOPIC_POLICY_PREFIX "protected.pattern");
    struct server *node = cli_node(deletion->cli);
    struct string protection = STRING_NULL;
    struct topic_policy *policy = NULL;
    struct config_problem problem;
    struct reply reply = {.done = false};
    const struct describe_configs_response_results *result =
        node != NULL ? configs_describe(node, RESOURCE_NODE, STRING(""), &key, 1, &reply) : NULL;

    if (result != NULL) {
        (void)topic_policy_add(&policy, (struct config_image){key, configs_value(result, key.data)}, &problem);
    }
    for (int i = 0; i < deletion->topic_count && protection.data == NULL; i++) {
        protection = topic_policy_protection(policy, string_of(deletion->topics[i]), &deletion->arena);
    }
    if (protection.data != NULL) {
        cli_error("cannot delete the queue: %s", protection.data);
    }
    topic_policy_destroy(policy);
    reply_deinit(&reply);
    return protection.data != NULL;
}

static bool delete_queue(struct deletion *deletion)
{
    struct cli *cli = deletion->cli;
    int16_t code;
    bool done;

    choose_topics(deletion);
    if (has_protected_topic(deletion) || !confirm_deletion(deletion) ||
        !group_delete(cli->session, deletion->queue.name, &code)) {
        return false;
    }
    done = delete_configs(deletion);
    for (int i = 0; i < deletion->topic_count; i++) {
        if (!delete_topic(cli, deletion->topics[i])) {
            cli_hint("the group is deleted; delete its topic: millrace topic delete %s", deletion->topics[i]);
            done = false;
        }
    }
    if (done && deletion->topic_count > 0) {
        cluster_settle(cli->session, deletion->topics, deletion->topic_count, false);
    }
    if (done) {
        report(deletion);
    }
    return done;
}

int queue_delete_command(struct cli *cli)
{
    struct deletion deletion = {.cli = cli};

    arena_init(&deletion.arena, SIZE_MAX / 2);
    const bool done = queue_load(&deletion.queue, cli, string_of(cli->arguments.values[0])) && delete_queue(&deletion);

    queue_deinit(&deletion.queue);
    arena_deinit(&deletion.arena);
    return done ? EXIT_DONE : EXIT_FAILED;
}
