/* Avro's schemas, decoder and encoder. JSON is written here with single quotes, and payloads in hexadecimal.
 * tests/conformance/record_schemas/serializers.py compares with Apache's library. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/varint.h"
#include "common/schema/avro/avro.h"

#include <stdlib.h>

#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define RECORD(name, fields) "{'type':'record','name':'" name "','fields':[" fields "]}"
#define FIELD(name, type) "{'name':'" name "','type':" type "}"
#define DEFAULT(name, type, value) "{'name':'" name "','type':" type ",'default':" value "}"
#define ARRAY(items) "{'type':'array','items':" items "}"
#define MAP(values) "{'type':'map','values':" values "}"
#define FIXED(more) "{'type':'fixed','name':'F'," more "}"
#define COLOUR "{'type':'enum','name':'Colour','symbols':['RED','BLUE']}"
#define MONEY FIXED("'size':3,'logicalType':'decimal','precision':6,'scale':2")
#define LIST RECORD("List", FIELD("next", "['null','List']"))
#define EVENTS "[" RECORD("A", FIELD("a", "'int'")) "," RECORD("B", DEFAULT("b", "'int'", "1")) "]"

struct example {
    const char *schema;
    const char *hex;
    const char *json;
};

static struct {
    struct arena arena;
    struct buffer out;
    struct schema_problem problem;
    void *schema;
} the;

static int set_up(void **state UNUSED)
{
    arena_init(&the.arena, 256U << 20);
    buffer_init(&the.out);
    return 0;
}

static void drop_schema(void)
{
    if (the.schema != NULL) {
        AVRO_FORMAT.destroy(the.schema);
        the.schema = NULL;
    }
}

static int tear_down(void **state UNUSED)
{
    drop_schema();
    buffer_deinit(&the.out);
    arena_deinit(&the.arena);
    return 0;
}

static struct string with_quotes(const char *text)
{
    char *copy = arena_need(&the.arena, strlen(text) + 1, 1);

    for (size_t i = 0; text[i] != 0; i++) {
        copy[i] = text[i] == '\'' ? '"' : text[i];
    }
    return string_of(copy);
}

static struct bytes from_hex(const char *hex)
{
    uint8_t *bytes = arena_need(&the.arena, strlen(hex) / 2, 1);

    for (size_t i = 0; i < strlen(hex) / 2; i++) {
        bytes[i] = (uint8_t)strtoul((char[]){hex[2 * i], hex[2 * i + 1], 0}, NULL, 16);
    }
    return bytes_of(bytes, strlen(hex) / 2);
}

static const char *text_of(const struct buffer *buffer)
{
    return arena_copy_string(&the.arena, (struct string){(const char *)buffer_bytes(buffer).data, buffer->size}).data;
}

/* The files are separated by bars. */
static enum status parse(const char *text)
{
    struct schema_file files[4];
    size_t count = 0;

    for (const char *at = with_quotes(text).data; *at != 0; at += *at == '|' ? 1 : 0) {
        files[count++] = (struct schema_file){.name = STRING("other"), .text = {at, strcspn(at, "|")}};
        at += strcspn(at, "|");
    }
    drop_schema();
    return AVRO_FORMAT.parse(files, count, &the.schema, &the.problem);
}

static void expect_ok(enum status status, const char *schema)
{
    if (status != STATUS_OK) {
        fail_msg("%s: %s", schema, the.problem.text);
    }
}

static void expect_problem(enum status status, const char *part)
{
    if (status == STATUS_OK || strstr(the.problem.text, with_quotes(part).data) == NULL) {
        fail_msg("expected \"%s\", got \"%s\"", part, status == STATUS_OK ? "success" : the.problem.text);
    }
}

static enum status decode(struct bytes payload)
{
    buffer_clear(&the.out);
    return AVRO_FORMAT.decode(the.schema, NULL, payload, NULL, &the.out, &the.problem);
}

static enum status encode(const char *json)
{
    struct json_value *value;
    size_t error_at;

    assert_int_equal(json_read(string_of(json), &the.arena, &value, &error_at), STATUS_OK);
    buffer_clear(&the.out);
    return AVRO_FORMAT.encode(the.schema, NULL, value, &the.out, &the.problem);
}

