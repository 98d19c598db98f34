/* See record_view.h. */
#include "cli/consume/record_view.h"

#include "common/base/base64.h"
#include "common/base/crc32c.h"
#include "common/schema/codec/json_scan.h"

#include <inttypes.h>
#include <unistd.h>

/* Adds every value of the options that a record must all match. */
static enum status add_terms(struct search *search, const struct arguments *arguments, struct schema_problem *problem)
{
    for (size_t contains = 0, header = 0, where = 0;;) {
        const struct search_terms terms = {.value = string_of(arguments_next(arguments, "contains", &contains)),
                                           .header = string_of(arguments_next(arguments, "header", &header)),
                                           .filter = string_of(arguments_next(arguments, "where", &where))};
        const enum status status = search_add(search, &terms, problem);

        if (status != STATUS_OK ||
            (terms.value.data == NULL && terms.header.data == NULL && terms.filter.data == NULL)) {
            return status;
        }
    }
}

/* False after an error line. */
static bool add_keys(struct record_view *view, const struct arguments *arguments)
{
    const bool base64 = arguments_has(arguments, "key-base64");
    struct schema_problem problem;
    size_t count = 0;
    size_t at = 0;

    view->has_text_key = arguments_has(arguments, "key");
    if (base64 && view->has_text_key) {
        cli_error("--key and --key-base64 cannot be used together");
        return false;
    }
    for (const char *key; (key = arguments_next(arguments, base64 ? "key-base64" : "key", &at)) != NULL; count++) {
        struct search_terms terms = {.exact_key = bytes_of_string(string_of(key))};

        if (base64 && (key[0] == '\0' || base64_read(string_of(key), &view->arena, &terms.exact_key) != STATUS_OK)) {
            cli_error("--key-base64: \"%s\" is not base64", key);
            return false;
        }
        const enum status status = search_add(view->search, &terms, &problem);

        ASSERT(status == STATUS_OK); /* only a filter can be malformed */
        view->exact_key = count == 0 ? terms.exact_key : (struct bytes){0};
        view->scalar_key = base64 || key[0] == '{' ? STRING_NULL : count == 0 ? string_of(key) : view->scalar_key;
    }
    return true;
}

static bool take_search(struct record_view *view, const struct arguments *arguments)
{
    static const char *const searching[] = {"key", "key-base64", "contains", "header", "where"};
    struct schema_problem problem;
    bool searches = false;

    for (size_t i = 0; i < ARRAY_COUNT(searching); i++) {
        searches = searches || arguments_has(arguments, searching[i]);
    }
    if (!searches) {
        return true;
    }
    if (search_create(&(struct search_terms){0}, &view->search, &problem) != STATUS_OK ||
        add_terms(view->search, arguments, &problem) != STATUS_OK) {
        cli_error("--where: %s", problem.text);
        cli_hint("for example: --where 'customer.city = \"Bern\" and total >= 100'");
        return false;
    }
    view->has_contained_text = arguments_has(arguments, "contains");
    return add_keys(view, arguments);
}

bool record_view_open(struct record_view *view, struct session *session, struct view_options options)
{
    const struct arguments *arguments = &session->cli->arguments;
    const bool decodes = options.decodes || arguments_has(arguments, "where");

    arena_init(&view->arena, SIZE_MAX / 2);
    view->options = options;
    view->options.given = NULL;
    view->suggests_decoding = !options.raw && isatty(STDOUT_FILENO) == 1;
    if (!take_search(view, arguments)) {
        return false;
    }
    view->schemas = decodes ? cli_schemas_open(session, options.given) : NULL;
    return !decodes || view->schemas != NULL;
}

void record_view_close(struct record_view *view)
{
    search_destroy(view->search);
    cli_schemas_close(view->schemas);
    arena_deinit(&view->arena);
}

