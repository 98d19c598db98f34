/* Parsing Protobuf schemas: their two forms, imports, message indexes, and the limits that protect libprotobuf. */
#include "common/base/base64.h"
#include "tests/unit/protobuf/support.h"

#include <sys/mman.h>
#include <unistd.h>

static void expect_refused_files(const struct schema_file *files, size_t count, enum status status, const char *words)
{
    struct schema_problem problem = {{0}};
    void *schema;
    const enum status found = PROTOBUF_FORMAT.parse(files, count, &schema, &problem);

    assert_contains(problem.text, words);
    assert_int_equal(found, status);
}

static void expect_refused(const char *text, enum status status, const char *words)
{
    expect_refused_files(&(struct schema_file){.text = string_of(text)}, 1, status, words);
}

/* Destroys the schema. */
static void expect_json(void *schema, const char *hex, const char *json)
{
    struct schema_problem problem;
    struct buffer payload = {0};
    struct buffer out = {0};

    append_hex(&payload, hex);
    assert_int_equal(decode_bytes(schema, buffer_bytes(&payload), &out, &problem), STATUS_OK);
    assert_string_equal(out.data, json);
    buffer_deinit(&payload);
    buffer_deinit(&out);
    PROTOBUF_FORMAT.destroy(schema);
}

/* Replaces `text` by the base64 of the bytes. */
static const char *base64_of(const char *hex, struct buffer *text)
{
    struct buffer bytes = {0};

    append_hex(&bytes, hex);
    buffer_clear(text);
    base64_append(text, buffer_bytes(&bytes));
    buffer_append(text, "\n", 2);
    buffer_deinit(&bytes);
    return (const char *)text->data;
}

static void repeat(struct buffer *text, const char *part, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buffer_append(text, part, strlen(part));
    }
    *buffer_reserve(text, 1) = 0;
}

static void a_descriptor_in_base64_is_a_schema(void **state UNUSED)
{
    struct buffer text = {0};

    /* message M { int32 a = 1; } in proto3, then the same with the syntax "editions" */
    expect_json(parse_text(base64_of("220e 0a014d 1209 0a0161 1801 2001 2805 6206 70726f746f33", &text)), "",
                "{\"a\":0}");
    expect_refused(base64_of("220e 0a014d 1209 0a0161 1801 2001 2805 6208 65646974696f6e73", &text),
                   STATUS_UNSUPPORTED, "editions are not supported");
    expect_refused(base64_of("220e 0a014d 1209 0a0132 1801 2001 2805", &text), STATUS_INVALID, "begins with a digit");
    expect_refused(base64_of("2203 0a0100", &text), STATUS_INVALID, "\"?\" is not a valid identifier");
    expect_refused(base64_of("22ff", &text), STATUS_INVALID, "not of a FileDescriptorProto");
    buffer_deinit(&text);
}

static void errors_name_their_place(void **state UNUSED)
{
    expect_refused(PROTO3 "\nmessage M { int32 a 1; }", STATUS_INVALID, "line 2, column 21: Missing field number");
    expect_refused(PROTO3 "message M { Other a = 1; }", STATUS_INVALID, "M.a: \"Other\" is not defined");
    expect_refused(PROTO3 "message M { int32 a = 1; int32 b = 1; }", STATUS_INVALID, "M.b: Field number 1");
    expect_refused("// A comment.\nedition = \"2023\"; message M {}", STATUS_UNSUPPORTED, "editions");
}

static void what_registries_accept_is_accepted(void **state UNUSED)
{
    expect_json(parse_text("\xef\xbb\xbf message M { optional int32 a = 1 [default = 5]; }"), "", "{}");
    /* Options without a definition, a service, and names that libprotobuf 3.21 takes for conflicts in proto3. */
    expect_json(parse_text(PROTO3 "option (x.y) = { a: 1 }; service S { rpc Get(A) returns (B); }"
                                  "message M { int32 foo_bar = 1 [(z) = true]; int32 foobar = 2; reserved 3; }"),
                "0801 1002", "{\"foo_bar\":1,\"foobar\":2}");
    /* Confluent's registry has printed maps like this. */
    expect_json(parse_text(PROTO3 "message M { repeated TagsEntry tags = 1;"
                                  "message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }"),
                "0a05 0a0161 1001", "{\"tags\":{\"a\":1}}");
}

