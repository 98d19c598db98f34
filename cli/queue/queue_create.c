/* millrace queue create. With --if-not-exists it adds whatever a queue lacks: after a command that failed halfway,
 * after a worker has created the bare share group by joining it, or after one of the topics was deleted. */
#include "cli/client/cluster.h"
#include "cli/client/config_options.h"
#include "cli/client/offsets.h"
#include "cli/group/group_list.h"
#include "cli/queue/queue.h"
#include "cli/queue/queue_commands.h"
#include "cli/text/times.h"
#include "common/base/version.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/api_versions.h"
#include "wire/create_topics.h"

#include <inttypes.h>

#define REPLICAS_MAX 1000
#define CONFIGS_MAX 10
#define OFFSET_RESET_KEY "share.auto.offset.reset"
#define LETTER_BYTES "8388608"
#define DEAD_LETTERS_LEVEL 2 /* of share.version */

enum { OWN_TOPIC, DEAD_TOPIC, TOPICS };

/* The topic config without which each topic cannot play its part. */
static const char *const topic_switches[TOPICS] = {DELIVERY_HEADERS_KEY, DEAD_LETTER_OPT_IN_KEY};

struct creation {
    struct cli *cli;
    struct arena arena;
    const char *topics[TOPICS];
    struct string name;
    bool keep; /* --if-not-exists */
    int64_t partitions;
    int64_t replicas;
    struct incremental_alter_configs_request_resources_configs configs[CONFIGS_MAX];
    int32_t config_count;
    struct create_topics_request_topics_configs *given; /* by --config */
    int32_t given_count;
    struct string letter_bytes; /* max.message.bytes of the dead-letter topic */
    bool group_exists;
    bool group_is_share;
    /* What is to be done, besides setting `configs`. */
    bool topic_needed[TOPICS];
    bool position_needed;
};

static void add_config(struct creation *creation, const char *key, struct string value)
{
    creation->configs[creation->config_count++] = (struct incremental_alter_configs_request_resources_configs){
        .name = string_of(key), .config_operation = OPERATION_SET, .value = value};
}

/* `otherwise` may be NULL. False after an error line. */
static bool add_duration(struct creation *creation, const char *option, const char *key, const char *otherwise)
{
    const char *text = arguments_value(&creation->cli->arguments, option);
    int64_t ms;

    text = text != NULL ? text : otherwise;
    if (text != NULL && !duration_parse(text, &ms)) {
        cli_error("--%s: \"%s\" is not a duration such as 500ms, 90s or 15m", option, text);
        return false;
    }
    if (text != NULL) {
        add_config(creation, key, arena_format(&creation->arena, "%" PRId64, ms));
    }
    return true;
}

/* False after an error line. */
static bool take_topic_configs(struct creation *creation)
{
    if (!config_options_take(creation->cli, &creation->given, &creation->given_count)) {
        return false;
    }
    for (int32_t i = 0; i < creation->given_count; i++) {
        if (string_is(creation->given[i].name, DELIVERY_HEADERS_KEY) && !string_is(creation->given[i].value, "true")) {
            cli_error("--config: a queue needs " DELIVERY_HEADERS_KEY "=true");
            return false;
        }
    }
    return true;
}

static bool take_options(struct creation *creation)
{
    const struct cli *cli = creation->cli;
    int64_t attempts;

    creation->keep = arguments_has(&cli->arguments, "if-not-exists");
    creation->letter_bytes = STRING(LETTER_BYTES);
    creation->name = string_of(cli->arguments.values[0]);
    creation->topics[OWN_TOPIC] = cli->arguments.values[0];
    creation->topics[DEAD_TOPIC] =
        arena_format(&creation->arena, DEAD_LETTER_PREFIX "%s", cli->arguments.values[0]).data;
    if (!cli_option_integer(cli, "partitions", 1, CACHED_PARTITIONS_MAX, -1, &creation->partitions) ||
        !cli_option_integer(cli, "replicas", 1, REPLICAS_MAX, -1, &creation->replicas) ||
        !cli_option_integer(cli, "attempts", 2, INT16_MAX, 0, &attempts) ||
        !add_duration(creation, "backoff", "share.retry.backoff.ms", "1s") ||
        !add_duration(creation, "max-backoff", "share.retry.backoff.max.ms", NULL) ||
        !add_duration(creation, "lock", "share.record.lock.duration.ms", NULL) || !take_topic_configs(creation)) {
        return false;
    }
    if (attempts > 0) {
        add_config(creation, "share.delivery.count.limit", arena_format(&creation->arena, "%" PRId64, attempts));
    }
    add_config(creation, "share.ordering", string_of(arguments_has(&cli->arguments, "ordered") ? "key" : "none"));
    add_config(creation, OFFSET_RESET_KEY, STRING("earliest"));
    add_config(creation, "share.isolation.level", STRING("read_committed"));
    add_config(creation, DEAD_LETTER_TOPIC_KEY, string_of(creation->topics[DEAD_TOPIC]));
    add_config(creation, DEAD_LETTER_COPY_KEY, STRING("true"));
    return true;
}

