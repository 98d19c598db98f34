/* See schemas.h. Requests fetch what the cache lacks as their own callers and without its lock, so a user that is
 * throttled delays nobody else. */
#include "controller/console/api/schemas.h"

#include "common/base/memory.h"
#include "common/client/schemas_log.h"
#include "common/runtime/schema/registry.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"

#define CACHE_BYTES_MAX (128U << 20)
/* The cache is then read again: it may have missed a tombstone that compaction has removed, or a truncation. */
#define CACHE_AGE_MAX_MS (10 * INT64_C(60000))
#define REGISTRY_TIMEOUT_MS 3000
/* No lookup begins later in a request. */
#define LOOKUPS_MS 10000
#define REGISTRY_KEY(name) "console.schema.registry." name

struct schemas_copy {
    pthread_mutex_t lock; /* of the rest */
    struct schemas_log log;
    int64_t expires_ms;
};

struct schemas_copy *schemas_copy_create(void)
{
    struct schemas_copy *cache = memory_alloc_zero(1, sizeof(*cache));

    pthread_mutex_init(&cache->lock, NULL);
    schemas_log_init(&cache->log, SCHEMA_TABLE_TEXTS, CACHE_BYTES_MAX);
    return cache;
}

void schemas_copy_destroy(struct schemas_copy *cache)
{
    schemas_log_deinit(&cache->log);
    pthread_mutex_destroy(&cache->lock);
    memory_free(cache);
}

/* The runner of the cache. Called under its lock, which it releases meanwhile. */
static void cache_call(void *context, struct kafka_call *call, size_t count)
{
    struct request *request = context;
    const int64_t deadline_ms = request->begun_ms + LOOKUPS_MS;

    pthread_mutex_unlock(&request->service->schemas->lock);
    if (clock_now_ms() < deadline_ms && request_await_quota(request, API_FETCH, deadline_ms)) {
        link_call(request->link, call, count, CALL_TIMEOUT_MS);
        request_note_throttle(request, API_FETCH);
    } else {
        call->error = ERROR_REQUEST_TIMED_OUT;
    }
    pthread_mutex_lock(&request->service->schemas->lock);
}

/* Under the lock. Returns Kafka's error code. */
static int16_t cache_update(struct schemas_copy *cache, const struct request_schemas *schemas, struct uuid topic_id)
{
    const struct kafka_runner runner = {.call = cache_call, .context = schemas->request};
    const struct partition_offsets bounds = {.start = schemas->start, .end = schemas->end};
    int16_t error;

    if (clock_now_ms() >= cache->expires_ms) {
        cache->expires_ms = clock_now_ms() + CACHE_AGE_MAX_MS;
        schemas_log_restart(&cache->log, topic_id);
    }
    do {
        error = schemas_log_catch_up(&cache->log, &runner, topic_id, &bounds, 1);
    } while (error == ERROR_OFFSET_NOT_AVAILABLE); /* the leader has waited for records, as for a download */
    return error;
}

/* Makes the definition independent of the table, which other requests change. */
static void copy_definition(struct schema_definition *definition, struct arena *arena)
{
    arena_reset(arena);
    schema_definition_move(definition, arena_need(arena, schema_definition_size(definition) + 1, 1));
}

/* Registries write to the first partition only. */
static int16_t ask_schemas_end(struct request_schemas *schemas)
{
    struct partition_offsets row = {.topic = STRING(SCHEMAS_TOPIC), .partition = 0};

    link_offsets(
        schemas->request->link,
        (struct offsets_options){.start = true, .end = true, .read_committed = true, .timeout_ms = CALL_TIMEOUT_MS},
        &row, 1);
    schemas->start = row.start;
    schemas->end = row.error == ERROR_NONE ? row.end : UNKNOWN;
    return row.error;
}

static enum status find_in_topic(struct request_schemas *schemas, const struct schema_key *key,
                                 struct schema_definition *definition, struct schema_problem *problem)
{
    struct schemas_copy *cache = schemas->request->service->schemas;
    const struct topic_image *topic = image_topic_by_name(schemas->request->loop.image, STRING(SCHEMAS_TOPIC));
    enum status status = STATUS_UNREACHABLE;
    int16_t error = ERROR_NONE;

