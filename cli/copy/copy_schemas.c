/* See copy_schemas.h. */
#include "cli/copy/copy_schemas.h"

#include "cli/copy/copy.h"
#include "cli/registry/schema_run.h"
#include "common/base/endian.h"
#include "common/base/memory.h"

#define SUBJECT_VERSIONS_MAX 10000
#define HTTP_NOT_FOUND 404
#define HTTP_CONFLICT 409
/* The payload after a prefix that may as well be an integer of eight bytes. */
#define INTEGER_PAYLOAD_SIZE 3

/* A schema as the target's registry has it. */
struct mapped_schema {
    struct mapped_schema *next;
    struct schema_key key; /* in the source's registry */
    int32_t version;
    int32_t id;
    bool own[RECORD_PARTS]; /* the id needs no proof in this part */
};

struct copy_schemas {
    struct copy_schemas_options options;
    struct cli_schemas *source;
    struct schema_run target; /* its arena has all that is kept */
    struct map by_id;         /* of struct mapped_schema, by the source's id or GUID */
    struct mapped_schema *references;
    struct string new_subject; /* that is getting its history, and had no version before; else null */
    bool lifted;               /* its compatibility level has been set to NONE */
    struct buffer parts[RECORD_PARTS];
    int64_t unmapped;
    int depth;
    bool maps_ids;
    bool replaced;
};

static const char *const COPY_PART_NAMES[RECORD_PARTS] = {"key", "value"};

static uint64_t source_key_hash(const struct schema_key *key)
{
    return key->id != SCHEMA_ID_NONE ? hash_u64((uint64_t)key->id) : hash_keyed(&key->guid, sizeof(key->guid));
}

static bool has_source_key(const void *mapped, const void *key)
{
    const struct schema_key *own = &((const struct mapped_schema *)mapped)->key;

    return own->id == ((const struct schema_key *)key)->id &&
           uuid_equal(own->guid, ((const struct schema_key *)key)->guid);
}

/* The definition lives as long as `schemas`. An error is printed if the schema is `required`. */
static enum status find_in_source(struct copy_schemas *schemas, struct schema_key key, bool required,
                                  struct schema_definition *definition)
{
    struct schema_source *source = schemas->source->source;
    struct schema_problem problem;

    copy_enter(schemas->options.source);
    const enum status status = source->find(source, &key, &schemas->target.arena, definition, &problem);

    if (status == STATUS_OK) {
        const size_t size = schema_definition_size(definition) + 1;

        schema_definition_move(definition, arena_need(&schemas->target.arena, size, 1));
    } else if (required) {
        cli_error("cannot copy the schemas: %s", problem.text);
        cli_hint("name the source's registry with --registry, or leave the ids as they are with --keep-schema-ids");
    }
    return status;
}

static struct string topic_subject(struct copy_schemas *schemas, struct string topic, enum record_part part)
{
    return arena_format(&schemas->target.arena, "%.*s-%s", STRING_ARGS(topic), COPY_PART_NAMES[part]);
}

static bool is_topic_subject(struct string subject)
{
    return string_ends_with(subject, STRING("-key")) || string_ends_with(subject, STRING("-value"));
}

/* The subject's name in the target's registry. */
static struct string renamed_subject(struct copy_schemas *schemas, struct string subject)
{
    const struct string topic = schemas->options.source_topic;

    if (subject.size <= topic.size || !string_starts_with(subject, topic) || subject.data[topic.size] != '-') {
        return subject;
    }
    const struct string rest = {subject.data + topic.size, subject.size - topic.size};

    if (is_topic_subject(subject) && !string_is(rest, "-key") && !string_is(rest, "-value")) {
        return subject;
    }
    return arena_format(&schemas->target.arena, "%.*s%.*s", STRING_ARGS(schemas->options.target_topic),
                        STRING_ARGS(rest));
}