/* Below that level the settings would be accepted, and failed records discarded. False after an error line. */
static bool check_feature_level(struct server *node)
{
    const struct api_versions_request request = {.client_software_name = STRING("millrace"),
                                                 .client_software_version = STRING(MILLRACE_VERSION)};
    struct reply reply;
    const struct api_versions_response *body =
        server_call(node, API_API_VERSIONS, 4, &request, &reply) == STATUS_OK ? reply_body(&reply) : NULL;
    bool enabled = false;

    for (int32_t i = 0; body != NULL && i < body->finalized_features_count; i++) {
        enabled = enabled || (string_is(body->finalized_features[i].name, "share.version") &&
                              body->finalized_features[i].max_version_level >= DEAD_LETTERS_LEVEL);
    }
    if (body == NULL) {
        server_complain_call(node, "create the queue", API_API_VERSIONS, &reply);
    } else if (!enabled) {
        cli_error("cannot create the queue: the cluster's share.version is below %d", DEAD_LETTERS_LEVEL);
        cli_hint("when all servers run this release: millrace upgrade");
    }
    reply_deinit(&reply);
    return enabled;
}

static void match_group(void *context, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct creation *creation = context;

    (void)node_id;
    if (string_equal(group->group_id, creation->name)) {
        creation->group_exists = true;
        creation->group_is_share = string_is(group->protocol_type, "share");
    }
}

static bool alter_group(struct creation *creation, bool validate_only)
{
    struct incremental_alter_configs_request_resources resource = {.resource_type = RESOURCE_GROUP,
                                                                   .resource_name = creation->name,
                                                                   .configs = creation->configs,
                                                                   .configs_count = creation->config_count};
    struct server *node = cli_node(creation->cli);

    return creation->config_count == 0 ||
           (node != NULL && configs_alter(node, "configure the queue", &resource, validate_only));
}

/* A topic that exists gets the config that the queue needs, the first of `topic`, and keeps its others. */
static bool adopt_topic(struct server *server, const struct create_topics_request_topics *topic, bool validate_only)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = topic->configs->name, .config_operation = OPERATION_SET, .value = topic->configs->value};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_TOPIC, .resource_name = topic->name, .configs = &config, .configs_count = 1};

    return configs_alter(server, "configure the existing topic", &resource, validate_only);
}

/* Dead letters are backed up like the queue, but must not get its retention or its limits. */
static void add_given_configs(struct creation *creation, struct create_topics_request_topics *topic, bool dead)
{
    struct create_topics_request_topics_configs *configs =
        arena_need(&creation->arena, (size_t)topic->configs_count + (size_t)creation->given_count, sizeof(*configs));

    topic->configs = memcpy(configs, topic->configs, (size_t)topic->configs_count * sizeof(*configs));
    for (int32_t i = 0; i < creation->given_count; i++) {
        int32_t slot = 0;

        while (slot < topic->configs_count && !string_equal(configs[slot].name, creation->given[i].name)) {
            slot++;
        }
        if (!dead || string_starts_with(creation->given[i].name, STRING("remote."))) {
            configs[slot] = creation->given[i];
            topic->configs_count += slot == topic->configs_count ? 1 : 0;
        }
    }
}

/* Adopts the bound from a policy's refusal of the dead-letter topic's size limit, once. Reading the policy itself would
 * need a right on the cluster. */
