/* A registry's rules for JSON Schema. tests/conformance/record_schemas/schema_rules.py checks the verdicts with a
 * validator. */
#include "common/schema/json/json_rules.h"
#include "tests/unit/avro/rules_check.h"

#define TEXT "{'type':'string'}"
#define WHOLE "{'type':'integer'}"
#define REAL "{'type':'number'}"
#define OBJECT(properties, rest) "{'type':'object','properties':{" properties "}" rest "}"
#define OPEN(properties) OBJECT(properties, "")
#define CLOSED(properties) OBJECT(properties, ",'additionalProperties':false")
#define PARTIAL(properties) OBJECT(properties, ",'patternProperties':{'^s':" TEXT "},'additionalProperties':" WHOLE)
#define NULLABLE(schema) "{'oneOf':[{'type':'null'}," schema "]}"
#define EVENT(kind) OBJECT("'kind':{'const':'" kind "'}", ",'required':['kind']")
#define DRAFT(name) "'$schema':'http://json-schema.org/" name "/schema#'"

const struct schema_rules *const RULES = &JSON_SCHEMA_RULES;

/* `wide` reads `narrow`, but not the reverse. */
static void check_widening(const char *narrow, const char *wide, const char *finding)
{
    check_change(BACKWARD, narrow, wide, NULL);
    check_change(BACKWARD, wide, narrow, finding);
    check_change(FORWARD, narrow, wide, finding);
}

static void check_equivalent(const char *a, const char *b)
{
    check_change(BACKWARD, a, b, NULL);
    check_change(FORWARD, a, b, NULL);
}

static void only_new_schemas_are_validated_strictly(void **state UNUSED)
{
    check_invalid(OPEN("'a':{'type':'int'}"), "at #/properties/a, type must be object,", true);
    check_invalid("{'anyOf':[{},7]}", "line 1, column 14: at #/anyOf/1, the value must be a schema", true);
    check_invalid("{'required':true}", "an array of strings", true);
    check_invalid("{'minLength':-1}", "at least 0", true);
    check_invalid("{'multipleOf':0}", "above 0", true);
    check_invalid("{'$ref':'other.json'}", "\"other.json\" is in neither", true);
    check_invalid("{'$ref':'#/$defs/a'}", "line 1, column 9: at #, the $ref", true);
    check_invalid("a={\n{}", "in the reference a: line 1, column 2: the schema is not valid JSON", false);
}

static void forms_and_differences(void **state UNUSED)
{
    check_form("{ 'z': 1.50, 'a': ['\\u00e9', 0] }", SCHEMA_FORM_STORED, "{'z':1.50,'a':['é',0]}");
    check_form("{'z':1.50,'a':{'c':1,'b':2}}", SCHEMA_FORM_NORMALIZED, "{'a':{'b':2,'c':1},'z':1.50}");
    check_differences("{'z':1.50,'a':1e2}", "{'a':100,'z':1.5}", 0, NULL);
    check_differences(OPEN("'a':{'minimum':1}"), OPEN("'a':{'minimum':2},'b':{}"), 2,
                      "#/properties/a has the minimum 1 in the request, but 2 in the registry");
}

static void scalars_may_widen(void **state UNUSED)
{
    check_widening(WHOLE, REAL, "TYPE_NARROWED: at #,");
    check_widening(TEXT, "{'type':['string','null']}", "SUM_TYPE_NARROWED");
    check_widening("false", "true", "TYPE_CHANGED");
    check_widening("{'const':1.0}", "{'enum':[2,1]}", "ENUM_ARRAY_NARROWED");
    check_widening("{'enum':['a']}", TEXT, "other values");
    check_widening("{'maxLength':1}", "{'maxLength':2}", "MAX_LENGTH_DECREASED");
    check_widening("{'minimum':2}", "{'minimum':1.5}", "MINIMUM_INCREASED");
    check_widening("{'exclusiveMaximum':2}", "{'maximum':2}", "EXCLUSIVE_MAXIMUM_ADDED");
    check_widening("{'multipleOf':0.3}", "{'multipleOf':0.1}", "MULTIPLE_OF_EXPANDED");
    check_widening("{'pattern':'a'}", "{}", "PATTERN_ADDED");
    check_change(BACKWARD, "{'pattern':'a'}", "{'pattern':'b'}", "PATTERN_CHANGED");
    check_equivalent("{" DRAFT("draft-04") ",'minimum':1,'exclusiveMinimum':true}", "{'exclusiveMinimum':1}");
    check_equivalent("{'title':'a','format':'date','x-owner':1}", "{'description':'b'}");
}

