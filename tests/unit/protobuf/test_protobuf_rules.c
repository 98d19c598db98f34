/* The registry's rules for Protobuf: printed forms, identities, validation, limits and verdicts. */
#include "common/schema/protobuf/protobuf_rules.h"
#include "tests/unit/protobuf/support.h"

#define M2(body) PROTO2 "message M {" body "}"
#define M3(body) PROTO3 "message M {" body "}"
#define META PROTO3 "import 'confluent/meta.proto';"
#define SCALED(scale) \
    META "message M { bytes a = 1 [(confluent.field_meta).params = {key: 'scale' value: '" scale "'}]; }"
#define ENTRY "message AEntry { string key = 1; bool value = 2; }"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The text may import `reference` as "r". */
static void *load(const char *reference, const char *text, bool strict)
{
    const struct schema_file files[] = {{STRING("r"), string_of(reference)}, {.text = string_of(text)}};
    struct schema_problem problem;
    void *schema = NULL;

    if (PROTOBUF_RULES.parse(files, 2, strict, &schema, &problem) != STATUS_OK) {
        fail_msg("%s: %.500s", problem.text, text);
    }
    return schema;
}

/* `text` may be in `out`. */
static const char *form_of(const char *text, enum schema_form form, struct buffer *out)
{
    void *schema = load("", text, false);
    struct schema_problem problem;

    buffer_clear(out);
    assert_int_equal(PROTOBUF_RULES.print(schema, form, out, &problem), STATUS_OK);
    buffer_append(out, "", 1);
    PROTOBUF_RULES.destroy(schema);
    return (const char *)out->data;
}

static void expect_refused(const char *text, enum status status, const char *words)
{
    struct schema_problem problem = {{0}};
    void *schema;
    const enum status found =
        PROTOBUF_RULES.parse(&(struct schema_file){.text = string_of(text)}, 1, true, &schema, &problem);

    assert_contains(problem.text, words);
    assert_int_equal(found, status);
}

static void texts_have_confluents_layout(void **state UNUSED)
{
    const char *text = PROTO3 "package p; option go_package='x'; import 'r'; enum E{Z=0;} /* comment */ message M{"
                              "oneof o{E c=3;} N b=2[(u)={x:1},deprecated=true]; optional bool a=1; message N{}"
                              "reserved 9,8;} service S{rpc F(M)returns(stream M);}";
    struct buffer out = {0};

    assert_string_equal(form_of(text, SCHEMA_FORM_STORED, &out),
                        "syntax = \"proto3\";\npackage p;\n\nimport \"r\";\n\noption go_package = \"x\";\n\n"
                        "message M {\n  reserved 9, 8;\n\n"
                        "  N b = 2 [\n    (u) = {\n      x: 1\n    },\n    deprecated = true\n  ];\n"
                        "  optional bool a = 1;\n\n  oneof o {\n    E c = 3;\n  }\n\n  message N {}\n}\n"
                        "enum E {\n  Z = 0;\n}\n\nservice S {\n  rpc F (M) returns (stream M);\n}\n");
    assert_contains(form_of(text, SCHEMA_FORM_NORMALIZED, &out), "8 to 9;\n\n  optional bool a = 1;\n  .p.M.N b = 2");
    /* A list that resembles a map stays one. */
    text = form_of(M3("repeated AEntry a = 1;" ENTRY), SCHEMA_FORM_SERIALIZED, &out);
    assert_contains(form_of(form_of(text, SCHEMA_FORM_STORED, &out), SCHEMA_FORM_STORED, &out), "repeated AEntry a");
    text = META "package io.confluent; option (.confluent.file_meta).doc = 'a';";
    assert_contains(form_of(text, SCHEMA_FORM_NORMALIZED, &out), "(.confluent.file_meta)");
    buffer_deinit(&out);
}

