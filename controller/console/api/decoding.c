/* See decoding.h. */
#include "controller/console/api/decoding.h"

#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"

/* Leaves workers for other requests. */
#define READS_MAX 6
#define READS_PER_USER 3
#define CHILD_TIMEOUT_MS 10000
/* No message is decoded later in a request. */
#define DECODING_MS 20000
#define SCRATCH_BYTES (2 * (size_t)SCHEMA_OUTPUT_MAX + (1U << 20))

static const char *const PART_NAMES[RECORD_PARTS] = {"key", "value"};

const struct json_value *body_schema(const struct request *request, enum record_part part)
{
    return request->body != NULL ? json_find(request->body, part == RECORD_KEY ? "key_schema" : "value_schema") : NULL;
}

static struct given_schema read_given(struct request *request, const struct json_value *schema)
{
    const struct json_value *list = json_find(schema, "files");
    const size_t count = value_count(request, list, "files", JSON_ARRAY, SCHEMA_FILES_MAX);
    struct schema_file *files = arena_need(request->arena, count + 1, sizeof(*files));
    struct given_schema given = {.files = files, .type = SCHEMA_UNKNOWN};

    for (const struct json_value *file = count > 0 ? list->first : NULL;
         file != NULL && value_has_only(request, file, "name text"); file = file->next) {
        files[given.file_count].name = value_text(request, json_find(file, "name"), "name", TEXT_MAX, REQUIRED);
        files[given.file_count++].text = value_text(request, json_find(file, "text"), "text", SIZE_MAX, REQUIRED);
    }
    given.message = value_text(request, json_find(schema, "message"), "message", TEXT_MAX, OPTIONAL);
    return given;
}

static void decoding_init_empty(struct decoding *decoding, struct request *request)
{
    *decoding = (struct decoding){.request = request, .codec = {.source = &decoding->schemas.source}};
    decoding->codec.topic = request->name;
    request_schemas_init(&decoding->schemas, request);
    arena_init(&decoding->scratch, SCRATCH_BYTES);
}

void decoding_init(struct decoding *decoding, struct request *request)
{
    static const char *const truths[] = {"false", "true", NULL};

    decoding_init_empty(decoding, request);
    decoding->terms =
        (struct search_terms){.exact_key = bytes_of_string(query_text(request, "exact_key", TEXT_MAX, OPTIONAL)),
                              .key = query_text(request, "key", TEXT_MAX, OPTIONAL),
                              .value = query_text(request, "value", TEXT_MAX, OPTIONAL),
                              .header = query_text(request, "header", TEXT_MAX, OPTIONAL),
                              .filter = query_joined(request, "where", FILTER_TEXT_MAX, JOIN_FILTERS)};
    decoding->column_list = query_joined(request, "columns", FILTER_TEXT_MAX, JOIN_LIST);
    decoding->enabled = query_word(request, "decode", truths) == 1 || decoding->terms.filter.size > 0 ||
                        decoding->column_list.data != NULL || request->body != NULL;
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        const struct json_value *schema = body_schema(request, part);

        if (schema != NULL && value_has_only(request, schema, "files message")) {
            decoding->codec.given[part] = read_given(request, schema);
            if (decoding->codec.given[part].file_count == 0) {
                (void)request_invalid(request, "%s_schema needs files.", PART_NAMES[part]);
            }
        }
    }
}

void decoding_deinit(struct decoding *decoding)
{
    schema_process_destroy(decoding->process);
    columns_deinit(&decoding->columns);
    search_destroy(decoding->search);
    request_schemas_deinit(&decoding->schemas);
    arena_deinit(&decoding->scratch);
    request_release(decoding->request, decoding->hold);
}

bool decoding_has_terms(const struct decoding *decoding)
{
    const struct search_terms *terms = &decoding->terms;

    return terms->exact_key.data != NULL ||
           terms->key.size + terms->value.size + terms->header.size + terms->filter.size > 0;
}

