/* See schemas.h. Requests fetch what the cache lacks as their own callers and without its lock, so a user that is
 * throttled delays nobody else. Records that another request has replayed meanwhile are skipped by their offsets. */
#include "controller/console/api/schemas.h"

#include "common/base/memory.h"
#include "common/runtime/schema/registry.h"
#include "common/schema/table.h"
#include "common/wire/error.h"
#include "controller/console/api/fetch.h"
#include "controller/console/api/scan.h"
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
    struct schema_table *table;
    struct uuid topic_id;
    int64_t position;    /* the next offset to replay */
    int64_t created_ms;  /* of `table` */
    uint64_t generation; /* counts the tables */
};

struct schemas_copy *schemas_copy_create(void)
{
    struct schemas_copy *cache = memory_alloc_zero(1, sizeof(*cache));

    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

void schemas_copy_destroy(struct schemas_copy *cache)
{
    schema_table_destroy(cache->table);
    pthread_mutex_destroy(&cache->lock);
    memory_free(cache);
}

/* Under the lock. Empties the cache unless it holds a recent beginning of `topic`. */
static void cache_renew(struct schemas_copy *cache, const struct topic_image *topic, int64_t start)
{
    if (cache->table == NULL || !uuid_equal(cache->topic_id, topic_image_id(topic)) || cache->position < start ||
        clock_now_ms() - cache->created_ms > CACHE_AGE_MAX_MS) {
        schema_table_destroy(cache->table);
        cache->table = schema_table_create(SCHEMA_TABLE_TEXTS, CACHE_BYTES_MAX);
        cache->topic_id = topic_image_id(topic);
        cache->position = start;
        cache->created_ms = clock_now_ms();
        cache->generation++;
    }
}

static enum consumer_verdict cache_replay(void *context, const struct batch_header *batch, const struct record *record)
{
    (void)batch;
    (void)schema_table_replay(context, record); /* a lookup reports what is missing */
    return CONSUMER_MORE;
}

/* Called under the lock, which it releases during the fetch. Returns Kafka's error code. */
static int16_t cache_advance(struct schemas_copy *cache, struct request *request, const struct topic_image *topic)
{
    const uint64_t generation = cache->generation;
    const int64_t offset = cache->position;
    const int64_t deadline_ms = request->begun_ms + LOOKUPS_MS;
    struct consumer consumer;
    struct fetched fetched;

    pthread_mutex_unlock(&cache->lock);
    if (clock_now_ms() >= deadline_ms || !request_await_quota(request, API_FETCH, deadline_ms)) {
        pthread_mutex_lock(&cache->lock);
        return ERROR_REQUEST_TIMED_OUT;
    }
    int16_t error = request_fetch(request, topic, 0, offset, true, &fetched);
    const struct consumer_limits limits = {.check_crcs = true,
                                           .offset_stop = INT64_MAX,
                                           .aborted = fetched.aborted,
                                           .aborted_count = fetched.aborted_count,
                                           .records_max = SCAN_BATCH_MAX};

    consumer_init(&consumer);
    pthread_mutex_lock(&cache->lock);
    if (error == ERROR_NONE && cache->generation == generation &&
        consumer_read(&consumer, fetched.records, &limits, &cache->position, cache_replay, cache->table) != STATUS_OK) {
        error = ERROR_CORRUPT_MESSAGE;
    }
    consumer_deinit(&consumer);
    fetched_release(&fetched);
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
    while (error == ERROR_NONE) {
        cache_renew(cache, topic, schemas->start);
        if (cache->position >= schemas->end) {
            status = schema_table_lookup(cache->table, key, definition, problem);
            break;
        }
        error = cache_advance(cache, schemas->request, topic);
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