static bool adopt_size_bound(struct creation *creation, const struct create_topics_response_topics *refusal)
{
    static const char RULE[] = "requires max.message.bytes";

    if (refusal->error_code != ERROR_POLICY_VIOLATION || refusal->error_message.size == 0 ||
        !string_is(creation->letter_bytes, LETTER_BYTES)) {
        return false;
    }
    const char *rule = strstr(arena_copy_string(&creation->arena, refusal->error_message).data, RULE);

    if (rule == NULL) {
        return false;
    }
    const char *bound = rule + strlen(RULE) + strspn(rule + strlen(RULE), " <>=");

    creation->letter_bytes = (struct string){bound, strcspn(bound, ",")};
    cli_note("the topic policy sets max.message.bytes of %s to %.*s; a larger dead letter has no copy of its record, "
             "so keep the queue's own max.message.bytes below that",
             creation->topics[DEAD_TOPIC], STRING_ARGS(creation->letter_bytes));
    return !string_is(creation->letter_bytes, LETTER_BYTES);
}

static bool create_topics(struct creation *creation, bool validate_only)
{
    /* With a cleanup.policy of its own, the topic's retention holds whatever the cluster's default becomes. */
    struct create_topics_request_topics_configs own[] = {{STRING(DELIVERY_HEADERS_KEY), STRING("true")},
                                                         {STRING("cleanup.policy"), STRING("delete")}};
    /* Dead letters stay until somebody redrives or trims them. One that is too large for the topic would lose its
     * contents, and it is larger than the original by its headers. */
    struct create_topics_request_topics_configs dead[] = {
        {STRING(DEAD_LETTER_OPT_IN_KEY), STRING("true")},
        {STRING("cleanup.policy"), STRING("delete")},
        {STRING("retention.ms"), STRING("-1")},
        {STRING("max.message.bytes"), creation->letter_bytes}};
    struct create_topics_request_topics topics[] = {{.configs = own, .configs_count = ARRAY_COUNT(own)},
                                                    {.configs = dead, .configs_count = ARRAY_COUNT(dead)}};
    struct server *server = cli_admin(creation->cli);
    bool done = server != NULL;

    for (size_t i = 0; i < ARRAY_COUNT(topics) && done; i++) {
        const struct create_topics_request request = {.topics = &topics[i],
                                                      .topics_count = 1,
                                                      .timeout_ms = (int32_t)creation->cli->timeout_ms,
                                                      .validate_only = validate_only};
        struct reply reply;

        if (!creation->topic_needed[i]) {
            continue;
        }
        add_given_configs(creation, &topics[i], i == DEAD_TOPIC);
        topics[i].name = string_of(creation->topics[i]);
        topics[i].num_partitions = (int32_t)creation->partitions;
        topics[i].replication_factor = (int16_t)creation->replicas;
        const struct create_topics_response *body =
            server_call_or_complain(server, "create the queue's topics", API_CREATE_TOPICS, &request, &reply);

        done = body != NULL && body->topics_count == 1;
        if (done && body->topics->error_code == ERROR_TOPIC_ALREADY_EXISTS && creation->keep) {
            done = adopt_topic(server, &topics[i], validate_only);
            if (validate_only && creation->given_count > 0) {
                cli_note("warning: topic %s exists, so --config does not apply to it", creation->topics[i]);
            }
        } else if (done && body->topics->error_code == ERROR_TOPIC_ALREADY_EXISTS) {
            cli_error("cannot create the queue: topic %s already exists", creation->topics[i]);
            cli_hint("add --if-not-exists to make it part of the queue, with the records that it has");
            done = false;
        } else if (done && body->topics->error_code != ERROR_NONE) {
            if (!validate_only || i != DEAD_TOPIC || !adopt_size_bound(creation, body->topics)) {
                cli_topic_error("create", topics[i].name, server->name, body->topics->error_code,
                                body->topics->error_message);
            }
            done = false;
        }
        reply_deinit(&reply);
    }
    return done;
}

static bool validate_topics(struct creation *creation)
{
    return create_topics(creation, true) ||
           (!string_is(creation->letter_bytes, LETTER_BYTES) && create_topics(creation, true));
}

