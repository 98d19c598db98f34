/* Creates and checks the target of a copy: see copy.h. */
#include "cli/client/cluster.h"
#include "cli/client/config_options.h"
#include "cli/client/configs.h"
#include "cli/copy/copy.h"
#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <inttypes.h>

#define COPY_REPLICAS_MAX 1000
/* Larger batches than a producer's keep a distant cluster busy with the five that may be in flight. */
#define COPY_BATCH_BYTES 262144
#define TIMESTAMP_TYPE_KEY "message.timestamp.type"
#define SETTINGS_POLL_MS 20

static const char *const TIME_KEYS[TIME_SETTINGS] = {TIMESTAMP_TYPE_KEY, "message.timestamp.before.max.ms"};
static const char *const HARMLESS_VALUES[TIME_SETTINGS] = {"CreateTime", "9223372036854775807"};
/* These decide which records a topic accepts and keeps, so another cluster's defaults must not replace them. */
static const char *const PINNED_KEYS[] = {"cleanup.policy",      "retention.ms",          "retention.bytes",
                                          "delete.retention.ms", "min.compaction.lag.ms", "max.message.bytes",
                                          TIMESTAMP_TYPE_KEY,    NULL};
/* These belong to the source's replicas. */
static const char *const REPLICA_KEYS[] = {"leader.replication.throttled.replicas",
                                           "follower.replication.throttled.replicas", NULL};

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
    for (int32_t i = 0; i < plain->configs_count; i++) {
        if (string_equal(plain->configs[i].name, name)) {
            return plain->configs[i].value;
        }
    }
    return STRING_NULL;
}

/* Those of --config, and then the source's. `plain` is the response for a topic without settings. */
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
    for (int32_t i = 0; created && i < settings.count; i++) {
        const struct string value = settings.items[i].value;

        if (value.size > 0) {
            topic.configs[topic.configs_count++] = settings.items[i];
            copy->target_policy.compacts |= string_is(settings.items[i].name, "cleanup.policy") &&
                                            memmem(value.data, value.size, "compact", strlen("compact")) != NULL;
        }
    }
    reply_deinit(&reply);
    reply = (struct reply){0};
    created = created && copy_check_selection(copy) && create_target(copy, &topic, false, &reply) != NULL;
    reply_deinit(&reply);
    if (created) {
        cluster_settle(copy->target.session, &copy->target.routes.topic.data, 1, true);
    }
    return created && routes_learn(copy->target.session, &copy->target.routes, copy->target_cli.timeout_ms);
}

static int64_t time_setting_of(const struct describe_configs_response_results *result, enum time_setting setting)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &result->configs[i];

        if (string_is(config->name, TIME_KEYS[setting]) && !string_is(config->value, HARMLESS_VALUES[setting])) {
            const int64_t own = setting == TIME_SETTING_TYPE ? 1 : configs_number(result, TIME_KEYS[setting]);

            return config->config_source == SOURCE_TOPIC ? own : TIME_SETTING_INHERITED;
        }
    }
    return TIME_SETTING_HARMLESS;
}

/* The settings live in `reply`. NULL after an error line. */
static const struct describe_configs_response_results *read_policy(struct session *session, struct string topic,
                                                                   struct copy_policy *policy, struct reply *reply)
{
    *reply = (struct reply){0};
    copy_enter(session);
    struct server *node = session_node(session);
    const struct describe_configs_response_results *result =
        node != NULL ? configs_describe(node, RESOURCE_TOPIC, topic, NULL, 0, reply) : NULL;

    if (result != NULL && result->error_code == ERROR_NONE) {
        *policy = (struct copy_policy){
            .compacts = configs_has_policy(result, "compact"),
            .expires = configs_has_policy(result, "delete") &&
                       (configs_number(result, "retention.ms") >= 0 || configs_number(result, "retention.bytes") >= 0),
            .delete_retention_ms = configs_number(result, "delete.retention.ms"),
            .time_settings = {time_setting_of(result, TIME_SETTING_TYPE),
                              time_setting_of(result, TIME_SETTING_BEFORE_MAX)}};
        return result;
    }
    if (result != NULL) {
        cli_topic_error("read the settings of", topic, node->name, result->error_code, result->error_message);
    } else if (node != NULL) {
        server_complain_call(node, "read the topic's settings", API_DESCRIBE_CONFIGS, reply);
    }
    return NULL;
}

bool copy_source_inspect(struct copy *copy)
{
    struct reply reply;
    const bool known =
        read_policy(copy->source->session, copy->source->routes.topic, &copy->source_policy, &reply) != NULL;

    reply_deinit(&reply);
    return known;
}

