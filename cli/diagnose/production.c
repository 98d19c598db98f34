/* See production.h. */
#include "cli/diagnose/production.h"

#include "cli/client/configs.h"
#include "cli/diagnose/production_rules.h"
#include "common/acl/acl.h"
#include "common/config/addresses.h"
#include "common/wire/error.h"

#include <stdlib.h>

#define TOPICS_PER_REQUEST 500
#define BACKUP_RETENTION_MIN_MS 86400000

enum topic_key {
    KEY_MIN_ISR, KEY_DURABILITY, KEY_UNCLEAN, KEY_BACKUP, KEY_TIERED, KEY_DISABLED, KEY_LAG_MS, KEY_LAG_BYTES,
    KEY_BACKUP_RETENTION,
    KEY_COUNT
};

static const char *const topic_keys[KEY_COUNT] = {
    "min.insync.replicas",   "durability",              "unclean.leader.election.enable", "remote.backup.enable",
    "remote.storage.enable", "remote.log.copy.disable", "remote.copy.lag.ms",             "remote.copy.lag.bytes",
    "remote.backup.retention.ms"};

bool production_options_valid(const struct cli *cli)
{
    size_t at = 0;

    for (const char *text; (text = arguments_next(&cli->arguments, "accept", &at)) != NULL;) {
        if (!arguments_has(&cli->arguments, "production")) {
            cli_error("--accept needs --production");
            return false;
        }
        if (!production_exception_valid(text)) {
            struct buffer names = {0};

            production_append_checks(&names);
            cli_error("--accept takes CHECK or CHECK:PATTERN, not \"%s\"", text);
            cli_hint("the checks are %.*s", (int)names.size, (const char *)names.data);
            buffer_deinit(&names);
            return false;
        }
    }
    return true;
}

/* The result borrows `member` and `reply`. */
static struct production_server fetch_server(const struct member *member, struct reply *reply)
{
    const struct describe_cluster_response_self *self =
        member->responds ? cluster_describe_self(member->server, member->role, reply) : NULL;

    return (struct production_server){.name = member->name,
                                      .controller = member->role == CLUSTER_CONTROLLERS,
                                      .id = member->id,
                                      .host = string_of(member->server->address.host),
                                      .rack = string_of(member->rack),
                                      .setup = self != NULL && self->setup_count > 0 ? self->setup : NULL,
                                      .responds = reply_body(reply) != NULL,
                                      .serves_http = self != NULL && self->http_port > 0};
}

static void read_topic_configs(const struct describe_configs_response_results *result, struct production_topic *topic)
{
    struct string values[KEY_COUNT];
    int64_t retention_ms;

    for (size_t key = 0; key < KEY_COUNT; key++) {
        values[key] = configs_value(result, topic_keys[key]);
        if (values[key].data == NULL) {
            return;
        }
    }
    topic->described = topic->metadata->error_code == ERROR_NONE &&
                       config_read_number(values[KEY_MIN_ISR], INT32_MAX, &topic->min_isr);
    topic->fsync = string_is(values[KEY_DURABILITY], "fsync");
    topic->unclean_election = string_is(values[KEY_UNCLEAN], "true");
    topic->copied = string_is(values[KEY_BACKUP], "true");
    topic->brief_backups = !string_is(values[KEY_TIERED], "true") &&
                           config_read_number(values[KEY_BACKUP_RETENTION], INT64_MAX, &retention_ms) &&
                           retention_ms < BACKUP_RETENTION_MIN_MS;
    topic->uploaded = string_is(values[KEY_TIERED], "true") && string_is(values[KEY_DISABLED], "false") &&
                      (string_is(values[KEY_LAG_MS], "0") || string_is(values[KEY_LAG_BYTES], "0"));
}

static int topic_order(const void *a, const void *b)
{
    return string_compare(((const struct production_topic *)a)->metadata->name,
                          ((const struct production_topic *)b)->metadata->name);
}