static void content_models_decide_on_properties(void **state UNUSED)
{
    check_widening(OPEN("'a':" TEXT), OPEN(""), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL: at #/properties/a,");
    check_widening(CLOSED(""), CLOSED("'a':" TEXT), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    check_widening(CLOSED(""), OPEN(""), "ADDITIONAL_PROPERTIES_REMOVED");
    check_widening(PARTIAL(""), OPEN(""), "ADDITIONAL_PROPERTIES_NARROWED");
    check_widening(PARTIAL(""), PARTIAL("'a':" REAL), "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN");
    check_change(BACKWARD, PARTIAL(""), PARTIAL("'a':" TEXT), "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN");
    check_equivalent(PARTIAL(""), PARTIAL("'street':" TEXT));
    check_equivalent(OPEN(""), OPEN("'a':true"));
    check_equivalent(CLOSED("'a':" TEXT), OBJECT("'a':" TEXT, ",'unevaluatedProperties':false"));
    check_widening("{'required':['a']}", "{}", "REQUIRED_ATTRIBUTE_ADDED");
    check_change(BACKWARD, CLOSED(""), EVENT("a"), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL");
    check_change(BACKWARD, CLOSED(""), OBJECT("'a':{'default':1}", ",'required':['a']"), "warning REQUIRED");
    check_widening("{'dependencies':{'a':['b','c']}}", "{'dependentRequired':{'a':['b']}}", "ARRAY_EXTENDED");
    check_widening("{'dependentSchemas':{'a':{'required':['b']}}}", "{}", "DEPENDENCY_SCHEMA_ADDED");
    check_widening("{'propertyNames':{'enum':['EUR']}}", "{'propertyNames':{'enum':['EUR','NOK']}}",
                   "ENUM_ARRAY_NARROWED: at #/propertyNames,");
    check_widening("{'propertyNames':{'pattern':'^a'}}", "{}", "PATTERN_ADDED");
    check_widening("{'propertyNames':{'pattern':'^a','maxLength':2}}", "{'propertyNames':{'pattern':'^a'}}", "MAX_");
    check_equivalent("{'propertyNames':" TEXT "}", "{}");
}

static void lenient_writers_add_nothing_undeclared(void **state UNUSED)
{
    check_change(LENIENT, OPEN("'a':" TEXT), OPEN("'b':" TEXT), NULL);
    check_change(LENIENT, NULLABLE(OPEN("")), NULLABLE(CLOSED("'b':" TEXT)), NULL);
    check_change(LENIENT, OPEN(""), EVENT("a"), "REQUIRED_ATTRIBUTE_ADDED");
    check_change(LENIENT, OPEN("'a':{}"), OPEN("'a':" TEXT), "TYPE_CHANGED");
    check_change(LENIENT, NULLABLE(OPEN("'a':" WHOLE)), "{'properties':{'a':" TEXT "}}", "TYPE_CHANGED");
}

static void content_models_decide_on_items(void **state UNUSED)
{
    check_widening("{'items':" WHOLE "}", "{'items':" REAL "}", "TYPE_NARROWED: at #/items,");
    check_widening("{'items':[{}," TEXT "]}", "{'items':[{}]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL");
    check_widening("{'items':[{}],'additionalItems':false}", "{'prefixItems':[{},{}],'items':false}",
                   "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    check_widening("{'items':[{}],'additionalItems':false}", "{'items':[{}]}", "ADDITIONAL_ITEMS_REMOVED");
    check_widening("{'uniqueItems':true}", "{'uniqueItems':false}", "UNIQUE_ITEMS_ADDED");
}

static void schemas_are_combined(void **state UNUSED)
{
    check_equivalent("{'type':['string','null']}", NULLABLE(TEXT));
    check_equivalent("{'allOf':[" OPEN("'a':" TEXT) "," OPEN("'b':" TEXT) "]}", OPEN("'a':" TEXT ",'b':" TEXT));
    check_widening(NULLABLE(WHOLE), NULLABLE(REAL), "TYPE_NARROWED: at #/oneOf/1,");
    check_widening("{'oneOf':[" EVENT("a") "]}", "{'oneOf':[" EVENT("b") "," EVENT("a") "]}", "SUM_TYPE_NARROWED");
    check_widening("{'oneOf':[" WHOLE "," REAL "]}", "{'anyOf':[" WHOLE "," REAL "]}", "COMBINED_TYPE_CHANGED");
    check_widening("{'allOf':[" TEXT ",{'minLength':1}]}", "{'allOf':[" TEXT "]}", "PRODUCT_TYPE_EXTENDED");
    check_widening("{'not':" REAL "}", "{'not':" WHOLE "}", "NOT_TYPE_EXTENDED");
    check_change(BACKWARD, WHOLE, "{'oneOf':[" WHOLE "," REAL "]}", "warning ONE_OF_OVERLAPS");
    check_widening("{'if':" TEXT ",'then':false,'minimum':1}", "{'if':" TEXT ",'then':false}", "MINIMUM_ADDED");
    check_change(BACKWARD, "{'if':" TEXT ",'then':false}", "{'if':" REAL ",'then':false}", "cannot be judged");
}

static void references_are_followed(void **state UNUSED)
{
    check_equivalent(TEXT, "{'$ref':'#/x/a~1b%20/1','x':{'a/b ':[0," TEXT "]}}");
    check_equivalent(TEXT, "{'$ref':'#a','$defs':{'x':{'$anchor':'a','type':'string'}}}");
    check_equivalent(TEXT, "x/b.json=" TEXT "\ny/a.json={'$ref':'../x/b.json'}\n{'$ref':'./y/a.json#'}");
    check_equivalent(TEXT, "a.json=" TEXT "\n{'$id':'https://example.com/b','$ref':'a.json'}");
    check_equivalent(TEXT, "https://example.com/a=" TEXT "\n{'$id':'https://example.com/x/b','$ref':'/a'}");
    check_equivalent(TEXT, "a=" TEXT "\n{" DRAFT("draft-07") ",'$ref':'a','maxLength':1}");
    check_widening("a=" TEXT "\n{" DRAFT("draft/2020-12") ",'$ref':'a','maxLength':1}", TEXT, "MAX_LENGTH_ADDED");
    check_widening("a=" WHOLE "\n{'$ref':'a'}", "a=" REAL "\n{'$ref':'a'}", "TYPE_NARROWED: at a#,");
    check_widening(OPEN("'a':{'$ref':'#'},'b':" WHOLE), OPEN("'a':{'$ref':'#'},'b':" REAL), "TYPE_NARROWED");
    /* The two `not` are equal only as long as the roots are assumed to be. */
    check_change(BACKWARD, OPEN("'a':{'not':{'$ref':'#'}},'b':" WHOLE), OPEN("'a':{'not':{'$ref':'#'}},'b':" REAL),
                 "NOT_TYPE_EXTENDED");
}

static const char *constants(struct buffer *text, int first)
{
    buffer_append_format(text, "{'oneOf':[false");
    for (int i = first; i < 20000; i++) {
        buffer_append_format(text, ",{'const':%d}", i);
    }
    buffer_append(text, "]}", 3);
    return (const char *)text->data;
}

static void independent_choices_do_not_multiply(void **state UNUSED)
{
    struct buffer texts[2] = {0};

    for (int version = 0; version < 2; version++) {
        buffer_append_format(&texts[version], "{'allOf':[");
        for (int i = 0; i < 40; i++) {
            buffer_append_format(&texts[version], "{'anyOf':[" OPEN("'p%d':%s") ",{'required':['q%d']}]},", i,
                                 version == 0 ? WHOLE : REAL, i);
        }
        buffer_append(&texts[version], "{}]}", 5);
    }
    check_change(BACKWARD, (const char *)texts[0].data, (const char *)texts[1].data, NULL);
    buffer_deinit(&texts[0]);
    buffer_deinit(&texts[1]);
}

static void width_is_cheap_and_depth_is_limited(void **state UNUSED)
{
    struct buffer old = {0};
    struct buffer new = {0};

    check_change(BACKWARD, constants(&old, 1), constants(&new, 0), NULL);
    buffer_clear(&new);
    buffer_append_format(&new, "{'$ref':'#/x/0','x':[");
    for (int i = 1; i < 20000; i++) {
        buffer_append_format(&new, "{'$ref':'#/x/%d'},", i);
    }
    buffer_append(&new, "{}]}", 5);
    check_change(BACKWARD, TEXT, (const char *)new.data, "1000 levels");
    check_change(FORWARD, TEXT, (const char *)new.data, "1000 levels");
    buffer_deinit(&old);
    buffer_deinit(&new);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_new_schemas_are_validated_strictly),
        cmocka_unit_test(forms_and_differences),
        cmocka_unit_test(scalars_may_widen),
        cmocka_unit_test(content_models_decide_on_properties),
        cmocka_unit_test(lenient_writers_add_nothing_undeclared),
        cmocka_unit_test(content_models_decide_on_items),
        cmocka_unit_test(schemas_are_combined),
        cmocka_unit_test(references_are_followed),
        cmocka_unit_test(independent_choices_do_not_multiply),
        cmocka_unit_test(width_is_cheap_and_depth_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
