/* See codec.h. */
#include "common/schema/codec/codec.h"

#include "common/base/encoding.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/json/json_deep.h"
#include "common/json/json_text.h"
#include "common/schema/avro/avro.h"
#include "common/schema/codec/cache.h"
#include "common/schema/codec/json_scan.h"
#include "common/schema/codec/json_schema.h"
#include "common/schema/codec/subjects.h"
#include "common/schema/protobuf/protobuf.h"

/* A longer name of a record or message is not reported. */
#define DECODED_NAME_MAX 1024

struct codec_part {
    struct parsed_schema given;     /* its `parsed` is NULL if none is given */
    struct message_indexes message; /* that was given with it; none if the count is 0 */
    const struct schema_selection *times; /* during codec_decode_times, else NULL */
    /* The results. The name is copied, because decoding the other part may evict the schema. */
    struct buffer json;
    struct buffer name;
    struct buffer data;
    struct buffer header;
    struct schema_problem problem;
};

struct codec {
    struct schema_cache cache;
    struct topic_subjects subjects;
    struct arena scratch;
    struct codec_part parts[RECORD_PARTS];
};

const char *decoded_form_name(enum decoded_form form)
{
    static const char *const names[] = {"raw", "schema", "fields", "integer"};

    return names[form];
}

static struct string text_of_buffer(const struct buffer *buffer)
{
    return (struct string){(const char *)buffer_bytes(buffer).data, buffer->size};
}

static bool has_suffix(struct string text, struct string suffix)
{
    return text.size >= suffix.size && memcmp(text.data + text.size - suffix.size, suffix.data, suffix.size) == 0;
}

/* {"type": "string"} is a schema in both Avro and JSON Schema, and is taken for Avro. */
static enum schema_type guess_type(const struct schema_file *file, struct arena *scratch)
{
    static const char *const keywords[] = {"$schema", "$id", "$ref", "properties", "allOf", "anyOf", "oneOf"};
    const struct string text = file->text.size > 0 ? schema_blank_comments(file->text, scratch) : STRING("");
    const char *first = json_skip_space(text.data, text.data + text.size);
    struct json_value *value = NULL;
    size_t error_at = 0;

    if (has_suffix(file->name, STRING(".avsc"))) {
        return SCHEMA_AVRO;
    }
    if (has_suffix(file->name, STRING(".proto")) || first == text.data + text.size ||
        (*first != '{' && *first != '[' && *first != '"')) {
        return SCHEMA_PROTOBUF;
    }
    if (json_read_deep(text, scratch, &value, &error_at) != STATUS_OK || json_find(value, "fields") != NULL) {
        return SCHEMA_AVRO;
    }
    for (size_t i = 0; i < ARRAY_COUNT(keywords); i++) {
        if (json_find(value, keywords[i]) != NULL) {
            return SCHEMA_JSON;
        }
    }
    return string_is(schema_member_text(value, "type"), "object") ? SCHEMA_JSON : SCHEMA_AVRO;
}

/* An empty name gives Protobuf's first message, and no indexes for the other formats. */
static enum status choose_message(const struct parsed_schema *schema, struct string name,
                                  struct message_indexes *indexes, struct schema_problem *problem)
{
    indexes->count = 0;
    if (schema->format->find_message != NULL) {
        return schema->format->find_message(schema->parsed, name, indexes, problem);
    }
    /* "Send again" passes the name that decoding reported, whatever the format. */
    if (name.size > 0 && !string_equal(name, schema->format->name(schema->parsed, indexes))) {
        const struct string own = schema->format->name(schema->parsed, indexes);
        struct schema_problem key;

        return schema_fail(problem, STATUS_INVALID, "%s is %.*s (%s) here, not %.*s",
                           schema->id != SCHEMA_ID_NONE ? schema_key_describe(&schema->key, &key) : "the schema",
                           STRING_ARGS(own.size > 0 ? own : STRING("a type without a name")),
                           schema_type_name(schema->type), STRING_ARGS(name));
    }
    return STATUS_OK;
}

static enum status parse_given(struct codec *codec, const struct given_schema *given, struct codec_part *part,
                               struct schema_problem *problem)
{
    part->given.type = given->type;
    if (given->type == SCHEMA_UNKNOWN) {
        part->given.type = guess_type(&given->files[given->file_count - 1], &codec->scratch);
        arena_reset(&codec->scratch);
    }
    parsed_schema_init(&part->given, given->files, given->file_count);
    if (part->given.status != STATUS_OK) {
        return schema_fail(problem, STATUS_INVALID, "the %s schema cannot be used: %s",
                           schema_type_name(part->given.type), part->given.problem.text);
    }
    /* Without a name, each record chooses its message, but the schema must declare one. */
    struct message_indexes first;

