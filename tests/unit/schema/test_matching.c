/* Which stored schema a request gets, and what the registry accepts of other registries and their clients. */
#include "tests/unit/schema/registry_requests.h"

#include "common/base/base64.h"

#define SHOP_FIRST "{'type':'object','properties':{'shop':{},'id':{}}}"
#define ID_FIRST "{'type':'object','properties':{'id':{},'shop':{}}}"
#define RESERVING "syntax = 'proto3';\n\nmessage Key {\n  reserved 2;\n  reserved 3;\n}\n"
#define MONEY(cents) "{'type':'record','name':'Money','fields':[{'name':'cents','type':" cents "}]}"
#define ORDER(total) "{'type':'record','name':'Order','fields':[{'name':'total','type':" total "}]}"
#define TO_MONEY ",'references':[{'name':'Money','subject':'money','version':1}]"
#define ENTRY(name) "message " name " { option map_entry = true; string key = 1; string value = 2; }"
#define EVENT(body) "syntax = 'proto3'; message Event {" body "}"
#define MAP_FIRST EVENT("repeated .Event.LabelsEntry labels = 1;" ENTRY("LabelsEntry") "message Created {}")
#define FOLDED EVENT("map<string, string> labels = 1; message Created {}")
/* Here the displaced message is the type of a field. */
#define PART "Created created = 2; message Created {}"
#define PART_AFTER_ENTRY EVENT("repeated .Event.LabelsEntry labels = 1;" ENTRY("LabelsEntry") PART)
#define PART_AFTER_MAP EVENT("map<string, string> labels = 1;" PART)
#define COUNTER_KEY "{\"keytype\":\"NOOP\", \"magic\":0}"
#define NOT_FOUND (-REGISTRY_NO_SCHEMA)

static int set_up(void **state)
{
    static struct memory_registry registry;

    memory_registry_init(&registry);
    *state = &registry;
    return 0;
}

static int tear_down(void **state)
{
    memory_registry_deinit(*state);
    return 0;
}

static const char *get(struct memory_registry *registry, const char *target)
{
    return memory_registry_get(registry, target).data;
}

static const char *serialized(struct memory_registry *registry, int id)
{
    const char *target = arena_format(&registry->arena, "/schemas/ids/%d?format=serialized", id).data;
    const char *text = text_member(registry, request(registry, "GET", target, ""), "schema");

    assert_int_equal(registry->status, 200);
    return text;
}

/* The schema's descriptor under another name than "default", which is Java's. */
static const char *as_python_sends(struct memory_registry *registry, int id)
{
    char *text = with_quotes(registry, serialized(registry, id));

    assert_memory_equal(text, "CgdkZWZhdWx0", strlen("CgdkZWZhdWx0"));
    text[strlen("Cgd")] = 'x';
    return text;
}

/* Whether the schema's descriptor declares Created before LabelsEntry. */
static bool has_entry_last(struct memory_registry *registry, int id)
{
    struct bytes bytes;

    assert_int_equal(base64_read(string_of(serialized(registry, id)), &registry->arena, &bytes), STATUS_OK);
    const uint8_t *created = memmem(bytes.data, bytes.size, "Created", strlen("Created"));
    const uint8_t *entry = memmem(bytes.data, bytes.size, "\x0bLabelsEntry", strlen("\x0bLabelsEntry"));

    assert_true(created != NULL && entry != NULL);
    return created < entry;
}

static void the_exact_text_wins_among_equal_versions(void **state)
{
    store(*state, "s", 1, 1, "JSON", SHOP_FIRST);
    store(*state, "s", 2, 2, "JSON", ID_FIRST);
    assert_int_equal(id_for(*state, "s", "JSON", SHOP_FIRST), 1);
    assert_int_equal(id_for(*state, "s/versions", "JSON", SHOP_FIRST), 1);
    assert_int_equal(id_for(*state, "s/versions?normalize=true", "JSON", SHOP_FIRST), 1);
    assert_int_equal(id_for(*state, "s/versions", "JSON", ID_FIRST), 2);
    /* Python sends its file as it is. */
    assert_int_equal(id_for(*state, "s/versions", "JSON", " " SHOP_FIRST "\n"), 1);
    assert_int_equal(id_for(*state, "s", "JSON", "{'properties':{'shop':{},'id':{}},'type':'object'}"), 2);
}

