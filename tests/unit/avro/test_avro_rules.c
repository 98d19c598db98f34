/* A registry's rules for Avro. tests/conformance/schema_rules.py compares them with Apache's library. */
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
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("'string','default':null"), "warning INVALID_DEFAULT");
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("'int','default':'0'"), "warning INVALID_DEFAULT");
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("['null','int'],'default':'null'"), "warning INVALID_DEFAULT");
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("['int','null'],'default':null"), NULL);
    check_change(BACKWARD, RECORD("Order", ""), TOTAL("'double','default':'NaN'"), NULL);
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
        cmocka_unit_test(width_is_cheap_and_depth_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
