/* See search.h. */
#include "common/schema/codec/search.h"

#include "common/base/encoding.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

struct search_text {
    struct string text;
    struct search_text *next;
};

struct search {
    struct arena arena;
    struct search_text *exact_keys;
    struct search_text *exact_json; /* those of them that are JSON, as a decoder would print them */
    struct search_text *contained[RECORD_PARTS];
    struct search_text *headers;
    struct filter *filter; /* NULL if there is none */
    struct buffer scratch;
    struct schema_selection selections[RECORD_PARTS];
    bool filtered[RECORD_PARTS];
};

static struct string text_of_bytes(struct bytes bytes)
{
    return (struct string){(const char *)bytes.data, bytes.size};
}

static void push_search_text(struct search *search, struct search_text **list, struct string text)
{
    struct search_text *added = arena_need(&search->arena, 1, sizeof(*added));

    *added = (struct search_text){.text = arena_copy_string(&search->arena, text), .next = *list};
    *list = added;
}

static void add_search_text(struct search *search, struct search_text **list, struct string text)
{
    if (text.size > 0) {
        push_search_text(search, list, text);
    }
}

static bool has_search_text(const struct search_text *list, struct string text)
{
    while (list != NULL && !string_equal(list->text, text)) {
        list = list->next;
    }
    return list != NULL;
}

static void add_exact_key(struct search *search, struct string key)
{
    struct json_value *json = NULL;
    size_t error_at = 0;

    push_search_text(search, &search->exact_keys, key);
    buffer_clear(&search->scratch);
    if (key.size > 0 && json_read(key, &search->arena, &json, &error_at) == STATUS_OK &&
        json_append_value(&search->scratch, json)) {
        add_search_text(search, &search->exact_json, text_of_bytes(buffer_bytes(&search->scratch)));
    }
}

enum status search_add(struct search *search, const struct search_terms *terms, struct schema_problem *problem)
{
    if (terms->filter.size > 0 && filter_add(&search->filter, terms->filter, problem) != STATUS_OK) {
        return STATUS_INVALID;
    }
    if (terms->exact_key.data != NULL) {
        add_exact_key(search, text_of_bytes(terms->exact_key));
    }
    add_search_text(search, &search->contained[RECORD_KEY], terms->key);
    add_search_text(search, &search->contained[RECORD_VALUE], terms->value);
    add_search_text(search, &search->headers, terms->header);
    for (enum record_part part = RECORD_KEY; search->filter != NULL && part < RECORD_PARTS; part++) {
        search->filtered[part] = filter_examines(search->filter, part);
        filter_select(search->filter, part, &search->selections[part]);
    }
    return STATUS_OK;
}

enum status search_create(const struct search_terms *terms, struct search **search, struct schema_problem *problem)
{
    struct search *made = memory_alloc_zero(1, sizeof(*made));

    *search = NULL;
    /* The terms' lengths limit what is allocated. */
    arena_init(&made->arena, SIZE_MAX);
    if (search_add(made, terms, problem) != STATUS_OK) {
        search_destroy(made);
        return STATUS_INVALID;
    }
    *search = made;
    return STATUS_OK;
}

void search_destroy(struct search *search)
{
    if (search != NULL) {
        filter_destroy(search->filter);
        buffer_deinit(&search->scratch);
        arena_deinit(&search->arena);
        memory_free(search);
    }
}

bool search_examines(const struct search *search, enum record_part part)
{
    return search->filtered[part] || search->contained[part] != NULL ||
           (part == RECORD_KEY && search->exact_keys != NULL);
}

struct filter *search_filter(const struct search *search)
{
    return search != NULL ? search->filter : NULL;
}

static bool has_header(struct search *search, const struct record *record, struct string text)
{
    struct bytes rest = record->headers;
    struct record_header header;

    while (record_header_next(&rest, &header)) {
        buffer_clear(&search->scratch);
        buffer_append(&search->scratch, header.key.data, header.key.size);
        buffer_append(&search->scratch, "=", 1);
        buffer_append(&search->scratch, header.value.data, header.value.size);
        if (memmem(search->scratch.data, search->scratch.size, text.data, text.size) != NULL) {
            return true;
        }
    }
    return false;
}

/* `key` has 4 or 8 bytes. */
static bool is_exact_integer(struct search *search, struct bytes key)
{
    buffer_clear(&search->scratch);
    json_append_int64(&search->scratch, key.size == sizeof(int32_t) ? load_i32(key.data) : load_i64(key.data));
    return has_search_text(search->exact_keys, text_of_bytes(buffer_bytes(&search->scratch)));
}

static bool decodes_to_exact_key(struct search *search, struct bytes key, const struct decoded *decoded)
{
    const struct string json = decoded->json;

    if (decoded->doubt.size > 0 && key.size == sizeof(int64_t) && is_exact_integer(search, key)) {
        return true;
    }
    if (json.size >= 2 && json.data[0] == '"' &&
        has_search_text(search->exact_keys,
                        json_unescape((struct string){json.data + 1, json.size - 2}, &search->scratch))) {
        return true;
    }
    return has_search_text(search->exact_json, json);
}