static void a_stored_text_keeps_its_id_under_a_new_subject(void **state)
{
    const char *without_labels = "syntax = 'proto2'; message Key { string id = 1; }"; /* invalid as a new schema */

    store(*state, "a", 1, 7, "PROTOBUF", RESERVING);
    store(*state, "b", 1, 8, "PROTOBUF", without_labels);
    assert_int_equal(id_for(*state, "c/versions", "PROTOBUF", RESERVING), 7);
    assert_int_equal(id_for(*state, "d/versions", "PROTOBUF", without_labels), 8);
    assert_int_equal(id_for(*state, "e/versions", "PROTOBUF", "message Key { string id = 1; }"),
                     -REGISTRY_INVALID_SCHEMA);
    assert_int_equal(id_for(*state, "f/versions", "PROTOBUF", "message Other {}"), 9);
    assert_int_equal(id_for(*state, "f/versions", "PROTOBUF", RESERVING), -REGISTRY_INCOMPATIBLE);
}

static void a_descriptor_finds_the_version_without_its_custom_options(void **state)
{
    const char *rules = "import 'google/protobuf/descriptor.proto';"
                        "extend google.protobuf.FieldOptions { optional bool secret = 5000; }";
    const char *reference = ",'references':[{'name':'r','subject':'r','version':1}]";
    const char *marked = "import 'r'; message M { optional bool a = 1 [(secret) = true]; }";

    assert_int_equal(id_for(*state, "r/versions", "PROTOBUF", rules), 1);
    post(*state, "whole/versions", "PROTOBUF", marked, reference);
    post(*state, "s/versions", "PROTOBUF", "import 'r'; message M { optional bool a = 1; }", reference);
    const char *descriptor = serialized(*state, 2);

    assert_int_equal(schema_member_int32(post(*state, "s/versions", "PROTOBUF", descriptor, reference), "id"), 3);
    assert_int_equal(schema_member_int32(post(*state, "s/versions", "PROTOBUF", marked, reference), "id"), 2);
    assert_int_equal(schema_member_int32(post(*state, "s/versions", "PROTOBUF", descriptor, reference), "id"), 2);
}

static void a_generated_avro_class_finds_the_version_with_references(void **state)
{
    assert_int_equal(id_for(*state, "money/versions", "AVRO", MONEY("'string'")), 1);
    post(*state, "s/versions", "AVRO", ORDER("'Money'"), TO_MONEY);
    assert_int_equal(id_for(*state, "s", "AVRO", ORDER(MONEY("'string'"))), 2);
    assert_int_equal(id_for(*state, "s", "AVRO", ORDER(MONEY("{'type':'string','avro.java.string':'String'}"))), 2);
    assert_int_equal(id_for(*state, "s/versions", "AVRO", ORDER(MONEY("'string'"))), 2);
    assert_int_equal(id_for(*state, "s", "AVRO", ORDER(MONEY("'bytes'"))), NOT_FOUND);
    /* A producer that has its own version keeps it, even if that is the older one. */
    assert_int_equal(id_for(*state, "t/versions", "AVRO", ORDER(MONEY("'string'"))), 3);
    assert_int_equal(schema_member_int32(post(*state, "t/versions", "AVRO", ORDER("'Money'"), TO_MONEY), "id"), 2);
    assert_int_equal(id_for(*state, "t", "AVRO", " " ORDER(MONEY("{'type':'string'}"))), 3);
}