/* Left to themselves, versions of libprotobuf disagree on these. */
static void the_version_of_the_library_does_not_matter(void **state UNUSED)
{
    struct buffer text = {0};

    expect_json(parse_text("message M { optional E e = 1; } enum E { E_ON = 0; on = 1; }"), "0801", "{\"e\":\"on\"}");
    expect_json(parse_text(PROTO3 "message M { bool a = 1 [json_name = 'x']; bytes b = 2 [json_name = 'x']; }"), "",
                "{\"a\":false,\"b\":\"\"}");
    expect_json(parse_text("message M { repeated AEntry a = 1; optional option map_entry = 2; message option {}\r\n"
                           " \tmessage AEntry { /* \xc3\xa4\n */\toption /* map_entry */\tmap_entry = true;"
                           "optional string key = 1; optional int32 value = 2; } }"),
                "0a05 0a0161 1001 1200", "{\"a\":{\"a\":1},\"map_entry\":{}}");
    expect_refused(PROTO3 "message M { int32 a = 19000; }", STATUS_INVALID, "19999 are reserved");
    /* map<int32, int32> a = 1, but with the type of a group, which makes the entry an ordinary message. */
    expect_json(parse_text(base64_of("2240 0a014d 1211 0a0161 1801 2003 280a 3206 41456e747279 1a28 0a06 41456e747279"
                                     "120b 0a036b6579 1801 2001 2805 120d 0a0576616c7565 1802 2001 2805 3a02 3801",
                                     &text)),
                "0b 0801 0c", "{\"a\":[{\"key\":1}]}");
    /* A descriptor with the syntax "x", and one in proto3 that also has an edition. */
    expect_refused(base64_of("2203 0a014d 6201 78", &text), STATUS_INVALID, "neither proto2 nor proto3");
    expect_json(parse_text(base64_of("220e 0a014d 1209 0a0161 1801 2001 2805 6206 70726f746f33 7001", &text)), "",
                "{\"a\":0}");

    buffer_clear(&text);
    repeat(&text, "message M {", SCHEMA_INDEXES_MAX - 1);
    repeat(&text, "}", SCHEMA_INDEXES_MAX - 1);
    expect_json(parse_text((const char *)text.data), "", "{}");
    buffer_deinit(&text);
}

