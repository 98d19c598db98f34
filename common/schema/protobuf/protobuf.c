/* Protobuf as a schema_format, and the mapping between messages and their indexes. */
#include "common/schema/protobuf/protobuf.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/schema/protobuf/fields.h"

struct message_search {
    struct string name;
    struct message_indexes path; /* of the message that is visited */
    struct message_indexes found;
    size_t matches;
    bool exact;
};

static void destroy_schema(void *parsed)
{
    struct protobuf_schema *schema = parsed;

    if (schema != NULL) {
        buffer_deinit(&schema->stack);
        buffer_deinit(&schema->winners);
        arena_deinit(&schema->arena);
        memory_free(schema);
    }
}

static enum status parse_schema(const struct schema_file *files, size_t count, void **parsed,
                                struct schema_problem *problem)
{
    struct protobuf_schema *schema = memory_alloc_zero(1, sizeof(*schema));

    ASSERT(count > 0 && count <= SCHEMA_FILES_MAX);
    arena_init(&schema->arena, SIZE_MAX); /* protobuf_model_load bounds the declarations */
    buffer_init(&schema->stack);
    buffer_init(&schema->winners);
    const enum status status = protobuf_model_load(files, count, schema, problem);

    if (status != STATUS_OK) {
        destroy_schema(schema);
        *parsed = NULL;
        return status;
    }
    protobuf_model_index(schema);
    *parsed = schema;
    return STATUS_OK;
}

static void search_messages(const struct protobuf_message *parent, struct message_search *search)
{
    uint32_t declared = 0;
    struct string scope;

    search->path.count++;
    for (uint32_t i = 0; i < parent->nested_count && !search->exact; i++) {
        const struct protobuf_message *message = parent->nested[i];

        search->path.at[search->path.count - 1] = declared;
        declared += !message->is_implicit;
        if (message->is_map_entry) {
            continue;
        }
        search->exact = string_equal(message->name, search->name);
        if (search->exact || schema_name_split(message->name, '.', search->name, &scope)) {
            search->found = search->path;
            search->matches++;
        }
        search_messages(message, search);
    }
    search->path.count--;
}

static enum status find_message(void *parsed, struct string name, struct message_indexes *indexes,
                                struct schema_problem *problem)
{
    const struct protobuf_schema *schema = parsed;
    struct message_search search = {.name = name};

    if (schema->file.nested_count == 0) {
        return schema_fail(problem, STATUS_INVALID, "the schema declares no message");
    }
    if (name.size == 0) {
        *indexes = (struct message_indexes){.count = 1};
        return STATUS_OK;
    }
    search_messages(&schema->file, &search);
    if (search.matches == 0) {
        return schema_fail(problem, STATUS_INVALID, "the schema has no message %.*s; its first is %.*s",
                           STRING_ARGS(name), STRING_ARGS(schema->file.nested[0]->name));
    }
    if (search.matches > 1 && !search.exact) {
        return schema_fail(problem, STATUS_INVALID, "%zu messages are named %.*s: give the full name", search.matches,
                           STRING_ARGS(name));
    }
    *indexes = search.found;
    return STATUS_OK;
}

/* Which entries of maps a writer counts among the nested messages. */
enum counted_entries {
    COUNTS_DECLARED, /* those that the schema declares as messages; this is the rule */
    COUNTS_ALL,      /* Python's and Go's serializers, whatever the registered text says */
    COUNTS_NONE,     /* JavaScript's serializer */
};

static const struct protobuf_message *nested_at(const struct protobuf_message *parent, uint32_t index,
                                                enum counted_entries counted)
{
    uint32_t position = 0;

    for (size_t i = 0; i < parent->nested_count; i++) {
        const struct protobuf_message *nested = parent->nested[i];
        const bool skipped =
            counted == COUNTS_NONE ? nested->is_map_entry : counted == COUNTS_DECLARED && nested->is_implicit;

        if (!skipped && position++ == index) {
            return nested->is_map_entry ? NULL : nested;
        }
    }
    return NULL;
}

static const struct protobuf_message *counted_at(const struct protobuf_schema *schema,
                                                 const struct message_indexes *indexes, enum counted_entries counted)
{
    const struct protobuf_message *message = nested_at(&schema->file, indexes->count > 0 ? indexes->at[0] : 0, counted);

    for (uint32_t i = 1; i < indexes->count && message != NULL; i++) {
        message = nested_at(message, indexes->at[i], counted);
    }
    return message;
}

static const struct protobuf_message *message_at(const struct protobuf_schema *schema,
                                                 const struct message_indexes *indexes)
{
    return counted_at(schema, indexes, COUNTS_DECLARED);
}

/* Stricter than decoding, which accepts fields that the message lacks. */
static bool has_written(struct protobuf_schema *schema, const struct protobuf_message *message, struct bytes payload)
{
    struct schema_problem ignored;
    struct buffer scratch = {0};
    bool fits = occurrences_push(&scratch, payload) == STATUS_OK;

    for (size_t i = 0; fits && i < occurrence_count(&scratch); i++) {
        fits = protobuf_field_numbered(message, occurrence_at(&scratch, i)->number) != NULL;
    }
    buffer_clear(&scratch);
    fits = fits && protobuf_decode(schema, message, payload, NULL, &scratch, &ignored) == STATUS_OK;
    buffer_deinit(&scratch);
    return fits;
}