static void a_version_with_other_positions_is_not_the_same(void **state)
{
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", FOLDED), 1);
    assert_mentions(text_member(*state, post(*state, "s", "PROTOBUF", MAP_FIRST, ""), "message"), "other positions");
    assert_int_equal(id_for(*state, "s?normalize=true", "PROTOBUF", MAP_FIRST), 1);
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", MAP_FIRST), 2);
    assert_mentions(get(*state, "/schemas/ids/2/schema"), "repeated .Event.LabelsEntry labels = 1;");
    assert_mentions(get(*state, "/schemas/ids/2/schema"), "option map_entry = true;");
    /* Python counts the entry even with `normalize`, which matters only for a message that is no field's type. */
    assert_int_equal(id_for(*state, "t/versions", "PROTOBUF", FOLDED), 1);
    assert_int_equal(id_for(*state, "t?normalize=true", "PROTOBUF", as_python_sends(*state, 2)), NOT_FOUND);
    assert_int_equal(id_for(*state, "t?normalize=true", "PROTOBUF", serialized(*state, 2)), 1);
    assert_int_equal(id_for(*state, "u/versions", "PROTOBUF", PART_AFTER_MAP), 3);
    assert_int_equal(id_for(*state, "u/versions", "PROTOBUF", PART_AFTER_ENTRY), 4);
    assert_int_equal(id_for(*state, "u/versions?normalize=true", "PROTOBUF", as_python_sends(*state, 4)), 3);
}

static void the_producers_of_0_6_0_keep_their_ids_if_only_parts_are_displaced(void **state)
{
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", PART_AFTER_MAP), 1);
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", PART_AFTER_MAP "message Added {}"), 2);
    append_record(*state, COUNTER_KEY, "{\"id\":2,\"lineage\":\"first\"}");
    assert_int_equal(id_for(*state, "s", "PROTOBUF", PART_AFTER_ENTRY), 1);
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", PART_AFTER_ENTRY), 1);
    assert_mentions(get(*state, "/millrace/review"), "\"ambiguous_message\":\"Event.Created\",\"is_record\":false");
    assert_int_equal(id_for(*state, "key/versions", "PROTOBUF", PART_AFTER_ENTRY), 1);
    /* The remedy for a team that does send the part. */
    request(*state, "DELETE", "/subjects/key/versions/1", "");
    assert_int_equal(id_for(*state, "key/versions", "PROTOBUF", PART_AFTER_ENTRY), 3);
}

/* The parser of Confluent's Go client refuses the option map_entry. */
static void an_entry_that_no_message_follows_is_a_map(void **state)
{
    assert_int_equal(id_for(*state, "s/versions", "PROTOBUF", EVENT("map<string, string> labels = 1;")), 1);
    assert_int_equal(id_for(*state, "t/versions", "PROTOBUF",
                            EVENT("repeated .Event.LabelsEntry labels = 1;" ENTRY("LabelsEntry"))), 1);
    assert_int_equal(id_for(*state, "u/versions", "PROTOBUF",
                            EVENT("repeated labelsEntry labels = 1;" ENTRY("labelsEntry"))), 1);
}

static void the_descriptors_of_0_6_0_stay_and_are_reviewed(void **state)
{
    store(*state, "old", 1, 1, "PROTOBUF", FOLDED);
    store(*state, "harmless", 1, 2, "PROTOBUF", EVENT("message Created {} map<string, string> labels = 1;"));
    assert_true(has_entry_last(*state, 1)); /* as in the registry that it is adopted from */
    assert_mentions(get(*state, "/millrace/review?positions=true"), "\"problems\":[]");
    append_record(*state, COUNTER_KEY, "{\"id\":2,\"lineage\":\"first\"}");
    assert_int_equal(id_for(*state, "new/versions", "PROTOBUF", "package p; message Event { map<string, string> "
                                                                "labels = 1; message Created {} }"), 3);
    memory_registry_compact(*state);
    assert_false(has_entry_last(*state, 1));
    assert_true(has_entry_last(*state, 3));
    assert_string_equal(get(*state, "/millrace/review?positions=true"),
                        with_quotes(*state, "{'total':2,'problems':[{'subject':'old','version':1,'id':1,"
                                            "'deleted':false,'ambiguous_message':'Event.Created','is_record':true}]}"));
    /* The producer of version 1 is not refused, although it lacks a message of version 2. */
    store(*state, "old", 2, 2, "PROTOBUF", FOLDED "message Added {}");
    assert_int_equal(id_for(*state, "old/versions", "PROTOBUF", MAP_FIRST), 4);
    assert_mentions(get(*state, "/millrace/review?positions=true"), "\"problems\":[]");
}