    if (topic == NULL) {
        return schema_fail(problem, STATUS_NOT_FOUND,
                           "there is no topic " SCHEMAS_TOPIC ", and " REGISTRY_KEY("url") " is not set");
    }
    if (schemas->end == UNKNOWN) {
        error = ask_schemas_end(schemas);
    }
    pthread_mutex_lock(&cache->lock);
    if (error == ERROR_NONE) {
        error = cache_update(cache, schemas, topic_image_id(topic));
    }
    if (error == ERROR_NONE) {
        status = schema_table_lookup(cache->log.table, key, definition, problem);
    }
    if (status == STATUS_OK) {
        copy_definition(definition, &schemas->found);
    }
    pthread_mutex_unlock(&cache->lock);
    if (error != ERROR_NONE) {
        return schema_fail(problem, status, "the topic " SCHEMAS_TOPIC " cannot be read: %s", kafka_error_name(error));
    }
    return status;
}

static void own_registry_call(void *context, struct kafka_call *call, size_t count)
{
    struct request *request = context;
    /* Leaves time for a second node if the first one hangs. */
    const int64_t deadline_ms = request->begun_ms + REGISTRY_CALL_MS + CALL_TIMEOUT_MS;

    call->status = STATUS_TIMEOUT;
    if (clock_now_ms() < deadline_ms && !http_request_is_cancelled(request->http) &&
        request_await_quota(request, call->key, deadline_ms)) {
        link_call(request->link, call, count, REGISTRY_CALL_MS);
        request_note_throttle(request, call->key);
    }
}

struct registry_client request_registry(struct request *request)
{
    const size_t count = image_broker_count(request->loop.image);
    const int32_t responsive = request_any_node(request);
    int32_t *nodes = arena_need(request->arena, count + 1, sizeof(*nodes));
    struct registry_client client = {
        .runner = {.call = own_registry_call, .context = request}, .nodes = nodes, .node_count = count};

    for (size_t i = 0; i < count; i++) {
        nodes[i] = image_broker_at(request->loop.image, i)->id;
        client.current = nodes[i] == responsive ? i : client.current;
    }
    return client;
}

/* NULL if it is empty. */
static const char *registry_setting(const struct request *request, const char *key)
{
    const char *text = config_string(request->service->config, key);

    return text != NULL && text[0] != '\0' ? text : NULL;
}

static enum status find_schema(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                               struct schema_definition *definition, struct schema_problem *problem)
{
    struct request_schemas *schemas = CONTAINER_OF(source, struct request_schemas, source);
    const struct request *request = schemas->request;
    const struct registry_options options = {
        .url = registry_setting(request, REGISTRY_KEY("url")),
        .user_info = registry_setting(request, REGISTRY_KEY("basic.auth.user.info")),
        .token = registry_setting(request, REGISTRY_KEY("bearer.auth.token")),
        .authorities = registry_setting(request, REGISTRY_KEY("ssl.ca.location")),
        .timeout_ms = REGISTRY_TIMEOUT_MS};

    if (!acl_view_allows(request->viewer.acls, ACL_READ, ACL_TOPIC, STRING(SCHEMAS_TOPIC))) {
        if (options.url == NULL && !schemas->own_is_off) {
            schemas->own = schemas->own.nodes != NULL ? schemas->own : request_registry(schemas->request);
            arena_reset(&schemas->found);
            const enum status status = registry_client_find(&schemas->own, key, &schemas->found, definition, problem);

            if (status != STATUS_UNSUPPORTED) {
                return status;
            }
            schemas->own_is_off = true;
        }
        return schema_fail(problem, STATUS_DENIED, "the user needs Read on the topic " SCHEMAS_TOPIC " to use schemas");
    }
    if (clock_now_ms() >= request->begun_ms + LOOKUPS_MS || http_request_is_cancelled(request->http)) {
        return schema_fail(problem, STATUS_UNREACHABLE, "the request has no time left to look up schemas");
    }
    if (options.url == NULL) {
        return find_in_topic(schemas, key, definition, problem);
    }
    if (schemas->registry == NULL && registry_open(&options, &schemas->registry, problem) != STATUS_OK) {
        return STATUS_UNREACHABLE;
    }
    return schemas->registry->find(schemas->registry, key, arena, definition, problem);
}

void request_schemas_init(struct request_schemas *schemas, struct request *request)
{
    *schemas = (struct request_schemas){.source = {.find = find_schema}, .request = request, .end = UNKNOWN};
    arena_init(&schemas->found, SIZE_MAX / 2);
}

void request_schemas_deinit(struct request_schemas *schemas)
{
    registry_close(schemas->registry);
    arena_deinit(&schemas->found);
}
