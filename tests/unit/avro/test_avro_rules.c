/* A registry's rules for Avro. tests/conformance/record_schemas/schema_rules.py compares them with Apache's library. */
#include "common/schema/avro/avro_rules.h"
#include "tests/unit/avro/rules_check.h"

#define RECORD(name, fields) "{'type':'record','name':'" name "','fields':[" fields "]}"
#define FIELD(name, rest) "{'name':'" name "','type':" rest "}"
#define TOTAL(rest) RECORD("Order", FIELD("total", rest))
#define ENUM(rest) "{'type':'enum','name':'E','symbols':" rest "}"
#define FIXED(name, rest) "{'type':'fixed','name':'" name "','size':" rest "}"
#define DECIMAL(rest) "{'type':'bytes','logicalType':'decimal','precision':9" rest "}"
#define TIME(unit) "{'type':'long','logicalType':'timestamp-" unit "'}"

const struct schema_rules *const RULES = &AVRO_RULES;

static void only_new_schemas_are_validated_strictly(void **state UNUSED)
{
    check_invalid(RECORD("a-b", ""), "the name \"a-b\" must", true);
    check_invalid(RECORD("a..b.R", ""), "namespace", true);
    check_invalid(RECORD("int", ""), "primitive", true);
    check_invalid(RECORD("R", FIELD("1x", "'int'")), "in R, the field name \"1x\"", true);
    check_invalid(TOTAL("'int','order':'up'"), "order of \"total\"", true);
    check_invalid(TOTAL("'int','aliases':[1]"), "aliases of \"total\"", true);
    check_invalid(TOTAL("'double','default':'much'"), "must be a number", true);
    check_invalid(ENUM("['A'],'default':'B'"), "one of the symbols", true);
    check_invalid("{'type':{'type':'int'}}", "not an Avro type", true);
    check_invalid(TOTAL("'Money'"), "Money is not defined", false);
    check_invalid(TOTAL("'int','doc':'\xff'"), "the schema", false);
    check_form(TOTAL("'int','default':null"), SCHEMA_FORM_STORED, TOTAL("'int','default':null"));
    check_change(BACKWARD, RECORD("my-db.Value", ""), RECORD("my-db.Value", ""), NULL);
}

static void forms_are_printed(void **state UNUSED)
{
    const char *referring = "F=" FIXED("F", "1") "\n" TOTAL("'F'");
    const char *unsorted = FIXED("F", "1,'aliases':['Z','A'],'z':0,/* twice */'a':{'y':1e7,'x':2},'z':1.50");

    check_form(referring, SCHEMA_FORM_STORED, TOTAL("'F'"));
    check_form(referring, SCHEMA_FORM_RESOLVED, TOTAL(FIXED("F", "1")));
    check_form(unsorted, SCHEMA_FORM_STORED, FIXED("F", "1,'z':1.5,'a':{'y':1.0E7,'x':2},'aliases':['Z','A']"));
    check_form(unsorted, SCHEMA_FORM_NORMALIZED, FIXED("F", "1,'a':{'x':2,'y':1.0E7},'z':1.5,'aliases':['A','Z']"));
    check_form("{'type':'string','avro.java.string':'String'}", SCHEMA_FORM_LOOSE_IDENTITY, "'string'");
}

static void spellings_are_equal_and_differences_are_named(void **state UNUSED)
{
    check_differences(RECORD("a.R", FIELD("x", "['double','a.R'],'default':1,'q':1,'p':2,'order':'ascending'")),
                      "{'fields':[{'default':1.0,'name':'x','p':2,'q':1,'type':[{'type':'double'},'R']}],"
                      "'name':'R','namespace':'a','type':'record'}", 0, NULL);
    check_differences(DECIMAL(""), DECIMAL(",'scale':0"), 0, NULL);
    check_differences(TOTAL("'int','default':0"), TOTAL("'int','doc':'x'"), 2,
                      "Order.total has the default 0 in the request, but none in the registry");
    check_differences(RECORD("R", FIELD("a", "'int'") "," FIELD("b", "'int'")),
                      RECORD("R", FIELD("b", "'int'") "," FIELD("a", "'int'")), 1,
                      "the fields of R have another order in the registry");
}

