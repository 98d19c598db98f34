/* Validates subschemas and turns their keywords into rules. The recursion follows the JSON, whose depth is limited. */
#include "common/json/json_text.h"
#include "common/schema/json/model.h"

#include <stdlib.h>

static const char *const SHAPE_NAMES[] = {
    [JS_SHAPE_TYPES] = "object, array, string, integer, number, boolean, null, or an array of these",
    [JS_SHAPE_VALUE] = "a value",
    [JS_SHAPE_VALUES] = "an array",
    [JS_SHAPE_NUMBER] = "a number",
    [JS_SHAPE_POSITIVE] = "a number above 0",
    [JS_SHAPE_COUNT] = "an integer of at least 0",
    [JS_SHAPE_TEXT] = "a string",
    [JS_SHAPE_FLAG] = "true or false",
    [JS_SHAPE_NAMES] = "an array of strings",
    [JS_SHAPE_SCHEMA] = "a schema",
    [JS_SHAPE_LIST] = "an array of schemas",
    [JS_SHAPE_MAP] = "an object of schemas",
    [JS_SHAPE_DEPENDENCIES] = "an object of schemas or arrays of strings"};

void *js_allocate(struct js_compiler *compiler, size_t count, size_t size)
{
    void *memory = compiler->status == STATUS_OK ? arena_alloc_array(compiler->arena, count, size) : NULL;

    if (memory == NULL && compiler->status == STATUS_OK) {
        compiler->status = schema_fail(compiler->problem, STATUS_TOO_LARGE, "the schema is too large");
    }
    return memory;
}

struct string js_keep_scratch(struct js_compiler *compiler)
{
    const struct bytes text = buffer_bytes(&compiler->scratch);
    char *copy = js_allocate(compiler, text.size + 1, 1);
    const struct string kept =
        copy != NULL ? (struct string){memcpy(copy, text.data, text.size), text.size} : STRING("");

    buffer_clear(&compiler->scratch);
    return kept;
}

static unsigned type_of_value(const struct json_value *value)
{
    static const unsigned types[] = {[JSON_NULL] = JS_NULL,     [JSON_BOOL] = JS_BOOLEAN, [JSON_NUMBER] = JS_FRACTION,
                                     [JSON_STRING] = JS_STRING, [JSON_ARRAY] = JS_ARRAY,  [JSON_OBJECT] = JS_OBJECT};
    double number;

    if (value->kind == JSON_NUMBER && json_double(value, &number) &&
        (number < -1e18 || number > 1e18 || number == (double)(int64_t)number)) {
        return JS_INTEGER;
    }
    return types[value->kind];
}

/* Subschemas in a list or map are checked when they are compiled. */
static bool has_shape(const struct json_value *json, enum js_shape shape)
{
    const struct json_value *child = json->first;
    double number;

    switch (shape) {
    case JS_SHAPE_TYPES:
    case JS_SHAPE_NAMES:
        while (child != NULL && child->kind == JSON_STRING &&
               (shape == JS_SHAPE_NAMES || js_types_named(child->text) != 0)) {
            child = child->next;
        }
        return json->kind == JSON_ARRAY ? child == NULL : shape == JS_SHAPE_TYPES && js_types_named(json->text) != 0;
    case JS_SHAPE_VALUES:
    case JS_SHAPE_LIST: return json->kind == JSON_ARRAY;
    case JS_SHAPE_NUMBER: return json->kind == JSON_NUMBER;
    case JS_SHAPE_POSITIVE: return json->kind == JSON_NUMBER && json_double(json, &number) && number > 0;
    case JS_SHAPE_COUNT: return type_of_value(json) == JS_INTEGER && json_double(json, &number) && number >= 0;
    case JS_SHAPE_TEXT: return json->kind == JSON_STRING;
    case JS_SHAPE_FLAG: return json->kind == JSON_BOOL;
    case JS_SHAPE_SCHEMA: return json->kind == JSON_BOOL || json->kind == JSON_OBJECT;
    case JS_SHAPE_MAP:
    case JS_SHAPE_DEPENDENCIES: return json->kind == JSON_OBJECT;
    case JS_SHAPE_VALUE: break;
    }
    return true;
}

