/* See cache.h. */
#include "common/schema/codec/cache.h"

#include "common/base/memory.h"
#include "common/schema/avro/avro.h"
#include "common/schema/codec/json_schema.h"
#include "common/schema/protobuf/protobuf.h"

#include <stdio.h>

/* A cache that exceeds one of these is emptied. A parsed schema takes several times the memory of its text. */
#define CACHE_SCHEMAS_MAX 2048
#define CACHE_BYTES_MAX (2 * (size_t)SCHEMA_TEXT_MAX)
#define CACHE_MISSES_MAX 256
/* For a source's response and its parsed JSON, besides the texts that were collected. */
#define RESOLVE_ARENA_MAX (8 * (size_t)SCHEMA_TEXT_MAX)

/* A schema's files while they are collected, depth first. */
struct resolution {
    struct schema_source *source;
    struct parsed_schema *schema;
    struct arena arena;
    struct string names[SCHEMA_FILES_MAX]; /* of the references that were met, finished or not */
    size_t name_count;
    struct schema_file files[SCHEMA_FILES_MAX];
    size_t file_count;
    size_t bytes;
};

static enum status check_size(size_t files, size_t bytes, struct schema_problem *problem)
{
    if (files > SCHEMA_FILES_MAX || bytes > SCHEMA_TEXT_MAX) {
        return schema_fail(problem, STATUS_TOO_LARGE, "with its references, the schema exceeds %d files or %u MiB",
                           SCHEMA_FILES_MAX, SCHEMA_TEXT_MAX >> 20);
    }
    return STATUS_OK;
}

void parsed_schema_init(struct parsed_schema *schema, const struct schema_file *files, size_t count)
{
    const struct schema_format *formats[] = {[SCHEMA_AVRO] = &AVRO_FORMAT,
                                             [SCHEMA_PROTOBUF] = &PROTOBUF_FORMAT,
                                             [SCHEMA_JSON] = &JSON_SCHEMA_FORMAT,
                                             [SCHEMA_UNKNOWN] = NULL};
    void *parsed = NULL;
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++) {
        bytes += files[i].text.size;
    }
    schema->format = formats[schema->type];
    if (schema->format == NULL) {
        schema->status = schema_fail(&schema->problem, STATUS_UNSUPPORTED, "its type is not AVRO, PROTOBUF or JSON");
        return;
    }
    schema->status = check_size(count, bytes, &schema->problem);
    if (schema->status == STATUS_OK) {
        schema->status = schema->format->parse(files, count, &parsed, &schema->problem);
    }
    schema->parsed = schema->status == STATUS_OK ? parsed : NULL;
}

void parsed_schema_deinit(struct parsed_schema *schema)
{
    if (schema->parsed != NULL) {
        schema->format->destroy(schema->parsed);
        schema->parsed = NULL;
    }
}

/* Gives a definition that outlives the source's next call. */
static enum status fetch_definition(struct resolution *resolution, const struct schema_key *key,
                                    struct schema_definition *definition)
{
    struct schema_problem *problem = &resolution->schema->problem;
    struct arena response;

    arena_init(&response, RESOLVE_ARENA_MAX);
    enum status status = resolution->source->find(resolution->source, key, &response, definition, problem);

    resolution->schema->missing = status != STATUS_OK;
    if (status == STATUS_OK) {
        resolution->bytes += schema_definition_size(definition);
        status = check_size(0, resolution->bytes, problem);
    }
    if (status == STATUS_OK) {
        schema_definition_move(definition, arena_need(&resolution->arena, schema_definition_size(definition) + 1, 1));
    }
    arena_deinit(&response);
    return status;
}

static bool was_met(const struct resolution *resolution, struct string name)
{
    for (size_t i = 0; i < resolution->name_count; i++) {
        if (string_equal(resolution->names[i], name)) {
            return true;
        }
    }
    return false;
}

/* Adds the files of a definition's references, then its own. A name is followed once, which also ends a cycle. */
static enum status collect_files(struct resolution *resolution, struct string name,
                                 const struct schema_definition *definition)
{
    for (size_t i = 0; i < definition->reference_count; i++) {
        const struct schema_reference *reference = &definition->references[i];
        const struct schema_key key = {.subject = reference->subject, .version = reference->version};
        struct schema_definition referred = {0};

        if (was_met(resolution, reference->name)) {
            continue;
        }
        /* The schema itself and this reference are not among the names. */
        enum status status = check_size(resolution->name_count + 2, 0, &resolution->schema->problem);

        if (status == STATUS_OK) {
            resolution->names[resolution->name_count++] = reference->name;
            status = fetch_definition(resolution, &key, &referred);
        }
        status = status == STATUS_OK ? collect_files(resolution, reference->name, &referred) : status;
        if (status != STATUS_OK) {
            return status;
        }
    }
    resolution->files[resolution->file_count++] = (struct schema_file){.name = name, .text = definition->text};
    return STATUS_OK;
}