static struct mapped_schema *register_schema(struct copy_schemas *schemas, struct string subject,
                                             struct schema_definition definition, struct string existing);

/* Points the reference to the target's version of its schema. False after an error line. */
static bool map_reference(struct copy_schemas *schemas, struct schema_reference *reference)
{
    const struct schema_key key = {.subject = reference->subject, .version = reference->version};
    struct mapped_schema *mapped = schemas->references;
    struct schema_definition definition;

    while (mapped != NULL && !(string_equal(mapped->key.subject, key.subject) && mapped->key.version == key.version)) {
        mapped = mapped->next;
    }
    if (mapped == NULL && schemas->depth == SCHEMA_FILES_MAX) {
        cli_error("cannot copy the schemas: their references are nested more than %d deep", SCHEMA_FILES_MAX);
        return false;
    }
    if (mapped == NULL && find_in_source(schemas, key, true, &definition) == STATUS_OK) {
        schemas->depth++;
        mapped = register_schema(schemas, key.subject, definition, STRING_NULL);
        schemas->depth--;
        if (mapped != NULL) {
            mapped->key = key;
            mapped->next = schemas->references;
            schemas->references = mapped;
        }
    }
    if (mapped != NULL) {
        reference->version = mapped->version;
    }
    return mapped != NULL;
}

static struct registry_reply add_version(struct copy_schemas *schemas, struct string subject, struct string body)
{
    struct schema_run *run = &schemas->target;
    struct registry_reply reply = schema_ask(run, "POST", "/subjects", subject, "/versions", body);

    /* The source may have had another level, or none, when it accepted this version. */
    if (reply.http_status == HTTP_CONFLICT && string_equal(subject, schemas->new_subject) &&
        schema_put_level(run, subject, STRING("NONE")).json != NULL) {
        schemas->lifted = true;
        reply = schema_ask(run, "POST", "/subjects", subject, "/versions", body);
    }
    return reply.json != NULL ? schema_ask(run, "POST", "/subjects", subject, "", body) : reply;
}

/* Looks the schema up in the subject `existing`, unless that is null, and then in `subject`, to which it is added if
 * need be. NULL after an error line. */
static struct mapped_schema *register_schema(struct copy_schemas *schemas, struct string subject,
                                             struct schema_definition definition, struct string existing)
{
    struct schema_run *run = &schemas->target;
    struct registry_reply reply = {.http_status = HTTP_NOT_FOUND};
    struct buffer text = {0};
    struct json_writer json;

    if (definition.rule.data != NULL) {
        cli_error("cannot copy schema %d, which has the rule %.*s", definition.id, STRING_ARGS(definition.rule));
        cli_hint("import the schemas with their ids by millrace schema import, and add --keep-schema-ids");
        return NULL;
    }
    for (size_t i = 0; i < definition.reference_count; i++) {
        if (!map_reference(schemas, &definition.references[i])) {
            return NULL;
        }
    }
    json_writer_init(&json, &text);
    json_begin_object(&json);
    json_member_text(&json, "schemaType", schema_type_name(definition.type));
    json_member_string(&json, "schema", definition.text);
    schema_references_write(&definition, &json);
    json_end_object(&json);
    const struct string body = schema_take_text(run, &text);

    copy_enter(schemas->options.target);
    reply = existing.data != NULL ? schema_ask(run, "POST", "/subjects", existing, "", body) : reply;
    reply = reply.http_status == HTTP_NOT_FOUND ? schema_ask(run, "POST", "/subjects", subject, "", body) : reply;
    reply = reply.http_status == HTTP_NOT_FOUND ? add_version(schemas, subject, body) : reply;
    const struct string what = arena_format(&run->arena, "register schema %d as %.*s in the target's cluster",
                                            definition.id, STRING_ARGS(subject));

    if (schema_require(reply, what.data) == NULL) {
        cli_hint("if the target's readers use the source's ids, add --keep-schema-ids");
        return NULL;
    }
    struct mapped_schema *mapped = arena_need(&run->arena, 1, sizeof(*mapped));

