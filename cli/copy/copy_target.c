/* Creates and checks the target of a copy: see copy.h. */
#include "cli/client/cluster.h"
#include "cli/client/config_options.h"
#include "cli/client/configs.h"
#include "cli/copy/copy.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#define COPY_REPLICAS_MAX 1000
/* Larger batches than a producer's keep a distant cluster busy with the five that may be in flight. */
#define COPY_BATCH_BYTES 262144
#define TIMESTAMP_TYPE_KEY "message.timestamp.type"

/* These would refuse or replace the records' timestamps, so the target gets them when the copy has finished. */
static const char *const DEFERRED_KEYS[] = {TIMESTAMP_TYPE_KEY, "message.timestamp.before.max.ms", NULL};
/* These decide which records a topic accepts and keeps, so another cluster's defaults must not replace them. */
static const char *const PINNED_KEYS[] = {"cleanup.policy",      "retention.ms",          "retention.bytes",
                                          "delete.retention.ms", "min.compaction.lag.ms", "max.message.bytes",
                                          TIMESTAMP_TYPE_KEY,    NULL};
/* These belong to the source's replicas. */
static const char *const REPLICA_KEYS[] = {"leader.replication.throttled.replicas",
                                           "follower.replication.throttled.replicas", NULL};

/* The settings of the target as they are to be in the end. */
struct target_settings {
    struct create_topics_request_topics_configs *items; /* in the copy's arena */
    int32_t count;
};

static bool is_listed(const char *const *keys, struct string name)
{
    while (*keys != NULL && !string_is(name, *keys)) {
        keys++;
    }
    return *keys != NULL;
}

int copy_target_exists(struct copy *copy)
{
    struct produce *target = &copy->target;
    int16_t code = ERROR_NONE;

    copy_enter(target->session);
    if (session_node(target->session) == NULL) {
        return -1;
    }
    if (routes_refresh(target->session, &target->routes, &code) == STATUS_OK &&
        code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        return 0;
    }
    return routes_learn(target->session, &target->routes, ROUTES_PATIENCE_MS) ? 1 : -1;
}

/* The response lives in `reply`. NULL after an error line. */
static const struct create_topics_response_topics *create_target(struct copy *copy,
                                                                 struct create_topics_request_topics *topic, bool dry,
                                                                 struct reply *reply)
{
    const struct create_topics_request request = {
        .topics = topic, .topics_count = 1, .timeout_ms = (int32_t)copy->target_cli.timeout_ms, .validate_only = dry};

    *reply = (struct reply){0};
    copy_enter(copy->target.session);
    struct server *server = session_admin(copy->target.session);
    const struct create_topics_response *body =
        server != NULL ? server_call_or_complain(server, "create the target", API_CREATE_TOPICS, &request, reply)
                       : NULL;

    if (body != NULL && body->topics_count != 1) {
        server_complain(server, "create the target", STATUS_INVALID);
    } else if (body != NULL && body->topics->error_code != ERROR_NONE) {
        cli_topic_error("create", topic->name, server->name, body->topics->error_code, body->topics->error_message);
        cli_hint("the target gets the source's settings; change one with --config KEY=VALUE, or omit it with KEY=");
    } else {
        return body != NULL ? body->topics : NULL;
    }
    return NULL;
}