static void the_library_logs_nothing(void **state UNUSED)
{
    const struct schema_file without_syntax = {.text = STRING("message M {}")};
    const int original = dup(STDERR_FILENO);
    const int log = memfd_create("log", 0);
    struct schema_problem problem;
    void *schema;

    assert_int_equal(dup2(log, STDERR_FILENO), STDERR_FILENO);
    const enum status status = PROTOBUF_FORMAT.parse(&without_syntax, 1, &schema, &problem);

    assert_int_equal(dup2(original, STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(status, STATUS_OK);
    assert_int_equal(lseek(log, 0, SEEK_END), 0);
    PROTOBUF_FORMAT.destroy(schema);
    close(original);
    close(log);
}

static void every_built_in_file_can_be_imported(void **state UNUSED)
{
    static const char *const PATHS[] = {
        "google/protobuf/any", "google/protobuf/api", "google/protobuf/descriptor", "google/protobuf/duration",
        "google/protobuf/empty", "google/protobuf/field_mask", "google/protobuf/source_context",
        "google/protobuf/struct", "google/protobuf/timestamp", "google/protobuf/type", "google/protobuf/wrappers",
        "google/type/calendar_period", "google/type/color", "google/type/date", "google/type/datetime",
        "google/type/dayofweek", "google/type/decimal", "google/type/expr", "google/type/fraction",
        "google/type/interval", "google/type/latlng", "google/type/localized_text", "google/type/money",
        "google/type/month", "google/type/phone_number", "google/type/postal_address", "google/type/quaternion",
        "google/type/timeofday", "confluent/meta", "confluent/type/decimal", "confluent/type/variant",
        "confluent/types/decimal"};
    struct buffer text = {0};

    repeat(&text, PROTO3, 1);
    for (size_t i = 0; i < ARRAY_COUNT(PATHS); i++) {
        buffer_append_format(&text, "import '%s.proto';", PATHS[i]);
    }
    repeat(&text, "message M { google.type.Money price = 1 [(confluent.field_meta) = { doc: 'net' }]; }", 1);
    expect_json(parse_text((const char *)text.data), "0a07 0a03455552 1005",
                "{\"price\":{\"currency_code\":\"EUR\",\"units\":5,\"nanos\":0}}");
    buffer_deinit(&text);
}

static void references_are_resolved_in_any_order(void **state UNUSED)
{
    struct schema_file files[] = {
        {STRING("b.proto"), STRING(PROTO3 "package b; import 'google/type/date.proto';"
                                          "message B { google.type.Date date = 1; }")},
        {STRING("google/type/date.proto"), STRING(PROTO3 "package google.type; message Date { int32 own = 1; }")},
        {STRING("a.proto"), STRING(PROTO3 "import 'b.proto'; message A { b.B b = 1; }")},
    };
    struct schema_problem problem;
    void *schema;

    assert_int_equal(PROTOBUF_FORMAT.parse(files, 3, &schema, &problem), STATUS_OK);
    expect_json(schema, "0a04 0a02 0807", "{\"b\":{\"date\":{\"own\":7}}}");
    expect_refused_files(files + 1, 2, STATUS_INVALID, "not defined; the import \"b.proto\" is not among");
    files[1].text = STRING(PROTO3 "import 'b.proto';");
    expect_refused_files(files, 3, STATUS_INVALID, "the import of \"b.proto\" is circular");
    files[1].text = STRING(PROTO3 "message {");
    expect_refused_files(files, 3, STATUS_INVALID, "google/type/date.proto: line 1");
}

static void imports_are_listed_without_the_built_in_ones(void **state UNUSED)
{
    struct string *names;
    struct arena arena;

    arena_init(&arena, 1U << 20);
    assert_int_equal(protobuf_imports(STRING("import 'a/b.proto'; import 'google/protobuf/any.proto'; // import 'c';\n"
                                             "import public 'd.proto';"), &arena, &names), 2);
    assert_true(string_is(names[0], "a/b.proto") && string_is(names[1], "d.proto"));
    assert_int_equal(protobuf_imports(STRING("import 'a.proto'; message {"), &arena, &names), 0);
    arena_deinit(&arena);
}

static void messages_are_found_by_name_and_by_indexes(void **state UNUSED)
{
    void *schema = parse_text(PROTO3 "package p; message A { message X {} }"
                                     "message B { map<int32, int32> m = 1; message C {} message X {} }");
    struct schema_problem problem;
    struct message_indexes found;
    struct buffer out = {0};

    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING_NULL, &found, &problem), STATUS_OK);
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "p.A"));
    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING("C"), &found, &problem), STATUS_OK);
    assert_true(found.count == 2 && found.at[0] == 1 && found.at[1] == 0);
    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING("p.B.X"), &found, &problem), STATUS_OK);
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "p.B.X"));
    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING("X"), &found, &problem), STATUS_INVALID);
    assert_contains(problem.text, "2 messages are named X");
    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING("MEntry"), &found, &problem), STATUS_INVALID);
    assert_contains(problem.text, "no message MEntry; its first is p.A");

    found = (struct message_indexes){.count = 2, .at = {1, 1}};
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "p.B.X"));
    /* A writer that counts the map's entry. */
    found.at[1] = 2;
    assert_null(protobuf_settle_indexes(schema, bytes_of("", 0), STRING_NULL, &found).data);
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "p.B.X"));
    found.at[1] = 3;
    assert_null(PROTOBUF_FORMAT.name(schema, &found).data);
    assert_int_equal(PROTOBUF_FORMAT.decode(schema, &found, bytes_of("", 0), NULL, &out, &problem), STATUS_INVALID);
    PROTOBUF_FORMAT.destroy(schema);

    /* An entry that is declared as a message counts. JavaScript's serializer skips it nevertheless. */
    schema = parse_text(PROTO3 "package my-db.1; message B { repeated mEntry m = 1; message mEntry { option map_entry ="
                               "true; int32 key = 1; int32 value = 2; } message C {} message X { bool x = 1; } }");
    found = (struct message_indexes){.count = 2, .at = {0, 1}};
    assert_true(string_is(protobuf_settle_indexes(schema, bytes_of("", 0), STRING_NULL, &found), "my-db.1.B.X"));
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "my-db.1.B.C"));
    assert_null(protobuf_settle_indexes(schema, bytes_of("\x08\x01", 2), STRING_NULL, &found).data);
    assert_true(string_is(PROTOBUF_FORMAT.name(schema, &found), "my-db.1.B.X"));
    PROTOBUF_FORMAT.destroy(schema);

    schema = parse_text(PROTO3 "enum E { A = 0; }");
    assert_int_equal(PROTOBUF_FORMAT.find_message(schema, STRING_NULL, &found, &problem), STATUS_INVALID);
    PROTOBUF_FORMAT.destroy(schema);
}