    mapped->id = schema_member_int32(reply.json, "id");
    mapped->version = schema_member_int32(reply.json, "version");
    return mapped;
}

static struct mapped_schema *remember(struct copy_schemas *schemas, struct schema_key key, struct mapped_schema *mapped)
{
    struct mapped_schema *known = map_find(&schemas->by_id, source_key_hash(&key), has_source_key, &key);

    if (known == NULL && mapped != NULL) {
        mapped->key = key;
        map_insert(&schemas->by_id, source_key_hash(&key), mapped);
    }
    return known != NULL && mapped != NULL ? known : mapped;
}

/* Gives a new subject the compatibility level that the source's has of its own. False after an error line. */
static bool copy_level(struct copy_schemas *schemas, struct string from, struct string to)
{
    struct arena *arena = &schemas->target.arena;
    struct string level = STRING_NULL;

    if (schemas->source->registry == NULL) {
        const struct registry_question question = {"GET", registry_target(arena, "/config", from, "")};

        copy_enter(schemas->options.source);
        const struct registry_reply reply = registry_client_ask(&schemas->source->own.client, question, arena);

        level = reply.json != NULL ? schema_member_text(reply.json, "compatibilityLevel") : STRING_NULL;
    }
    copy_enter(schemas->options.target);
    return (level.data == NULL && !schemas->lifted) ||
           schema_require(level.data != NULL ? schema_put_level(&schemas->target, to, level)
                                             : schema_ask(&schemas->target, "DELETE", "/config", to, "", STRING_NULL),
                          "set the compatibility level of the target's subject") != NULL;
}

/* The number of the subject's latest version; 0 if there is none, and -1 after an error line. */
static int32_t latest_version(struct copy_schemas *schemas, struct string subject)
{
    struct schema_definition found;
    int32_t version = 0;
    const enum status status =
        find_in_source(schemas, (struct schema_key){subject, .version = SCHEMA_VERSION_LATEST}, false, &found);

    /* A user without rights in the registry may copy a topic without schemas. A record that has one reports it. */
    if (status != STATUS_OK) {
        return 0;
    }
    if (find_in_source(schemas, (struct schema_key){.id = found.id, .versions = true}, true, &found) != STATUS_OK) {
        return -1;
    }
    for (size_t i = 0; i < found.reference_count; i++) {
        if (string_equal(found.references[i].subject, subject) && found.references[i].version > version) {
            version = found.references[i].version;
        }
    }
    return version;
}

/* False after an error line. */
static bool copy_subject(struct copy_schemas *schemas, enum record_part part)
{
    const struct string from = topic_subject(schemas, schemas->options.source_topic, part);
    const struct string to = topic_subject(schemas, schemas->options.target_topic, part);
    const int32_t latest = latest_version(schemas, from);

    if (latest <= 0) {
        return latest == 0;
    }
    copy_enter(schemas->options.target);
    const struct registry_reply present = schema_get(&schemas->target, "/subjects", to, "/versions/latest");

    if (present.status == STATUS_UNSUPPORTED && !schemas->maps_ids) {
        cli_note("the schema ids stay valid; register the subject %.*s in your registry", STRING_ARGS(to));
        return true;
    }
    schemas->new_subject = present.http_status == HTTP_NOT_FOUND ? to : STRING_NULL;
    schemas->lifted = false;
    for (int32_t back = latest < SUBJECT_VERSIONS_MAX ? latest : SUBJECT_VERSIONS_MAX; back > 0; back--) {
        const struct schema_key key = {from, .version = latest - back + 1};
        struct schema_definition definition;
        enum status status = find_in_source(schemas, key, false, &definition);

        if (status == STATUS_NOT_FOUND) {
            continue;
        }
        status = status == STATUS_OK ? status : find_in_source(schemas, key, true, &definition);
        struct mapped_schema *mapped =
            status == STATUS_OK ? remember(schemas, (struct schema_key){.id = definition.id},
                                           register_schema(schemas, to, definition, STRING_NULL))
                                : NULL;

        if (mapped == NULL) {
            return false;
        }
        mapped->own[part] = true;
    }
    const bool is_new = schemas->new_subject.data != NULL;

    schemas->new_subject = STRING_NULL;
    return !is_new || copy_level(schemas, from, to);
}