static bool has_parts(const void *context, struct server *node)
{
    const struct creation *creation = context;
    struct string key = STRING(DEAD_LETTER_TOPIC_KEY);
    struct reply reply;
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_GROUP, creation->name, &key, 1, &reply);
    bool has = creation->config_count == 0 || result == NULL || result->configs_count != 1 ||
               string_is(result->configs->value, creation->topics[DEAD_TOPIC]);

    reply_deinit(&reply);
    for (size_t i = 0; i < TOPICS && has; i++) {
        if (creation->topic_needed[i]) {
            const enum part_state state = queue_topic_check_at(node, string_of(creation->topics[i]), topic_switches[i]);

            has = state == PART_FINE || state == PART_UNKNOWN;
        }
    }
    return has;
}

static bool create_group(struct creation *creation)
{
    struct session *session = creation->cli->session;
    struct routes routes;
    bool done;

    routes_init(&routes, creation->name);
    done = routes_learn(session, &routes, creation->cli->timeout_ms);
    const size_t count = (size_t)routes.partition_count;
    int32_t *partitions = arena_need(&creation->arena, count + 1, sizeof(*partitions));
    int64_t *offsets = arena_need(&creation->arena, count + 1, sizeof(*offsets));
    struct partition_offsets *rows =
        done ? offsets_find(session, &routes, NULL, 0, (struct offsets_options){.start = true}) : NULL;

    for (size_t i = 0; i < count && rows != NULL; i++) {
        partitions[i] = (int32_t)i;
        offsets[i] = rows[i].start;
    }
    creation->partitions = (int32_t)count;
    const struct share_seeks seeks = {creation->name, routes.topic, partitions, offsets, count, false};

    done = rows != NULL && share_seeks_apply(session, &seeks, "create the share group");
    memory_free(rows);
    routes_deinit(&routes);
    return done;
}

/* Drops the configs that the existing group keeps: those that it sets, or all if it is a queue already. */
static void keep_configs(struct creation *creation, const struct queue *queue, bool all)
{
    int32_t count = 0;

    for (int32_t i = 0; i < creation->config_count; i++) {
        const struct incremental_alter_configs_request_resources_configs config = creation->configs[i];

        if (!all && !queue_sets(queue, config.name)) {
            creation->configs[count++] = config;
        } else if (!all && !string_equal(queue_config(queue, config.name.data), config.value)) {
            cli_note("the share group keeps %s=%.*s", config.name.data,
                     STRING_ARGS(queue_config(queue, config.name.data)));
        }
    }
    creation->config_count = count;
}

/* Reduces the work to what the existing share group lacks. It never touches a topic that only the group's configs name,
 * because whoever may alter those chooses them. False after an error line. */
static bool plan_completion(struct creation *creation, const struct queue *queue)
{
    const bool configured = queue_sets(queue, STRING(DEAD_LETTER_TOPIC_KEY));
    const bool reads_own = queue_reads(queue, queue->name);
    const bool owns_dead = !configured || queue_owns_dead_letter_topic(queue);
    const bool reads_others = !reads_own && queue->positions.count > 0;

    if (reads_others && !configured) {
        cli_error("cannot create the queue: share group %s is not a queue, and reads the topic %.*s",
                  creation->topics[OWN_TOPIC], STRING_ARGS(queue->positions.rows->topic));
        cli_hint("choose another name");
        return false;
    }
    keep_configs(creation, queue, configured);
    creation->topic_needed[OWN_TOPIC] = !reads_others;
    creation->topic_needed[DEAD_TOPIC] = owns_dead;
    for (size_t i = 0; i < TOPICS; i++) {
        const enum part_state state =
            queue_topic_check(queue->session, string_of(creation->topics[i]), topic_switches[i]);

        if (state == PART_FINE || (state == PART_UNKNOWN && configured)) {
            creation->topic_needed[i] = false;
        }
    }
    /* Members take a position by themselves, and one that the group has is never moved. */
    creation->position_needed = queue->positions.count == 0 && queue->group->members_count == 0 &&
                                (creation->topic_needed[OWN_TOPIC] || !configured) &&
                                (!queue_sets(queue, STRING(OFFSET_RESET_KEY)) ||
                                 string_is(queue_config(queue, OFFSET_RESET_KEY), "earliest"));
    return true;
}