/* Fails the request unless `status` is STATUS_OK. `task` completes "Cannot ...". */
static bool decoding_check(struct decoding *decoding, enum status status, const char *task,
                           const struct schema_problem *problem)
{
    struct request *request = decoding->request;

    switch (status) {
    case STATUS_OK:
        return !request->failed;
    case STATUS_DENIED:
        return request_fail(request, 403, kafka_error_name(ERROR_TOPIC_AUTHORIZATION_FAILED), "Cannot %s: %s.", task,
                            problem->text);
    case STATUS_INVALID:
    case STATUS_NOT_FOUND:
    case STATUS_TOO_LARGE:
    case STATUS_UNSUPPORTED:
        return request_invalid(request, "Cannot %s: %s.", task, problem->text);
    default:
        return request_fail(request, 503, "UNAVAILABLE", "Cannot %s: %s.", task, problem->text);
    }
}

bool decoding_begin(struct decoding *decoding, const char *task)
{
    const struct schema_process_options options = {
        .codec = decoding->codec, .terms = decoding->terms, .timeout_ms = CHILD_TIMEOUT_MS};
    struct schema_problem problem;

    if (decoding->request->failed) {
        return false;
    }
    decoding->hold = request_hold(decoding->request, HOLD_SCAN, READS_PER_USER, READS_MAX);
    if (decoding->hold == NULL) {
        return request_fail(decoding->request, 429, "TOO_MANY_REQUESTS",
                            "This controller runs %d reads at a time, and %d for one user; try again.", READS_MAX,
                            READS_PER_USER);
    }
    enum status status = decoding->enabled ? schema_process_create(&options, &decoding->process, &problem)
                                           : search_create(&decoding->terms, &decoding->search, &problem);

    if (status == STATUS_OK && decoding->column_list.data != NULL) {
        status =
            columns_init(&decoding->columns, decoding->column_list, schema_process_filter(decoding->process), &problem);
    }
    return decoding_check(decoding, status, task, &problem);
}

/* The views live until the next call. */
static void decode_record(struct decoding *decoding, const struct record *record, struct decoded decoded[RECORD_PARTS])
{
    struct schema_problem problem = {.text = "the request has no time left"};
    const bool in_time = clock_now_ms() < decoding->request->begun_ms + DECODING_MS;

    arena_reset(&decoding->scratch);
    if (in_time && schema_process_decode(decoding->process, record, 1, SCHEMA_OUTPUT_MAX, &decoding->scratch, decoded,
                                         &problem) == STATUS_OK) {
        return;
    }
    arena_reset(&decoding->scratch);
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        decoded[part] = (struct decoded){.type = SCHEMA_UNKNOWN};
        if (codec_is_needed(record, part) || decoding->codec.given[part].file_count > 0) {
            decoded[part].problem = arena_copy_string(&decoding->scratch, string_of(problem.text));
        }
    }
}

bool decoding_search(struct decoding *decoding, const struct record *records, size_t count,
                     enum search_verdict *verdicts)
{
    struct decoded decoded[RECORD_PARTS];
    struct schema_problem problem;

    if (!decoding->enabled) {
        for (size_t i = 0; i < count; i++) {
            verdicts[i] = search_test(decoding->search, NULL, &records[i]);
        }
        return true;
    }
    if (!decoding->request->failed) {
        (void)decoding_check(decoding, schema_process_search(decoding->process, records, count, verdicts, &problem),
                             "search", &problem);
    }
    for (size_t i = 0; i < count; i++) {
        if (decoding->request->failed) {
            verdicts[i] = SEARCH_MISS;
        } else if (verdicts[i] == SEARCH_UNDECODED && decoding->first_problem.data == NULL) {
            decode_record(decoding, &records[i], decoded);
            const struct string found =
                decoded[decoded[RECORD_VALUE].problem.size > 0 ? RECORD_VALUE : RECORD_KEY].problem;

            decoding->first_problem = arena_copy_string(decoding->request->arena, found.size > 0 ? found : STRING(""));
        }
    }
    return !decoding->request->failed;
}

void decoding_write_filter(struct decoding *decoding)
{
    struct filter *filter = decoding->process != NULL ? schema_process_filter(decoding->process) : NULL;
    struct json_writer *json = decoding->request->json;

    if (filter == NULL) {
        return;
    }
    json_name(json, "filter_fields");
    filter_write_fields(filter, json);
    json_name(json, "filter_notices");
    json_begin_array(json);
    for (struct string text = filter_take_notice(filter); text.data != NULL; text = filter_take_notice(filter)) {
        json_string(json, text);
    }
    json_end_array(json);
}