static void each_identity_ignores_more(void **state UNUSED)
{
    static const struct {
        const char *a, *b;
        enum schema_form first_equal;
        const char *difference;
    } CASES[] = {
        {"message M { optional M a_b = 1 [json_name = 'aB']; }", M2("optional .M a_b = 1;"), SCHEMA_FORM_IDENTITY, ""},
        {M3("message N {} map<string, bool> a = 1;"), M3("repeated .M.AEntry a = 1;" ENTRY "message N {}"),
         SCHEMA_FORM_IDENTITY, ""},
        {M3("map<string, bool> a = 1;"), M3("repeated AEntry a = 1;" ENTRY), SCHEMA_FORM_IDENTITY, ""},
        {M3("reserved 'a'; reserved 1;"), M3("reserved 1, 'a';"), SCHEMA_FORM_IDENTITY, ""},
        {"option optimize_for = SPEED;", "option optimize_for = 1;", SCHEMA_FORM_IDENTITY, ""},
        {META "option (confluent.file_meta) = {tags: ['a'] doc: 'b'};",
         META "option (confluent.file_meta).doc = 'b'; option (confluent.file_meta).tags = 'a';", SCHEMA_FORM_IDENTITY,
         ""},
        {M3("bool a = 1; bool b = 2;"), M3("bool b = 2; bool a = 1;"), SCHEMA_FORM_NORMALIZED_IDENTITY,
         "the field M.a has `bool a = 1` at another position"},
        {M2("optional int32 a = 1 [default = 0x10];"), M2("optional int32 a = 1;"), SCHEMA_FORM_LOOSE_IDENTITY,
         "[default = 16]` in the request, but `optional int32 a = 1` in the registry"},
        {SCALED("2"), SCALED("3"), SCHEMA_FORM_LOOSE_IDENTITY, "value: \"3\""},
        {M3(""), M3("") "service S {}", SCHEMA_FORM_LOOSE_IDENTITY, "in the registry, but not in the request"},
        {M3("optional bool a = 1;"), M3("bool a = 1;"), SCHEMA_FORMS, "the field M.a"},
        {"message A {} message B {}", "message B {} message A {}", SCHEMA_FORMS, "the message A"},
        {"enum E { A = 1; B = 2; }", "enum E { B = 2; A = 1; }", SCHEMA_FORMS, "the enum value E.A"},
    };
    struct buffer out[2] = {{0}};

    for (size_t i = 0; i < COUNT(CASES); i++) {
        void *a = load("", CASES[i].a, true);
        void *b = load("", CASES[i].b, true);
        struct schema_problem first = {{0}};

        for (enum schema_form form = SCHEMA_FORM_IDENTITY; form <= SCHEMA_FORM_LOOSE_IDENTITY; form++) {
            assert_int_equal(strcmp(form_of(CASES[i].a, form, &out[0]), form_of(CASES[i].b, form, &out[1])) == 0,
                             form >= CASES[i].first_equal);
        }
        assert_int_equal(PROTOBUF_RULES.differences(a, b, &first), CASES[i].first_equal != SCHEMA_FORM_IDENTITY);
        assert_contains(first.text, CASES[i].difference);
        PROTOBUF_RULES.destroy(a);
        PROTOBUF_RULES.destroy(b);
    }
    buffer_deinit(&out[0]);
    buffer_deinit(&out[1]);
}