static void report_reason(struct record_view *view, const struct placed_record *placed, enum record_part part)
{
    const struct decoded *decoded = &view->decoded[part];
    const uint32_t hash = crc32c(decoded->problem.data, decoded->problem.size);

    for (size_t i = 0; i < view->reason_count; i++) {
        if (view->reasons[i] == hash) {
            return;
        }
    }
    if (view->reason_count == VIEW_REASONS_MAX) {
        if (!view->told_more_reasons) {
            view->told_more_reasons = true;
            cli_note("warning: further reasons for not decoding are not shown");
        }
        return;
    }
    view->reasons[view->reason_count++] = hash;
    cli_note("warning: the %s of %.*s-%d@%" PRId64 " is not decoded: %.*s", part == RECORD_KEY ? "key" : "value",
             STRING_ARGS(placed->topic), placed->partition, placed->record->offset, STRING_ARGS(decoded->problem));
    if (decoded->missing && !view->hinted) {
        view->hinted = true;
        cli_schemas_hint(view->schemas);
    }
}

/* False if the part has a problem. */
static bool decode_part(struct record_view *view, const struct placed_record *placed, enum record_part part)
{
    codec_decode(view->schemas->codec, placed->record, part, &view->decoded[part]);
    if (view->decoded[part].problem.size > 0) {
        report_reason(view, placed, part);
    }
    if (view->decoded[part].doubt.size > 0 && !view->told_doubt[part]) {
        view->told_doubt[part] = true;
        cli_note("warning: the %s of %.*s-%d@%" PRId64 " is ambiguous, as later ones may be: %.*s",
                 part == RECORD_KEY ? "key" : "value", STRING_ARGS(placed->topic), placed->partition,
                 placed->record->offset, STRING_ARGS(view->decoded[part].doubt));
    }
    if (view->decoded[part].unverified && !view->told_unverified) {
        view->told_unverified = true;
        cli_note("warning: %.*s-%d@%" PRId64 " is decoded with the file, not with the schema that it names; if they "
                 "differ, the output may be wrong",
                 STRING_ARGS(placed->topic), placed->partition, placed->record->offset);
        cli_schemas_hint(view->schemas);
    }
    return view->decoded[part].problem.size == 0;
}

/* --key 17 does not find the key {"id":17} of a schema, and that must not look as if there were no such record. */
static void note_key_field(struct record_view *view, const struct record *record)
{
    struct decoded *key = &view->decoded[RECORD_KEY];

    if (view->scalar_key.data == NULL || view->key_field.data != NULL || !codec_is_needed(record, RECORD_KEY)) {
        return;
    }
    codec_decode(view->schemas->codec, record, RECORD_KEY, key);
    if (key->form == DECODED_SCHEMA && key->doubt.size == 0 && string_starts_with(key->json, STRING("{\""))) {
        const char *name = key->json.data + 2;
        const char *end = json_skip_value(name - 1, key->json.data + key->json.size);

        view->key_field = arena_copy_string(&view->arena, (struct string){name, (size_t)(end - 1 - name)});
    }
}

static bool is_found(struct record_view *view, const struct placed_record *placed)
{
    struct codec *codec = view->schemas != NULL ? view->schemas->codec : NULL;
    const enum search_verdict verdict = search_test(view->search, codec, placed->record);

    view->unsearched += verdict == SEARCH_UNDECODED;
    view->uncompared += filter_take_mismatch(search_filter(view->search)) && verdict == SEARCH_MISS;
    if (codec == NULL) {
        return verdict == SEARCH_MATCH;
    }
    if (verdict == SEARCH_MISS) {
        note_key_field(view, placed->record);
    }
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        if (verdict == SEARCH_UNDECODED && search_examines(view->search, part) && !decode_part(view, placed, part)) {
            view->lacks_schema = view->lacks_schema || view->decoded[part].missing;
        }
    }
    return verdict == SEARCH_MATCH;
}

/* A value of up to 8 bytes is more likely an integer whose first byte is zero. */
static void suggest_decoding(struct record_view *view, const struct record *record)
{
    struct schema_frame frame;

    if (record->value.size > sizeof(int64_t) && schema_frame_read(record, RECORD_VALUE, &frame) == STATUS_OK) {
        view->suggests_decoding = false;
        cli_note("the values seem to have a schema; --decode prints them as JSON");
    }
}