static void a_review_lists_what_cannot_be_served(void **state)
{
    static const char *const BROKEN[][3] = {
        {"PROTOBUF", "edition = '2023';", "editions"},
        {"PROTOBUF", "import 'gone'; message M { optional Gone a = 1; }", "not among the schema's references"},
        {"PROTOBUF", "message M { optional Gone a = 1; }", "not defined"},
        {"AVRO", ORDER("'Money'"), "not defined"},
        {"JSON", "{", "line 1, column 2"},
        {"XML", "<a/>", "its type"}};

    store(*state, "fine", 1, 1, "PROTOBUF", "import 'gone'; message M { optional bool a = 1 [(gone) = 1]; }");
    for (int i = 0; i < (int)ARRAY_COUNT(BROKEN); i++) {
        store(*state, "s", 1 + i, 2 + i, BROKEN[i][0], BROKEN[i][1]);
    }
    const struct json_value *row = json_find(request(*state, "GET", "/millrace/review", ""), "problems")->first;

    for (int i = 0; i < (int)ARRAY_COUNT(BROKEN); i++, row = row->next) {
        assert_int_equal(schema_member_int32(row, "id"), 2 + i);
        assert_mentions(text_member(*state, row, "error"), BROKEN[i][2]);
    }
    assert_null(row);
    (void)serialized(*state, 1);
}

static void only_a_copy_in_the_mode_import_is_not_judged(void **state)
{
    struct memory_registry *registry = *state;

    assert_int_equal(id_for(registry, "s/versions?copy=true", "AVRO", "{"), -REGISTRY_INVALID_SCHEMA);
    request(registry, "PUT", "/mode", "{\"mode\":\"IMPORT\"}");
    post(registry, "s/versions", "AVRO", "{", ",'id':5,'version':1");
    assert_int_equal(registry->status, 422);
    post(registry, "s/versions?copy=true", "AVRO", "{", ",'id':5,'version':1");
    post(registry, "s/versions?copy=true", "AVRO", ORDER("'Money'"), ",'id':6,'version':2" TO_MONEY);
    assert_string_equal(get(registry, "/subjects/s/versions"), "[1,2]");
}

static void every_refusal_that_positions_cause_names_the_maps(void **state)
{
    static const char *const REMEDY = "Declare the nested messages before the maps";
    struct memory_registry *registry = *state;

    assert_int_equal(id_for(registry, "s/versions", "PROTOBUF", PART_AFTER_MAP), 1);
    assert_int_equal(id_for(registry, "s/versions", "PROTOBUF", PART_AFTER_MAP "message Added {}"), 2);
    assert_mentions(text_member(registry, post(registry, "s", "PROTOBUF", PART_AFTER_ENTRY, ""), "message"), REMEDY);
    assert_mentions(text_member(registry, post(registry, "s/versions", "PROTOBUF", PART_AFTER_ENTRY, ""), "message"),
                    REMEDY);
    assert_int_equal(registry->status, 409);
    request(registry, "PUT", "/mode/s", "{\"mode\":\"READONLY\"}");
    assert_mentions(text_member(registry, post(registry, "s/versions", "PROTOBUF", PART_AFTER_ENTRY, ""), "message"),
                    REMEDY);
    /* The remedy works. */
    assert_int_equal(id_for(registry, "s", "PROTOBUF",
                            EVENT("repeated .Event.LabelsEntry labels = 1;" PART ENTRY("LabelsEntry"))), 1);
}

