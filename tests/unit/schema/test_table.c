/* The replay of _schemas, and the framing of records. */
#include "tests/unit/schema/schemas.h"

#define GUID "01234567-89ab-cdef-0123-456789abcdef"
#define GUID_BYTES "\x01\x23\x45\x67\x89\xab\xcd\xef\x01\x23\x45\x67\x89\xab\xcd\xef"

static const struct schema_entry *by_id(const struct schema_table *table, int32_t id)
{
    return schema_table_find(table, &(struct schema_key){.id = id});
}

static int32_t id_of(const struct schema_table *table, struct schema_key key)
{
    const struct schema_entry *entry = schema_table_find(table, &key);

    return entry != NULL ? entry->definition.id : SCHEMA_ID_NONE;
}

static int32_t id_of_version(const struct schema_table *table, const char *subject, int32_t version)
{
    return id_of(table, (struct schema_key){.subject = string_of(subject), .version = version});
}

static int32_t id_of_guid(const struct schema_table *table, const char *text)
{
    struct schema_key key = {0};

    assert_true(schema_guid_parse(string_of(text), &key.guid));
    return id_of(table, key);
}

static void deleted_versions_stay_readable_until_their_tombstone(void **state)
{
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&s, "a", 1, 1, "'int'", "");
    put_schema(&s, "a", 2, 2, "'long'", "");
    put_schema(&s, "b", 1, 2, "'long'", "");
    assert_int_equal(id_of_version(s.table, "a", SCHEMA_VERSION_LATEST), 2);
    put_schema(&s, "a", 2, 2, "'long'", ",'deleted':true");
    assert_int_equal(id_of_version(s.table, "a", SCHEMA_VERSION_LATEST), 1);
    assert_int_equal(id_of_version(s.table, "a", 2), 2);
    /* The tombstone's key has other bytes than the record's. */
    assert_int_equal(replay(&s, "{'version':2, 'subject':'a', 'keytype':'SCHEMA', 'magic':0}", NULL), STATUS_OK);
    assert_int_equal(id_of_version(s.table, "a", 2), SCHEMA_ID_NONE);
    assert_text(by_id(s.table, 2)->versions->subject, "b");
    assert_null(by_id(s.table, 2)->versions->next);
    replay(&s, "{'keytype':'SCHEMA','subject':'b','version':1}", NULL);
    assert_null(by_id(s.table, 2));
    assert_int_equal(schema_table_count(s.table), 1);
    schemas_deinit(&s);
}

static void subjects_are_deleted_and_cleared(void **state)
{
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&s, "a", 1, 1, "'int'", "");
    put_schema(&s, "a", 2, 2, "'long'", "");
    replay(&s, "{'keytype':'DELETE_SUBJECT','subject':'a'}", "{'subject':'a','version':1}");
    assert_true(by_id(s.table, 1)->versions->deleted);
    replay(&s, "{'keytype':'CLEAR_SUBJECT','subject':'a'}", "{'subject':'a'}");
    assert_null(by_id(s.table, 1));
    assert_int_equal(id_of_version(s.table, "a", SCHEMA_VERSION_LATEST), 2);
    replay(&s, "{'keytype':'DELETE_SUBJECT','subject':'a'}", "{'subject':'a','version':2}");
    assert_int_equal(id_of_version(s.table, "a", SCHEMA_VERSION_LATEST), SCHEMA_ID_NONE);
    replay(&s, "{'keytype':'CLEAR_SUBJECT','subject':'a'}", "{'subject':'a'}");
    assert_int_equal(schema_table_count(s.table), 0);
    schemas_deinit(&s);
}

