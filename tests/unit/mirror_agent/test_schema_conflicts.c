/* Which schema ids of a link's source have other schemas in this cluster's registry. */
#include "tests/unit/schema/schemas.h"

#include "storage-node/mirror/agent/schema_conflicts.h"

#define ORDER "{'type':'record','name':'Order','fields':[{'name':'a','type':'long'},{'name':'b','type':'long'}]}"
#define PROTOBUF ",'schemaType':'PROTOBUF'"
#define REFERS_TO(subject) ",'references':[{'name':'Part','subject':'" subject "','version':1}]"

struct fixture {
    struct schemas source;
    struct schemas local;
    struct registry_pair pair;
};

static int setup(void **state)
{
    static struct fixture fixture;

    schemas_init(&fixture.source, SCHEMA_TABLE_REGISTRY, 1 << 20);
    schemas_init(&fixture.local, SCHEMA_TABLE_REGISTRY, 1 << 20);
    fixture.pair = (struct registry_pair){.source = fixture.source.table, .local = fixture.local.table};
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    schemas_deinit(&fixture->source);
    schemas_deinit(&fixture->local);
    return 0;
}

static void put(struct schemas *schemas, const char *subject, int id, const char *text, const char *more)
{
    const struct schema_version *newest = schema_table_newest(schemas->table, string_of(subject));

    assert_int_equal(put_schema(schemas, subject, newest != NULL ? newest->version + 1 : 1, id, text, more), STATUS_OK);
}

static void only_the_meaning_of_two_schemas_counts(void **state)
{
    static const struct {
        const char *source;
        const char *local;
        const char *more;
        bool conflicts;
    } CASES[] = {
        {ORDER, ORDER, "", false},
        {ORDER, "{'fields': [{'type':'long','name':'a'}, {'name':'b','type':'long'}], 'name':'Order', 'type':'record'}",
         "", false},
        {ORDER, "{'type':'record','name':'Order','fields':[{'name':'b','type':'long'},{'name':'a','type':'long'}]}", "",
         true},
        {ORDER, "{'type':'record','name':'Order','fields':[{'name':'a','type':'long'}]}", "", true},
        {"message A { int32 a = 1; }", "message A {\n  int32 a = 1;\n}\n", PROTOBUF, false},
        {"message A { int32 a = 1; }", "message A { int32 a = 2; }", PROTOBUF, true},
    };
    struct fixture *fixture = *state;

    for (int i = 0; i < (int)ARRAY_COUNT(CASES); i++) {
        put(&fixture->source, "orders-value", i + 1, CASES[i].source, CASES[i].more);
        put(&fixture->local, "other-value", i + 1, CASES[i].local, CASES[i].more);
        assert_int_equal(schema_id_conflicts(fixture->pair, i + 1), CASES[i].conflicts);
    }
}

static void referenced_schemas_are_compared(void **state)
{
    struct fixture *fixture = *state;

    put(&fixture->source, "part", 1, "'long'", "");
    put(&fixture->local, "same", 11, "'long'", "");
    put(&fixture->local, "different", 12, "'string'", "");
    put(&fixture->source, "a-value", 2, ORDER, REFERS_TO("part"));
    put(&fixture->local, "a-value", 2, ORDER, REFERS_TO("same"));
    put(&fixture->source, "b-value", 3, ORDER, REFERS_TO("part"));
    put(&fixture->local, "b-value", 3, ORDER, REFERS_TO("different"));
    put(&fixture->source, "cycle", 4, ORDER, REFERS_TO("cycle"));
    put(&fixture->local, "cycle", 4, ORDER, REFERS_TO("cycle"));
    assert_false(schema_id_conflicts(fixture->pair, 2));
    assert_true(schema_id_conflicts(fixture->pair, 3));
    assert_false(schema_id_conflicts(fixture->pair, 4));
}

static void a_topic_has_the_conflicts_of_its_own_subjects(void **state)
{
    struct fixture *fixture = *state;
    struct arena *arena = &fixture->source.arena;

    put(&fixture->source, "orders-key", 1, "'long'", ",'deleted':true");
    put(&fixture->source, "bills-value", 2, ORDER, "");
    put(&fixture->local, "payments-value", 1, "'string'", "");
    const struct schema_conflicts orders = schema_conflicts_of_topic(fixture->pair, STRING("orders"), arena);
    const struct schema_conflicts bills = schema_conflicts_of_topic(fixture->pair, STRING("bills"), arena);
    const struct schema_conflicts logs = schema_conflicts_of_topic(fixture->pair, STRING("logs"), arena);

    assert_true(orders.count == 1 && orders.id == 1 && !orders.any_absent);
    assert_true(bills.count == 0 && bills.any_absent);
    assert_true(logs.count == 0 && !logs.any_absent);
    assert_false(schema_conflicts_need_records(fixture->pair));
}

static void records_show_the_ids_of_other_subjects(void **state)
{
    struct fixture *fixture = *state;
    const struct registry_pair pair = fixture->pair;

    put(&fixture->source, "shop.Order", 1, ORDER, "");
    put(&fixture->local, "payments-value", 1, "'string'", "");
    assert_true(schema_conflicts_need_records(pair));
    assert_int_equal(schema_conflict_of_record(pair, &(struct record){.value = BYTES(PREFIX("\1") "xy")}), 1);
    assert_int_equal(schema_conflict_of_record(pair, &(struct record){.key = BYTES(PREFIX("\1") "xy")}), 1);
    assert_int_equal(schema_conflict_of_record(pair, &(struct record){.value = BYTES(PREFIX("\2") "xy")}), 0);
    assert_int_equal(schema_conflict_of_record(pair, &(struct record){.value = BYTES("plain text")}), 0);
    assert_int_equal(schema_conflict_of_record(pair, &(struct record){.key = BYTES("\0\0\0\0\1\0\0\7")}), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_meaning_of_two_schemas_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(referenced_schemas_are_compared, setup, teardown),
        cmocka_unit_test_setup_teardown(a_topic_has_the_conflicts_of_its_own_subjects, setup, teardown),
        cmocka_unit_test_setup_teardown(records_show_the_ids_of_other_subjects, setup, teardown),
    };

    return cmocka_run_group_tests_name("schema_conflicts", tests, NULL, NULL);
}
