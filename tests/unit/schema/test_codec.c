/* The codec: framing, references, fallbacks, given schemas, and the checks of JSON Schema. */
#include "tests/unit/schema/schemas.h"

#include "common/base/endian.h"

#define PROTO_SCHEMA "syntax='proto3'; package p; message A { int32 x = 1; } message B { string s = 1; }"
#define REFERS_TO(name, subject) ",'references':[{'name':'" name "','subject':'" subject "','version':1}]"

struct world {
    struct schemas schemas;
    struct codec *codec;
    struct schema_problem problem;
};

static int set_up(void **state)
{
    struct world *w = test_calloc(1, sizeof(*w));

    schemas_init(&w->schemas, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&w->schemas, "user", 1, 1, USER_SCHEMA, ",'guid':'01010101-0101-0101-0101-010101010101'");
    put_schema(&w->schemas, "proto", 1, 2, PROTO_SCHEMA, ",'schemaType':'PROTOBUF'");
    put_schema(&w->schemas, "json", 1, 3, "{'title':'T','required':['a']}", ",'schemaType':'JSON'");
    *state = w;
    return codec_create(&(struct codec_options){.source = &w->schemas.source}, &w->codec, &w->problem);
}

static int tear_down(void **state)
{
    struct world *w = *state;

    codec_destroy(w->codec);
    schemas_deinit(&w->schemas);
    test_free(w);
    return 0;
}

static struct decoded decode(struct world *w, enum record_part part, struct bytes bytes, enum decoded_form form,
                             const char *json)
{
    struct decoded decoded;

    codec_decode(w->codec, &(struct record){.key = bytes, .value = bytes}, part, &decoded);
    assert_text(decoded.json, quoted(&w->schemas, json).data);
    assert_int_equal(decoded.form, form);
    return decoded;
}

static enum status encode(struct world *w, struct schema_key key, const char *json, struct encoded *encoded)
{
    const struct encode_request request = {.json = quoted(&w->schemas, json), .schema = key, .part = RECORD_VALUE};

    return codec_encode(w->codec, &request, encoded, &w->problem);
}

static enum status give(struct world *w, const char *name, const char *text, const char *message)
{
    const struct schema_file file = {.name = string_of(name), .text = quoted(&w->schemas, text)};
    const struct given_schema given = {
        .files = &file, .file_count = 1, .message = string_of(message), .type = SCHEMA_UNKNOWN};
    const struct codec_options options = {.source = &w->schemas.source, .given[RECORD_VALUE] = given};

    codec_destroy(w->codec);
    return codec_create(&options, &w->codec, &w->problem);
}