    return choose_message(&part->given, given->message, given->message.size > 0 ? &part->message : &first, problem);
}

enum status codec_create(const struct codec_options *options, struct codec **codec, struct schema_problem *problem)
{
    *codec = memory_alloc_zero(1, sizeof(**codec));
    schema_cache_init(&(*codec)->cache, options->source);
    topic_subjects_init(&(*codec)->subjects, &(*codec)->cache);
    codec_set_topic(*codec, options->topic);
    arena_init(&(*codec)->scratch, JSON_TREE_MAX);
    for (size_t i = 0; i < RECORD_PARTS; i++) {
        if (options->given[i].file_count > 0 &&
            parse_given(*codec, &options->given[i], &(*codec)->parts[i], problem) != STATUS_OK) {
            codec_destroy(*codec);
            *codec = NULL;
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

void codec_destroy(struct codec *codec)
{
    if (codec == NULL) {
        return;
    }
    for (struct codec_part *part = codec->parts; part < codec->parts + RECORD_PARTS; part++) {
        parsed_schema_deinit(&part->given);
        buffer_deinit(&part->json);
        buffer_deinit(&part->name);
        buffer_deinit(&part->data);
        buffer_deinit(&part->header);
    }
    topic_subjects_deinit(&codec->subjects);
    schema_cache_deinit(&codec->cache);
    arena_deinit(&codec->scratch);
    memory_free(codec);
}

void codec_forget_missing(struct codec *codec)
{
    schema_cache_forget_missing(&codec->cache);
    topic_subjects_forget(&codec->subjects);
}

void codec_set_topic(struct codec *codec, struct string topic)
{
    topic_subjects_set_topic(&codec->subjects, topic);
}

bool codec_topic_has_subject(struct codec *codec, enum record_part part)
{
    return topic_subjects_has_schema(&codec->subjects, part);
}

/* An integer of eight bytes from 2^24 to 2^55 looks like a prefix and three bytes. */
static bool may_be_integer(struct codec *codec, enum record_part part, const struct schema_frame *frame)
{
    return frame->payload.size == 3 && frame->header_rest.data == NULL &&
           !topic_subjects_has_schema(&codec->subjects, part);
}

bool codec_is_needed(const struct record *record, enum record_part part)
{
    struct schema_frame frame;

    return schema_frame_read(record, part, &frame) != STATUS_NOT_FOUND || !utf8_is_plain_text(frame.payload);
}

struct string codec_excerpt(struct codec *codec, const struct record *record, enum record_part part,
                            const struct schema_selection *selection)
{
    struct codec_part *state = &codec->parts[part];
    struct message_indexes indexes = {0};
    struct schema_frame frame;

    if (state->given.parsed != NULL || schema_frame_read(record, part, &frame) != STATUS_OK ||
        may_be_integer(codec, part, &frame)) {
        return STRING_NULL;
    }
    const struct parsed_schema *schema = schema_cache_get(&codec->cache, &frame.key, part);

    if (schema->rule[0] != '\0') {
        return STRING_NULL;
    }
    if (schema->type == SCHEMA_JSON) {
        return (struct string){(const char *)frame.payload.data, frame.payload.size};
    }
    buffer_clear(&state->json);
    if (schema->parsed == NULL || selection->count == 0 ||
        (schema->type == SCHEMA_PROTOBUF &&
         (!schema_frame_take_indexes(&frame, &indexes) ||
          protobuf_settle_indexes(schema->parsed, frame.payload, STRING_NULL, &indexes).data != NULL)) ||
        schema->format->decode(schema->parsed, &indexes, frame.payload, selection, &state->json, &state->problem) !=
            STATUS_OK) {
        return STRING_NULL;
    }
    return text_of_buffer(&state->json);
}

/* `frame` is NULL if `bytes` is the payload itself. */
static bool decode_by_schema(struct codec_part *part, const struct parsed_schema *schema,
                             const struct schema_frame *frame, struct bytes bytes, struct decoded *decoded,
                             struct schema_problem *problem)
{
    struct schema_frame rest = frame != NULL ? *frame : (struct schema_frame){.payload = bytes};
    struct message_indexes named = {.count = 1};

    if (frame != NULL && schema->type == SCHEMA_PROTOBUF && !schema_frame_take_indexes(&rest, &named)) {
        schema_fail(problem, STATUS_INVALID, "the message indexes are malformed");
        return false;
    }
    const struct message_indexes *indexes = schema == &part->given && part->message.count > 0 ? &part->message : &named;
    struct string rival = STRING_NULL;

    if (indexes == &named && named.count > 1) {
        const struct string preferred =
            part->message.count > 0 ? part->given.format->name(part->given.parsed, &part->message) : STRING_NULL;

        rival = protobuf_settle_indexes(schema->parsed, rest.payload, preferred, &named);
    }
    buffer_clear(&part->json);
    if (schema->format->decode(schema->parsed, indexes, rest.payload, part->times, &part->json, problem) != STATUS_OK) {
        return false;
    }
    const struct string name = schema->format->name(schema->parsed, indexes);

    if (name.size > 0 && name.size <= DECODED_NAME_MAX) {
        buffer_clear(&part->name);
        json_append_raw(&part->name, name);
        decoded->name = text_of_buffer(&part->name);
    }
    if (rival.data != NULL) {
        schema_fail(&part->problem, STATUS_INVALID,
                    "it is %.*s by the registered text, but %.*s if its serializer counts maps differently; to choose, "
                    "give the schema as a file and name the message", STRING_ARGS(name), STRING_ARGS(rival));
        decoded->doubt = string_of(part->problem.text);
    } else if (schema->rule[0] != '\0') {
        decoded->doubt = STRING("a rule of its schema may have encrypted or transformed its fields");
    }
    decoded->form = DECODED_SCHEMA;
    return true;
}

/* A payload without framing can begin like a prefix, so it is tried both ways. */
static void decode_by_given(struct codec_part *part, const struct schema_frame *frame, struct bytes bytes,
                            struct decoded *decoded)
{
    struct schema_problem unframed;

    decoded->type = part->given.type;
    if (decode_by_schema(part, &part->given, frame, bytes, decoded, &part->problem)) {
        decoded->unverified = frame != NULL && part->given.type != SCHEMA_JSON;
        return;
    }
    if (frame != NULL && !decoded->in_header && decode_by_schema(part, &part->given, NULL, bytes, decoded, &unframed)) {
        decoded->id = SCHEMA_ID_NONE;
        return;
    }
    schema_fail(&part->problem, STATUS_INVALID, "does not fit the given schema: %s", part->problem.text);
    decoded->problem = string_of(part->problem.text);
}

/* JSON needs no schema. Other formats can look like a number or a string by chance, but hardly like an object. */
static bool decode_as_json(struct codec *codec, struct codec_part *part, struct bytes payload, struct decoded *decoded)
{
    struct schema_problem ignored;

    buffer_clear(&part->json);
    if (payload.size == 0 || (decoded->type != SCHEMA_JSON && payload.data[0] != '{' && payload.data[0] != '[') ||
        json_payload_decode(payload, &codec->scratch, &part->json, &ignored) != STATUS_OK) {
        return false;
    }
    decoded->type = SCHEMA_JSON;
    decoded->form = DECODED_SCHEMA;
    return true;
}

static void decode_by_named(struct codec *codec, enum record_part which, const struct schema_frame *frame,
                            struct decoded *decoded)
{
    const struct parsed_schema *schema = schema_cache_get(&codec->cache, &frame->key, which);
    struct codec_part *part = &codec->parts[which];
    struct schema_problem name;

    decoded->id = schema->id;
    decoded->type = schema->type;
    decoded->missing = schema->missing;
    decoded->lookup = schema->status;
    if (schema->rule_encodes) {
        schema_fail(&part->problem, STATUS_UNSUPPORTED, "the rule %s of %s has encrypted or transformed it",
                    schema->rule, schema_key_describe(&frame->key, &name));
    } else if (schema->parsed != NULL) {
        if (decode_by_schema(part, schema, frame, BYTES_NULL, decoded, &part->problem)) {
            return;
        }
        schema_fail(&part->problem, STATUS_INVALID, "does not fit %s: %s", schema_key_describe(&frame->key, &name),
                    part->problem.text);
    } else if ((schema->type == SCHEMA_UNKNOWN || schema->type == SCHEMA_JSON) &&
               decode_as_json(codec, part, frame->payload, decoded)) {
        return;
    } else {
        part->problem = schema->problem;
    }
    decoded->problem = string_of(part->problem.text);
}

/* Producers hardly ever use a registry for the key alone. */
static bool has_plain_value(const struct record *record)
{
    struct schema_frame frame;

    return record->value.data != NULL && schema_frame_read(record, RECORD_VALUE, &frame) == STATUS_NOT_FOUND;
}

/* For a part that may_be_integer: takes back what decode_by_named has found, unless the schema is the topic's. */
static void rule_out_chance(struct codec *codec, const struct record *record, enum record_part which,
                            const struct schema_frame *frame, struct decoded *decoded)
{
    const struct parsed_schema *schema = schema_cache_get(&codec->cache, &frame->key, which);
    struct schema_problem *problem = &codec->parts[which].problem;
    const bool fits = decoded->form == DECODED_SCHEMA && !schema->missing;
    enum topic_relation relation = RELATION_UNKNOWN;

    if (fits) {
        relation = topic_subjects_relate(&codec->subjects, record, which, schema->id, decoded->name);
    } else if (schema->status == STATUS_OK || schema->status == STATUS_NOT_FOUND) {
        relation = RELATION_FOREIGN;
    }
    if (relation == RELATION_FOREIGN && which == RECORD_KEY) {
        *decoded = (struct decoded){.type = SCHEMA_UNKNOWN};
    } else if (relation == RELATION_SHARED && (which == RECORD_VALUE || !has_plain_value(record))) {
        decoded->doubt = STRING("it may also be an integer of 8 bytes, because its schema's subject names no topic");
    } else if (relation != RELATION_OWN && fits) {
        schema_fail(problem, STATUS_INVALID,
                    "it may be an integer: it fits schema %d, which is not known to be this topic's; to decode it, "
                    "give that schema as a file", schema->id);
        *decoded = (struct decoded){.problem = string_of(problem->text), .id = schema->id, .type = schema->type};
    }
}

/* A file is usually the latest version, which misreads older records. So the registered schema wins, unless it has
 * nothing to do with the file or the topic: then the id is another registry's. False if the given schema is due. */
static bool decode_by_writer(struct codec *codec, const struct record *record, enum record_part which,
                             const struct schema_frame *frame, struct decoded *decoded)
{
    const struct parsed_schema *schema = schema_cache_get(&codec->cache, &frame->key, which);
    struct codec_part *part = &codec->parts[which];
    struct decoded named = *decoded;

    if (schema->parsed == NULL) {
        return false;
    }
    decode_by_named(codec, which, frame, &named);
    const bool wrote =
        (named.form == DECODED_SCHEMA || schema->rule_encodes) &&
        (frame->key.id == SCHEMA_ID_NONE ||
         (named.name.size > 0 &&
          string_equal(named.name, part->given.format->name(part->given.parsed, &part->message))) ||
         topic_subjects_relate(&codec->subjects, record, which, schema->id, named.name) != RELATION_FOREIGN);

    if (wrote) {
        *decoded = named;
    }
    return wrote;
}

static void decode_without_schema(struct codec_part *part, bool is_key, const struct schema_frame *frame,
                                  struct bytes bytes, struct decoded *decoded)
{
    struct schema_frame rest = frame != NULL ? *frame : (struct schema_frame){.payload = bytes};
    struct message_indexes indexes;

    buffer_clear(&part->json);
    if (frame == NULL && utf8_is_plain_text(bytes)) {
        return;
    }
    if (is_key && !decoded->in_header && (bytes.size == sizeof(int32_t) || bytes.size == sizeof(int64_t))) {
        json_append_int64(&part->json, bytes.size == sizeof(int32_t) ? load_i32(bytes.data) : load_i64(bytes.data));
        decoded->form = DECODED_INTEGER;
    } else if ((decoded->type == SCHEMA_UNKNOWN || decoded->type == SCHEMA_PROTOBUF) &&
               (frame == NULL || schema_frame_take_indexes(&rest, &indexes)) &&
               protobuf_decode_fields(rest.payload, &part->json)) {
        decoded->form = DECODED_FIELDS;
    }
}

/* Each context counts its ids from 1, and a record does not name its context. */
static void warn_of_contexts(struct codec *codec, const struct record *record, enum record_part part,
                             const struct schema_frame *frame, struct decoded *decoded)
{
    if (decoded->form != DECODED_RAW && frame->key.id != SCHEMA_ID_NONE &&
        schema_cache_get(&codec->cache, &frame->key, part)->ambiguous &&
        topic_subjects_relate(&codec->subjects, record, part, frame->key.id, decoded->name) != RELATION_OWN) {
        decoded->doubt = STRING("its schema may be the wrong one: it is not this topic's, and a context has the same "
                                "id; name the context's registry, as in URL/contexts/.NAME");
    }
}

void codec_decode(struct codec *codec, const struct record *record, enum record_part part, struct decoded *decoded)
{
    const struct bytes bytes = part == RECORD_KEY ? record->key : record->value;
    struct codec_part *state = &codec->parts[part];
    struct schema_frame found;
    const enum status framing = schema_frame_read(record, part, &found);
    const struct schema_frame *frame = framing == STATUS_OK ? &found : NULL;

    *decoded = (struct decoded){.guid = found.key.guid,
                                .id = found.key.id,
                                .type = SCHEMA_UNKNOWN,
                                .in_header = found.header_rest.data != NULL};
    if (bytes.data == NULL) {
        return;
    }
    if (state->given.parsed != NULL) {
        if (frame == NULL || !decode_by_writer(codec, record, part, frame, decoded)) {
            decode_by_given(state, frame, bytes, decoded);
        }
    } else if (frame != NULL) {
        decode_by_named(codec, part, frame, decoded);
        if (may_be_integer(codec, part, frame)) {
            rule_out_chance(codec, record, part, frame, decoded);
        }
        warn_of_contexts(codec, record, part, frame, decoded);
    } else if (framing == STATUS_INVALID) {
        schema_fail(&state->problem, framing, "the header %s is malformed", schema_header_name(part));
        decoded->problem = string_of(state->problem.text);
    }
    if (decoded->form == DECODED_RAW) {
        decode_without_schema(state, part == RECORD_KEY, frame, bytes, decoded);
    }
    if (decoded->form != DECODED_RAW) {
        decoded->json = text_of_buffer(&state->json);
    }
}

void codec_decode_times(struct codec *codec, const struct record *record, enum record_part part,
                        const struct schema_selection *selection, struct decoded *decoded)
{
    struct schema_selection whole = *selection;

    whole.count = 0;
    codec->parts[part].times = &whole;
    codec_decode(codec, record, part, decoded);
    codec->parts[part].times = NULL;
}

/* Writes the prefix or the header. A header has the GUID only if the request does, because not every registry can look
 * one up. */
static enum status write_frame(struct codec_part *part, const struct encode_request *request, int32_t id,
                               const struct message_indexes *indexes, struct schema_problem *problem)
{
    const bool by_guid = request->in_header && !uuid_is_zero(request->schema.guid);
    const struct schema_key key = {.guid = request->schema.guid, .id = by_guid ? SCHEMA_ID_NONE : id};

    if (!by_guid && id <= SCHEMA_ID_NONE) {
        return schema_fail(problem, STATUS_INVALID, "the schema's id is unknown, so the record cannot name it");
    }
    schema_frame_write(&key, indexes, request->in_header ? &part->header : &part->data);
    return STATUS_OK;
}

static struct string simple_name(struct string name)
{
    const char *dot = name.size > 0 ? memrchr(name.data, '.', name.size) : NULL;

    return dot != NULL ? (struct string){dot + 1, name.size - (size_t)(dot + 1 - name.data)} : name;
}

/* JSON of one type often fits another. It keeps its type, in whatever package, if the schema has that type. Otherwise
 * it becomes only a type that the request names. */
static enum status keep_type(const struct parsed_schema *schema, const struct encode_request *request,
                             struct message_indexes *indexes, struct schema_problem *problem)
{
    const struct string chosen = schema->format->name(schema->parsed, indexes);
    const struct string simple = simple_name(request->decoded_as);
    const bool explicit = request->message.size > 0;
    bool allowed = explicit;

    if (schema->type != SCHEMA_PROTOBUF) {
        allowed = explicit || chosen.size == 0 || string_equal(simple_name(chosen), simple);
    } else {
        struct message_indexes own;

        if (choose_message(schema, request->decoded_as, &own, problem) == STATUS_OK ||
            (simple.size > 0 && choose_message(schema, simple, &own, problem) == STATUS_OK)) {
            allowed = !explicit || string_equal(chosen, schema->format->name(schema->parsed, &own));
            *indexes = own;
        }
    }
    if (allowed) {
        return STATUS_OK;
    }
    return schema_fail(problem, STATUS_INVALID, "its type is %.*s, but it would be stored as %.*s%s",
                       STRING_ARGS(request->decoded_as), STRING_ARGS(chosen),
                       explicit ? "" : "; to convert it, name that type with --message or --key-message");
}

/* keep_type for an Avro union, whose branch is known only after encoding. */
static enum status check_branch(const struct parsed_schema *schema, struct string decoded_as, struct bytes payload,
                                struct schema_problem *problem)
{
    const struct string branch = avro_branch_name(schema->parsed, payload);

    if (branch.size == 0 || string_equal(simple_name(branch), simple_name(decoded_as))) {
        return STATUS_OK;
    }
    return schema_fail(problem, STATUS_INVALID, "its type is %.*s, but it would be stored as %.*s",
                       STRING_ARGS(decoded_as), STRING_ARGS(branch));
}

enum status codec_encode(struct codec *codec, const struct encode_request *request, struct encoded *encoded,
                         struct schema_problem *problem)
{
    const struct schema_key *key = &request->schema;
    const bool named = key->subject.data != NULL || key->id != SCHEMA_ID_NONE || !uuid_is_zero(key->guid);
    struct codec_part *part = &codec->parts[request->part];
    bool given = part->given.parsed != NULL && key->subject.data == NULL;
    struct message_indexes indexes = part->message;
    struct json_value *value = NULL;

    if (!named && !given) {
        return schema_fail(problem, STATUS_INVALID, "no schema is named or given");
    }
    const struct parsed_schema *schema = named ? schema_cache_get(&codec->cache, key, request->part) : &part->given;

    if (schema->rule[0] != '\0' && !request->ignore_rules) {
        return schema_fail(problem, STATUS_UNSUPPORTED,
                           "the schema's rule %s encrypts or transforms records, and Millrace runs no rules; to store "
                           "the data as it is: --ignore-rules, or ignore_rules in the HTTP API", schema->rule);
    }
    /* Readers go by the id, so the registered schema wins over a file. */
    given = given && (!named || (schema->parsed == NULL && schema->status != STATUS_UNREACHABLE));
    schema = given ? &part->given : schema;
    const int32_t id = given ? key->id : schema->id;
    enum status status = schema->status;

    *problem = schema->problem;
    buffer_clear(&part->data);
    buffer_clear(&part->header);
    if (status == STATUS_OK && (!given || indexes.count == 0 || request->message.size > 0)) {
        status = choose_message(schema, request->message, &indexes, problem);
    }
    if (status == STATUS_OK && request->decoded_as.size > 0) {
        status = keep_type(schema, request, &indexes, problem);
    }
    if (status == STATUS_OK && (named || request->in_header)) {
        status = write_frame(part, request, id, &indexes, problem);
    }
    if (status == STATUS_OK) {
        status = json_read_or_explain(request->json, request->part == RECORD_KEY ? "the key" : "the value",
                                      &codec->scratch, &value, problem);
    }
    const size_t start = part->data.size;

    if (status == STATUS_OK) {
        status = schema->format->encode(schema->parsed, &indexes, value, &part->data, problem);
    }
    if (status == STATUS_OK && schema->type == SCHEMA_AVRO && request->decoded_as.size > 0) {
        status = check_branch(schema, request->decoded_as,
                              bytes_of(buffer_bytes(&part->data).data + start, part->data.size - start), problem);
    }
    arena_reset(&codec->scratch);
    *encoded = (struct encoded){.data = buffer_bytes(&part->data),
                                .header = request->in_header ? buffer_bytes(&part->header) : BYTES_NULL,
                                .id = id};
    return status;
}

enum status codec_list_fields(struct codec *codec, const struct encode_request *request, struct arena *arena,
                              struct schema_fields *fields, struct schema_problem *problem)
{
    const struct parsed_schema *schema = schema_cache_get(&codec->cache, &request->schema, request->part);
    struct message_indexes indexes;
    struct buffer listed = {0};

    *problem = schema->problem;
    const enum status status =
        schema->status == STATUS_OK ? choose_message(schema, request->message, &indexes, problem) : schema->status;

    if (status != STATUS_OK) {
        return status;
    }
    schema->format->list_fields(schema->parsed, &indexes, &listed);
    const size_t count = listed.size / sizeof(struct schema_field);
    struct schema_field *items = arena_need(arena, count + 1, sizeof(*items));

    memcpy(items, buffer_bytes(&listed).data, listed.size);
    for (size_t i = 0; i < count; i++) {
        items[i].name = arena_copy_string(arena, items[i].name);
    }
    buffer_deinit(&listed);
    *fields = (struct schema_fields){items, count, .open = schema->type == SCHEMA_JSON};
    return STATUS_OK;
}