static void expect_decoded(const struct example *example)
{
    expect_ok(parse(example->schema), example->schema);
    expect_ok(decode(from_hex(example->hex)), example->schema);
    assert_string_equal(text_of(&the.out), with_quotes(example->json).data);
}

static void expect_encoded(const struct example *example)
{
    expect_ok(parse(example->schema), example->schema);
    expect_ok(encode(with_quotes(example->json).data), example->schema);
    if (!bytes_equal(buffer_bytes(&the.out), from_hex(example->hex))) {
        fail_msg("%s: %s is not encoded as %s", example->schema, example->json, example->hex);
    }
}

static const struct example BOTH_WAYS[] = {
    {"'null'", "", "null"},
    {"'boolean'", "01", "true"},
    {"'int'", "ffffffff0f", "-2147483648"},
    {"'long'", "feffffffffffffffff01", "9223372036854775807"},
    {"'float'", "cdcccc3d", "0.1"},
    {"'double'", "000000000000f87f", "'NaN'"},
    {"'string'", "08c3bc220a", "'\xc3\xbc\\'\\n'"},
    {"'bytes'", "00ff", "'AP8='"},
    {ARRAY("'bytes'"), "040400ff0000", "['AP8=','']"},
    {MAP("'int'"), "0402610202610400", "{'a':1,'a':2}"},
    {COLOUR, "02", "'BLUE'"},
    {LIST, "0200", "{'next':{'next':null}}"},
    {LOGICAL("int", "date"), "01", "'1969-12-31'"},
    {LOGICAL("int", "time-millis"), "01", "'-00:00:00.001'"},
    {LOGICAL("long", "time-micros"), "ffffffffffffffffff01", "'-2562047788:00:54.775808'"},
    {LOGICAL("long", "timestamp-millis"), "ffffffffffffffffff01", "'-292275055-05-16T16:47:04.192Z'"},
    {LOGICAL("long", "timestamp-nanos"), "feffffffffffffffff01", "'2262-04-11T23:47:16.854775807Z'"},
    {LOGICAL("long", "local-timestamp-micros"), "01", "'1969-12-31T23:59:59.999999'"},
    {MONEY, "fffb32", "-12.30"},
    {ARRAY(LOGICAL("bytes", "big-decimal")), "0206027b0300", "[123e2]"},
    {FIXED("'size':16,'logicalType':'uuid'"), "123e4567e89b12d3a456426614174000",
     "'123e4567-e89b-12d3-a456-426614174000'"},
    {FIXED("'size':12,'logicalType':'duration'"), "0100000002000000ffffffff",
     "{'months':1,'days':2,'milliseconds':4294967295}"},
    /* Invalid logical types are ignored. */
    {LOGICAL("long", "date"), "02", "1"},
    {FIXED("'size':1,'logicalType':'decimal','precision':3"), "01", "'AQ=='"},
    {FIXED("'size':1,'logicalType':'uuid'"), "01", "'AQ=='"},
    /* A branch is named only if another could print the same. */
    {"['null','string','long']", "0402", "1"},
    {"['int','long']", "0202", "{'long':1}"},
    {"['string'," COLOUR "]", "0200", "{'Colour':'RED'}"},
    {"['string','float']", "020000803f", "1"},
    {"['string','float']", "020000807f", "{'float':'Infinity'}"},
    {"['string','float']", "00064e614e", "'NaN'"},
    {"['null','float']", "020000807f", "'Infinity'"},
    {"['int','long'," MAP("'int'") "]", "040206696e740200", "{'map':{'int':1}}"},
    {"['int'," MAP("'int'") "]", "020206696e740200", "{'int':1}"},
    {"['int'," RECORD("R", FIELD("int", "'int'")) "]", "0202", "{'int':1}"},
    /* Namespaces are inherited, and a name may be used before it is defined, also in another file. */
    {RECORD("n.R", FIELD("a", "['string','Colour']") "," FIELD("b", COLOUR)), "020002",
     "{'a':{'n.Colour':'RED'},'b':'BLUE'}"},
    {RECORD("x.A", FIELD("b", "'y.B'")) "|" RECORD("y.B", FIELD("n", "'int'")) "|'x.A'", "02", "{'b':{'n':1}}"},
    {COLOUR "|" RECORD("A", FIELD("c", COLOUR)) "|" RECORD("n.R", FIELD("c", "'Colour'")), "00", "{'c':'RED'}"},
};