/* False after an error line. */
static bool plan(struct creation *creation)
{
    struct queue queue;

    creation->topic_needed[OWN_TOPIC] = true;
    creation->topic_needed[DEAD_TOPIC] = true;
    creation->position_needed = true;
    if (!creation->group_exists) {
        return true;
    }
    if (!creation->group_is_share || !creation->keep) {
        cli_error("cannot create the queue: %s %s already exists", creation->group_is_share ? "queue" : "group",
                  creation->topics[OWN_TOPIC]);
        cli_hint(creation->group_is_share ? "add --if-not-exists to keep it, and to add the parts that it lacks"
                                          : "choose another name");
        return false;
    }
    const bool done = queue_load(&queue, creation->cli, creation->name) && plan_completion(creation, &queue);

    queue_deinit(&queue);
    return done;
}

static bool has_work(const struct creation *creation)
{
    return creation->config_count > 0 || creation->topic_needed[OWN_TOPIC] || creation->topic_needed[DEAD_TOPIC] ||
           creation->position_needed;
}

static void report(const struct creation *creation, bool dry_run)
{
    const char *name = creation->topics[OWN_TOPIC];
    const bool created = !creation->group_exists && !dry_run;

    if (creation->cli->json) {
        struct json_writer *json = cli_json_begin(creation->cli);

        json_member_string(json, "name", creation->name);
        json_member_bool(json, "created", created);
        json_member_bool(json, "existed", creation->group_exists);
        json_member_bool(json, "completed", creation->group_exists && has_work(creation) && !dry_run);
        cli_json_end(creation->cli);
    } else if (created) {
        cli_note("%s created: %" PRId64 " partition%s, dead letters go to %s", name, creation->partitions,
                 creation->partitions == 1 ? "" : "s", creation->topics[DEAD_TOPIC]);
    } else if (creation->group_exists && has_work(creation)) {
        cli_note("%s was incomplete, and %s:%s%s%s%s", name, dry_run ? "would get" : "now has",
                 creation->config_count > 0 ? " its settings;" : "",
                 creation->topic_needed[OWN_TOPIC] ? " its topic;" : "",
                 creation->topic_needed[DEAD_TOPIC] ? " its dead-letter topic;" : "",
                 creation->position_needed ? " a position at the beginning" : " the position is unchanged");
    } else {
        cli_note("%s %s", name, creation->group_exists ? "already exists, and keeps its settings" : "can be created");
    }
}

static bool add_parts(struct creation *creation)
{
    /* A member that waits for the topic would start at its end unless the group's configs come first. A new group's
     * come last, because nodes apply metadata in order: has_parts then needs no right to read the topics' configs. */
    if (creation->group_exists ? !alter_group(creation, false) || !create_topics(creation, false)
                               : !create_topics(creation, false) || !alter_group(creation, false)) {
        return false;
    }
    cluster_settle_all(creation->cli->session, has_parts, creation);
    return !creation->position_needed || create_group(creation);
}

static bool create(struct creation *creation)
{
    const bool dry_run = arguments_has(&creation->cli->arguments, "dry-run");
    struct server *node = cli_node(creation->cli);

    /* A group without a coordinator is in no list, and creating it again would reset its offsets. */
    if (node == NULL || !check_feature_level(node) || !groups_all_coordinated(node) ||
        !groups_each(creation->cli, match_group, creation)) {
        return false;
    }
    add_config(creation, "share.delivery.pacing.enable", STRING("true"));
    if (!plan(creation) || (has_work(creation) && (!validate_topics(creation) || !alter_group(creation, true)))) {
        return false;
    }
    if (has_work(creation) && !dry_run && !add_parts(creation)) {
        cli_hint("the queue may be incomplete: repeat the command with --if-not-exists");
        return false;
    }
    report(creation, dry_run);
    return true;
}

int queue_create_command(struct cli *cli)
{
    struct creation creation = {.cli = cli};

    arena_init(&creation.arena, SIZE_MAX / 2);
    const int code = !take_options(&creation) ? EXIT_USAGE : create(&creation) ? EXIT_DONE : EXIT_FAILED;

    memory_free(creation.given);
    arena_deinit(&creation.arena);
    return code;
}