static void refusals_name_the_field_and_the_remedy(void **state UNUSED)
{
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("'int'"),
                 "READER_FIELD_MISSING_DEFAULT_VALUE: the field Order.total has no default in the new schema and is "
                 "missing in the old one; give it a default");
    check_change(FORWARD, TOTAL("'int'"), RECORD("Order", ""), "missing in the new one; keep it");
    check_change(BACKWARD, TOTAL("'int'"), RECORD("Order", FIELD("sum", "'long','aliases':['total']")), NULL);
    check_change(BACKWARD, RECORD("Order", FIELD("total", "'int'") "," FIELD("sum", "'int'")),
                 TOTAL("'int','aliases':['sum']"), "matches both total and sum");
    check_change(FORWARD, "['null'," TOTAL("'int'") "]", TOTAL("'long'"), "TYPE_MISMATCH: the field Order.total");
    check_change(BACKWARD, "['null','int']", "['int']", "MISSING_UNION_BRANCH: the top-level type");
    check_change(BACKWARD, ENUM("['A','B']"), ENUM("['A']"), "lacks the symbol B of E");
    check_change(BACKWARD, ENUM("['A','B']"), ENUM("['A'],'default':'A'"), NULL);
    check_change(BACKWARD, FIXED("F", "1"), FIXED("G", "1"), "NAME_MISMATCH");
    check_change(BACKWARD, "F=" FIXED("F", "1") "\n'F'", "F=" FIXED("F", "2") "\n'F'", "FIXED_SIZE_MISMATCH");
}

static void changed_meanings_are_warnings(void **state UNUSED)
{
    check_change(BACKWARD, TOTAL(DECIMAL(",'scale':2")), TOTAL("['null'," DECIMAL(",'scale':3") "]"),
                 "warning DECIMAL_SCALE_CHANGED: the field Order.total has the scale 2 in the old schema and 3");
    check_change(FORWARD, TIME("millis"), TIME("micros"), "warning TIME_UNIT_CHANGED");
}

static void only_a_usable_default_makes_a_new_field_compatible(void **state UNUSED)
{
#define POINT RECORD("P", FIELD("x", "'int'") "," FIELD("y", "'double','default':'1.5'"))
    static const char *const USABLE[] = {
        TOTAL("['int','null'],'default':null"), TOTAL("'double','default':'NaN'"), TOTAL("'long','default':3e9"),
        TOTAL(ENUM("['A']") ",'default':'A'"),  TOTAL(POINT ",'default':{'x':1}"), TOTAL("'float','default':'2f'"),
        TOTAL("{'type':'map','values':['null','int']},'default':{'a':1}")};
    static const char *const UNUSABLE[] = {
        TOTAL("'string','default':null"),      TOTAL("'int','default':'0'"),  TOTAL("['null','int'],'default':'null'"),
        TOTAL("'int','default':3000000000"),   TOTAL("'long','default':0.5"), TOTAL(ENUM("['A']") ",'default':'B'"),
        TOTAL(POINT ",'default':{'y':1}"),     TOTAL("'Order','default':{}"),
        TOTAL("{'type':'array','items':'int'},'default':[1,'2']")};

    for (size_t i = 0; i < ARRAY_COUNT(USABLE); i++) {
        check_change(BACKWARD, RECORD("Order", ""), USABLE[i], NULL);
    }
    for (size_t i = 0; i < ARRAY_COUNT(UNUSABLE); i++) {
        check_change(BACKWARD, RECORD("Order", ""), UNUSABLE[i], "INVALID_DEFAULT: the field Order.total");
        check_change(FORWARD, UNUSABLE[i], RECORD("Order", ""), "first register a version with a valid default");
        check_change(BACKWARD, UNUSABLE[i], UNUSABLE[i], NULL); /* no reader needs the default */
    }
}