/* Such a record breaks the topic's consumers, but its text would pass for decoded JSON here. */
static void report_unframed(struct record_view *view, const struct placed_record *placed)
{
    const struct decoded *value = &view->decoded[RECORD_VALUE];

    if (!view->options.decodes || placed->record->value.data == NULL || value->form == DECODED_SCHEMA ||
        value->problem.size > 0 || !codec_topic_has_subject(view->schemas->codec, RECORD_VALUE)) {
        return;
    }
    if (view->unframed++ < VIEW_REASONS_MAX) {
        cli_note("warning: the value of %.*s-%d@%" PRId64 " has no schema id, although the subject %.*s-value exists",
                 STRING_ARGS(placed->topic), placed->partition, placed->record->offset, STRING_ARGS(placed->topic));
    }
}

bool record_view_admit(struct record_view *view, struct placed_record *placed)
{
    view->examined++;
    view->lacks_schema = false;
    if (view->schemas != NULL) {
        codec_set_topic(view->schemas->codec, placed->topic);
    }
    if (view->search != NULL && !is_found(view, placed)) {
        return false;
    }
    view->aborted += placed->outcome == OUTCOME_ABORTED;
    view->open += placed->outcome == OUTCOME_OPEN;
    if (view->schemas != NULL && !view->options.raw) {
        const bool key = !view->options.prints_keys || decode_part(view, placed, RECORD_KEY);
        const bool value = decode_part(view, placed, RECORD_VALUE);

        view->undecoded += !key || !value;
        view->undecoded_values += !value;
        report_unframed(view, placed);
        placed->decoded = view->decoded;
    } else if (view->suggests_decoding) {
        suggest_decoding(view, placed->record);
    }
    return true;
}

void record_view_refresh(struct record_view *view)
{
    if (view->schemas != NULL) {
        cli_schemas_expire(view->schemas);
    }
}

void record_view_report_search(struct record_view *view)
{
    struct filter *filter = search_filter(view->search);
    struct string text;

    while ((text = filter_take_notice(filter)).data != NULL || (text = filter_take_caveat(filter)).data != NULL) {
        cli_note("warning: %.*s", STRING_ARGS(text));
    }
    while ((text = filter_take_absent_field(filter)).data != NULL) {
        cli_note("warning: none of the compared records has the field %.*s", STRING_ARGS(text));
        cli_hint("give its whole path, such as customer.city; to see the fields: --decode --count 1 without --where");
    }
    if (view->key_field.data != NULL && !view->told_key_field) {
        view->told_key_field = true;
        cli_note("warning: the topic has keys with fields, which --key compares only with a whole JSON object");
        cli_hint("to search by a field: --where 'key.%.*s = %.*s'", STRING_ARGS(view->key_field),
                 STRING_ARGS(view->scalar_key));
    }
    if (view->unsearched == 0 || view->told_unsearched) {
        return;
    }
    view->told_unsearched = true;
    cli_note("warning: the search may be incomplete: %" PRId64 " of the records %s", view->unsearched,
             view->schemas != NULL ? "could not be decoded" : "seem to have a schema, and only bytes were compared");
    if (view->schemas == NULL) {
        cli_hint("add --decode");
    }
}

bool record_view_search_failed(const struct record_view *view)
{
    const bool failed =
        view->unsearched > 0 && (view->schemas != NULL || view->has_text_key || view->has_contained_text);

    if (failed) {
        cli_error("%" PRId64 " of the records could not be searched", view->unsearched);
    } else if (view->key_field.data != NULL) {
        cli_error("--key %.*s cannot match a key that has fields, such as key.%.*s", STRING_ARGS(view->scalar_key),
                  STRING_ARGS(view->key_field));
    }
    return failed || view->key_field.data != NULL;
}

void record_view_report(struct record_view *view, bool marked)
{
    if (view->undecoded > 1) {
        cli_note("warning: %" PRId64 " of the printed records are not decoded", view->undecoded);
    }
    if (view->unframed > VIEW_REASONS_MAX) {
        cli_note("warning: %" PRId64 " of the printed records have no schema id", view->unframed);
    }
    view->told_unsearched = false; /* the count may have grown */
    record_view_report_search(view);
    if (view->uncompared > 0) {
        cli_note("warning: %" PRId64 " of the records that were left out had a value that could not be compared",
                 view->uncompared);
    }
    if (!marked && view->aborted + view->open > 0) {
        cli_note("warning: the output includes records that are not committed: %" PRId64 " aborted, %" PRId64 " open",
                 view->aborted, view->open);
        cli_hint("to see which: --uncommitted without --format, --json, or %%x in --format");
    }
}
