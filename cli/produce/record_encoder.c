/* See record_encoder.h. */
#include "cli/produce/record_encoder.h"

#include "cli/text/text.h"

static const struct {
    const char *word;
    const char *subject;
    const char *id;
    const char *message;
} PART_OPTIONS[RECORD_PARTS] = {
    [RECORD_KEY] = {"key", "key-subject", "key-schema-id", "key-message"},
    [RECORD_VALUE] = {"value", "subject", "schema-id", "message"},
};

/* NAME, NAME@latest or NAME@VERSION. Any other text after an '@' belongs to the name. */
static struct schema_key parse_subject(const char *text)
{
    const char *at = strrchr(text, '@');
    int64_t version = SCHEMA_VERSION_LATEST;

    if (at == NULL || (strcmp(at + 1, "latest") != 0 &&
                       (!integer_parse(at + 1, &version) || version < 1 || version > INT32_MAX))) {
        return (struct schema_key){.subject = string_of(text), .version = SCHEMA_VERSION_LATEST};
    }
    return (struct schema_key){.subject = {text, (size_t)(at - text)}, .version = (int32_t)version};
}

/* `otherwise` is the subject if no option names a schema; may be null. False after an error line. */
static bool choose_schema(const struct cli *cli, enum record_part part, struct string otherwise,
                          struct produce_schema *chosen)
{
    const char *subject = arguments_value(&cli->arguments, PART_OPTIONS[part].subject);
    int64_t id;

    if (!cli_option_integer(cli, PART_OPTIONS[part].id, 1, INT32_MAX, SCHEMA_ID_NONE, &id)) {
        return false;
    }
    if (subject != NULL && id != SCHEMA_ID_NONE) {
        cli_error("--%s and --%s cannot be used together", PART_OPTIONS[part].subject, PART_OPTIONS[part].id);
        return false;
    }
    if (id != SCHEMA_ID_NONE) {
        chosen->key = (struct schema_key){.id = (int32_t)id};
    } else if (subject != NULL) {
        chosen->key = parse_subject(subject);
    } else {
        chosen->key = (struct schema_key){.subject = otherwise, .version = SCHEMA_VERSION_LATEST};
    }
    chosen->named = id != SCHEMA_ID_NONE || chosen->key.subject.data != NULL;
    chosen->message = string_of(arguments_value(&cli->arguments, PART_OPTIONS[part].message));
    if (chosen->message.data != NULL && !chosen->named) {
        cli_error("--%s needs --%s or --%s", PART_OPTIONS[part].message, PART_OPTIONS[part].subject,
                  PART_OPTIONS[part].id);
        return false;
    }
    return true;
}

static enum status look_up(const struct record_encoder *encoder, const struct schema_key *key,
                           struct schema_problem *problem)
{
    struct schema_source *source = encoder->schemas->source;
    struct schema_definition definition;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const enum status status = source->find(source, key, &arena, &definition, problem);

    arena_deinit(&arena);
    return status;
}

/* One error before any input is read is clearer than one for each record. */
static bool check_exists(const struct record_encoder *encoder, enum record_part part)
{
    struct schema_problem problem;
    const enum status status =
        encoder->chosen[part].named ? look_up(encoder, &encoder->chosen[part].key, &problem) : STATUS_OK;

    if (status == STATUS_OK) {
        return true;
    }
    cli_error("cannot encode the %ss: %s", PART_OPTIONS[part].word, problem.text);
    if (status == STATUS_NOT_FOUND) {
        cli_hint("register the schema first, or name another with --%s; to ask another registry: --registry URL",
                 PART_OPTIONS[part].subject);
    } else {
        cli_schemas_hint(encoder->schemas);
    }
    return false;
}

/* The topic's consumers would fail on a plain key, and it would go to another partition than the encoded one. So the
 * subject TOPIC-key, if it exists, encodes the keys of --key-field. The text of other keys is not JSON, and is refused.
 * False after an error line. */
static bool follow_key_subject(struct record_encoder *encoder, const struct arguments *arguments)
{
    const bool of_fields = arguments_has(arguments, "key-field");
    struct schema_problem problem;

    if (encoder->chosen[RECORD_KEY].named || !encoder->chosen[RECORD_VALUE].named ||
        !(of_fields || arguments_has(arguments, "key") || arguments_has(arguments, "key-delimiter")) ||
        arguments_has(arguments, "plain-keys")) {
        return true;
    }
    buffer_append_format(&encoder->key_subject, "%s-key", arguments->values[0]);
    const struct schema_key key = {.subject = {(const char *)encoder->key_subject.data, encoder->key_subject.size},
                                   .version = SCHEMA_VERSION_LATEST};

    if (look_up(encoder, &key, &problem) != STATUS_OK) {
        return true;
    }
    encoder->chosen[RECORD_KEY] = (struct produce_schema){.key = key, .named = true};
    if (!of_fields) {
        cli_error("the keys would be sent without encoding, although the topic has a schema for keys");
        cli_hint("give them as JSON with --key-subject %.*s, or send them as they are with --plain-keys",
                 STRING_ARGS(key.subject));
    }
    return of_fields;
}