static void javas_spellings_are_stored_in_the_usual_form(void **state UNUSED)
{
#define TWO(first, second) RECORD("R", FIELD("a", first) "," FIELD("b", second))
#define HOLDER(type) RECORD("H", FIELD("e", type))
    check_form(TWO(ENUM("['A']"), "{'type':'E'}"), SCHEMA_FORM_STORED, TWO(ENUM("['A']"), "'E'"));
    check_form(TWO(HOLDER(ENUM("['A']")), HOLDER(ENUM("['A']"))), SCHEMA_FORM_STORED,
               TWO(HOLDER(ENUM("['A']")), "'H'"));
    check_form(TWO(HOLDER("['null','H']"), HOLDER("['null','H']")), SCHEMA_FORM_STORED,
               TWO(HOLDER("['null','H']"), "'H'"));
    check_form(TOTAL("'double','default':'+Infinity'"), SCHEMA_FORM_STORED, TOTAL("'double','default':'Infinity'"));
    check_invalid(TOTAL("'double','default':'inf'"), "must be a number", true);
    check_invalid(TWO(HOLDER(ENUM("['A']")), HOLDER(ENUM("['B']"))), "E is defined twice, differently", false);
    check_invalid(TWO(HOLDER("'int'"), HOLDER("'int','default':0")), "H is defined twice, differently", false);
    check_invalid(TWO(HOLDER(TIME("millis")), HOLDER(TIME("micros"))), "H is defined twice, differently", false);
    check_invalid(HOLDER(HOLDER("'int'")), "within itself", false);
}

static void errors_have_a_line_and_a_column(void **state UNUSED)
{
    static const char *const CASES[][2] = {
        {"/* a\n b */ {\"type\": \"int\",\n \"é\" 1}", "line 3, column 6: the schema is not valid JSON"},
        {"// a\n{\"type\": \"array\",\n  \"items\": \"Money\"}",
         "line 3, column 12: the type Money is not defined"},
        {"[\"int\", \"long\",\n \"int\"]", "line 2, column 2: a union has \"int\" twice"},
        {"[\"int\",\n {\"type\": \"fixed\", \"name\": \"F\"}]", "line 2, column 2: the type F has no valid"},
        {"{\"type\": \"record\", \"name\": \"R\", \"fields\": [\n{\"name\": \"a\"}]}",
         "line 2, column 1: a field"},
        {"{\"type\": \"record\", \"name\": \"R\", \"fields\": [{\"name\": \"a\", \"type\": \"int\"},\n"
         "   {\"name\": \"1\", \"type\": \"int\"}]}", "line 2, column 4: in R, the field name"}};

    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        const struct schema_file file = {.text = string_of(CASES[i][0])};
        struct schema_problem problem;
        void *parsed;

        assert_int_equal(RULES->parse(&file, 1, true, &parsed, &problem), STATUS_INVALID);
        problem.text[strlen(CASES[i][1])] = 0;
        assert_string_equal(problem.text, CASES[i][1]);
    }
}

/* A union of 10,000 records, each of which refers to the one that is `step` further on. */
static const char *many_records(struct buffer *text, int step)
{
    buffer_clear(text);
    for (int i = 0; i < 10000; i++) {
        buffer_append_format(text, "%c" RECORD("R%d", FIELD("a", "'R%d'")), i == 0 ? '[' : ',', i, (i + step) % 10000);
    }
    buffer_append(text, "]", 2);
    return (const char *)text->data;
}

static void width_is_cheap_and_depth_is_limited(void **state UNUSED)
{
    struct buffer text = {0};
    const char *schema = many_records(&text, 0);

    check_change(BACKWARD, schema, schema, NULL);
    schema = many_records(&text, 1);
    check_change(BACKWARD, schema, schema, "1000 levels");
    check_form(schema, SCHEMA_FORM_STORED,
               "with each type defined at its first use, the schema is nested more than 256 deep");
    buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_new_schemas_are_validated_strictly),
        cmocka_unit_test(forms_are_printed),
        cmocka_unit_test(spellings_are_equal_and_differences_are_named),
        cmocka_unit_test(refusals_name_the_field_and_the_remedy),
        cmocka_unit_test(changed_meanings_are_warnings),
        cmocka_unit_test(only_a_usable_default_makes_a_new_field_compatible),
        cmocka_unit_test(javas_spellings_are_stored_in_the_usual_form),
        cmocka_unit_test(errors_have_a_line_and_a_column),
        cmocka_unit_test(width_is_cheap_and_depth_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