static bool check_shape(struct js_compiler *compiler, const struct js_node *node, struct string what,
                        const struct json_value *json, enum js_shape shape)
{
    const bool valid = has_shape(json, shape);
    char place[JS_PLACE_SIZE];

    if (!valid && node->resource->strict && compiler->status == STATUS_OK) {
        compiler->status = schema_fail(compiler->problem, STATUS_INVALID, "at %s, %.*s must be %s, but is %.*s",
                                       js_place(node, place), EXCERPT(what), SHAPE_NAMES[shape],
                                       EXCERPT(json->source));
        schema_tree_locate(compiler->text, json->source.data, compiler->problem);
    }
    return valid;
}

static struct js_rule *compile_rule(struct js_compiler *compiler, const struct js_node *node, enum js_keyword keyword,
                                    const struct json_value *json);

static struct js_item compile_item(struct js_compiler *compiler, struct js_rule *rule, enum js_shape shape,
                                   const struct json_value *json)
{
    struct js_node origin = {.resource = rule->owner->resource, .parent = rule->owner, .keyword = rule->json->name};

    if (shape == JS_SHAPE_NAMES) {
        return (struct js_item){.name = json->text};
    }
    if (shape == JS_SHAPE_VALUE || shape == JS_SHAPE_VALUES) {
        rule->types |= type_of_value(json);
        schema_tree_print(json, (struct schema_style){SCHEMA_NUMBERS_BY_VALUE, true}, &compiler->scratch);
        return (struct js_item){.name = js_keep_scratch(compiler)};
    }
    if (shape == JS_SHAPE_LIST) {
        json_append_uint64(&compiler->scratch, rule->count);
        origin.step = js_keep_scratch(compiler);
    } else if (shape != JS_SHAPE_SCHEMA) {
        origin.step = json->name;
    }
    if (shape == JS_SHAPE_DEPENDENCIES && has_shape(json, JS_SHAPE_NAMES)) {
        struct js_node *node = js_allocate(compiler, 1, sizeof(*node));

        if (node != NULL) {
            *node = origin;
            node->rules = compile_rule(compiler, node, JS_REQUIRED, json);
        }
        return (struct js_item){json->name, node};
    }
    return (struct js_item){shape >= JS_SHAPE_MAP ? json->name : STRING(""), js_compile(compiler, json, origin)};
}

static void compile_items(struct js_compiler *compiler, struct js_rule *rule, enum js_shape shape)
{
    const bool single = shape == JS_SHAPE_VALUE || shape == JS_SHAPE_SCHEMA;
    const size_t count = single ? 1 : schema_tree_count(rule->json);
    const struct json_value *json = single ? rule->json : rule->json->first;

    rule->items = js_allocate(compiler, count, sizeof(*rule->items));
    for (; rule->items != NULL && rule->count < count; rule->count++, json = json->next) {
        rule->items[rule->count] = compile_item(compiler, rule, shape, json);
    }
    if (rule->count > 1 && shape != JS_SHAPE_LIST) {
        qsort(rule->items, count, sizeof(*rule->items), js_order_items);
    }
}

static struct js_rule *compile_rule(struct js_compiler *compiler, const struct js_node *node, enum js_keyword keyword,
                                    const struct json_value *json)
{
    const enum js_shape shape = JS_FACTS[keyword].shape;
    struct js_rule *rule = js_allocate(compiler, 1, sizeof(*rule));

    if (rule == NULL) {
        return NULL;
    }
    *rule = (struct js_rule){.owner = node, .json = json, .keyword = keyword, .types = keyword > JS_CONST ? JS_ANY : 0};
    if (shape == JS_SHAPE_TYPES) {
        rule->types = js_types_named(json->text);
        for (const struct json_value *name = json->first; name != NULL; name = name->next) {
            rule->types |= js_types_named(name->text);
        }
    } else if (shape == JS_SHAPE_NUMBER || shape == JS_SHAPE_POSITIVE || shape == JS_SHAPE_COUNT) {
        json_append_raw(&compiler->scratch, json->source);
        rule->number = strtold(js_keep_scratch(compiler).data, NULL);
    } else if (shape == JS_SHAPE_TEXT) {
        rule->text = json->text;
    } else if (shape != JS_SHAPE_FLAG) {
        compile_items(compiler, rule, shape);
    }
    if (keyword == JS_CONST) {
        rule->keyword = JS_ENUM;
    } else if (keyword == JS_DEPENDENT_REQUIRED || keyword == JS_DEPENDENT_SCHEMAS) {
        rule->keyword = JS_DEPENDENCIES;
    } else if (keyword >= JS_REF && keyword <= JS_DYNAMIC_REF) {
        rule->next_reference = compiler->references;
        compiler->references = rule;
    }
    return rule;
}