static void write_decoded(struct json_writer *json, const char *name, const struct decoded *decoded, size_t bytes_max)
{
    const size_t size = decoded->json.size;
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];

    if (decoded->form == DECODED_RAW && decoded->problem.size == 0) {
        return;
    }
    json_name(json, name);
    json_begin_object(json);
    json_member_text(json, "form", decoded_form_name(decoded->form));
    member_data(json, "json", bytes_of(decoded->json.data, size < bytes_max ? size : bytes_max), size);
    json_member_text(json, "format", decoded->type != SCHEMA_UNKNOWN ? schema_type_name(decoded->type) : NULL);
    json_member_string(json, "name", decoded->name);
    json_member_known(json, "schema_id", decoded->id != SCHEMA_ID_NONE ? decoded->id : UNKNOWN);
    json_member_text(json, "schema_guid", uuid_is_zero(decoded->guid) ? NULL : schema_guid_format(decoded->guid, guid));
    json_member_bool(json, "in_header", decoded->in_header);
    if (decoded->doubt.size > 0) {
        json_member_string(json, "doubt", decoded->doubt);
    }
    if (decoded->unverified) {
        json_member_bool(json, "unverified", true);
    }
    json_member_string(json, "error", decoded->problem);
    json_end_object(json);
}

void decoding_write_columns(const struct decoding *decoding)
{
    struct json_writer *json = decoding->request->json;

    json_name(json, "columns");
    json_begin_array(json);
    for (size_t i = 0; i < decoding->columns.count; i++) {
        json_string(json, decoding->columns.names[i]);
    }
    json_end_array(json);
    json_name(json, "absent_columns");
    json_begin_array(json);
    for (size_t i = 0; i < decoding->columns.count; i++) {
        if (decoding->wrote_cells && decoding->column_list.size > 0 && !decoding->column_found[i]) {
            json_string(json, decoding->columns.names[i]);
        }
    }
    json_end_array(json);
}

/* If `left_out` bytes of the message were too many to hold, a field that is not found is truncated, not absent. */
static void write_cells(struct decoding *decoding, const struct record *record, const struct decoded *decoded,
                        size_t left_out, size_t bytes_max)
{
    struct json_writer *json = decoding->request->json;

    decoding->wrote_cells = true;
    json_name(json, "cells");
    json_begin_array(json);
    for (size_t i = 0; i < decoding->columns.count; i++) {
        const struct string cell = columns_cell(&decoding->columns, i, record, decoded);

        decoding->column_found[i] = decoding->column_found[i] || cell.data != NULL || left_out > 0;
        if (left_out > 0 && (cell.data == NULL || string_is(cell, "null"))) {
            member_data(json, NULL, bytes_of("", 0), left_out);
        } else {
            member_data(json, NULL, bytes_of(cell.data, cell.size < bytes_max ? cell.size : bytes_max), cell.size);
        }
    }
    json_end_array(json);
}

void decoding_write(struct decoding *decoding, const struct scan_message *message, size_t bytes_max)
{
    static const char *const members[RECORD_PARTS] = {"key_decoded", "value_decoded"};
    const bool truncated[RECORD_PARTS] = {message->record.key.size < message->key_size,
                                          message->record.value.size < message->value_size};
    struct record whole = message->record;
    struct decoded decoded[RECORD_PARTS];

    if (!decoding->enabled) {
        return;
    }
    whole.key = truncated[RECORD_KEY] ? BYTES_NULL : whole.key;
    whole.value = truncated[RECORD_VALUE] ? BYTES_NULL : whole.value;
    decode_record(decoding, &whole, decoded);
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        struct schema_frame frame;

        if (truncated[part] && (decoding->codec.given[part].file_count > 0 ||
                                schema_frame_read(&message->record, part, &frame) == STATUS_OK)) {
            decoded[part].problem = STRING("it is too large for a page of this many messages");
        }
        write_decoded(decoding->request->json, members[part], &decoded[part], bytes_max);
    }
    if (decoding->columns.count > 0) {
        const size_t left_out = message->key_size + message->value_size - whole.key.size - whole.value.size;

        write_cells(decoding, &whole, decoded, left_out, bytes_max / decoding->columns.count);
    }
}

