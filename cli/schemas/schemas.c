/* See schemas.h. */
#include "cli/schemas/schemas.h"

#include "common/base/memory.h"
#include "common/runtime/schema/registry.h"

/* Shorter than a group member's session, during which the command sends no heartbeat. */
#define LOOKUP_MS_MAX 10000
#define FORGET_NS (30 * NS_PER_SECOND)

/* The property `name` with Confluent's prefix, or without it. */
static const char *registry_property(const struct cli *cli, const char *name)
{
    const char *value = property_options_get(&cli->given, name);

    return value != NULL ? value : property_options_get(&cli->given, name + strlen("schema.registry."));
}

bool cli_registry_open(const struct cli *cli, const char *url, uint32_t timeout_ms, struct schema_source **registry)
{
    struct schema_problem problem;
    const char *property = property_options_get(&cli->given, "schema.registry.url");
    struct registry_options options = {.url = url != NULL ? url : property,
                                       .authorities =
                                           property_options_get(&cli->given, "schema.registry.ssl.ca.location"),
                                       .timeout_ms = timeout_ms};

    if (options.url == NULL) {
        *registry = NULL;
        return true;
    }
    /* Credentials that come with one registry's URL, as in a profile, must not be sent to another registry. */
    if (property == NULL || strcmp(property, options.url) == 0) {
        options.user_info = registry_property(cli, "schema.registry.basic.auth.user.info");
        options.token = registry_property(cli, "schema.registry.bearer.auth.token");
    }
    if (options.user_info == NULL && options.token == NULL &&
        (property_options_get(&cli->given, "schema.registry.ssl.keystore.location") != NULL ||
         property_options_get(&cli->given, "schema.registry.ssl.certificate.location") != NULL)) {
        cli_note("warning: this command sends no client certificate to a registry's URL; log in with "
                 "basic.auth.user.info or bearer.auth.token");
    }
    if (registry_open(&options, registry, &problem) != STATUS_OK) {
        cli_error("cannot use the registry: %s", problem.text);
        return false;
    }
    return true;
}

/* False if the cluster's registry cannot tell. One that is off or failing is left alone until cli_schemas_expire. */
static bool ask_own_registry(struct cli_schemas *schemas, const struct schema_key *key,
                             struct schema_definition *definition)
{
    struct cluster_registry *own = &schemas->own;

    if (schemas->own_status == STATUS_UNSUPPORTED || schemas->own_status == STATUS_UNREACHABLE) {
        return false;
    }
    /* Leaves time for a second node if the first one hangs. */
    own->deadline_ns = env_now_ns(own->session->env) + (own->timeout_ms * NS_PER_MS * 3 / 2);
    cluster_registry_find_nodes(own);
    arena_reset(&schemas->found);
    schemas->own_status = registry_client_find(&own->client, key, &schemas->found, definition, &schemas->own_problem);
    return schemas->own_status == STATUS_OK || schemas->own_status == STATUS_NOT_FOUND;
}

/* The registry comes first, so that an ordinary reader causes no denial on _schemas in the audit log. */
static enum status find_in_cluster(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                                   struct schema_definition *definition, struct schema_problem *problem)
{
    struct cli_schemas *schemas = CONTAINER_OF(source, struct cli_schemas, cluster);

    if (!ask_own_registry(schemas, key, definition)) {
        const enum status status = schemas->topic.source.find(&schemas->topic.source, key, arena, definition, problem);

        /* Only now is it worth looking for a registry on all other nodes. */
        if (status == STATUS_DENIED && schemas->own_status == STATUS_UNSUPPORTED && schemas->own.client.stops_if_off) {
            schemas->own.client.stops_if_off = false;
            schemas->own_status = STATUS_OK;
            (void)ask_own_registry(schemas, key, definition);
        }
        if (status != STATUS_DENIED || schemas->own_status == STATUS_UNSUPPORTED) {
            return status;
        }
    }
    *problem = schemas->own_problem;
    return schemas->own_status;
}

struct cli_schemas *cli_schemas_open(struct session *session, const struct given_schema *given)
{
    const uint32_t timeout_ms = session->cli->timeout_ms < LOOKUP_MS_MAX ? session->cli->timeout_ms : LOOKUP_MS_MAX;
    struct cli_schemas *schemas = memory_alloc_zero(1, sizeof(*schemas));
    struct codec_options options = {0};
    struct schema_problem problem;

    schemas_topic_init(&schemas->topic, session, timeout_ms);
    schemas->forgotten_ns = env_now_ns(session->env);
    schemas->cluster.find = find_in_cluster;
    cluster_registry_init(&schemas->own, session, timeout_ms);
    schemas->own.client.stops_if_off = true;
    arena_init(&schemas->found, SIZE_MAX / 2);
    if (!cli_registry_open(session->cli, arguments_value(&session->cli->arguments, "registry"), timeout_ms,
                           &schemas->registry)) {
        cli_schemas_close(schemas);
        return NULL;
    }
    schemas->source = schemas->registry != NULL ? schemas->registry : &schemas->cluster;
    options.source = schemas->source;
    if (given != NULL) {
        memcpy(options.given, given, sizeof(options.given));
    }
    if (codec_create(&options, &schemas->codec, &problem) != STATUS_OK) {
        cli_error("cannot use the schema: %s", problem.text);
        cli_schemas_close(schemas);
        return NULL;
    }
    return schemas;
}

void cli_schemas_close(struct cli_schemas *schemas)
{
    if (schemas != NULL) {
        codec_destroy(schemas->codec);
        registry_close(schemas->registry);
        schemas_topic_deinit(&schemas->topic);
        arena_deinit(&schemas->found);
        memory_free(schemas);
    }
}

void cli_schemas_expire(struct cli_schemas *schemas)
{
    const uint64_t now_ns = env_now_ns(schemas->topic.session->env);

    schemas->topic.current = false;
    if (now_ns >= schemas->forgotten_ns + FORGET_NS) {
        schemas->forgotten_ns = now_ns;
        schemas->topic.failure = STATUS_OK;
        schemas->own_status = STATUS_OK;
        codec_forget_missing(schemas->codec);
    }
}

void cli_schemas_hint(const struct cli_schemas *schemas)
{
    if (schemas->registry != NULL) {
        cli_hint("check the registry's URL; for a login, put basic.auth.user.info=USER:PASSWORD in a file and pass "
                 "-X @FILE");
    } else if (schemas->topic.failure == STATUS_UNREACHABLE || schemas->own_status == STATUS_UNREACHABLE) {
        cli_hint("check the topic: millrace topic describe " SCHEMAS_TOPIC "; or ask a registry: --registry URL");
    } else if (schemas->topic.failure == STATUS_DENIED && schemas->own_status == STATUS_DENIED) {
        cli_hint("this needs Describe on the topic of the schema's subject, or Read on topic:" SCHEMAS_TOPIC);
    } else if (schemas->topic.failure == STATUS_DENIED && schemas->own_status == STATUS_UNSUPPORTED) {
        cli_hint("this needs Read on topic:" SCHEMAS_TOPIC "; or ask a registry: --registry URL");
    } else {
        cli_hint("if the registry does not keep its schemas in this cluster, name it: --registry URL");
    }
}