struct copy_schemas *copy_schemas_open(const struct copy_schemas_options *options)
{
    struct copy_schemas *schemas = memory_alloc_zero(1, sizeof(*schemas));
    const struct cli *cli = options->source->cli;
    const char *target_url = property_options_get(&options->target->cli->given, "schema.registry.url");
    const char *source_url = arguments_value(&cli->arguments, "registry");

    source_url = source_url != NULL ? source_url : property_options_get(&cli->given, "schema.registry.url");
    const bool shared =
        options->other_cluster ? source_url != NULL && target_url != NULL && strcmp(source_url, target_url) == 0 : true;
    const bool keeps_ids = arguments_has(&cli->arguments, "keep-schema-ids") || (shared && source_url != NULL);

    schemas->options = *options;
    schemas->maps_ids = !shared && !keeps_ids;
    schemas->target.cli = options->target->cli;
    arena_init(&schemas->target.arena, SIZE_MAX / 2);
    map_init(&schemas->by_id);
    if (keeps_ids) {
        return schemas;
    }
    copy_enter(options->target);
    cluster_registry_init(&schemas->target.registry, options->target, cli->timeout_ms);
    cluster_registry_find_nodes(&schemas->target.registry);
    schemas->source = cli_schemas_open(options->source, NULL);
    if (schemas->source == NULL ||
        (options->copies_subjects && !(copy_subject(schemas, RECORD_KEY) && copy_subject(schemas, RECORD_VALUE)))) {
        copy_schemas_close(schemas);
        return NULL;
    }
    codec_set_topic(schemas->source->codec, options->source_topic);
    return schemas;
}

void copy_schemas_close(struct copy_schemas *schemas)
{
    if (schemas != NULL) {
        cli_schemas_close(schemas->source);
        map_deinit(&schemas->by_id);
        arena_deinit(&schemas->target.arena);
        buffer_deinit(&schemas->parts[RECORD_KEY]);
        buffer_deinit(&schemas->parts[RECORD_VALUE]);
        memory_free(schemas);
    }
}

/* Registers a schema that is no version of the source's subjects. NULL after an error line. */
static struct mapped_schema *map_other_schema(struct copy_schemas *schemas, struct schema_key key,
                                              enum record_part part)
{
    const struct string topic = schemas->options.target_topic;
    struct schema_definition definition;
    struct schema_definition subjects = {0};

    if (find_in_source(schemas, key, true, &definition) != STATUS_OK) {
        return NULL;
    }
    struct string subject = arena_format(&schemas->target.arena, "%.*s-schema%d", STRING_ARGS(topic), definition.id);

    if (find_in_source(schemas, (struct schema_key){.id = definition.id, .versions = true}, false, &subjects) !=
        STATUS_OK) {
        subjects.reference_count = 0;
    }
    for (size_t i = subjects.reference_count; i-- > 0;) {
        const struct string own = subjects.references[i].subject;

        subject = is_topic_subject(own) ? subject : renamed_subject(schemas, own);
    }
    return remember(schemas, key, register_schema(schemas, subject, definition, topic_subject(schemas, topic, part)));
}

/* For the first value that begins like an id but does not decode. If no schema of the topic is known, the source's
 * registry is probably another one, and readers in the target would decode the value with an unrelated schema. False
 * after an error line. */