static void a_normalized_look_up_does_not_blame_the_order_of_fields(void **state)
{
    static const char *const REORDERED =
        EVENT("string id = 2; repeated .Event.LabelsEntry labels = 1;" ENTRY("LabelsEntry") "message Created {}");
    struct memory_registry *registry = *state;

    assert_int_equal(id_for(registry, "class/versions", "PROTOBUF", REORDERED), 1);
    assert_int_equal(id_for(registry, "s/versions?normalize=true", "PROTOBUF",
                            EVENT("string id = 2; map<string, string> labels = 1; message Created {}")), 2);
    const struct json_value *refusal = post(registry, "s?normalize=true", "PROTOBUF", as_python_sends(registry, 1), "");

    assert_mentions(text_member(registry, refusal, "message"), "a map is declared before them");
    refusal = post(registry, "s?normalize=true", "PROTOBUF", REORDERED, ",'metadata':{'properties':{'a':'b'}}");
    assert_mentions(text_member(registry, refusal, "message"), "metadata or rules differ");
}

static void a_check_warns_of_a_message_after_a_map(void **state)
{
    static const char *const TARGET = "/compatibility/subjects/s/versions?warnings=true";
    const struct json_value *verdict =
        request(*state, "POST", TARGET, schema_object(*state, "PROTOBUF", PART_AFTER_MAP, ""));

    assert_true(json_find(verdict, "is_compatible")->truth);
    assert_true(string_starts_with(json_find(verdict, "warnings")->first->text, STRING("the message Event.Created")));
    verdict = request(*state, "POST", TARGET,
                      schema_object(*state, "PROTOBUF", EVENT(PART "map<string, string> labels = 1;"), ""));
    assert_null(json_find(verdict, "warnings")->first);
}

static void version_minus_one_makes_an_earlier_schema_the_latest(void **state)
{
    struct memory_registry *registry = *state;

    request(registry, "PUT", "/config", "{\"compatibility\":\"NONE\"}");
    assert_int_equal(id_for(registry, "s/versions", "AVRO", MONEY("'int'")), 1);
    assert_int_equal(id_for(registry, "s/versions", "AVRO", MONEY("'long'")), 2);
    for (int repeated = 0; repeated < 2; repeated++) {
        const struct json_value *added = post(registry, "s/versions", "AVRO", MONEY("'int'"), ",'version':-1,'id':-1");

        assert_int_equal(schema_member_int32(added, "version"), 3);
        assert_int_equal(schema_member_int32(added, "id"), 1); /* so keys stay in their partitions */
    }
    assert_string_equal(get(registry, "/subjects/s/versions"), "[1,2,3]");
    post(registry, "s/versions", "AVRO", MONEY("'long'"), ",'version':-2");
    assert_int_equal(registry->status, 422);
    /* The level still applies. */
    request(registry, "PUT", "/config", "{\"compatibility\":\"FULL\"}");
    post(registry, "s/versions", "AVRO", MONEY("'long'"), ",'version':-1");
    assert_int_equal(registry->status, 409);
}

static void an_inherited_version_property_has_the_new_number(void **state)
{
    post(*state, "s/versions", "AVRO", MONEY("'int'"), ",'metadata':{'properties':{'confluent:version':'1','a':'b'}}");
    assert_int_equal(id_for(*state, "s/versions", "AVRO", MONEY("'long'")), 2);
    assert_mentions(get(*state, "/subjects/s/versions/2"), "{\"a\":\"b\",\"confluent:version\":\"2\"}");
    assert_int_equal(id_for(*state, "s/versions", "AVRO", MONEY("'long'")), 2);
}

