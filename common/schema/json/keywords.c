/* The keywords and types of JSON Schema, and look-ups in a compiled one. */
#include "common/schema/json/model.h"

#include <stdio.h>
#include <stdlib.h>

const struct js_keyword_facts JS_FACTS[JS_KEYWORDS] = {
    [JS_TYPE] = {"type", JS_SHAPE_TYPES, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_ENUM] = {"enum", JS_SHAPE_VALUES, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_CONST] = {"const", JS_SHAPE_VALUE, JS_ANY, JS_DRAFT_6, NULL, NULL},
    [JS_MINIMUM] = {"minimum", JS_SHAPE_NUMBER, JS_NUMBER, JS_DRAFT_4, "MINIMUM_ADDED", "MINIMUM_INCREASED"},
    [JS_EXCLUSIVE_MINIMUM] = {"exclusiveMinimum", JS_SHAPE_NUMBER, JS_NUMBER, JS_DRAFT_4,
                              "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"},
    [JS_MIN_LENGTH] = {"minLength", JS_SHAPE_COUNT, JS_STRING, JS_DRAFT_4, "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"},
    [JS_MIN_ITEMS] = {"minItems", JS_SHAPE_COUNT, JS_ARRAY, JS_DRAFT_4, "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"},
    [JS_MIN_PROPERTIES] = {"minProperties", JS_SHAPE_COUNT, JS_OBJECT, JS_DRAFT_4,
                           "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"},
    [JS_MAXIMUM] = {"maximum", JS_SHAPE_NUMBER, JS_NUMBER, JS_DRAFT_4, "MAXIMUM_ADDED", "MAXIMUM_DECREASED"},
    [JS_EXCLUSIVE_MAXIMUM] = {"exclusiveMaximum", JS_SHAPE_NUMBER, JS_NUMBER, JS_DRAFT_4,
                              "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"},
    [JS_MAX_LENGTH] = {"maxLength", JS_SHAPE_COUNT, JS_STRING, JS_DRAFT_4, "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"},
    [JS_MAX_ITEMS] = {"maxItems", JS_SHAPE_COUNT, JS_ARRAY, JS_DRAFT_4, "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"},
    [JS_MAX_PROPERTIES] = {"maxProperties", JS_SHAPE_COUNT, JS_OBJECT, JS_DRAFT_4,
                           "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"},
    [JS_MULTIPLE_OF] = {"multipleOf", JS_SHAPE_POSITIVE, JS_NUMBER, JS_DRAFT_4,
                        "MULTIPLE_OF_ADDED", "MULTIPLE_OF_CHANGED"},
    [JS_PATTERN] = {"pattern", JS_SHAPE_TEXT, JS_STRING, JS_DRAFT_4, "PATTERN_ADDED", "PATTERN_CHANGED"},
    [JS_UNIQUE_ITEMS] = {"uniqueItems", JS_SHAPE_FLAG, JS_ARRAY, JS_DRAFT_4,
                         "UNIQUE_ITEMS_ADDED", "UNIQUE_ITEMS_ADDED"},
    [JS_PROPERTIES] = {"properties", JS_SHAPE_MAP, JS_OBJECT, JS_DRAFT_4, NULL, NULL},
    [JS_PATTERN_PROPERTIES] = {"patternProperties", JS_SHAPE_MAP, JS_OBJECT, JS_DRAFT_4, NULL, NULL},
    [JS_ADDITIONAL_PROPERTIES] = {"additionalProperties", JS_SHAPE_SCHEMA, JS_OBJECT, JS_DRAFT_4, NULL, NULL},
    [JS_REQUIRED] = {"required", JS_SHAPE_NAMES, JS_OBJECT, JS_DRAFT_4, NULL, NULL},
    [JS_PROPERTY_NAMES] = {"propertyNames", JS_SHAPE_SCHEMA, JS_OBJECT, JS_DRAFT_6, NULL, NULL},
    [JS_PREFIX_ITEMS] = {"prefixItems", JS_SHAPE_LIST, JS_ARRAY, JS_DRAFT_2020, NULL, NULL},
    [JS_ITEMS] = {"items", JS_SHAPE_SCHEMA, JS_ARRAY, JS_DRAFT_4, NULL, NULL},
    [JS_ADDITIONAL_ITEMS] = {"additionalItems", JS_SHAPE_SCHEMA, JS_ARRAY, JS_DRAFT_4, NULL, NULL},
    [JS_NOT] = {"not", JS_SHAPE_SCHEMA, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_CONTAINS] = {"contains", JS_SHAPE_SCHEMA, JS_ARRAY, JS_DRAFT_6, NULL, NULL},
    [JS_MIN_CONTAINS] = {"minContains", JS_SHAPE_COUNT, JS_ARRAY, JS_DRAFT_2019, NULL, NULL},
    [JS_MAX_CONTAINS] = {"maxContains", JS_SHAPE_COUNT, JS_ARRAY, JS_DRAFT_2019, NULL, NULL},
    [JS_DEPENDENCIES] = {"dependencies", JS_SHAPE_DEPENDENCIES, JS_OBJECT, JS_DRAFT_4, NULL, NULL},
    [JS_DEPENDENT_REQUIRED] = {"dependentRequired", JS_SHAPE_DEPENDENCIES, JS_OBJECT, JS_DRAFT_2019, NULL, NULL},
    [JS_DEPENDENT_SCHEMAS] = {"dependentSchemas", JS_SHAPE_MAP, JS_OBJECT, JS_DRAFT_2019, NULL, NULL},
    [JS_REF] = {"$ref", JS_SHAPE_TEXT, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_RECURSIVE_REF] = {"$recursiveRef", JS_SHAPE_TEXT, JS_ANY, JS_DRAFT_2019, NULL, NULL},
    [JS_DYNAMIC_REF] = {"$dynamicRef", JS_SHAPE_TEXT, JS_ANY, JS_DRAFT_2020, NULL, NULL},
    [JS_ALL_OF] = {"allOf", JS_SHAPE_LIST, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_ANY_OF] = {"anyOf", JS_SHAPE_LIST, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_ONE_OF] = {"oneOf", JS_SHAPE_LIST, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_IF] = {"if", JS_SHAPE_SCHEMA, JS_ANY, JS_DRAFT_7, NULL, NULL},
    [JS_THEN] = {"then", JS_SHAPE_SCHEMA, JS_ANY, JS_DRAFT_7, NULL, NULL},
    [JS_ELSE] = {"else", JS_SHAPE_SCHEMA, JS_ANY, JS_DRAFT_7, NULL, NULL},
    [JS_UNEVALUATED_PROPERTIES] = {"unevaluatedProperties", JS_SHAPE_SCHEMA, JS_OBJECT, JS_DRAFT_2019, NULL, NULL},
    [JS_UNEVALUATED_ITEMS] = {"unevaluatedItems", JS_SHAPE_SCHEMA, JS_ARRAY, JS_DRAFT_2019, NULL, NULL},
    [JS_DEFINITIONS] = {"definitions", JS_SHAPE_MAP, JS_ANY, JS_DRAFT_4, NULL, NULL},
    [JS_DEFS] = {"$defs", JS_SHAPE_MAP, JS_ANY, JS_DRAFT_4, NULL, NULL},
};

