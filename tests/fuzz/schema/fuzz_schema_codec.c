/* The table of _schemas, a registry's responses, the framing, the codec with JSON Schema, and the search. The input is
 * parts that end with the byte 0x1e: a filter, a key, a value, the value of its schema's header, JSON to encode, and
 * then the keys and values of _schemas. */
#include "common/base/encoding.h"
#include "common/base/varint.h"
#include "common/schema/codec/search.h"
#include "common/schema/registry_api.h"
#include "common/schema/table.h"
#include "tests/fuzz/fuzz.h"

#define SEPARATOR 0x1e
#define TABLE_BYTES_MAX 4096

struct table_source {
    struct schema_source source;
    struct schema_table *table;
};

static enum status find(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                        struct schema_definition *definition, struct schema_problem *problem)
{
    (void)arena;
    return schema_table_lookup(CONTAINER_OF(source, struct table_source, source)->table, key, definition, problem);
}

static struct string take_part(struct bytes *input)
{
    const uint8_t *end = memchr(input->data, SEPARATOR, input->size);
    const struct bytes part = fuzz_take(input, end != NULL ? (size_t)(end - input->data) : input->size);

    (void)fuzz_byte(input);
    return (struct string){(const char *)part.data, part.size};
}

static void append_sized(struct buffer *out, struct string text)
{
    uint8_t size[VARINT64_SIZE_MAX];

    buffer_append(out, size, varint_write(size, zigzag_encode((int64_t)text.size)));
    buffer_append(out, text.data, text.size);
}

/* Every version is found by its key, and its id is known. */
static void check_table(const struct schema_table *table)
{
    const struct schema_version *version;

    for (size_t at = 0; (version = schema_table_next(table, &at)) != NULL;) {
        const struct schema_key key = {.subject = version->subject, .version = version->version};

        ASSERT(schema_table_find(table, &key) == version->entry);
        ASSERT(schema_table_find(table, &(struct schema_key){.id = version->entry->definition.id}) != NULL);
    }
}

/* Returns a copy of the table that the rest of the input builds. Each value is also read as a registry's response. */
static struct schema_table *replay_all(struct bytes input, struct arena *arena)
{
    struct schema_table *texts = schema_table_create(SCHEMA_TABLE_TEXTS, TABLE_BYTES_MAX);
    struct schema_table *names = schema_table_create(SCHEMA_TABLE_NAMES, TABLE_BYTES_MAX);
    struct schema_definition definition;
    struct schema_problem problem;

    for (struct record record = {0}; input.size > 0; record.offset++) {
        record.key = bytes_of_string(take_part(&input));
        const struct string value = take_part(&input);

        record.value = bytes_of_string(value);
        schema_table_replay(texts, &record);
        schema_table_replay(names, &record);
        if (registry_response_read(&(struct schema_key){.id = 1, .versions = true}, 200, value, arena, &definition,
                                   &problem) == STATUS_OK) {
            ASSERT(definition.reference_count == 0 || definition.references[0].subject.data != NULL);
        }
        if (registry_response_read(&(struct schema_key){.id = 1}, 200, value, arena, &definition, &problem) ==
            STATUS_OK) {
            ASSERT(definition.text.data != NULL && definition.id == 1);
        }
    }
    check_table(texts);
    check_table(names);
    schema_table_destroy(names);
    return texts;
}

/* The console embeds the decoded text in its responses unchecked. */
static void check_decoding(struct codec *codec, const struct record *record, enum record_part part, struct arena *arena)
{
    struct json_value *value = NULL;
    struct decoded decoded;
    size_t error_at = 0;

    codec_decode(codec, record, part, &decoded);
    ASSERT((decoded.form == DECODED_RAW) == (decoded.json.data == NULL));
    ASSERT(codec_is_needed(record, part) || (decoded.form == DECODED_RAW && decoded.problem.data == NULL));
    if (decoded.form != DECODED_RAW) {
        ASSERT(utf8_valid(bytes_of_string(decoded.json)));
        ASSERT(json_read(decoded.json, arena, &value, &error_at) != STATUS_INVALID);
    }
}

/* A server tests the records that need no codec without one, which must not change their verdict. */
static void check_search(struct codec *codec, const struct search_terms *terms, const struct record *record)
{
    struct schema_problem problem;
    struct search *search = NULL;

    if (search_create(terms, &search, &problem) == STATUS_OK) {
        const enum search_verdict without = search_test(search, NULL, record);
        const enum search_verdict with = search_test(search, codec, record);

        ASSERT(with == without || codec_is_needed(record, RECORD_KEY) || codec_is_needed(record, RECORD_VALUE));
    }
    search_destroy(search);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(size > 0 ? data : (const uint8_t *)"", size);
    const struct string filter = take_part(&input);
    struct record record = {.key = bytes_of_string(take_part(&input))};
    struct encode_request request = {.schema = {.id = 1}, .part = RECORD_VALUE};
    struct table_source source = {.source = {.find = find}};
    struct schema_problem problem;
    struct buffer headers = {0};
    struct codec *codec = NULL;
    struct encoded encoded;
    struct arena arena;

    record.value = bytes_of_string(take_part(&input));
    const struct string header = take_part(&input);

    if (header.size > 0) {
        append_sized(&headers, string_of(schema_header_name(RECORD_VALUE)));
        append_sized(&headers, header);
        record.headers = buffer_bytes(&headers);
    }
    request.json = take_part(&input);
    arena_init(&arena, 4U << 20);
    source.table = replay_all(input, &arena);
    ASSERT(codec_create(&(struct codec_options){.source = &source.source}, &codec, &problem) == STATUS_OK);
    codec_set_topic(codec, STRING("a"));
    check_decoding(codec, &record, RECORD_KEY, &arena);
    check_decoding(codec, &record, RECORD_VALUE, &arena);
    check_search(codec, &(struct search_terms){.filter = filter}, &record);
    check_search(codec, &(struct search_terms){.exact_key = bytes_of_string(request.json)}, &record);
    check_search(codec, &(struct search_terms){.value = filter}, &record);
    if (codec_encode(codec, &request, &encoded, &problem) == STATUS_OK) {
        check_decoding(codec, &(struct record){.value = encoded.data}, RECORD_VALUE, &arena);
    }
    codec_destroy(codec);
    schema_table_destroy(source.table);
    buffer_deinit(&headers);
    arena_deinit(&arena);
    return 0;
}