static void hostile_schemas_are_refused(void **state UNUSED)
{
    struct buffer text = {0};

    repeat(&text, "message M {", 20000);
    expect_refused((const char *)text.data, STATUS_TOO_LARGE, "nested too deeply");

    buffer_clear(&text);
    repeat(&text, "message M {", SCHEMA_INDEXES_MAX);
    repeat(&text, "}", SCHEMA_INDEXES_MAX);
    expect_refused((const char *)text.data, STATUS_TOO_LARGE, "nested too deeply");

    /* After an error, libprotobuf's parser would recurse once for each repetition, although the braces match. */
    buffer_clear(&text);
    repeat(&text, "{{}}", 120000);
    expect_refused((const char *)text.data, STATUS_INVALID, "line 1, column 1");

    buffer_clear(&text);
    repeat(&text, PROTO3 "message M {", 1);
    repeat(&text, "optional bool a = 1; message N {}", 10000);
    repeat(&text, "}", 1);
    expect_refused((const char *)text.data, STATUS_INVALID, "several fields named a");

    buffer_clear(&text);
    repeat(&text, ";", 500001);
    expect_refused((const char *)text.data, STATUS_TOO_LARGE, "more than 500000 tokens");

    buffer_clear(&text);
    repeat(&text, "IgAA", 400000);
    expect_refused((const char *)text.data, STATUS_TOO_LARGE, "the descriptor has more than");

    /* The full name of each field repeats the message's. */
    buffer_clear(&text);
    repeat(&text, "message ", 1);
    repeat(&text, "M", 100000);
    repeat(&text, "{", 1);
    repeat(&text, "repeated bool a = 1;", 1000);
    repeat(&text, "}", 1);
    expect_refused((const char *)text.data, STATUS_TOO_LARGE, "names that are too long");
    buffer_deinit(&text);
}

#define TAGS_ENTRY "message TagsEntry { string key = 1; int32 value = 2; }"

static void what_karapace_stores_is_understood(void **state UNUSED)
{
    static const char *const FORMS[] = {"{\"tags\":{\"a\":1}}", "{\"tags\":[{\"key\":\"a\",\"value\":1}]}"};
    void *schema = parse_text(PROTO3 "package p; message M { repeated .p.M.TagsEntry tags = 1;" TAGS_ENTRY "}");
    struct schema_problem problem;
    struct buffer out = {0};

    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(encode_text(schema, string_of(FORMS[i]), &out, &problem), STATUS_OK);
        assert_int_equal(out.size, 7);
        assert_memory_equal(out.data, "\x0a\x05\x0a\x01\x61\x10\x01", 7);
    }
    buffer_deinit(&out);
    expect_json(schema, "0a05 0a0161 1001", FORMS[0]);
    /* These two cannot have been maps. */
    expect_json(parse_text(PROTO3 "message M { repeated TagsEntry tags = 1;" TAGS_ENTRY "}"), "0a05 0a0161 1001",
                FORMS[1]);
    expect_json(parse_text(PROTO3 "message M { repeated .M.TagsEntry tags = 1; .M.TagsEntry one = 2;" TAGS_ENTRY "}"),
                "0a05 0a0161 1001", FORMS[1]);
    expect_json(parse_text(PROTO3 "message M { reserved 2, 4 to 5, 'b', 'c', 7; int32 a = 1 [(pattern) = '\\d']; }"),
                "0801", "{\"a\":1}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_descriptor_in_base64_is_a_schema),
        cmocka_unit_test(errors_name_their_place),
        cmocka_unit_test(what_registries_accept_is_accepted),
        cmocka_unit_test(what_karapace_stores_is_understood),
        cmocka_unit_test(the_version_of_the_library_does_not_matter),
        cmocka_unit_test(the_library_logs_nothing),
        cmocka_unit_test(every_built_in_file_can_be_imported),
        cmocka_unit_test(references_are_resolved_in_any_order),
        cmocka_unit_test(imports_are_listed_without_the_built_in_ones),
        cmocka_unit_test(messages_are_found_by_name_and_by_indexes),
        cmocka_unit_test(hostile_schemas_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