static void foreign_and_malformed_records_change_nothing(void **state)
{
    const char *key = "{'keytype':'SCHEMA','subject':'a','version':1}";
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    replay(&s, "{'keytype':'SCHEMA','subject':'a','version':1,'seq':0,'node':1}", "{'id':1,'schema':'won'}");
    replay(&s, "{'keytype':'SCHEMA','subject':'a','version':1,'seq':0,'node':2}", "{'id':1,'schema':'lost'}");
    assert_int_equal(put_schema(&s, ":.other:a", 1, 1, "in a context", ""), STATUS_OK);
    assert_int_equal(replay(&s, "{'keytype':'NOOP'}", NULL), STATUS_OK);
    assert_int_equal(replay(&s, "{'keytype':'CONFIG','subject':null}", "{'compatibilityLevel':'FULL'}"), STATUS_OK);
    assert_int_equal(replay(&s, NULL, "{}"), STATUS_INVALID);
    assert_int_equal(replay(&s, key, "{"), STATUS_INVALID);
    assert_int_equal(replay(&s, key, "{'schema':'no id'}"), STATUS_INVALID);
    assert_int_equal(replay(&s, key, "{'id':1,'schema':'x','references':[{}]}"), STATUS_INVALID);
    assert_text(by_id(s.table, 1)->definition.text, "won");
    replay(&s, "{'keytype':'SCHEMA','subject':'a','version':1,'seq':0,'node':1}", NULL);
    assert_null(by_id(s.table, 1));
    schemas_deinit(&s);
}

static void a_copy_has_names_and_guids_without_texts(void **state)
{
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_NAMES, SIZE_MAX);
    put_schema(&s, "a", 1, 1, USER_SCHEMA, ",'guid':'" GUID "'");
    put_schema(&s, "b", 1, 2, "{'title':'Order'}", ",'schemaType':'JSON'");
    put_schema(&s, "c", 1, 3, "abc", ",'schemaType':'PROTOBUF','metadata':null");
    assert_text(by_id(s.table, 1)->record_name, "shop.User");
    assert_text(by_id(s.table, 2)->record_name, "Order");
    assert_null(by_id(s.table, 1)->definition.text.data);
    assert_int_equal(id_of_version(s.table, "b", 1), 2);
    assert_int_equal(id_of_guid(s.table, GUID), 1);
    /* The MD5 of "abc", from RFC 1321. */
    assert_int_equal(id_of_guid(s.table, "90015098-3CD2-4FB0-D696-3F7D28E17F72"), 3);
    schemas_deinit(&s);
}

static void the_first_schema_keeps_a_contested_id(void **state)
{
    const struct schema_key loser = {.subject = STRING("b"), .version = 1};
    struct schema_definition definition;
    struct schema_problem problem;
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&s, "a", 1, 4, "first", "");
    put_schema(&s, "b", 1, 4, "second", "");
    put_schema(&s, "c", 1, 4, "third", "");
    put_schema(&s, "a", 1, 4, "first", ",'deleted':true");
    assert_int_equal(schema_table_lookup(s.table, &loser, &definition, &problem), STATUS_OK);
    assert_text(definition.text, "first");
    replay(&s, "{'keytype':'SCHEMA','subject':'b','version':1}", NULL);
    assert_text(by_id(s.table, 4)->definition.text, "first");
    replay(&s, "{'keytype':'SCHEMA','subject':'a','version':1}", NULL);
    assert_text(by_id(s.table, 4)->definition.text, "third");
    schemas_deinit(&s);
}

static void guids_cover_metadata_and_rules(void **state)
{
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_NAMES, SIZE_MAX);
    put_schema(&s, "a", 1, 1, "x", ",'metadata':{'properties':{'k':'v'},'tags':{'f':['P','Q']}}");
    put_schema(&s, "a", 2, 2, "x", ",'ruleSet':{'domainRules':[{'disabled':true,'params':{'k':'v'},'name':'r'}]}");
    put_schema(&s, "a", 3, 3, "x", ",'metadata':{'sensitive':['k']},'md5':'ASNFZ4mrze8BI0VniavN7w=='");
    assert_int_equal(id_of_guid(s.table, "fb7f0ce6-4e76-edae-34bf-e2072c56d143"), 1); /* of x\1fPQkv */
    assert_int_equal(id_of_guid(s.table, "3420dfc4-1948-26e1-f24e-f4659dcc12b6"), 2); /* of x\1rkv\1 */
    assert_int_equal(id_of_guid(s.table, GUID), 3);
    schemas_deinit(&s);
}