/* Whether text begins and ends like a JSON object, array or string. Validating it would take longer than the search. */
static bool looks_like_json(struct string text)
{
    const char *end = text.data + text.size;
    const char *first = json_skip_space(text.data, end);

    while (end > first && json_skip_space(end - 1, end) == end) {
        end--;
    }
    return end - first >= 2 && ((*first == '{' && end[-1] == '}') || (*first == '[' && end[-1] == ']') ||
                                (*first == '"' && end[-1] == '"'));
}

struct filter_input search_input(struct bytes raw, const struct decoded *decoded)
{
    struct filter_input input = {.text = decoded->json, .source = FILTER_JSON, .doubtful = decoded->doubt.size > 0};

    if (raw.data == NULL) {
        input.text = STRING("null");
    } else if (decoded->json.data == NULL) {
        input.text = text_of_bytes(raw);
        input.source = looks_like_json(input.text) ? FILTER_JSON : FILTER_TEXT;
    } else if (decoded->type == SCHEMA_AVRO) {
        input.source = FILTER_AVRO;
    }
    return input;
}

/* The first text from `wanted` on that neither `one` nor `other` contains, or NULL. */
static const struct search_text *first_missing_text(struct search *search, const struct search_text *wanted,
                                                    struct string one, struct string other)
{
    while (wanted != NULL && (json_contains(one, wanted->text, &search->scratch) ||
                              json_contains(other, wanted->text, &search->scratch))) {
        wanted = wanted->next;
    }
    return wanted;
}

/* Updates *result, the filter's result so far. While that is unknown, it does not count against the part. */
static enum search_verdict test_part(struct search *search, struct codec *codec, const struct record *record,
                                     enum record_part part, enum filter_result *result)
{
    const struct bytes bytes = part == RECORD_KEY ? record->key : record->value;
    const struct string raw = text_of_bytes(bytes);
    const bool exact = part != RECORD_KEY || search->exact_keys == NULL || has_search_text(search->exact_keys, raw);
    const struct search_text *missing = first_missing_text(search, search->contained[part], raw, STRING_NULL);
    struct decoded decoded = {0};
    struct schema_frame frame;
    bool undecoded;

    if (exact && missing == NULL && !search->filtered[part]) {
        return SEARCH_MATCH;
    }
    if (search->filtered[part] && codec != NULL) {
        /* Most records fail the filter, and the members that it names are enough to see that. */
        const struct string excerpt = codec_excerpt(codec, record, part, &search->selections[part]);
        const struct filter_input input = {.text = excerpt, .source = FILTER_EXCERPT};

        if (excerpt.size > 0 && looks_like_json(excerpt) && filter_test(search->filter, part, &input) == FILTER_FALSE) {
            return SEARCH_MISS;
        }
    }
    if (codec != NULL) {
        codec_decode(codec, record, part, &decoded);
        undecoded = decoded.problem.data != NULL && decoded.form != DECODED_INTEGER;
    } else {
        undecoded = schema_frame_read(record, part, &frame) != STATUS_NOT_FOUND;
    }
    /* An integer needs no schema, so it is found without a codec too. */
    const bool integer = !exact && codec == NULL && !undecoded &&
                         (bytes.size == sizeof(int32_t) || bytes.size == sizeof(int64_t)) && !utf8_is_plain_text(bytes);
    const bool found = (exact || (integer && is_exact_integer(search, bytes)) ||
                        decodes_to_exact_key(search, bytes, &decoded)) &&
                       (missing == NULL || (json_contains(decoded.json, missing->text, &search->scratch) &&
                                            first_missing_text(search, missing->next, raw, decoded.json) == NULL));

    if (search->filtered[part] && (found || undecoded)) {
        if (search->selections[part].marked_times && decoded.form == DECODED_SCHEMA && decoded.type == SCHEMA_AVRO) {
            codec_decode_times(codec, record, part, &search->selections[part], &decoded);
        }
        struct filter_input input = search_input(bytes, &decoded);

        input.partial = undecoded;
        *result = filter_test(search->filter, part, &input);
    }
    if (found && *result != FILTER_FALSE) {
        return SEARCH_MATCH;
    }
    return undecoded ? SEARCH_UNDECODED : SEARCH_MISS;
}

enum search_verdict search_test(struct search *search, struct codec *codec, const struct record *record)
{
    enum filter_result result = FILTER_TRUE;
    bool undecoded = false;

    for (const struct search_text *header = search->headers; header != NULL; header = header->next) {
        if (!has_header(search, record, header->text)) {
            return SEARCH_MISS;
        }
    }
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        const enum search_verdict verdict =
            search_examines(search, part) ? test_part(search, codec, record, part, &result) : SEARCH_MATCH;

        if (verdict == SEARCH_MISS) {
            return SEARCH_MISS;
        }
        undecoded = undecoded || verdict == SEARCH_UNDECODED;
    }
    return undecoded || result != FILTER_TRUE ? SEARCH_UNDECODED : SEARCH_MATCH;
}