static void values_are_decoded_and_encoded_again(void **state UNUSED)
{
    for (size_t i = 0; i < ARRAY_COUNT(BOTH_WAYS); i++) {
        expect_decoded(&BOTH_WAYS[i]);
        expect_encoded(&BOTH_WAYS[i]);
    }
    expect_decoded(&(struct example){ARRAY("'int'"), "03040204020600", "[1,2,3]"});
}

static void a_payload_that_is_cut_or_too_long_is_refused(void **state UNUSED)
{
    for (size_t i = 0; i < ARRAY_COUNT(BOTH_WAYS); i++) {
        const struct bytes payload = from_hex(arena_format(&the.arena, "%s00", BOTH_WAYS[i].hex).data);

        expect_ok(parse(BOTH_WAYS[i].schema), BOTH_WAYS[i].schema);
        for (size_t size = 0; size <= payload.size && strcmp(BOTH_WAYS[i].schema, "'bytes'") != 0; size++) {
            if (size != payload.size - 1) {
                expect_problem(decode(bytes_of(payload.data, size)),
                               size < payload.size ? "ends within" : "takes only");
            }
        }
    }
}

static void the_encoder_takes_defaults_and_other_spellings(void **state UNUSED)
{
    static const struct example examples[] = {
        {RECORD("R", FIELD("a", "'int'") "," FIELD("b", "'int'")), "0204", "{'b':2,'a':1}"},
        {RECORD("R", DEFAULT("a", "'bytes'", "'\\u00ff'") "," DEFAULT("b", "['null','int']", "3")), "02ff0206", "{}"},
        {RECORD("R", DEFAULT("a", MONEY, "'\\u0000\\u0000a'") "," DEFAULT("b", EVENTS, "{}")), "0000610202", "{}"},
        {RECORD("R", DEFAULT("a", "'int'", "'invalid'")), "02", "{'a':1}"},
        {"['null','string']", "020261", "{'string':'a'}"},
        {"['null'," LIST "]", "0200", "{'List':{'next':null}}"},
        {"['int','long']", "028080808010", "2147483648"},
        {EVENTS, "0002", "{'a':1}"},
        {"['null'," LOGICAL("long", "timestamp-millis") "]", "0202", "1"},
        {LOGICAL("long", "timestamp-millis"), "00", "'1970-01-01T01:00:00+01:00'"},
        {MONEY, "000096", "'1.5'"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(examples); i++) {
        expect_encoded(&examples[i]);
    }
}

static void an_invalid_schema_is_explained(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"{", "line 1, column 2: the schema is not valid JSON"},
        {"{'name':'a'}", "is not an Avro type"},
        {RECORD("n.R", FIELD("a", "'Other'")), "n.Other is not defined"},
        {RECORD("R", FIELD("a", COLOUR) "," FIELD("b", RECORD("Colour", ""))), "Colour is defined twice"},
        {RECORD("R", FIELD("a", "'int'") "," FIELD("a", "'int'")), "R has 'a' twice"},
        {RECORD("R", "{'name':'a'}"), "a field of R lacks"},
        {RECORD("R", FIELD("\xff", "'int'")), "not UTF-8"},
        {"{'type':'record','fields':[]}", "has no name"},
        {"{'type':'enum','name':'E'}", "has no array 'symbols'"},
        {"{'type':'enum','name':'E','symbols':[1]}", "not a string"},
        {"{'type':'array'}", "has no items"},
        {FIXED("'size':-1"), "no valid 'size'"},
        {"['int','int']", "a union has 'int' twice"},
        {"['int',['long']]", "contains a union"},
        {"7|'int'", "in the reference other: "},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_problem(parse(cases[i][0]), cases[i][1]);
    }
}