static void what_is_decoded_encodes_to_the_same_record(void **state)
{
    struct world *w = *state;
    const struct bytes guid = BYTES("\1\1\1\1\1\1\1\1\1\1\1\1\1\1\1\1\1");
    const struct {
        struct bytes value;
        struct bytes header;
        const char *json;
        const char *name;
    } cases[] = {
        {BYTES(PREFIX("\1") USER_PAYLOAD), BYTES_NULL, USER_JSON, "shop.User"},
        {BYTES(USER_PAYLOAD), guid, USER_JSON, "shop.User"},
        {BYTES(PREFIX("\2") "\0\x08\x05"), BYTES_NULL, "{\"x\":5}", "p.A"},
        {BYTES(PREFIX("\2") "\2\2\x0a\2hi"), BYTES_NULL, "{\"s\":\"hi\"}", "p.B"},
        {BYTES("\x0a\2hi"), BYTES(PREFIX("\2") "\2\2"), "{\"s\":\"hi\"}", "p.B"},
        {BYTES(PREFIX("\3") "{\"a\":[9007199254740993,1.50]}"), BYTES_NULL, "{\"a\":[9007199254740993,1.50]}", "T"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct record record = {.value = cases[i].value};
        struct decoded decoded;
        struct encoded encoded;

        if (cases[i].header.data != NULL) {
            record.headers = one_header(&w->schemas, "__value_schema_id", cases[i].header);
        }
        codec_decode(w->codec, &record, RECORD_VALUE, &decoded);
        assert_text(decoded.problem, "");
        assert_text(decoded.json, cases[i].json);
        assert_text(decoded.name, cases[i].name);
        const struct encode_request request = {.json = decoded.json,
                                               .schema = {.guid = decoded.guid, .id = decoded.id},
                                               .message = decoded.name,
                                               .part = RECORD_VALUE,
                                               .in_header = decoded.in_header};

        assert_int_equal(codec_encode(w->codec, &request, &encoded, &w->problem), STATUS_OK);
        assert_true(bytes_equal(encoded.data, cases[i].value) && bytes_equal(encoded.header, cases[i].header));
    }
}

static void encoding_names_what_is_wrong(void **state)
{
    struct world *w = *state;
    struct schema_key key = {.subject = STRING("user"), .version = SCHEMA_VERSION_LATEST};
    struct encoded encoded;

    assert_int_equal(encode(w, key, USER_JSON, &encoded), STATUS_OK);
    assert_true(encoded.id == 1 && bytes_equal(encoded.data, BYTES(PREFIX("\1") USER_PAYLOAD)));
    assert_int_equal(encode(w, key, "{'city':", &encoded), STATUS_INVALID);
    assert_string_equal(w->problem.text, "the value is not JSON at byte 8");
    assert_int_equal(encode(w, key, "{'city':'x','age':'old'}", &encoded), STATUS_INVALID);
    assert_mentions(w->problem.text, "age");
    key.version = 2;
    assert_int_equal(encode(w, key, USER_JSON, &encoded), STATUS_NOT_FOUND);
    assert_string_equal(w->problem.text, "version 2 of the subject user is not in the topic _schemas");
    assert_int_equal(encode(w, (struct schema_key){0}, USER_JSON, &encoded), STATUS_INVALID);
}

static void references_are_resolved_once_and_may_come_late(void **state)
{
    struct world *w = *state;
    const struct bytes record = BYTES(PREFIX("\5") "\2" USER_PAYLOAD "\0");

    put_schema(&w->schemas, "team", 1, 5, "{'type':'array','items':'Member'}", REFERS_TO("Member", "member"));
    const struct decoded failed = decode(w, RECORD_VALUE, record, DECODED_RAW, "");

    assert_true(failed.missing);
    assert_text(failed.problem,
                "schema 5 cannot be used: version 1 of the subject member is not in the topic _schemas");
    put_schema(&w->schemas, "member", 1, 4,
               "{'type':'record','name':'Member','fields':[{'name':'u','type':'shop.User'}]}",
               REFERS_TO("shop.User", "user") ",'deleted':true");
    decode(w, RECORD_VALUE, record, DECODED_RAW, "");
    assert_int_equal(w->schemas.lookups, 2);
    for (int i = 0; i < 2; i++) {
        codec_forget_missing(w->codec);
        decode(w, RECORD_VALUE, record, DECODED_SCHEMA, "[{'u':" USER_JSON "}]");
    }
    assert_int_equal(w->schemas.lookups, 5);
}

static void cycles_and_long_chains_of_references_end(void **state)
{
    struct world *w = *state;
    struct schemas *s = &w->schemas;

    put_schema(s, "loop", 1, 5, "import 'loop.proto';", ",'schemaType':'PROTOBUF'" REFERS_TO("loop.proto", "loop"));
    assert_mentions(decode(w, RECORD_VALUE, BYTES(PREFIX("\5")), DECODED_RAW, "").problem.data, "cannot be used");
    for (int i = 6; i < 400; i++) {
        put_schema(s, arena_format(&s->arena, "s%d", i).data, 1, i, "'int'",
                   arena_format(&s->arena, REFERS_TO("n%d", "s%d"), i, i + 1).data);
    }
    assert_mentions(decode(w, RECORD_VALUE, BYTES(PREFIX("\6")), DECODED_RAW, "").problem.data, "exceeds 256 files");
    decode(w, RECORD_VALUE, BYTES(PREFIX("\1") USER_PAYLOAD), DECODED_SCHEMA, USER_JSON);
}

static void without_a_schema_it_shows_what_it_can(void **state)
{
    struct world *w = *state;
    struct decoded decoded = decode(w, RECORD_VALUE, BYTES(PREFIX("\x09") "\0\x08\x05"), DECODED_FIELDS, "{'1':5}");

    assert_true(decoded.id == 9 && decoded.missing && decoded.type == SCHEMA_UNKNOWN);
    assert_text(decoded.problem, "schema 9 is not in the topic _schemas");
    decoded = decode(w, RECORD_VALUE, BYTES(PREFIX("\x09") "{\"a\": \"\\u00fc\x7f\"}"), DECODED_SCHEMA,
                     "{'a':'\xc3\xbc\\u007f'}");
    assert_true(decoded.type == SCHEMA_JSON && decoded.problem.data == NULL);
    decode(w, RECORD_VALUE, BYTES("\x08\x05"), DECODED_FIELDS, "{'1':5}");
    decode(w, RECORD_KEY, BYTES("\xff\xff\xff\xfe"), DECODED_INTEGER, "-2");
    decode(w, RECORD_KEY, BYTES("\0\0\0\0\0\0\0\x2a"), DECODED_INTEGER, "42");
    decode(w, RECORD_KEY, BYTES("\0\0\1\0\0\0\0\0"), DECODED_INTEGER, "1099511627776");
    decode(w, RECORD_VALUE, BYTES("\0\0\0\x2a"), DECODED_RAW, "");
    /* Text stays text, although these would pass for an integer and for a message. */
    assert_null(decode(w, RECORD_KEY, BYTES("abcd"), DECODED_RAW, "").problem.data);
    decode(w, RECORD_VALUE, BYTES("hihihihihi"), DECODED_RAW, "");
    decode(w, RECORD_VALUE, BYTES_NULL, DECODED_RAW, "");
    decoded = decode(w, RECORD_VALUE, BYTES(PREFIX("\1") USER_PAYLOAD "x"), DECODED_RAW, "");
    assert_mentions(decoded.problem.data, "does not fit schema 1: ");
    assert_false(decoded.missing);
    assert_mentions(decode(w, RECORD_VALUE, BYTES(PREFIX("\3") "\"\xff\""), DECODED_RAW, "").problem.data, "UTF-8");
}

static void keys_that_look_like_ids_neither_flood_the_source_nor_hide_values(void **state)
{
    struct world *w = *state;
    uint8_t key[8];
    struct decoded decoded;

    for (int64_t i = 100; i < 3000; i++) {
        store_i64(key, i << 24);
        codec_decode(w->codec, &(struct record){.key = bytes_of(key, sizeof(key))}, RECORD_KEY, &decoded);
        assert_int_equal(decoded.form, DECODED_INTEGER);
    }
    assert_int_equal(w->schemas.lookups, 256);
    decode(w, RECORD_VALUE, BYTES(PREFIX("\1") USER_PAYLOAD), DECODED_SCHEMA, USER_JSON);
}

static void a_given_schema_reads_records_with_and_without_framing(void **state)
{
    struct world *w = *state;
    struct encoded encoded;

    assert_int_equal(give(w, "", USER_SCHEMA, NULL), STATUS_OK);
    assert_int_equal(decode(w, RECORD_VALUE, BYTES(PREFIX("\x63") USER_PAYLOAD), DECODED_SCHEMA, USER_JSON).id, 99);
    decode(w, RECORD_VALUE, BYTES(USER_PAYLOAD), DECODED_SCHEMA, USER_JSON);
    /* This payload only looks as if it had a prefix. */
    assert_int_equal(give(w, "f.avsc", "{'type':'fixed','name':'F','size':6}", NULL), STATUS_OK);
    assert_int_equal(decode(w, RECORD_VALUE, BYTES(PREFIX("\1") "\0"), DECODED_SCHEMA, "'AAAAAAEA'").id, 0);
    assert_int_equal(give(w, "", PROTO_SCHEMA, "B"), STATUS_OK);
    decode(w, RECORD_VALUE, BYTES("\x0a\2hi"), DECODED_SCHEMA, "{'s':'hi'}");
    assert_int_equal(encode(w, (struct schema_key){0}, "{'s':'hi'}", &encoded), STATUS_OK);
    assert_true(bytes_equal(encoded.data, BYTES("\x0a\2hi")));
    assert_int_equal(encode(w, (struct schema_key){.id = 7}, "{'s':'hi'}", &encoded), STATUS_OK);
    assert_true(bytes_equal(encoded.data, BYTES(PREFIX("\7") "\2\2\x0a\2hi")));
    assert_int_equal(give(w, "", PROTO_SCHEMA, "C"), STATUS_INVALID);
    assert_int_equal(give(w, "", USER_SCHEMA, "B"), STATUS_INVALID);
    assert_int_equal(give(w, "", "{'type':", NULL), STATUS_INVALID);
    assert_mentions(w->problem.text, "the AVRO schema cannot be used");
}

static void eight_bytes_are_decoded_only_with_a_schema_of_the_topic(void **state)
{
    struct world *w = *state;
    const struct bytes both = BYTES(PREFIX("\5") "\4ab");
    const struct record moved[] = {
        {.key = both, .value = BYTES(PREFIX("\6") "\2")},
        {.key = both, .headers = one_header(&w->schemas, "__dlq.errors.topic", BYTES("cars"))}};
    const struct schema_selection selection = {.names = {STRING("a")}, .count = 1};
    struct decoded decoded;

    put_schema(&w->schemas, "cars-key", 1, 5, "'string'", "");
    put_schema(&w->schemas, "cars-value", 1, 6, "'int'", "");
    put_schema(&w->schemas, "plates", 1, 7, "'string'", "");
    for (size_t i = 0; i < ARRAY_COUNT(moved); i++) {
        codec_set_topic(w->codec, STRING("trips"));
        assert_null(decode(w, RECORD_KEY, both, DECODED_INTEGER, "84173154").problem.data);
        codec_set_topic(w->codec, STRING("failed"));
        for (int repeat = 0; repeat < 2; repeat++) {
            codec_decode(w->codec, &(struct record){.key = both}, RECORD_KEY, &decoded);
            assert_true(decoded.form == DECODED_INTEGER && decoded.problem.data == NULL);
        }
        codec_decode(w->codec, &moved[i], RECORD_KEY, &decoded);
        assert_text(decoded.json, "\"ab\"");
    }
    codec_set_topic(w->codec, STRING("trips"));
    assert_null(codec_excerpt(w->codec, &(struct record){.key = both}, RECORD_KEY, &selection).data);
    assert_null(decode(w, RECORD_KEY, BYTES(PREFIX("\5") "\0\0\0"), DECODED_INTEGER, "83886080").problem.data);
    assert_null(decode(w, RECORD_KEY, BYTES(PREFIX("\x10") "\0\0\0"), DECODED_INTEGER, "268435456").problem.data);
    assert_mentions(decode(w, RECORD_VALUE, both, DECODED_RAW, "").problem.data, "may be an integer");
    assert_mentions(decode(w, RECORD_KEY, BYTES(PREFIX("\7") "\4ab"), DECODED_SCHEMA, "'ab'").doubt.data, "integer");
    codec_decode(w->codec, &(struct record){.key = BYTES(PREFIX("\7") "\4ab"), .value = BYTES("plain")}, RECORD_KEY,
                 &decoded);
    assert_true(decoded.form == DECODED_INTEGER && decoded.problem.size > 0);
    codec_set_topic(w->codec, STRING("west.cars"));
    decode(w, RECORD_KEY, both, DECODED_SCHEMA, "'ab'");
    codec_set_topic(w->codec, STRING("cars"));
    decode(w, RECORD_KEY, both, DECODED_SCHEMA, "'ab'");
    assert_true(decode(w, RECORD_KEY, BYTES(PREFIX("\x10") "\0\0\0"), DECODED_INTEGER, "268435456").missing);
}

static void the_registered_schema_wins_over_a_file(void **state)
{
    struct world *w = *state;
    struct encoded encoded;

    put_schema(&w->schemas, "lights-value", 1, 5, "{'type':'enum','name':'L','symbols':['RED','GREEN']}", "");
    put_schema(&w->schemas, "other-value", 1, 6, "'int'", "");
    assert_int_equal(give(w, "", "{'type':'enum','name':'L','symbols':['RED','AMBER','GREEN']}", NULL), STATUS_OK);
    codec_set_topic(w->codec, STRING("copied"));
    assert_false(decode(w, RECORD_VALUE, BYTES(PREFIX("\5") "\2"), DECODED_SCHEMA, "'GREEN'").unverified);
    assert_true(decode(w, RECORD_VALUE, BYTES(PREFIX("\6") "\2"), DECODED_SCHEMA, "'AMBER'").unverified);
    assert_true(decode(w, RECORD_VALUE, BYTES(PREFIX("\7") "\2"), DECODED_SCHEMA, "'AMBER'").unverified);
    assert_false(decode(w, RECORD_VALUE, BYTES("\2"), DECODED_SCHEMA, "'AMBER'").unverified);
    assert_int_equal(encode(w, (struct schema_key){.id = 5}, "'GREEN'", &encoded), STATUS_OK);
    assert_true(bytes_equal(encoded.data, BYTES(PREFIX("\5") "\2")));
    assert_int_equal(give(w, "", PROTO_SCHEMA, "B"), STATUS_OK);
    decode(w, RECORD_VALUE, BYTES(PREFIX("\2") "\0\x08\x05"), DECODED_SCHEMA, "{'x':5}");
}

static void an_index_after_a_map_may_name_two_messages(void **state)
{
    const char *text = "syntax='proto3'; message Door { map<int32, int32> m = 1;"
                       "message Open { int32 o = 1; bool wide = 2; } message Shut { int32 s = 1; bool locked = 3; } }";
    const struct bytes either = BYTES(PREFIX("\5") "\4\0\2\x08\x07");
    const struct bytes open = BYTES(PREFIX("\5") "\4\0\2\x10\x01");
    const struct bytes shut = BYTES(PREFIX("\5") "\4\0\2\x18\x01");
    const struct schema_selection selection = {.names = {STRING("wide")}, .count = 1};
    struct world *w = *state;

    put_schema(&w->schemas, "doors", 1, 5, text, ",'schemaType':'PROTOBUF'");
    assert_null(decode(w, RECORD_VALUE, open, DECODED_SCHEMA, "{'o':0,'wide':true}").doubt.data);
    assert_null(decode(w, RECORD_VALUE, shut, DECODED_SCHEMA, "{'s':0,'locked':true}").doubt.data);
    assert_mentions(decode(w, RECORD_VALUE, either, DECODED_SCHEMA, "{'s':7,'locked':false}").doubt.data, "Door.Open");
    assert_text(codec_excerpt(w->codec, &(struct record){.value = open}, RECORD_VALUE, &selection), "{\"wide\":true}");
    assert_null(codec_excerpt(w->codec, &(struct record){.value = either}, RECORD_VALUE, &selection).data);
    assert_int_equal(give(w, "", text, "Open"), STATUS_OK);
    assert_null(decode(w, RECORD_VALUE, either, DECODED_SCHEMA, "{'o':7,'wide':false}").doubt.data);
}

static void avro_files_may_have_comments(void **state)
{
    struct world *w = *state;

    assert_int_equal(give(w, "", "/*/ ' */ {'doc':'\\'http://x/*', // ,\n'type':'int'} // end", NULL), STATUS_OK);
    decode(w, RECORD_VALUE, BYTES("\2"), DECODED_SCHEMA, "1");
    assert_int_equal(give(w, "a.avsc", "'int' /* open", NULL), STATUS_INVALID);
}

static void encoding_keeps_the_type(void **state)
{
    static const struct {
        int32_t id;
        const char *decoded_as;
        const char *message;
        const char *stored; /* NULL: refused */
    } cases[] = {{2, "p.B", "", "p.B"},          {2, "q.B", "", "p.B"}, {2, "p.B", "B", "p.B"},
                 {2, "p.B", "A", NULL},          {2, "C", "", NULL},    {2, "C", "B", "p.B"},
                 {1, "q.User", "", "shop.User"}, {1, "C", "", NULL},    {1, "C", "shop.User", "shop.User"},
                 {5, "shop.User", "", ""},       {5, "C", "", NULL}};
    struct world *w = *state;
    struct encoded encoded;
    struct decoded decoded;

    put_schema(&w->schemas, "union", 1, 5, "['null'," USER_SCHEMA "]", "");
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct encode_request request = {.json = string_of(cases[i].id == 2 ? "{}" : USER_JSON),
                                               .schema = {.id = cases[i].id},
                                               .message = string_of(cases[i].message),
                                               .decoded_as = string_of(cases[i].decoded_as)};

        assert_int_equal(codec_encode(w->codec, &request, &encoded, &w->problem),
                         cases[i].stored != NULL ? STATUS_OK : STATUS_INVALID);
        if (cases[i].stored != NULL) {
            codec_decode(w->codec, &(struct record){.value = encoded.data}, RECORD_VALUE, &decoded);
            assert_text(decoded.name, cases[i].stored);
        }
    }
}