static struct encode_request read_encoding(struct decoding *decoding, enum record_part part)
{
    struct request *request = decoding->request;
    const struct json_value *schema = body_schema(request, part);
    struct encode_request wanted = {.part = part};

    if (!value_has_only(request, schema, "id subject version files message in_header ignore_rules")) {
        return wanted;
    }
    const struct json_value *in_header = json_find(schema, "in_header");
    const struct json_value *ignore_rules = json_find(schema, "ignore_rules");
    const struct given_schema given = read_given(request, schema);

    decoding->codec.given[part] = given;
    wanted.message = given.message;
    wanted.in_header = in_header != NULL && in_header->truth;
    wanted.ignore_rules = ignore_rules != NULL && ignore_rules->truth;
    if (ignore_rules != NULL && ignore_rules->kind != JSON_BOOL) {
        (void)request_invalid(request, "ignore_rules must be true or false.");
    }
    wanted.schema.id = (int32_t)value_integer(request, json_find(schema, "id"), "id",
                                              (struct bounds){1, INT32_MAX, SCHEMA_ID_NONE}, OPTIONAL);
    wanted.schema.subject = value_text(request, json_find(schema, "subject"), "subject", TEXT_MAX, OPTIONAL);
    if (wanted.schema.subject.data != NULL) {
        wanted.schema.version = (int32_t)value_integer(request, json_find(schema, "version"), "version",
                                                       (struct bounds){1, INT32_MAX, SCHEMA_VERSION_LATEST}, OPTIONAL);
    } else if (json_find(schema, "version") != NULL) {
        (void)request_invalid(request, "version needs a subject.");
    }
    if ((wanted.schema.id != SCHEMA_ID_NONE || given.file_count > 0) == (wanted.schema.subject.data != NULL)) {
        (void)request_invalid(request, "%s_schema needs either a subject, or an id or files or both.",
                              PART_NAMES[part]);
    }
    if ((in_header != NULL && in_header->kind != JSON_BOOL) ||
        (wanted.in_header && wanted.schema.id == SCHEMA_ID_NONE && wanted.schema.subject.data == NULL)) {
        (void)request_invalid(request, "in_header must be true or false, and needs an id or a subject.");
    }
    return wanted;
}

/* A header that was copied from an earlier message would take precedence over the new prefix. */
static void replace_header(struct arena *arena, struct record_draft *draft, struct string name, struct bytes value)
{
    struct record_header *headers = arena_need(arena, draft->header_count + 1, sizeof(*headers));
    size_t count = 0;

    for (size_t i = 0; i < draft->header_count; i++) {
        if (!string_equal(draft->headers[i].key, name)) {
            headers[count++] = draft->headers[i];
        }
    }
    if (value.data != NULL) {
        headers[count++] = (struct record_header){.key = name, .value = value};
    }
    draft->headers = headers;
    draft->header_count = count;
}

bool request_encode(struct request *request, struct record_draft *draft)
{
    static const char *const tasks[RECORD_PARTS] = {"encode the key", "encode the value"};
    struct bytes *const parts[RECORD_PARTS] = {&draft->key, &draft->value};
    struct encode_request wanted[RECORD_PARTS] = {0};
    struct decoding decoding;

    decoding_init_empty(&decoding, request);
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        if (body_schema(request, part) != NULL) {
            wanted[part] = read_encoding(&decoding, part);
            wanted[part].json = (struct string){(const char *)parts[part]->data, parts[part]->size};
            decoding.enabled = decoding.enabled || wanted[part].json.data != NULL;
        }
    }
    const bool begun = decoding.enabled && decoding_begin(&decoding, "encode");

    for (enum record_part part = RECORD_KEY; begun && part < RECORD_PARTS && !request->failed; part++) {
        struct schema_problem problem;
        struct encoded encoded;

        if (wanted[part].json.data != NULL &&
            decoding_check(&decoding,
                           schema_process_encode(decoding.process, &wanted[part], request->arena, &encoded, &problem),
                           tasks[part], &problem)) {
            *parts[part] = encoded.data;
            replace_header(request->arena, draft, string_of(schema_header_name(part)), encoded.header);
        }
    }
    decoding_deinit(&decoding);
    return !request->failed;
}