static void only_new_schemas_must_be_valid(void **state UNUSED)
{
    static const char *const CASES[][2] = {
        {"", "is empty"},
        {M2("bool a = 1;"), "Expected \"required\""}, /* as Karapace stores a proto2 descriptor */
        {M3("X a = 1;"), "M.a has the type \"X\", which is not defined"},
        {M3("bool a = 1; bool b = 1;"), "already been used"},
        {M3("bool a = 1; bool a = 2;"), "already defined"},
        {M3("bool a = 2; reserved 1 to 3;"), "M.a has the number 2, which is reserved"},
        {M3("bool a = 2; reserved 'a';"), "reserved name"},
        {M2("reserved 1 to 3; extensions 3;"), "overlapping"},
        {M3("extensions 3;"), "not allowed in proto3"},
        {M3("bool a = 1 [default = true];"), "default in proto3"},
        {M2("optional E a = 1 [default = B]; enum E { A = 1; }"), "default that does not fit"},
        {M3("string a = 1 [packed = true];"), "is packed"},
        {M3("string a = 1 [deprecated = 7];"), "not a valid bool"},
        {M3("string a = 1 [(x) = '\\d'];"), "Invalid escape"},
        {M3("enum E { A = 0; reserved 0; }"), "which is reserved"},
        {M2("extensions 5;") "extend M { optional bool a = 4; }", "no extension range"},
        {M2("extensions 5;") "extend M { optional bool a = 5; optional bool b = 5; }", "number of the extension a"},
        {"service S { rpc F (A) returns (A); }", "the method S.F"},
    };

    for (size_t i = 0; i < COUNT(CASES); i++) {
        expect_refused(CASES[i][0], STATUS_INVALID, CASES[i][1]);
        PROTOBUF_RULES.destroy(load("", CASES[i][0], false));
    }
    expect_refused("import 'x'; message M { optional X a = 1; }", STATUS_INVALID, "not among the schema's ref");
    expect_refused("edition = '2023';", STATUS_UNSUPPORTED, "editions");
    PROTOBUF_RULES.destroy(load(M3("enum E { A = 0; reserved 0; }"), "import 'r';", true));
}

static void spellings_of_confluents_library_are_accepted(void **state UNUSED)
{
    /* A text, and a part of what is stored for it. */
    static const char *const CASES[][2] = {
        {PROTO3 "package my-db.2024.orders; message M { .my-db.2024.orders.M a = 1; my-db.2024.orders.M b = 2; }",
         "package my-db.2024.orders;\n\nmessage M {\n  .my-db.2024.orders.M a = 1;\n  my-db.2024.orders.M b = 2;"},
        {"package a-b; message M { extensions 1; } extend .a-b.M { optional .a-b.M m = 1; }", "extend .a-b.M {"},
        {M2("optional bytes a = 1 [default = plain];"), "[default = \"plain\"]"},
        {M2("optional bytes a = 1 [\n default = 12 \\001,\n json_name = 'b'\n];"), "default = \"12 \\001\","},
        {M2("optional bytes a = 1 [default = ];"), "[default = \"\"]"},
        {M2("optional bytes a = 1 [default = /* none */ 'a-b.c'];"), "[default = \"a-b.c\"]"},
        {M2("optional double bytes = 1 [default = -1.e5, (x) = -Infinity];"), "(x) = -1e999,\n    default = -100000"},
        {"package a-b; message M { oneof o { int64 bytes = 1 [default = 5]; } }", "[default = 5]"},
        {M3("enum E { A = 1; B = 1; }"), "A = 1;\n    B = 1;"},
        {M3("enum A { NONE = 0; } enum B { NONE = 0; }"), "enum B {\n    NONE = 0;"},
        {PROTO3 "import 'gone'; import 'r'; import 'r'; message M { bool a = 1 [(gone.rule) = 1]; }", "(gone.rule)"},
        {"import 'google/protobuf/descriptor.proto'; option (size) = -1;"
         "extend google.protobuf.FileOptions { optional uint32 size = 5000; }", "(size) = -1"},
        {M3("repeated .M.Default2Entry a = 1; message Default2Entry { option map_entry = true; string key = 1;"
            "bool value = 2; }"), "map<string, bool> a = 1;"},
        /* No compiler has such a map, so it stays a list. */
        {M3("repeated E a = 1; repeated E b = 2; message E { option map_entry = true; M key = 1; bool value = 2; }"),
         "message E {\n    option map_entry = true;"},
    };
    struct buffer out[2] = {{0}};

    for (size_t i = 0; i < COUNT(CASES); i++) {
        const char *stored = form_of(CASES[i][0], SCHEMA_FORM_STORED, &out[0]);

        assert_contains(stored, CASES[i][1]);
        PROTOBUF_RULES.destroy(load("", CASES[i][0], true));
        assert_string_equal(form_of(stored, SCHEMA_FORM_STORED, &out[1]), stored);
        PROTOBUF_RULES.destroy(load("", form_of(stored, SCHEMA_FORM_SERIALIZED, &out[1]), true));
    }
    /* A descriptor cannot import what its reader does not get. */
    form_of("import 'gone'; import public 'r'; message M {}", SCHEMA_FORM_SERIALIZED, &out[0]);
    assert_string_equal(form_of((const char *)out[0].data, SCHEMA_FORM_STORED, &out[0]),
                        "syntax = \"proto2\";\n\nimport public \"r\";\n\nmessage M {}\n");
    buffer_deinit(&out[0]);
    buffer_deinit(&out[1]);
}