struct string protobuf_settle_indexes(void *parsed, struct bytes payload, struct string preferred,
                                      struct message_indexes *indexes)
{
    if (indexes->count <= 1) {
        return STRING_NULL;
    }
    const struct protobuf_message *declared = message_at(parsed, indexes);
    const struct protobuf_message *rival = counted_at(parsed, indexes, COUNTS_ALL);
    struct schema_problem ignored;

    rival = rival != NULL && rival != declared ? rival : counted_at(parsed, indexes, COUNTS_NONE);
    if (rival == NULL || rival == declared) {
        return STRING_NULL;
    }
    bool rival_wins = declared == NULL || has_written(parsed, rival, payload);

    if (declared != NULL && rival_wins == has_written(parsed, declared, payload)) {
        rival_wins = string_equal(rival->name, preferred);
        if (!rival_wins && !string_equal(declared->name, preferred)) {
            return rival->name;
        }
    }
    if (rival_wins) {
        (void)find_message(parsed, rival->name, indexes, &ignored);
    }
    return STRING_NULL;
}

static struct string message_name(void *parsed, const struct message_indexes *indexes)
{
    const struct protobuf_message *message = message_at(parsed, indexes);

    return message != NULL ? message->name : STRING_NULL;
}

static enum status no_such_message(struct schema_problem *problem)
{
    return schema_fail(problem, STATUS_INVALID, "the message indexes name no message of the schema");
}

static enum status decode_payload(void *parsed, const struct message_indexes *indexes, struct bytes payload,
                                  const struct schema_selection *selection, struct buffer *out,
                                  struct schema_problem *problem)
{
    const struct protobuf_message *message = message_at(parsed, indexes);

    return message != NULL ? protobuf_decode(parsed, message, payload, selection, out, problem)
                           : no_such_message(problem);
}

static enum status encode_payload(void *parsed, const struct message_indexes *indexes, const struct json_value *value,
                                  struct buffer *out, struct schema_problem *problem)
{
    const struct protobuf_message *message = message_at(parsed, indexes);

    return message != NULL ? protobuf_encode(parsed, message, value, out, problem) : no_such_message(problem);
}

static enum schema_field_kind protobuf_field_kind(const struct protobuf_field *field)
{
    static const enum schema_field_kind forms[] = {
        [PROTOBUF_FORM_OBJECT] = SCHEMA_FIELD_NESTED,     [PROTOBUF_FORM_VALUE] = SCHEMA_FIELD_ANY,
        [PROTOBUF_FORM_TIMESTAMP] = SCHEMA_FIELD_INSTANT, [PROTOBUF_FORM_DURATION] = SCHEMA_FIELD_WORD,
        [PROTOBUF_FORM_DECIMAL] = SCHEMA_FIELD_NUMBER,    [PROTOBUF_FORM_ANY] = SCHEMA_FIELD_NESTED};

    if (field->label == PROTOBUF_REPEATED || field->label == PROTOBUF_MAP) {
        return SCHEMA_FIELD_NESTED;
    }
    if (field->message != NULL && field->message->form == PROTOBUF_FORM_WRAPPER) {
        return field->message->fields->message == NULL ? protobuf_field_kind(field->message->fields)
                                                       : SCHEMA_FIELD_NESTED;
    }
    if (field->message != NULL) {
        return forms[field->message->form];
    }
    return field->type == PROTOBUF_STRING || field->type == PROTOBUF_BYTES ? SCHEMA_FIELD_STRING
           : field->type == PROTOBUF_ENUM                                  ? SCHEMA_FIELD_WORD
           : field->type == PROTOBUF_BOOL                                  ? SCHEMA_FIELD_BOOLEAN
                                                                           : SCHEMA_FIELD_NUMBER;
}

static bool protobuf_field_is_whole(const struct protobuf_field *field)
{
    field = field->message != NULL && field->message->form == PROTOBUF_FORM_WRAPPER ? field->message->fields : field;
    return field->message == NULL && field->type != PROTOBUF_DOUBLE && field->type != PROTOBUF_FLOAT;
}

static void list_message_fields(void *parsed, const struct message_indexes *indexes, struct buffer *out)
{
    const struct protobuf_message *message = message_at(parsed, indexes);

    for (size_t i = 0; message != NULL && i < message->field_count; i++) {
        const struct protobuf_field *field = &message->fields[i];
        const struct schema_field listed = {field->name, protobuf_field_kind(field),
                                            .omissible = field->label != PROTOBUF_REQUIRED,
                                            .whole = protobuf_field_is_whole(field)};

        buffer_append(out, &listed, sizeof(listed));
    }
}

const struct schema_format PROTOBUF_FORMAT = {
    .parse = parse_schema,
    .destroy = destroy_schema,
    .find_message = find_message,
    .name = message_name,
    .decode = decode_payload,
    .encode = encode_payload,
    .list_fields = list_message_fields,
};