static void null_removes_a_setting_and_leaves_the_others(void **state)
{
    struct memory_registry *registry = *state;

    append_record(registry, with_quotes(registry, "{'keytype':'CONFIG','subject':'s','magic':0}"),
                  with_quotes(registry, "{'compatibilityLevel':'NONE','normalize':true,'alias':'t',"
                                        "'compatibilityPolicy':'LENIENT','validateFields':true}"));
    request(registry, "PUT", "/config/s",
            with_quotes(registry, "{'compatibility':null,'alias':null,'compatibilityPolicy':null,"
                                  "'validateFields':false}"));
    assert_string_equal(get(registry, "/config/s"), "{\"compatibilityLevel\":\"BACKWARD\",\"normalize\":true}");
    request(registry, "PUT", "/config", "{\"compatibility\":\"FULL\",\"compatibilityLevel\":null}");
    assert_mentions(get(registry, "/config/s"), "FULL");
    request(registry, "PUT", "/config/s", "{\"normalize\":null}");
    assert_int_equal(schema_member_int32(request(registry, "GET", "/config/s", ""), "error_code"), REGISTRY_NO_LEVEL);
}

static void what_the_registry_would_not_do_is_refused(void **state)
{
    static const char *const PROPAGATE = ",'propagateSchemaTags':true";
    struct memory_registry *registry = *state;

    request(registry, "PUT", "/config", "{\"validateNewSchemas\":false}");
    assert_int_equal(registry->status, 422);
    request(registry, "GET", "/schemas?ruleType=ENCRYPT", "");
    assert_int_equal(registry->status, 400);
    post(registry, "s/versions", "AVRO", MONEY("'int'"), PROPAGATE);
    post(registry, "s/versions", "AVRO", MONEY("'int','confluent:tags':['PII']"), PROPAGATE);
    assert_int_equal(registry->status, 200);
    post(registry, "s/versions", "AVRO", MONEY("'long'"), PROPAGATE);
    assert_int_equal(registry->status, 422);
    post(registry, "s/versions", "AVRO", MONEY("'long','confluent:tags':['PII']"), PROPAGATE);
    assert_int_equal(registry->status, 200);
    request(registry, "PUT", "/config", "{\"normalize\":\"\"}");
    assert_int_equal(registry->status, 422);
}

static void an_importer_keeps_its_id_when_the_import_returns_to_its_version(void **state)
{
    request(*state, "PUT", "/config", "{\"compatibility\":\"NONE\"}");
    assert_int_equal(id_for(*state, "money/versions", "AVRO", MONEY("'int'")), 1);
    post(*state, "s/versions", "AVRO", ORDER("'Money'"), TO_MONEY);
    assert_int_equal(id_for(*state, "money/versions", "AVRO", MONEY("'long'")), 3);
    post(*state, "money/versions", "AVRO", MONEY("'int'"), ",'version':-1");
    const struct json_value *found = post(*state, "s/versions", "AVRO", ORDER("'Money'"),
                                          ",'references':[{'name':'Money','subject':'money','version':3}]");

    assert_int_equal(schema_member_int32(found, "id"), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_exact_text_wins_among_equal_versions),
        TEST(a_stored_text_keeps_its_id_under_a_new_subject),
        TEST(a_descriptor_finds_the_version_without_its_custom_options),
        TEST(a_generated_avro_class_finds_the_version_with_references),
        TEST(a_version_with_other_positions_is_not_the_same),
        TEST(the_producers_of_0_6_0_keep_their_ids_if_only_parts_are_displaced),
        TEST(an_entry_that_no_message_follows_is_a_map),
        TEST(the_descriptors_of_0_6_0_stay_and_are_reviewed),
        TEST(a_review_lists_what_cannot_be_served),
        TEST(only_a_copy_in_the_mode_import_is_not_judged),
        TEST(every_refusal_that_positions_cause_names_the_maps),
        TEST(a_normalized_look_up_does_not_blame_the_order_of_fields),
        TEST(a_check_warns_of_a_message_after_a_map),
        TEST(version_minus_one_makes_an_earlier_schema_the_latest),
        TEST(an_inherited_version_property_has_the_new_number),
        TEST(null_removes_a_setting_and_leaves_the_others),
        TEST(what_the_registry_would_not_do_is_refused),
        TEST(an_importer_keeps_its_id_when_the_import_returns_to_its_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