static void nesting_and_names_are_limited(void **state UNUSED)
{
    /* The second and the fourth part are repeated. */
    static const char *const CASES[][5] = {
        {"", "message M {", "", "}", ""},         {"option (a) = {", "a <", "", ">", "};"},
        {"option (a)", ".a", "= 1;", "", ""},     {"package a", ".a", ";", "", ""},
        {"message ", "M", "{}", "", ""},          {"message M { extensions 1", ", 1", "[a = 1", ", a = 1", "]; }"},
    };

    for (size_t i = 0; i < COUNT(CASES); i++) {
        struct buffer text = {0};

        for (int part = 0; part < 5; part++) {
            for (int n = part % 2 == 1 ? 5000 : 1; n > 0; n--) {
                buffer_append_format(&text, "%s", CASES[i][part]);
            }
        }
        buffer_append(&text, "", 1);
        expect_refused((const char *)text.data, STATUS_TOO_LARGE, " ");
        buffer_deinit(&text);
    }
}

/* `type` is that of the first finding: empty for none, and after a question mark for a warning. */
static void expect_verdict(void *reader, void *writer, bool reader_is_new, const char *type, const char *words)
{
    struct schema_comparison comparison = {.reader_is_new = reader_is_new};
    struct schema_problem problem;

    assert_int_equal(PROTOBUF_RULES.compare(reader, writer, &comparison, &problem), STATUS_OK);
    assert_string_equal(comparison.count > 0 ? comparison.findings[0].type : "", type + (type[0] == '?'));
    assert_int_equal(comparison.incompatible, type[0] != 0 && type[0] != '?');
    if (comparison.count > 0) {
        assert_contains(comparison.findings[0].text, words);
        assert_contains(comparison.findings[0].text, "; "); /* the remedy */
    }
}