static void an_invalid_payload_is_explained(void **state UNUSED)
{
    static const char *const cases[][3] = {
        {RECORD("R", FIELD("a", ARRAY(MAP("'boolean'")))), "040002026b02", "a[1].k: a boolean is neither"},
        {"'int'", "8080808010", "more than 32 bits"},
        {"'string'", "01", "negative"},
        {"'string'", "02ff", "not UTF-8"},
        {COLOUR, "04", "no symbol 2"},
        {"['null']", "01", "no branch -1"},
        {LOGICAL("bytes", "big-decimal"), "0400", "not a big-decimal"},
        {ARRAY("'null'"), "ffffffffffffffffff0100", "a block claims"},
        {RECORD("R", FIELD("again", "'R'")), "", "again.again: the value is nested"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_ok(parse(cases[i][0]), cases[i][0]);
        expect_problem(decode(from_hex(cases[i][1])), cases[i][2]);
    }
}

static void a_value_that_does_not_fit_is_explained(void **state UNUSED)
{
    static const char *const cases[][3] = {
        {RECORD("R", FIELD("a", ARRAY("['null','int']"))), "{'a':[1,'x']}", "a[1]: expected an integer of 32 bits"},
        {"'int'", "2147483648", "32 bits"},
        {"'long'", "1.5", "64 bits, not 1.5"},
        {"'float'", "1e39", "a float"},
        {"'string'", "'\xff'", "not UTF-8"},
        {"'bytes'", "'a'", "base64"},
        {FIXED("'size':2"), "'AQ=='", "expected 2 bytes, not 1"},
        {COLOUR, "'red'", "one of (RED, BLUE), not 'red'"},
        {"['int','string']", "true", "one of (int, string), not true"},
        {LIST, "{}", "next: the field is missing"},
        {LIST, "{'next':null,'nxet':1}", "nxet: the record List has no such field"},
        {RECORD("R", DEFAULT("a", "'int'", "null")), "{}", "a: the field is missing and its default is invalid"},
        {RECORD("R", DEFAULT("a", "'R'", "{}")), "{}", "nested more than"},
        {"[" RECORD("A", "") "," RECORD("B", "") "]", "{}", "fits both A and B"},
        {MONEY, "1.234", "only 2 decimal places"},
        {MONEY, "10000", "precision of 6 digits"},
        {LOGICAL("int", "date"), "'2023-02-29'", "expected a date such as"},
        {LOGICAL("int", "date"), "'+9999999-01-01'", "range"},
        {LOGICAL("long", "timestamp-nanos"), "'2263-01-01T00:00:00Z'", "range"},
        {LOGICAL("int", "time-millis"), "'00:00:00.0001'", "only 3 decimal places"},
        {FIXED("'size':16,'logicalType':'uuid'"), "'123'", "expected a UUID"},
        {FIXED("'size':12,'logicalType':'duration'"), "{'months':1}", "expected a duration"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_ok(parse(cases[i][0]), cases[i][0]);
        expect_problem(encode(with_quotes(cases[i][1]).data), cases[i][2]);
    }
}

/* Optional records within each other, each with `copies` fields of the next, which default to {}. */
static const char *nested_schema(int depth, int copies)
{
    const char *text = "'null'";

    for (int i = 0; i < depth; i++) {
        const char *value = i == 0 ? "null" : "{}";
        const char *fields = arena_format(&the.arena, DEFAULT("f0", "[%s]", "%s"), text, value).data;

        for (int k = 1; k < copies && i > 0; k++) {
            fields = arena_format(&the.arena, "%s," DEFAULT("f%d", "'R%d'", "{}"), fields, k, i - 1).data;
        }
        text = arena_format(&the.arena, RECORD("R%d", "%s"), i, fields).data;
    }
    return text;
}

static void depth_time_and_output_are_bounded(void **state UNUSED)
{
    static const uint8_t zeros[SCHEMA_DEPTH_MAX + 1];

    expect_ok(parse(nested_schema(SCHEMA_DEPTH_MAX, 1)), "the deepest");
    expect_ok(decode(bytes_of(zeros, SCHEMA_DEPTH_MAX)), "the deepest");
    expect_ok(encode(text_of(&the.out)), "the deepest");
    expect_ok(parse(nested_schema(SCHEMA_DEPTH_MAX + 1, 1)), "too deep");
    expect_problem(decode(bytes_of(zeros, sizeof(zeros))), "nested more than");
    expect_problem(parse(nested_schema(JSON_DEPTH_MAX + 1, 1)), "nested more than");
    expect_ok(parse(nested_schema(40, 2)), "2^40 defaults");
    expect_problem(encode("{}"), "too many steps");
    expect_ok(parse(ARRAY("'null'")), "2^23 nulls");
    expect_problem(decode(from_hex("8080800800")), "exceeds 16 MiB");
}

/* Decodes a record of two fields, and selects the second: `last`, which is 7. */
static enum status skip_field(const char *type, const char *hex)
{
    const struct schema_selection last = {.names = {STRING("last")}, .count = 1};
    const struct string schema =
        arena_format(&the.arena, RECORD("Outer", FIELD("first", "%s") "," FIELD("last", "'int'")), type);

    expect_ok(parse(schema.data), type);
    buffer_clear(&the.out);
    return AVRO_FORMAT.decode(the.schema, NULL, from_hex(arena_format(&the.arena, "%s0e", hex).data), &last, &the.out,
                              &the.problem);
}

static void fields_that_are_not_selected_are_skipped(void **state UNUSED)
{
    for (const struct example *next = BOTH_WAYS; next < BOTH_WAYS + ARRAY_COUNT(BOTH_WAYS); next++) {
        /* These two kinds of schema cannot be the type of a field as they are. */
        if (strcmp(next->schema, "'bytes'") != 0 && strchr(next->schema, '|') == NULL) {
            expect_ok(skip_field(next->schema, next->hex), next->schema);
            assert_string_equal(text_of(&the.out), "{\"last\":7}");
        }
    }
    expect_problem(skip_field("'string'", "10"), "ends within");
    expect_problem(skip_field(ARRAY("'null'"), "808080088080800800"), "exceeds 16 MiB");
    expect_problem(skip_field(RECORD("Endless", FIELD("next", "'Endless'")), ""), "nested more than");
}

struct generator {
    struct prng prng;
    struct buffer schema;
    int names;
};

static void append_long(struct buffer *payload, int64_t number)
{
    uint8_t bytes[VARINT64_SIZE_MAX];

    buffer_append(payload, bytes, varint_write(bytes, zigzag_encode(number)));
}

static void generate(struct generator *generator, int kind, int depth, struct buffer *payload);

/* The kinds below SIMPLE_KINDS contain no other type. A union has each kind once at most. */
enum { SIMPLE_KINDS = 11, KIND_ARRAY = SIMPLE_KINDS, KIND_MAP, KIND_RECORD, KIND_OTHER_RECORD, KIND_UNION, KINDS };

static void generate_any(struct generator *generator, int depth, struct buffer *payload)
{
    generate(generator, (int)prng_below(&generator->prng, depth > 3 ? SIMPLE_KINDS : KINDS), depth + 1, payload);
}

static void generate_simple(struct generator *generator, int kind, struct buffer *payload)
{
    /* The two alternatives of each kind, with a value of each; NULL for a random number. */
    static const char *const types[SIMPLE_KINDS][4] = {
        {"'null'", "", "'null'", ""},
        {"'boolean'", "00", "'boolean'", "01"},
        {"'int'", NULL, LOGICAL("int", "date"), NULL},
        {LOGICAL("long", "timestamp-micros"), NULL, "'long'", NULL},
        {"'float'", "0000c07f", "'float'", "00000080"},
        {"'double'", "000000000000f0ff", "'double'", "0100000000000000"},
        {"'string'", "064e614e", "'string'", "00"},
        {"{'type':'bytes','logicalType':'decimal','precision':9}", "04ff7f", "'bytes'", "0635a34d"},
        {"{'type':'enum','name':'T%d','symbols':['a','NaN']}", "02", "{'type':'fixed','name':'T%d','size':0}", ""},
        {"{'type':'fixed','name':'T%d','size':12,'logicalType':'duration'}", "010000000200000003000000",
         "{'type':'fixed','name':'T%d','size':2,'logicalType':'decimal','precision':4,'scale':4}", "ffff"},
        {RECORD("T%d", ""), "", RECORD("T%d", FIELD("null", "'null'")), ""},
    };
    const char *const *type = &types[kind][2 * prng_below(&generator->prng, 2)];
    const uint64_t shift = (kind == 2 ? 32 : 0) + prng_below(&generator->prng, 32);

    buffer_append_format(&generator->schema, type[0], generator->names++);
    if (type[1] == NULL) {
        append_long(payload, (int64_t)prng_next(&generator->prng) >> shift);
    } else {
        buffer_append(payload, from_hex(type[1]).data, strlen(type[1]) / 2);
    }
}

static void generate_union(struct generator *generator, int depth, struct buffer *payload)
{
    const int chosen = (int)prng_below(&generator->prng, KIND_UNION);
    const uint64_t rarity = 3 + prng_below(&generator->prng, 12);
    struct buffer unused;

    buffer_init(&unused);
    for (int kind = 0, index = 0; kind < KIND_UNION; kind++) {
        if (kind == chosen) {
            append_long(payload, index);
        } else if (prng_below(&generator->prng, rarity) != 0) {
            continue;
        }
        buffer_append(&generator->schema, index++ == 0 ? "[" : ",", 1);
        generate(generator, kind, depth + 1, kind == chosen ? payload : &unused);
    }
    buffer_append(&generator->schema, "]", 1);
    buffer_deinit(&unused);
}

/* Appends a random type and a value of it. Keys and fields have names that a branch could have. */
static void generate(struct generator *generator, int kind, int depth, struct buffer *payload)
{
    static const char *const names[] = {"int", "float", "string", "map"};
    const char *name = names[prng_below(&generator->prng, ARRAY_COUNT(names))];

    if (kind < SIMPLE_KINDS) {
        generate_simple(generator, kind, payload);
    } else if (kind == KIND_UNION) {
        generate_union(generator, depth, payload);
    } else if (kind >= KIND_RECORD) {
        buffer_append_format(&generator->schema, "{'type':'record','name':'T%d','fields':[{'name':'%s','type':",
                             generator->names++, name);
        generate_any(generator, depth, payload);
        buffer_append(&generator->schema, "}]}", 3);
    } else {
        buffer_append_format(&generator->schema, "%s",
                             kind == KIND_MAP ? "{'type':'map','values':" : "{'type':'array','items':");
        append_long(payload, 1);
        if (kind == KIND_MAP) {
            append_long(payload, (int64_t)strlen(name));
            buffer_append(payload, name, strlen(name));
        }
        generate_any(generator, depth, payload);
        append_long(payload, 0);
        buffer_append(&generator->schema, "}", 1);
    }
}

static void generated_unions_keep_their_branches(void **state UNUSED)
{
    struct generator generator = {.names = 0};
    struct buffer payload;

    buffer_init(&generator.schema);
    buffer_init(&payload);
    for (uint64_t seed = 0; seed < 5000; seed++) {
        prng_init(&generator.prng, seed);
        generate_union(&generator, 0, &payload);
        const char *schema = text_of(&generator.schema);

        expect_ok(parse(schema), schema);
        expect_ok(decode(buffer_bytes(&payload)), schema);
        const char *json = text_of(&the.out);

        expect_ok(encode(json), schema);
        if (!bytes_equal(buffer_bytes(&the.out), buffer_bytes(&payload))) {
            fail_msg("%s: %s is encoded differently", schema, json);
        }
        buffer_clear(&generator.schema);
        buffer_clear(&payload);
        arena_reset(&the.arena);
    }
    buffer_deinit(&generator.schema);
    buffer_deinit(&payload);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(values_are_decoded_and_encoded_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_payload_that_is_cut_or_too_long_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_encoder_takes_defaults_and_other_spellings, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_invalid_schema_is_explained, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_invalid_payload_is_explained, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_value_that_does_not_fit_is_explained, set_up, tear_down),
        cmocka_unit_test_setup_teardown(depth_time_and_output_are_bounded, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fields_that_are_not_selected_are_skipped, set_up, tear_down),
        cmocka_unit_test_setup_teardown(generated_unions_keep_their_branches, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