static void rules_that_transform_are_not_skipped(void **state)
{
    struct world *w = *state;
    struct encoded encoded;

    put_schema(&w->schemas, "r", 1, 5, "'int'", ",'ruleSet':{'domainRules':[{'name':'mask','mode':'WRITE'}]}");
    put_schema(&w->schemas, "r", 2, 6, "'int'", ",'ruleSet':{'encodingRules':[{'name':'seal'}]}");
    put_schema(&w->schemas, "r", 3, 7, "'int'",
               ",'ruleSet':{'domainRules':[{'disabled':true},{'mode':'READ'},{'kind':'CONDITION'}]}");
    assert_int_equal(encode(w, (struct schema_key){.id = 5}, "1", &encoded), STATUS_UNSUPPORTED);
    assert_mentions(w->problem.text, "mask");
    assert_int_equal(encode(w, (struct schema_key){.id = 7}, "1", &encoded), STATUS_OK);
    assert_mentions(decode(w, RECORD_VALUE, BYTES(PREFIX("\5") "\2"), DECODED_SCHEMA, "1").doubt.data, "encrypted");
    assert_mentions(decode(w, RECORD_VALUE, BYTES(PREFIX("\6") "\2"), DECODED_RAW, "").problem.data, "seal");
    assert_int_equal(give(w, "", "'int'", NULL), STATUS_OK);
    assert_int_equal(encode(w, (struct schema_key){.id = 6}, "1", &encoded), STATUS_UNSUPPORTED);
}