int record_encoder_open(struct record_encoder *encoder, struct session *session)
{
    const struct cli *cli = session->cli;
    const struct arguments *arguments = &cli->arguments;
    struct string subject = STRING_NULL;

    *encoder = (struct record_encoder){.ignore_rules = arguments_has(arguments, "ignore-rules")};
    if (arguments_has(arguments, "encode")) {
        buffer_append_format(&encoder->subject, "%s-value", arguments->values[0]);
        subject = (struct string){(const char *)encoder->subject.data, encoder->subject.size};
    }
    if (!choose_schema(cli, RECORD_KEY, STRING_NULL, &encoder->chosen[RECORD_KEY]) ||
        !choose_schema(cli, RECORD_VALUE, subject, &encoder->chosen[RECORD_VALUE])) {
        return EXIT_USAGE;
    }
    if (!encoder->chosen[RECORD_KEY].named && !encoder->chosen[RECORD_VALUE].named &&
        !arguments_has(arguments, "json")) {
        if (arguments_has(arguments, "registry")) {
            cli_error("--registry needs --encode, a subject or a schema id: nothing would be encoded");
            return EXIT_USAGE;
        }
        return EXIT_DONE;
    }
    encoder->schemas = cli_schemas_open(session, NULL);
    if (encoder->schemas == NULL) {
        return EXIT_USAGE;
    }
    if (!check_exists(encoder, RECORD_KEY) || !check_exists(encoder, RECORD_VALUE)) {
        return EXIT_FAILED;
    }
    return follow_key_subject(encoder, arguments) ? EXIT_DONE : EXIT_FAILED;
}

void record_encoder_close(struct record_encoder *encoder)
{
    cli_schemas_close(encoder->schemas);
    buffer_deinit(&encoder->subject);
    buffer_deinit(&encoder->key_subject);
    buffer_deinit(&encoder->headers);
}

/* Gives the part's schema header the value that was encoded, or removes it: readers prefer a header to a prefix. */
static void replace_header(struct record_encoder *encoder, enum record_part part, struct bytes value,
                           struct record_draft *draft)
{
    const struct record_header fresh = {string_of(schema_header_name(part)), value};
    size_t count = 0;

    if ((const void *)draft->headers != encoder->headers.data) {
        buffer_clear(&encoder->headers);
        for (size_t i = 0; i < draft->header_count; i++) {
            buffer_append(&encoder->headers, &draft->headers[i], sizeof(fresh));
        }
    }
    (void)buffer_reserve(&encoder->headers, RECORD_PARTS * sizeof(fresh));
    struct record_header *headers = (void *)encoder->headers.data;
    bool due = value.data != NULL;

    for (size_t i = 0; i < draft->header_count; i++) {
        if (!string_equal(headers[i].key, fresh.key)) {
            headers[count++] = headers[i];
        } else if (due) {
            headers[count++] = fresh;
            due = false;
        }
    }
    if (due) {
        headers[count++] = fresh;
    }
    draft->headers = headers;
    draft->header_count = count;
}

static enum status encode_part(struct record_encoder *encoder, struct produce_record *record, enum record_part part,
                               struct schema_problem *problem)
{
    const struct produce_schema *of_line = &record->schemas[part];
    const struct produce_schema *schema = encoder->chosen[part].named ? &encoder->chosen[part] : of_line;
    struct bytes *data = part == RECORD_KEY ? &record->draft.key : &record->draft.value;
    const struct string text = {(const char *)data->data, data->size};
    const struct string json = record->json[part];
    /* A line of a topic that holds plain JSON has that JSON inside a string. */
    const bool quoted = !of_line->named && json.size > 0 && json.data[0] == '"' && text.size > 0 &&
                        (text.data[0] == '{' || text.data[0] == '[');
    struct encode_request request = {.json = json.data != NULL ? json : text,
                                     .schema = schema->key,
                                     .message = schema->message,
                                     .decoded_as = schema != of_line && of_line->named ? of_line->message : STRING_NULL,
                                     .ignore_rules = encoder->ignore_rules,
                                     .part = part,
                                     .in_header = schema->in_header};
    struct schema_frame frame;
    struct encoded encoded;

    if (!schema->named || (data->data == NULL && !of_line->named)) {
        return STATUS_OK;
    }
    if (schema->key.subject.data == NULL && schema->key.id == SCHEMA_ID_NONE && uuid_is_zero(schema->key.guid)) {
        return schema_fail(problem, STATUS_INVALID, "%s_schema has no id; name a registered schema with --%s",
                           PART_OPTIONS[part].word, PART_OPTIONS[part].subject);
    }
    /* An export has the stored bytes of what was not decoded, and those would fit a schema for strings. */
    if (!of_line->named && schema_frame_read(&(struct record){.value = *data}, RECORD_VALUE, &frame) == STATUS_OK) {
        return schema_fail(problem, STATUS_INVALID, "the %s is binary data, not decoded JSON", PART_OPTIONS[part].word);
    }
    enum status status = codec_encode(encoder->schemas->codec, &request, &encoded, problem);

    if (status == STATUS_INVALID && quoted) {
        request.json = text;
        status = codec_encode(encoder->schemas->codec, &request, &encoded, problem);
    }
    if (status != STATUS_OK) {
        const bool malformed = strstr(problem->text, " is not JSON at ") != NULL;

        return schema_fail(problem, status, "cannot encode the %s: %s%s", PART_OPTIONS[part].word, problem->text,
                           malformed ? "; a string needs its quotes, and each record one line" : "");
    }
    *data = encoded.data;
    replace_header(encoder, part, encoded.header, &record->draft);
    return STATUS_OK;
}

enum status record_encoder_apply(struct record_encoder *encoder, struct produce_record *record,
                                 struct schema_problem *problem)
{
    if (encoder->schemas == NULL) {
        return STATUS_OK;
    }
    const enum status status = encode_part(encoder, record, RECORD_KEY, problem);

    return status == STATUS_OK ? encode_part(encoder, record, RECORD_VALUE, problem) : status;
}