static const struct {
    const char *name;
    unsigned types;
} TYPE_NAMES[] = {{"object", JS_OBJECT}, {"array", JS_ARRAY},     {"string", JS_STRING}, {"integer", JS_INTEGER},
                  {"number", JS_NUMBER}, {"boolean", JS_BOOLEAN}, {"null", JS_NULL}};

unsigned js_types_named(struct string name)
{
    for (size_t i = 0; i < ARRAY_COUNT(TYPE_NAMES); i++) {
        if (string_is(name, TYPE_NAMES[i].name)) {
            return TYPE_NAMES[i].types;
        }
    }
    return 0;
}

const char *js_type_name(unsigned types)
{
    size_t i = 0;

    while (i + 1 < ARRAY_COUNT(TYPE_NAMES) && (TYPE_NAMES[i].types & types) == 0) {
        i++;
    }
    return (types & JS_FRACTION) != 0 ? "number" : TYPE_NAMES[i].name;
}

const struct js_rule *js_rule_of(const struct js_node *node, enum js_keyword keyword)
{
    const struct js_rule *rule = node->rules;

    while (rule != NULL && rule->keyword != keyword) {
        rule = rule->next;
    }
    return rule;
}

int js_order_items(const void *a, const void *b)
{
    return string_compare(((const struct js_item *)a)->name, ((const struct js_item *)b)->name);
}

const struct js_item *js_item_of(const struct js_rule *rule, struct string name)
{
    const struct js_item key = {.name = name};

    return rule != NULL ? bsearch(&key, rule->items, rule->count, sizeof(key), js_order_items) : NULL;
}

static void append_place(const struct js_node *node, struct buffer *out)
{
    if (node->parent != NULL) {
        append_place(node->parent, out);
        buffer_append_format(out, "/%.*s%s", STRING_ARGS(node->keyword), node->step.data != NULL ? "/" : "");
    }
    buffer_append_format(out, "%.*s", EXCERPT(node->step));
}

const char *js_place(const struct js_node *node, char text[JS_PLACE_SIZE])
{
    struct buffer place = {0};

    append_place(node, &place);
    const size_t cut = place.size < JS_PLACE_SIZE ? 0 : place.size + sizeof("...") - JS_PLACE_SIZE;

    snprintf(text, JS_PLACE_SIZE, "%s%.*s", cut > 0 ? "..." : "", (int)(place.size - cut),
             (const char *)buffer_bytes(&place).data + cut);
    buffer_deinit(&place);
    return text;
}