/* Draft 4 marks a bound as exclusive with a flag. */
static void translate_bound(const struct json_value **inclusive, const struct json_value **exclusive)
{
    if (*exclusive != NULL && (*exclusive)->kind == JSON_BOOL) {
        *exclusive = (*exclusive)->truth ? *inclusive : NULL;
        *inclusive = *exclusive != NULL ? NULL : *inclusive;
    }
}

/* Rewrites a subschema's keywords in terms of the fewest. */
static void translate(const struct json_value *values[JS_KEYWORDS])
{
    bool alone = true;

    translate_bound(&values[JS_MINIMUM], &values[JS_EXCLUSIVE_MINIMUM]);
    translate_bound(&values[JS_MAXIMUM], &values[JS_EXCLUSIVE_MAXIMUM]);
    if (values[JS_ITEMS] != NULL && values[JS_ITEMS]->kind == JSON_ARRAY) {
        values[JS_PREFIX_ITEMS] = values[JS_ITEMS];
        values[JS_ITEMS] = values[JS_ADDITIONAL_ITEMS];
    }
    values[JS_ADDITIONAL_ITEMS] = NULL;
    for (enum js_keyword keyword = JS_CONTAINS; keyword <= JS_ELSE; keyword++) {
        alone = alone && (values[keyword] == NULL || keyword == JS_DEPENDENT_REQUIRED);
    }
    if (alone && values[JS_ADDITIONAL_PROPERTIES] == NULL) {
        values[JS_ADDITIONAL_PROPERTIES] = values[JS_UNEVALUATED_PROPERTIES];
        values[JS_UNEVALUATED_PROPERTIES] = NULL;
    }
    if (alone && values[JS_ITEMS] == NULL) {
        values[JS_ITEMS] = values[JS_UNEVALUATED_ITEMS];
        values[JS_UNEVALUATED_ITEMS] = NULL;
    }
}

static void compile_keywords(struct js_compiler *compiler, struct js_node *node, const struct json_value *json)
{
    const enum js_draft draft = node->resource->draft;
    const struct json_value *values[JS_KEYWORDS];
    struct js_rule **link = &node->rules;

    for (enum js_keyword keyword = JS_TYPE; keyword < JS_KEYWORDS; keyword++) {
        const bool known = draft == JS_DRAFT_UNKNOWN || draft >= JS_FACTS[keyword].since;

        values[keyword] = known ? json_find(json, JS_FACTS[keyword].name) : NULL;
    }
    translate(values);
    /* Up to draft 7, the siblings of a $ref restrict nothing. References may still lead into them. */
    const bool only_reference = values[JS_REF] != NULL && draft != JS_DRAFT_UNKNOWN && draft <= JS_DRAFT_7;

    for (enum js_keyword keyword = JS_TYPE; keyword < JS_KEYWORDS; keyword++) {
        const struct json_value *value = values[keyword];

        if (value == NULL || !check_shape(compiler, node, value->name, value, JS_FACTS[keyword].shape)) {
            continue;
        }
        struct js_rule *rule = compile_rule(compiler, node, keyword, value);

        if (rule != NULL && keyword < JS_DEFINITIONS && (keyword == JS_REF || !only_reference) &&
            (keyword != JS_UNIQUE_ITEMS || value->truth)) {
            *link = rule;
            link = &rule->next;
        }
    }
    node->has_default = json_find(json, "default") != NULL;
}

const struct js_node *js_compile(struct js_compiler *compiler, const struct json_value *json, struct js_node origin)
{
    const struct js_node *known = js_declared(compiler, json);
    struct js_node *node = known == NULL ? js_allocate(compiler, 1, sizeof(*node)) : NULL;

    if (node == NULL) {
        return known;
    }
    *node = origin;
    js_declare(compiler, node, json);
    if (json->kind == JSON_OBJECT) {
        compile_keywords(compiler, node, json);
    } else if (check_shape(compiler, node, STRING("the value"), json, JS_SHAPE_SCHEMA) && !json->truth) {
        node->rules = compile_rule(compiler, node, JS_TYPE, json); /* which allows no type */
    }
    return node;
}