bool copy_target_inspect(struct copy *copy)
{
    struct produce *target = &copy->target;
    struct reply reply;
    const struct describe_configs_response_results *result =
        read_policy(target->session, target->routes.topic, &copy->target_policy, &reply);

    if (result != NULL && property_options_get(&copy->target_cli.given, "batch.size") == NULL) {
        const int64_t limit = int64_min(configs_number(result, "max.message.bytes"),
                                        configs_number(result, "segment.bytes"));
        /* A share group gives a whole batch to one consumer. Compression can make random bytes larger. */
        const int64_t wanted = string_is(configs_value(result, "delivery.headers.enable"), "true")
                                   ? (int64_t)target->properties.producer.batch_size
                                   : COPY_BATCH_BYTES;

        target->properties.producer.batch_size = (size_t)int64_min(wanted, int64_max(limit / 2, 1));
    }
    reply_deinit(&reply);
    return result != NULL;
}

/* Whether the node has applied a change of change_time_settings. */
static bool has_time_settings(struct copy *copy, struct server *node, bool harmless)
{
    struct reply reply = {0};
    const struct describe_configs_response_results *result =
        server_wait(node, copy->target_cli.timeout_ms)
            ? configs_describe(node, RESOURCE_TOPIC, copy->target.routes.topic, NULL, 0, &reply)
            : NULL;
    bool applied = result != NULL && result->error_code == ERROR_NONE;

    for (enum time_setting i = 0; applied && i < TIME_SETTINGS; i++) {
        const int64_t deferred = copy->state.deferred[i];

        applied = deferred == TIME_SETTING_HARMLESS || (!harmless && deferred == TIME_SETTING_INHERITED) ||
                  time_setting_of(result, i) == (harmless ? TIME_SETTING_HARMLESS : deferred);
    }
    reply_deinit(&reply);
    return applied;
}

/* A leader that has not applied the change yet would replace timestamps without an error. */
static bool await_time_settings(struct copy *copy, bool harmless)
{
    struct session *session = copy->target.session;
    const struct routes *routes = &copy->target.routes;
    const uint64_t deadline_ns = env_now_ns(session->env) + (copy->target_cli.timeout_ms * NS_PER_MS);

    for (size_t i = 0; i < routes->node_count; i++) {
        const struct route_node *node = &routes->nodes[i];

        while (ids_have(routes->leaders, routes->partition_count, node->id) &&
               !has_time_settings(copy, node->server, harmless)) {
            if (session_is_past(session, deadline_ns)) {
                cli_error("node %d has not applied the target's settings for timestamps", node->id);
                cli_hint("check the cluster with millrace status, and repeat the command");
                return false;
            }
            session_sleep(session, SETTINGS_POLL_MS);
        }
    }
    return true;
}

/* Gives the deferred settings either their harmless values, or those that they had. */
static bool change_time_settings(struct copy *copy, bool harmless)
{
    struct incremental_alter_configs_request_resources_configs changes[TIME_SETTINGS];
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_TOPIC, .resource_name = copy->target.routes.topic, .configs = changes};

    for (enum time_setting i = 0; i < TIME_SETTINGS; i++) {
        const int64_t deferred = copy->state.deferred[i];
        const struct string former =
            i == TIME_SETTING_TYPE ? STRING("LogAppendTime") : arena_format(&copy->arena, "%" PRId64, deferred);
        struct incremental_alter_configs_request_resources_configs change = {
            .name = string_of(TIME_KEYS[i]), .config_operation = OPERATION_UNSET};

        if (harmless || deferred != TIME_SETTING_INHERITED) {
            change.config_operation = OPERATION_SET;
            change.value = harmless ? string_of(HARMLESS_VALUES[i]) : former;
        }
        if (deferred != TIME_SETTING_HARMLESS) {
            changes[resource.configs_count++] = change;
        }
    }
    if (resource.configs_count == 0) {
        return true;
    }
    copy_enter(copy->target.session);
    struct server *server = session_admin(copy->target.session);

    return server != NULL && configs_alter(server, "change the target's settings for timestamps", &resource, false) &&
           await_time_settings(copy, harmless);
}

bool copy_target_defer(struct copy *copy)
{
    const int64_t *present = copy->target_policy.time_settings;
    const struct string topic = copy->target.routes.topic;
    struct copy_state *state = &copy->state;

    if (!state->created && present[TIME_SETTING_TYPE] != TIME_SETTING_HARMLESS) {
        cli_error("%.*s would replace the records' timestamps", STRING_ARGS(topic));
        cli_hint("for the time of the copy: millrace topic set %.*s " TIMESTAMP_TYPE_KEY "=CreateTime",
                 STRING_ARGS(topic));
        return false;
    }
    /* An interrupted run has left harmless values, and the real ones in the checkpoint. */
    for (enum time_setting i = 0; state->created && i < TIME_SETTINGS; i++) {
        state->deferred[i] = present[i] != TIME_SETTING_HARMLESS ? present[i] : state->deferred[i];
    }
    return copy_state_write(&copy->file, state) && change_time_settings(copy, true);
}

bool copy_target_finish(struct copy *copy)
{
    if (!change_time_settings(copy, false)) {
        return false;
    }
    for (enum time_setting i = 0; i < TIME_SETTINGS; i++) {
        copy->state.deferred[i] = TIME_SETTING_HARMLESS;
    }
    return true;
}