static const struct {
    const char *old, *new, *backward, *forward, *words; /* forward is NULL if it is the same */
} CHANGES[] = {
    {M3("int32 a = 1; bool b = 2;"), M3("uint64 x = 1; string c = 3;"), "", NULL, ""},
    {M3("E a = 1; enum E { Z = 0; } string b = 2;"), M3("int32 a = 1; repeated bytes b = 2;"), "", NULL, ""},
    {M3("map<string, M> a = 1; map<bool, bool> c = 2;"), M3("map<string, M> b = 1;"), "", NULL, ""},
    {M3("bool a = 1;"), M3("oneof o { bool a = 1; bool b = 2; }"), "", NULL, ""},
    {M3("oneof p { bool a = 1; bool b = 2; }"), M3("oneof o { bool a = 1; bool b = 2; }"), "", NULL, ""},
    {M3("oneof p { bool a = 1; bool b = 2; }"), M3("oneof o { bool b = 2; }"), "ONEOF_FIELD_REMOVED", "", "M.a"},
    {M3("optional bool a = 1; optional bool b = 2;"), M3("bool a = 1;"), "", NULL, ""},
    {M3("int32 a = 1;"), M3("sint32 a = 1;"), "FIELD_SCALAR_KIND_CHANGED", NULL,
     "M.a (number 1) is int32 in the old schema, but sint32 in the new one"},
    {M3("map<bool, float> a = 1;"), M3("map<bool, double> a = 1;"), "FIELD_SCALAR_KIND_CHANGED", NULL, "map<bool, f"},
    {M3("bytes a = 1;"), M3("M a = 1;"), "FIELD_KIND_CHANGED", NULL, "M.a"},
    {M3("M a = 1; message N {}"), M3("N a = 1; message N {}"), "FIELD_NAMED_TYPE_CHANGED", NULL, "M.N in the new"},
    {M3("message N {}"), M3(""), "MESSAGE_REMOVED", "", "M.N"},
    {"package a;", "package b;", "PACKAGE_CHANGED", NULL, "\"a\" in the old"},
    {M2(""), M2("required bool a = 1;"), "REQUIRED_FIELD_ADDED", "REQUIRED_FIELD_REMOVED", "missing in the old"},
    {M2("optional bool a = 1;"), M2("required bool a = 1;"), "REQUIRED_FIELD_ADDED", "", "M.a"},
    {M2("optional bool a = 1;"), M2("repeated bool a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED", NULL, "M.a"},
    {M3("bool a = 1;"), M3("repeated bool a = 1;"), "", "?FIELD_NUMERIC_LABEL_CHANGED", "singular in the old"},
    {M3("bool a = 1; bool b = 2;"), M3("oneof o { bool a = 1; bool b = 2; }"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF", "",
     "M.a"},
    {M3("oneof o { bool a = 1; } bool b = 2;"), M3("oneof o { bool a = 1; bool b = 2; }"),
     "FIELD_MOVED_TO_EXISTING_ONEOF", "ONEOF_FIELD_REMOVED", "M.b"},
    {M2("extensions 1; extend M { optional bool a = 1; }"), M2("optional float a = 1;"), "FIELD_SCALAR_KIND_CHANGED",
     NULL, "M.a"},
    {SCALED("2"), SCALED("3"), "?DECIMAL_SCALE_CHANGED", NULL, "is 2 in the old schema, but 3"},
};

static void changes_are_judged_in_both_directions(void **state UNUSED)
{
    for (size_t i = 0; i < COUNT(CHANGES); i++) {
        void *old = load("", CHANGES[i].old, true);
        void *new = load("", CHANGES[i].new, true);
        const char *forward = CHANGES[i].forward != NULL ? CHANGES[i].forward : CHANGES[i].backward;

        expect_verdict(new, old, true, CHANGES[i].backward, CHANGES[i].words);
        expect_verdict(old, new, false, forward, CHANGES[i].words);
        PROTOBUF_RULES.destroy(old);
        PROTOBUF_RULES.destroy(new);
    }
}

static void referenced_messages_are_compared_where_they_are_used(void **state UNUSED)
{
    const char *text = PROTO3 "import 'r'; message Outer { map<bool, M> m = 1; }";
    void *old = load(M3("bool a = 1;") "message Unused {}", text, true);
    void *fitting = load(M3("int32 a = 1;"), text, true);
    void *changed = load(M3("float a = 1;"), text, true);

    expect_verdict(fitting, old, true, "", "");
    expect_verdict(changed, old, true, "FIELD_SCALAR_KIND_CHANGED", "M.a");
    PROTOBUF_RULES.destroy(old);
    PROTOBUF_RULES.destroy(fitting);
    PROTOBUF_RULES.destroy(changed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_have_confluents_layout),
        cmocka_unit_test(each_identity_ignores_more),
        cmocka_unit_test(only_new_schemas_must_be_valid),
        cmocka_unit_test(spellings_of_confluents_library_are_accepted),
        cmocka_unit_test(nesting_and_names_are_limited),
        cmocka_unit_test(changes_are_judged_in_both_directions),
        cmocka_unit_test(referenced_messages_are_compared_where_they_are_used),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