static bool may_keep_unknown_id(struct copy_schemas *schemas, int32_t id)
{
    const struct string subject = topic_subject(schemas, schemas->options.target_topic, RECORD_VALUE);

    if (schemas->by_id.count > 0) {
        return true;
    }
    copy_enter(schemas->options.target);
    if (property_options_get(&schemas->target.cli->given, "schema.registry.url") == NULL &&
        schema_get(&schemas->target, "/subjects", subject, "/versions/latest").status == STATUS_UNSUPPORTED) {
        return true;
    }
    cli_error("a value begins like the schema id %d, but does not decode with the source's registry; the target's "
              "registry may give that id to another schema", id);
    cli_hint("name the source's registry with --registry; for binary values, or if both sides use the same ids, add "
             "--keep-schema-ids");
    return false;
}

/* Sets *mapped to NULL if the bytes only look like an id. False after an error line. */
static bool find_mapping(struct copy_schemas *schemas, const struct record *record, enum record_part part,
                         const struct schema_frame *frame, struct mapped_schema **mapped)
{
    struct schema_definition definition;
    struct decoded decoded;

    *mapped = map_find(&schemas->by_id, source_key_hash(&frame->key), has_source_key, &frame->key);
    if (*mapped != NULL && (*mapped)->own[part]) {
        return true;
    }
    codec_decode(schemas->source->codec, record, part, &decoded);
    if (decoded.missing && decoded.lookup != STATUS_NOT_FOUND) {
        if (find_in_source(schemas, frame->key, true, &definition) != STATUS_OK) {
            return false;
        }
    } else if (decoded.missing || decoded.form != DECODED_SCHEMA) {
        const bool counts = part == RECORD_VALUE && frame->payload.size != INTEGER_PAYLOAD_SIZE;

        *mapped = NULL;
        return !counts || schemas->unmapped++ > 0 || may_keep_unknown_id(schemas, frame->key.id);
    }
    *mapped = *mapped != NULL ? *mapped : map_other_schema(schemas, frame->key, part);
    if (*mapped != NULL) {
        (*mapped)->own[part] = frame->payload.size != INTEGER_PAYLOAD_SIZE;
    }
    return *mapped != NULL;
}

/* The bytes that begin with the part's id: the last header of its name, or else the part itself. */
static struct bytes *framed_bytes(struct record_draft *draft, struct record_header *headers, enum record_part part,
                                  const struct schema_frame *frame)
{
    for (size_t i = draft->header_count; frame->header_rest.data != NULL && i-- > 0;) {
        if (string_is(headers[i].key, schema_header_name(part))) {
            return &headers[i].value;
        }
    }
    return part == RECORD_KEY ? &draft->key : &draft->value;
}

bool copy_schemas_apply(struct copy_schemas *schemas, const struct record *record, struct record_draft *draft,
                        struct record_header *headers, bool *key_changed)
{
    *key_changed = false;
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS && schemas->maps_ids; part++) {
        struct mapped_schema *mapped = NULL;
        struct schema_frame frame;

        if (schema_frame_read(record, part, &frame) == STATUS_OK &&
            !find_mapping(schemas, record, part, &frame, &mapped)) {
            return false;
        }
        /* A GUID is a hash of the schema, so it is the same in every registry. */
        if (mapped == NULL || frame.key.id == SCHEMA_ID_NONE || frame.key.id == mapped->id) {
            continue;
        }
        struct bytes *bytes = framed_bytes(draft, headers, part, &frame);
        struct buffer *changed = &schemas->parts[part];

        buffer_clear(changed);
        buffer_append(changed, bytes->data, bytes->size);
        store_u32(changed->data + 1, (uint32_t)mapped->id);
        *bytes = buffer_bytes(changed);
        schemas->replaced = true;
        *key_changed = *key_changed || bytes == &draft->key;
    }
    return true;
}

bool copy_schemas_have_replaced(const struct copy_schemas *schemas)
{
    return schemas->replaced;
}

int64_t copy_schemas_unmapped(const struct copy_schemas *schemas)
{
    return schemas->unmapped;
}