static void load_schema(struct schema_cache *cache, struct parsed_schema *schema)
{
    struct resolution *resolution = memory_alloc_zero(1, sizeof(*resolution));
    struct schema_definition definition = {0};
    struct schema_problem name;

    resolution->source = cache->source;
    resolution->schema = schema;
    /* check_size limits what is allocated. */
    arena_init(&resolution->arena, SIZE_MAX);
    schema->status = fetch_definition(resolution, &schema->key, &definition);
    if (schema->status == STATUS_OK) {
        schema->id = definition.id;
        schema->type = definition.type;
        schema->ambiguous = definition.ambiguous;
        schema->rule_encodes = definition.rule_encodes;
        if (definition.rule.data != NULL) {
            (void)snprintf(schema->rule, sizeof(schema->rule), "\"%.*s\"", STRING_ARGS(definition.rule));
        }
        schema->status = collect_files(resolution, STRING(""), &definition);
        if (schema->status == STATUS_OK) {
            parsed_schema_init(schema, resolution->files, resolution->file_count);
        }
        if (schema->status != STATUS_OK) {
            schema_fail(&schema->problem, schema->status, "%s cannot be used: %s",
                        schema_key_describe(&schema->key, &name), schema->problem.text);
        }
    }
    cache->bytes += schema->parsed != NULL ? resolution->bytes : 0;
    arena_deinit(&resolution->arena);
    memory_free(resolution);
}

static uint64_t hash_of_key(const struct schema_key *key)
{
    if (key->subject.data != NULL) {
        return hash_keyed(key->subject.data, key->subject.size) + (uint64_t)key->version;
    }
    return key->id != SCHEMA_ID_NONE ? hash_u64((uint64_t)key->id) : hash_keyed(&key->guid, sizeof(key->guid));
}

static bool schema_has_key(const void *value, const void *wanted)
{
    const struct schema_key *a = &((const struct parsed_schema *)value)->key;
    const struct schema_key *b = wanted;

    return a->id == b->id && a->version == b->version && uuid_equal(a->guid, b->guid) &&
           string_equal(a->subject, b->subject);
}

static void drop_schemas(struct schema_cache *cache, bool only_missing)
{
    struct parsed_schema *schema;
    struct map kept;

    map_init(&kept);
    for (size_t at = 0; (schema = map_next(&cache->schemas, &at)) != NULL;) {
        if (only_missing && !schema->missing) {
            map_insert(&kept, hash_of_key(&schema->key), schema);
        } else {
            parsed_schema_deinit(schema);
            memory_free(schema);
        }
    }
    map_deinit(&cache->schemas);
    cache->schemas = kept;
    cache->recent[RECORD_KEY] = NULL;
    cache->recent[RECORD_VALUE] = NULL;
    cache->bytes = only_missing ? cache->bytes : 0;
}

void schema_cache_init(struct schema_cache *cache, struct schema_source *source)
{
    *cache = (struct schema_cache){.source = source, .unasked = {.type = SCHEMA_UNKNOWN, .missing = true}};
    map_init(&cache->schemas);
}

void schema_cache_deinit(struct schema_cache *cache)
{
    drop_schemas(cache, false);
    map_deinit(&cache->schemas);
}

void schema_cache_forget_missing(struct schema_cache *cache)
{
    drop_schemas(cache, true);
    memset(cache->misses, 0, sizeof(cache->misses));
}

const struct parsed_schema *schema_cache_get(struct schema_cache *cache, const struct schema_key *key,
                                             enum record_part part)
{
    const bool by_id = key->subject.data == NULL && key->id != SCHEMA_ID_NONE;

    if (by_id && cache->recent[part] != NULL && cache->recent[part]->key.id == key->id) {
        return cache->recent[part];
    }
    struct parsed_schema *schema = map_find(&cache->schemas, hash_of_key(key), schema_has_key, key);
    struct schema_problem name;

    if (schema != NULL) {
        cache->recent[part] = by_id ? schema : NULL;
        return schema;
    }
    if (cache->source == NULL || cache->misses[part] >= CACHE_MISSES_MAX) {
        cache->unasked.id = key->id;
        cache->unasked.status =
            schema_fail(&cache->unasked.problem, STATUS_NOT_FOUND, "%s was not looked up: %s",
                        schema_key_describe(key, &name),
                        cache->source == NULL ? "there is no registry" : "too many other schemas were missing");
        return &cache->unasked;
    }
    if (cache->schemas.count >= CACHE_SCHEMAS_MAX || cache->bytes > CACHE_BYTES_MAX) {
        drop_schemas(cache, false);
    }
    schema = memory_alloc(sizeof(*schema) + key->subject.size);
    *schema = (struct parsed_schema){.key = *key, .id = key->id, .type = SCHEMA_UNKNOWN};
    if (key->subject.data != NULL) {
        schema->key.subject.data = memcpy(schema + 1, key->subject.data, key->subject.size);
    }
    load_schema(cache, schema);
    cache->misses[part] += schema->missing ? 1 : 0;
    map_insert(&cache->schemas, hash_of_key(key), schema);
    return schema;
}