static void a_full_table_does_not_deny_that_a_schema_exists(void **state)
{
    struct schema_definition definition;
    struct schema_problem problem;
    struct schemas s;
    int id = 1;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, 4096);
    assert_int_equal(schema_table_lookup(s.table, &(struct schema_key){.id = 1}, &definition, &problem),
                     STATUS_NOT_FOUND);
    while (put_schema(&s, "a", id, id, "'int'", "") == STATUS_OK) {
        assert_in_range(++id, 2, 20);
    }
    assert_int_equal(put_schema(&s, "a", 1, 1, "'int'", ",'deleted':true"), STATUS_OK);
    assert_int_equal(schema_table_lookup(s.table, &(struct schema_key){.id = 1}, &definition, &problem), STATUS_OK);
    assert_int_equal(schema_table_lookup(s.table, &(struct schema_key){.id = id}, &definition, &problem), STATUS_FULL);
    schemas_deinit(&s);
}

static void frames_are_read_from_prefixes_and_headers(void **state)
{
    struct record record = {.key = BYTES("\0\0\0\0\0x"), .value = BYTES(PREFIX("\7") "\4\2\6rest")};
    struct message_indexes indexes;
    struct buffer written = {0};
    struct schema_frame frame;
    struct schemas s;

    (void)state;
    schemas_init(&s, SCHEMA_TABLE_TEXTS, 0);
    assert_int_equal(schema_frame_read(&record, RECORD_KEY, &frame), STATUS_NOT_FOUND);
    assert_int_equal(schema_frame_read(&record, RECORD_VALUE, &frame), STATUS_OK);
    assert_true(schema_frame_take_indexes(&frame, &indexes));
    assert_true(frame.key.id == 7 && indexes.count == 2 && indexes.at[0] == 1 && indexes.at[1] == 3);
    assert_true(bytes_equal(frame.payload, BYTES("rest")));
    schema_frame_write(&frame.key, &indexes, &written);
    assert_true(bytes_equal(buffer_bytes(&written), BYTES(PREFIX("\7") "\4\2\6")));

    record.headers = one_header(&s, "__value_schema_id", BYTES("\1" GUID_BYTES "\2\4"));
    assert_int_equal(schema_frame_read(&record, RECORD_VALUE, &frame), STATUS_OK);
    assert_true(schema_frame_take_indexes(&frame, &indexes));
    assert_true(frame.key.id == SCHEMA_ID_NONE && indexes.count == 1 && indexes.at[0] == 2);
    assert_memory_equal(frame.key.guid.data, GUID_BYTES, 16);
    assert_true(bytes_equal(frame.payload, record.value));
    record.headers = one_header(&s, "__value_schema_id", BYTES("\1short"));
    assert_int_equal(schema_frame_read(&record, RECORD_VALUE, &frame), STATUS_INVALID);
    record.value = BYTES_NULL;
    assert_int_equal(schema_frame_read(&record, RECORD_VALUE, &frame), STATUS_NOT_FOUND);

    /* None at all, a negative count, too many, and one too few. */
    const char *malformed[] = {"", "\1", "\x42", "\4\2"};

    for (size_t i = 0; i < ARRAY_COUNT(malformed); i++) {
        frame = (struct schema_frame){.payload = bytes_of_string(string_of(malformed[i]))};
        assert_false(schema_frame_take_indexes(&frame, &indexes));
    }
    buffer_deinit(&written);
    schemas_deinit(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deleted_versions_stay_readable_until_their_tombstone),
        cmocka_unit_test(subjects_are_deleted_and_cleared),
        cmocka_unit_test(foreign_and_malformed_records_change_nothing),
        cmocka_unit_test(a_copy_has_names_and_guids_without_texts),
        cmocka_unit_test(the_first_schema_keeps_a_contested_id),
        cmocka_unit_test(guids_cover_metadata_and_rules),
        cmocka_unit_test(a_full_table_does_not_deny_that_a_schema_exists),
        cmocka_unit_test(frames_are_read_from_prefixes_and_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