/* Of the first TOPICS_PER_REQUEST of `topics`, which are sorted. Returns whether the node has responded. */
static bool fetch_topic_configs(struct server *node, struct production_topic *topics, size_t count)
{
    struct describe_configs_request_resources resources[TOPICS_PER_REQUEST];
    struct describe_configs_request request = {.resources = resources};
    struct string keys[KEY_COUNT];
    struct reply reply;

    for (size_t key = 0; key < KEY_COUNT; key++) {
        keys[key] = string_of(topic_keys[key]);
    }
    for (size_t i = 0; i < count && i < TOPICS_PER_REQUEST; i++) {
        resources[request.resources_count++] =
            (struct describe_configs_request_resources){.resource_type = RESOURCE_TOPIC,
                                                        .resource_name = topics[i].metadata->name,
                                                        .configuration_keys = keys,
                                                        .configuration_keys_count = KEY_COUNT};
    }
    const struct describe_configs_response *body = server_query(node, API_DESCRIBE_CONFIGS, &request, &reply);
    const bool responded = body != NULL;

    for (int32_t i = 0; responded && i < body->results_count; i++) {
        const struct metadata_response_topics named = {.name = body->results[i].resource_name};
        struct production_topic *topic =
            bsearch(&(struct production_topic){.metadata = &named}, topics, count, sizeof(*topics), topic_order);

        if (topic != NULL) {
            read_topic_configs(&body->results[i], topic);
        }
    }
    reply_deinit(&reply);
    return responded;
}

/* The facts borrow `reply`. */
static void fetch_topics(struct server *node, struct arena *arena, struct production_facts *facts, struct reply *reply)
{
    const struct metadata_response *body = cluster_topics(node, NULL, 0, reply);
    size_t at = 0;

    facts->topic_count = body != NULL ? (size_t)body->topics_count : 0;
    facts->topics = arena_need(arena, facts->topic_count + 1, sizeof(*facts->topics));
    for (int32_t i = 0; body != NULL && i < body->topics_count; i++) {
        facts->topics[i].metadata = &body->topics[i];
    }
    qsort(facts->topics, facts->topic_count, sizeof(*facts->topics), topic_order);
    while (at < facts->topic_count && fetch_topic_configs(node, facts->topics + at, facts->topic_count - at)) {
        at += TOPICS_PER_REQUEST;
    }
}

/* The result borrows `reply`. A cluster without an authorizer lists none. */
static const struct describe_acls_response *fetch_public_acls(struct server *node, struct reply *reply)
{
    const struct describe_acls_request request = {.resource_type_filter = ACL_RESOURCE_ANY,
                                                  .pattern_type_filter = ACL_PATTERN_ANY,
                                                  .principal_filter = ACL_EVERY_PRINCIPAL,
                                                  .host_filter = ACL_WILDCARD,
                                                  .operation = ACL_OPERATION_ANY,
                                                  .permission_type = ACL_ALLOW};
    const struct describe_acls_response *body = server_query(node, API_DESCRIBE_ACLS, &request, reply);

    return body != NULL && (body->error_code == ERROR_NONE || body->error_code == ERROR_SECURITY_DISABLED) ? body
                                                                                                           : NULL;
}

void production_check(struct session *session, const struct inventory *inventory, struct server *node,
                      struct findings *findings)
{
    const struct arguments *arguments = &session->cli->arguments;
    struct arena *arena = &findings->arena;
    struct reply *replies = arena_need(arena, inventory->count + 1, sizeof(*replies));
    struct production_facts facts = {.servers = arena_need(arena, inventory->count + 1, sizeof(*facts.servers)),
                                     .server_count = inventory->count,
                                     .now_ms = env_wall_ms(session->env),
                                     .exceptions = arena_need(arena, arguments->option_count + 1, sizeof(char *))};
    struct reply acls = {.done = false};
    size_t at = 0;

    for (const char *text; (text = arguments_next(arguments, "accept", &at)) != NULL;) {
        facts.exceptions[facts.exception_count++] = text;
    }
    for (size_t i = 0; i < inventory->count; i++) {
        facts.servers[i] = fetch_server(&inventory->members[i], &replies[i]);
    }
    if (node != NULL) {
        fetch_topics(node, arena, &facts, &replies[inventory->count]);
        facts.public_acls = fetch_public_acls(node, &acls);
    }
    production_judge(findings, &facts);
    reply_deinit(&acls);
    for (size_t i = 0; i <= inventory->count; i++) {
        reply_deinit(&replies[i]);
    }
}
