/* See queue.h. */
#include "cli/queue/queue.h"

#include "cli/client/offsets.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <stdio.h>

#define SOURCE_GROUP_CONFIG 8

static bool load_configs(struct queue *queue)
{
    struct server *node = session_node(queue->session);

    if (node == NULL) {
        return false;
    }
    queue->configs = configs_describe(node, RESOURCE_GROUP, queue->name, NULL, -1, &queue->configs_reply);
    if (queue->configs == NULL) {
        server_complain_call(node, "read the queue's settings", API_DESCRIBE_CONFIGS, &queue->configs_reply);
    } else if (queue->configs->error_code != ERROR_NONE) {
        cli_resource_error("cannot read the queue's settings", (struct named_resource){ACL_GROUP, queue->name},
                           node->name, queue->configs->error_code, queue->configs->error_message);
    }
    return queue->configs != NULL && queue->configs->error_code == ERROR_NONE;
}

bool queue_find(struct queue *queue, struct cli *cli, struct string name)
{
    char what[300];

    *queue = (struct queue){.session = cli_session(cli), .name = name};
    snprintf(what, sizeof(what), "describe queue %.*s", STRING_ARGS(name));
    if (queue->session == NULL ||
        !share_group_describe(queue->session, name, what, &queue->group_reply, &queue->group)) {
        return false;
    }
    return queue->group == NULL ||
           (load_configs(queue) && share_positions_fetch(queue->session, name, &queue->positions));
}

bool queue_load(struct queue *queue, struct cli *cli, struct string name)
{
    if (!queue_find(queue, cli, name)) {
        return false;
    }
    if (queue->group == NULL) {
        cli_error("queue %.*s does not exist", STRING_ARGS(name));
        cli_hint("check the name: millrace queue ls");
    }
    return queue->group != NULL;
}

void queue_deinit(struct queue *queue)
{
    group_positions_free(&queue->positions);
    reply_deinit(&queue->group_reply);
    reply_deinit(&queue->configs_reply);
}

struct string queue_config(const struct queue *queue, const char *key)
{
    for (int32_t i = 0; i < queue->configs->configs_count; i++) {
        if (string_is(queue->configs->configs[i].name, key) && queue->configs->configs[i].value.data != NULL) {
            return queue->configs->configs[i].value;
        }
    }
    return STRING("");
}

bool queue_sets(const struct queue *queue, struct string key)
{
    for (int32_t i = 0; i < queue->configs->configs_count; i++) {
        if (string_equal(queue->configs->configs[i].name, key)) {
            return queue->configs->configs[i].config_source == SOURCE_GROUP_CONFIG;
        }
    }
    return false;
}

bool queue_owns_dead_letter_topic(const struct queue *queue)
{
    const struct string topic = queue_config(queue, DEAD_LETTER_TOPIC_KEY);
    const struct string prefix = STRING(DEAD_LETTER_PREFIX);

    return string_starts_with(topic, prefix) &&
           string_equal((struct string){topic.data + prefix.size, topic.size - prefix.size}, queue->name);
}

bool queue_reads(const struct queue *queue, struct string topic)
{
    for (size_t i = 0; i < queue->positions.count; i++) {
        if (string_equal(queue->positions.rows[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

enum part_state queue_topic_check_at(struct server *node, struct string topic, const char *key)
{
    struct string name = string_of(key);
    struct reply reply;
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_TOPIC, topic, &name, 1, &reply);
    enum part_state state = PART_UNKNOWN;

    if (result != NULL && result->error_code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        state = PART_MISSING;
    } else if (result != NULL && result->error_code == ERROR_NONE && result->configs_count == 1) {
        state = string_is(result->configs->value, "true") ? PART_FINE : PART_DISABLED;
    }
    reply_deinit(&reply);
    return state;
}

enum part_state queue_topic_check(struct session *session, struct string topic, const char *key)
{
    struct server *node = session_node(session);
    enum part_state state = node != NULL ? queue_topic_check_at(node, topic, key) : PART_UNKNOWN;
    struct routes routes;
    int16_t code;

    routes_init(&routes, topic);
    if (node != NULL && state == PART_UNKNOWN && routes_refresh(session, &routes, &code) == STATUS_OK &&
        code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        state = PART_MISSING;
    }
    routes_deinit(&routes);
    return state;
}

bool dead_letters_load(struct dead_letters *letters, const struct queue *queue, struct string topic)
{
    struct session *session = queue->session;

    *letters = (struct dead_letters){0};
    routes_init(&letters->routes, topic);
    if (!routes_learn(session, &letters->routes, ROUTES_PATIENCE_MS)) {
        return false;
    }
    letters->partition_count = letters->routes.partition_count;
    letters->resolved = (struct resolved_letters){queue_config(queue, RESOLVED_LETTERS_KEY), letters->routes.topic_id};
    letters->offsets =
        offsets_find(session, &letters->routes, NULL, 0, (struct offsets_options){.start = true, .end = true});
    if (letters->offsets != NULL) {
        letters->count = dead_letters_count(letters->offsets, (size_t)letters->partition_count, &letters->resolved);
    }
    return letters->offsets != NULL;
}

void dead_letters_deinit(struct dead_letters *letters)
{
    routes_deinit(&letters->routes);
    memory_free(letters->offsets);
}