static void json_schema_refuses_only_invalid_values(void **state)
{
    static const struct {
        const char *schema;
        const char *valid;
        const char *invalid;
        const char *problem;
    } cases[] = {
        {"{'type':'integer'}", "1.0e1", "1.5", "$ violates \"type\": \"integer\""},
        {"{'type':['null','string']}", "null", "1", "type"},
        {"{'enum':[1,{'a':[2],'b':3}]}", "{'b':3,'a':[2.0]}", "{'a':[2]}", "enum"},
        {"{'const':false}", "false", "true", "const"},
        {"{'required':['a']}", "[]", "{'b':1}", "$ lacks the required member \"a\""},
        {"{'properties':{'a':{'items':{'minimum':2}}}}", "{'a':[2,'x']}", "{'a':[2,1]}",
         "$.a[1] violates \"minimum\": 2"},
        {"{'properties':{'a':true},'additionalProperties':false}", "{'a':1}", "{'b':1}", "$.b is not allowed"},
        {"{'patternProperties':{'x':{}},'additionalProperties':false,'maxProperties':1}", "{'x':1}",
         "{'x':1,'xx':1}", "max"},
        {"{'prefixItems':[{'type':'string'}],'items':false}", "['a']", "['a',1]", "$[1]"},
        {"{'items':[{'type':'string'}]}", "['a',1]", "[1]", "$[0]"},
        {"{'exclusiveMaximum':9007199254740993}", "9007199254740992", "9007199254740993", "exclusiveMaximum"},
        {"{'maxLength':1,'pattern':'^x'}", "'\xc3\xbc'", "'xx'", "maxLength"},
        {"{'oneOf':[{'type':'null'},{'allOf':[{'minItems':1},{'type':'array'}]}]}", "[1]", "[]", "oneOf"},
        {"{'$ref':'#/$defs/n','$defs':{'n':{'type':'array','items':{'$ref':'#'}}}}", "[[[]]]", "[[1]]", "$[0][0]"},
        {"{'items':{'$ref':'other.json'},'maxItems':1,'allOf':[{'$ref':'http://unknown/x'}]}", "[{'a':1}]", "[{}]",
         "$[0] lacks"},
        {"{'items':{'$ref':'#/$defs/n'},'$defs':{'n':{'$ref':'#/$defs/n'}}}", "[]", "[1]", "too long"},
    };
    struct world *w = *state;
    struct encoded encoded;

    for (int i = 0; i < (int)ARRAY_COUNT(cases); i++) {
        const struct schema_key key = {.id = 10 + i};

        put_schema(&w->schemas, "case", key.id, key.id, cases[i].schema,
                   ",'schemaType':'JSON'" REFERS_TO("other.json", "json"));
        if (encode(w, key, cases[i].valid, &encoded) != STATUS_OK) {
            fail_msg("%s: %s", cases[i].schema, w->problem.text);
        }
        assert_int_not_equal(encode(w, key, cases[i].invalid, &encoded), STATUS_OK);
        assert_mentions(w->problem.text, cases[i].problem);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(what_is_decoded_encodes_to_the_same_record),
        TEST(encoding_names_what_is_wrong),
        TEST(references_are_resolved_once_and_may_come_late),
        TEST(cycles_and_long_chains_of_references_end),
        TEST(without_a_schema_it_shows_what_it_can),
        TEST(keys_that_look_like_ids_neither_flood_the_source_nor_hide_values),
        TEST(a_given_schema_reads_records_with_and_without_framing),
        TEST(eight_bytes_are_decoded_only_with_a_schema_of_the_topic),
        TEST(the_registered_schema_wins_over_a_file),
        TEST(an_index_after_a_map_may_name_two_messages),
        TEST(avro_files_may_have_comments),
        TEST(encoding_keeps_the_type),
        TEST(rules_that_transform_are_not_skipped),
        TEST(json_schema_refuses_only_invalid_values),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