static bool has_setting(const struct target_settings *settings, struct string name)
{
    for (int32_t i = 0; i < settings->count; i++) {
        if (string_equal(settings->items[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* The value that a new topic has in the target's cluster; null if it is unknown. */
static struct string default_value(const struct create_topics_response_topics *plain, struct string name)
{
    for (int32_t i = 0; plain != NULL && i < plain->configs_count; i++) {
        if (string_equal(plain->configs[i].name, name)) {
            return plain->configs[i].value;
        }
    }
    return STRING_NULL;
}

/* Those of --config, and then the source's. `plain` is the response for a topic without settings, or NULL. */
static bool gather_settings(struct copy *copy, const struct create_topics_response_topics *plain,
                            struct target_settings *settings)
{
    const struct cli *cli = copy->source->cli;
    const bool same_replicas = !copy->other_cluster && !arguments_has(&cli->arguments, "replicas");
    struct create_topics_request_topics_configs *given = NULL;
    struct reply reply = {0};

    copy_enter(copy->source->session);
    struct server *node =
        config_options_take(cli, &given, &settings->count) ? session_node(copy->source->session) : NULL;
    const struct describe_configs_response_results *source =
        node != NULL ? configs_describe(node, RESOURCE_TOPIC, copy->source->routes.topic, NULL, 0, &reply) : NULL;
    const bool known = source != NULL && source->error_code == ERROR_NONE;

    if (known) {
        settings->items = arena_need(&copy->arena, (size_t)settings->count + (size_t)source->configs_count + 1,
                                     sizeof(*given));
        memcpy(settings->items, given, (size_t)settings->count * sizeof(*given));
    } else if (source != NULL) {
        cli_topic_error("read the settings of", copy->source->routes.topic, node->name, source->error_code,
                        source->error_message);
    } else if (node != NULL) {
        server_complain_call(node, "read the source's settings", API_DESCRIBE_CONFIGS, &reply);
    }
    for (int32_t i = 0; known && i < source->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &source->configs[i];
        const bool own = config->config_source == SOURCE_TOPIC && !is_listed(REPLICA_KEYS, config->name) &&
                         (same_replicas || !string_is(config->name, "min.insync.replicas"));
        const bool pinned = copy->other_cluster && is_listed(PINNED_KEYS, config->name) &&
                            !string_equal(config->value, default_value(plain, config->name));

        if ((own || pinned) && !has_setting(settings, config->name)) {
            settings->items[settings->count++] = (struct create_topics_request_topics_configs){
                arena_copy_string(&copy->arena, config->name), arena_copy_string(&copy->arena, config->value)};
        }
    }
    reply_deinit(&reply);
    memory_free(given);
    return known;
}

/* -1 stands for the cluster's default. */
static bool choose_replicas(struct copy *copy, int16_t *replicas)
{
    const char *name = copy->source->cli->arguments.values[0];
    struct reply reply = {0};
    int64_t count = -1;

    if (!cli_option_integer(copy->source->cli, "replicas", 1, COPY_REPLICAS_MAX, -1, &count)) {
        return false;
    }
    struct server *node = count < 0 && !copy->other_cluster ? session_node(copy->target.session) : NULL;
    const struct metadata_response *body = node != NULL ? cluster_topics(node, &name, 1, &reply) : NULL;

    /* A partition that is being moved has more replicas for a while. */
    for (int32_t i = 0; body != NULL && body->topics_count == 1 && i < body->topics->partitions_count; i++) {
        const int64_t own = body->topics->partitions[i].replica_nodes_count;

        count = count < 0 ? own : int64_min(count, own);
    }
    reply_deinit(&reply);
    *replicas = (int16_t)count;
    return true;
}

bool copy_target_create(struct copy *copy, int32_t partition_count)
{
    struct create_topics_request_topics topic = {.name = copy->target.routes.topic, .num_partitions = partition_count};
    struct target_settings settings = {0};
    struct reply reply = {0};

    copy_enter(copy->target.session);
    const struct create_topics_response_topics *plain =
        choose_replicas(copy, &topic.replication_factor) ? create_target(copy, &topic, true, &reply) : NULL;
    bool created = plain != NULL && gather_settings(copy, plain, &settings);

    topic.configs = arena_need(&copy->arena, (size_t)settings.count + 1, sizeof(*topic.configs));
    if (string_is(default_value(plain, STRING(TIMESTAMP_TYPE_KEY)), "LogAppendTime")) {
        copy->state.defers_settings = 1;
        topic.configs[topic.configs_count++] =
            (struct create_topics_request_topics_configs){STRING(TIMESTAMP_TYPE_KEY), STRING("CreateTime")};
    }
    for (int32_t i = 0; created && i < settings.count; i++) {
        if (is_listed(DEFERRED_KEYS, settings.items[i].name)) {
            copy->state.defers_settings = 1;
        } else if (settings.items[i].value.size > 0) {
            topic.configs[topic.configs_count++] = settings.items[i];
        }
    }
    reply_deinit(&reply);
    reply = (struct reply){0};
    created = created && create_target(copy, &topic, false, &reply) != NULL;
    reply_deinit(&reply);
    if (created) {
        cluster_settle(copy->target.session, &copy->target.routes.topic.data, 1, true);
    }
    return created && routes_learn(copy->target.session, &copy->target.routes, copy->target_cli.timeout_ms);
}

bool copy_target_inspect(struct copy *copy)
{
    struct produce *target = &copy->target;
    const struct string topic = target->routes.topic;
    struct reply reply = {0};

    copy_enter(target->session);
    struct server *node = session_node(target->session);
    const struct describe_configs_response_results *result =
        node != NULL ? configs_describe(node, RESOURCE_TOPIC, topic, NULL, 0, &reply) : NULL;
    bool fits = result != NULL && result->error_code == ERROR_NONE;

    if (result != NULL && !fits) {
        cli_topic_error("read the settings of", topic, node->name, result->error_code, result->error_message);
    } else if (node != NULL && !fits) {
        server_complain_call(node, "read the target's settings", API_DESCRIBE_CONFIGS, &reply);
    } else if (fits && string_is(configs_value(result, TIMESTAMP_TYPE_KEY), "LogAppendTime")) {
        cli_error("%.*s would replace the records' timestamps", STRING_ARGS(topic));
        cli_hint("for the time of the copy: millrace topic set %.*s " TIMESTAMP_TYPE_KEY "=CreateTime",
                 STRING_ARGS(topic));
        fits = false;
    }
    if (fits) {
        const struct string policy = configs_value(result, "cleanup.policy");
        const int64_t limit = int64_min(configs_number(result, "max.message.bytes"),
                                        configs_number(result, "segment.bytes"));
        /* A share group gives a whole batch to one consumer. Compression can make random bytes larger. */
        const int64_t wanted = string_is(configs_value(result, "delivery.headers.enable"), "true")
                                   ? (int64_t)target->properties.producer.batch_size
                                   : COPY_BATCH_BYTES;

        copy->compacted = policy.size > 0 && memmem(policy.data, policy.size, "compact", strlen("compact")) != NULL;
        if (property_options_get(&copy->target_cli.given, "batch.size") == NULL) {
            target->properties.producer.batch_size = (size_t)int64_min(wanted, int64_max(limit / 2, 1));
        }
    }
    reply_deinit(&reply);
    return fits;
}

bool copy_target_finish(struct copy *copy)
{
    struct incremental_alter_configs_request_resources_configs changes[ARRAY_COUNT(DEFERRED_KEYS) - 1];
    struct incremental_alter_configs_request_resources resource = {.resource_type = RESOURCE_TOPIC,
                                                                   .resource_name = copy->target.routes.topic,
                                                                   .configs = changes,
                                                                   .configs_count = ARRAY_COUNT(changes)};
    struct target_settings settings = {0};

    if (!gather_settings(copy, NULL, &settings)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        changes[i] = (struct incremental_alter_configs_request_resources_configs){
            .name = string_of(DEFERRED_KEYS[i]), .config_operation = OPERATION_UNSET};
        for (int32_t k = 0; k < settings.count; k++) {
            if (string_equal(settings.items[k].name, changes[i].name) && settings.items[k].value.size > 0) {
                changes[i].config_operation = OPERATION_SET;
                changes[i].value = settings.items[k].value;
            }
        }
    }
    copy_enter(copy->target.session);
    struct server *server = session_admin(copy->target.session);

    return server != NULL && configs_alter(server, "give the target its settings for timestamps", &resource, false);
}
