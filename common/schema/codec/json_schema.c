/* See json_schema.h. */
#include "common/schema/codec/json_schema.h"

#include "common/base/memory.h"
#include "common/json/json_deep.h"
#include "common/json/json_place.h"
#include "common/schema/codec/json_scan.h"

#include <stdio.h>

#define JSON_SCHEMA_MEMORY_MAX (16 * (size_t)SCHEMA_TEXT_MAX)
/* References can form a cycle, and alternatives can take exponential time. */
#define CHECK_DEPTH_MAX 400
#define CHECK_STEPS_MAX 50000000

struct json_document {
    struct string name;
    struct json_value *root;
};

struct json_schema {
    struct arena arena;
    struct arena scratch;
    struct json_document *documents; /* the last is the schema */
    size_t count;
    struct string title;
};

/* The way from the top of the value to the part that is being checked. */
struct value_path {
    const struct value_path *parent;
    const struct json_value *value;
    size_t index; /* in an array */
};

struct schema_check {
    const struct json_schema *schema;
    const struct json_value *root; /* what "#" refers to */
    struct schema_problem *problem;
    int64_t steps;
    int depth;
    int alternatives; /* enclosing anyOf and oneOf, whose violations need no text */
    bool exhausted;
};

static const struct {
    const char *keyword;
    enum json_kind kind;
    int least; /* the allowed results of comparing the value, or its length, with the bound */
    int most;
} BOUNDS[] = {
    {"minimum", JSON_NUMBER, 0, 1},       {"exclusiveMinimum", JSON_NUMBER, 1, 1},
    {"maximum", JSON_NUMBER, -1, 0},      {"exclusiveMaximum", JSON_NUMBER, -1, -1},
    {"minLength", JSON_STRING, 0, 1},     {"maxLength", JSON_STRING, -1, 0},
    {"minItems", JSON_ARRAY, 0, 1},       {"maxItems", JSON_ARRAY, -1, 0},
    {"minProperties", JSON_OBJECT, 0, 1}, {"maxProperties", JSON_OBJECT, -1, 0},
};

static bool check_value(struct schema_check *check, const struct json_value *schema, const struct value_path *at);

static void append_path(const struct value_path *at, struct buffer *out)
{
    if (at->parent == NULL) {
        buffer_append_format(out, "$");
        return;
    }
    append_path(at->parent, out);
    if (at->parent->value->kind == JSON_ARRAY) {
        buffer_append_format(out, "[%zu]", at->index);
    } else {
        buffer_append_format(out, ".%.*s", STRING_ARGS(at->value->name));
    }
}

/* Sets the problem to the path of `at`, followed by `what` and `rule`. Returns false. */
static bool violates(struct schema_check *check, const struct value_path *at, const char *what, struct string rule)
{
    struct buffer path = {0};

    if (check->alternatives == 0) {
        append_path(at, &path);
        schema_fail(check->problem, STATUS_INVALID, "%.*s %s%.*s", (int)path.size, (const char *)path.data, what,
                    STRING_ARGS(rule));
        buffer_deinit(&path);
    }
    return false;
}

static bool violates_keyword(struct schema_check *check, const struct value_path *at, const struct json_value *keyword)
{
    char what[64];

    snprintf(what, sizeof(what), "violates \"%.*s\": ", STRING_ARGS(keyword->name));
    return violates(check, at, what, keyword->source);
}

/* json_find for any name, which counts its work and gives up when the steps are spent. */
static const struct json_value *member_of(struct schema_check *check, const struct json_value *object,
                                          struct string name)
{
    const struct json_value *found = NULL;

    if (object == NULL || object->kind != JSON_OBJECT || check->steps < 0) {
        return NULL;
    }
    for (const struct json_value *member = object->first; member != NULL; member = member->next) {
        found = string_equal(member->name, name) ? member : found;
        check->steps--;
    }
    return found;
}

/* The first element of an array; NULL for anything else. */
static const struct json_value *elements_of(const struct json_value *array)
{
    return array != NULL && array->kind == JSON_ARRAY ? array->first : NULL;
}

/* Characters of a string, or items of an array or object. */
static size_t length_of(struct schema_check *check, const struct json_value *value)
{
    size_t length = 0;

    for (size_t i = 0; i < value->text.size; i++) {
        length += ((uint8_t)value->text.data[i] & 0xc0) != 0x80 ? 1 : 0;
    }
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        length++;
    }
    check->steps -= (int64_t)length;
    return length;
}

/* -1, 0 or 1. Both texts are JSON numbers. */
static int order_numbers(struct schema_check *check, struct string a, struct string b)
{
    struct exact_number left;
    struct exact_number right;
    const int order = exact_number_read(a, &left) && exact_number_read(b, &right)
                          ? exact_number_compare(&left, &right)
                          : 0;

    check->steps -= (int64_t)(a.size + b.size);
    return (order > 0) - (order < 0);
}

static bool values_equal(struct schema_check *check, const struct json_value *a, const struct json_value *b)
{
    if (--check->steps < 0 || b == NULL || a->kind != b->kind || a->truth != b->truth) {
        return false;
    }
    if (a->kind == JSON_NUMBER) {
        return order_numbers(check, a->source, b->source) == 0;
    }
    if (length_of(check, a) != length_of(check, b) || !string_equal(a->text, b->text)) {
        return false;
    }
    for (const struct json_value *item = a->first, *other = b->first; item != NULL && other != NULL;
         item = item->next, other = other->next) {
        if (!values_equal(check, item, a->kind == JSON_OBJECT ? member_of(check, b, item->name) : other)) {
            return false;
        }
    }
    return true;
}

static bool has_type(struct schema_check *check, const struct json_value *value, const struct json_value *type)
{
    static const char *const names[] = {[JSON_NULL] = "null",     [JSON_BOOL] = "boolean", [JSON_NUMBER] = "number",
                                        [JSON_STRING] = "string", [JSON_ARRAY] = "array",  [JSON_OBJECT] = "object"};
    struct exact_number number;

    check->steps -= value->kind == JSON_NUMBER ? (int64_t)value->source.size : 1;
    return string_is(type->text, names[value->kind]) ||
           (string_is(type->text, "integer") && value->kind == JSON_NUMBER &&
            exact_number_read(value->source, &number) && exact_number_is_whole(&number));
}

static bool holds_for_branch(struct schema_check *check, const struct json_value *branch, const struct value_path *at)
{
    check->alternatives++;
    const bool holds = check_value(check, branch, at);

    check->alternatives--;
    return holds;
}

/* The keywords that list alternatives, of which one must hold. */
static bool check_alternatives(struct schema_check *check, const struct json_value *keyword,
                               const struct value_path *at)
{
    const bool is_type = string_is(keyword->name, "type");
    const bool is_enum = string_is(keyword->name, "enum");

    if (keyword->kind != JSON_ARRAY) {
        return !is_type || keyword->kind != JSON_STRING || has_type(check, at->value, keyword) ||
               violates_keyword(check, at, keyword);
    }
    for (const struct json_value *item = keyword->first; item != NULL && check->steps >= 0; item = item->next) {
        if ((is_type && has_type(check, at->value, item)) || (is_enum && values_equal(check, at->value, item)) ||
            (!is_type && !is_enum && holds_for_branch(check, item, at))) {
            return true;
        }
    }
    return violates_keyword(check, at, keyword);
}

static bool check_bound(struct schema_check *check, const struct json_value *keyword, const struct value_path *at)
{
    for (size_t i = 0; i < ARRAY_COUNT(BOUNDS) && keyword->kind == JSON_NUMBER; i++) {
        if (BOUNDS[i].kind == at->value->kind && string_is(keyword->name, BOUNDS[i].keyword)) {
            char length[24];

            snprintf(length, sizeof(length), "%zu", length_of(check, at->value));
            const struct string actual = BOUNDS[i].kind == JSON_NUMBER ? at->value->source : string_of(length);
            const int order = order_numbers(check, actual, keyword->source);

            return (order >= BOUNDS[i].least && order <= BOUNDS[i].most) || violates_keyword(check, at, keyword);
        }
    }
    return true;
}

static bool check_keyword(struct schema_check *check, const struct json_value *keyword, const struct value_path *at)
{
    const struct string name = keyword->name;
    const struct json_value *item = elements_of(keyword);

    if (string_is(name, "type") || string_is(name, "enum") || string_is(name, "anyOf") || string_is(name, "oneOf")) {
        return check_alternatives(check, keyword, at);
    }
    if (string_is(name, "const")) {
        return values_equal(check, at->value, keyword) || violates_keyword(check, at, keyword);
    }
    for (; item != NULL && string_is(name, "allOf"); item = item->next) {
        if (!check_value(check, item, at)) {
            return false;
        }
    }
    for (; item != NULL && string_is(name, "required") && at->value->kind == JSON_OBJECT; item = item->next) {
        if (item->kind == JSON_STRING && member_of(check, at->value, item->text) == NULL) {
            return violates(check, at, "lacks the required member ", item->source);
        }
    }
    return check_bound(check, keyword, at);
}

/* Checks the members of an object or the elements of an array. */
static bool check_children(struct schema_check *check, const struct json_value *schema, const struct value_path *at)
{
    const struct json_value *properties = member_of(check, schema, STRING("properties"));
    const struct json_value *patterns = member_of(check, schema, STRING("patternProperties"));
    const struct json_value *others =
        patterns == NULL ? member_of(check, schema, STRING("additionalProperties")) : NULL;
    const struct json_value *items = member_of(check, schema, STRING("items"));
    const struct json_value *prefix = member_of(check, schema, STRING("prefixItems"));
    const struct json_value *positional = elements_of(prefix != NULL ? prefix : items);
    struct value_path child = {.parent = at};

    for (child.value = at->value->first; child.value != NULL; child.value = child.value->next, child.index++) {
        const struct json_value *rule = positional != NULL ? positional : items;

        if (at->value->kind == JSON_OBJECT) {
            rule = member_of(check, properties, child.value->name);
            rule = rule != NULL ? rule : others;
        }
        if (!check_value(check, rule, &child)) {
            return false;
        }
        positional = positional != NULL ? positional->next : NULL;
    }
    return true;
}

/* Follows `pointer`, such as "/definitions/Item". NULL if it leads nowhere, or through an array or an escaped name. */
static const struct json_value *follow_pointer(struct schema_check *check, const struct json_value *value,
                                               struct string pointer)
{
    while (value != NULL && pointer.size > 0) {
        const char *slash = memchr(pointer.data + 1, '/', pointer.size - 1);
        const size_t size = slash != NULL ? (size_t)(slash - pointer.data) : pointer.size;

        value = pointer.data[0] == '/' ? member_of(check, value, (struct string){pointer.data + 1, size - 1}) : NULL;
        pointer = (struct string){pointer.data + size, pointer.size - size};
    }
    return value;
}

/* Sets check->root to the document of the target. */
static const struct json_value *resolve_ref(struct schema_check *check, struct string ref)
{
    const char *hash = memchr(ref.data, '#', ref.size);
    const struct string file = {ref.data, hash != NULL ? (size_t)(hash - ref.data) : ref.size};

    check->steps -= (int64_t)(ref.size + check->schema->count);
    if (file.size > 0) {
        check->root = NULL;
        for (size_t i = 0; i < check->schema->count; i++) {
            if (string_equal(check->schema->documents[i].name, file)) {
                check->root = check->schema->documents[i].root;
            }
        }
    }
    return follow_pointer(check, check->root,
                          hash != NULL ? (struct string){hash + 1, ref.size - file.size - 1} : STRING_NULL);
}

static bool check_object_schema(struct schema_check *check, const struct json_value *schema,
                                const struct value_path *at)
{
    const struct json_value *ref = member_of(check, schema, STRING("$ref"));
    const struct json_value *id = member_of(check, schema, STRING("$id"));

    /* Drafts before 2019 ignore the siblings of $ref, so they are not checked. */
    if (ref != NULL && ref->kind == JSON_STRING) {
        return check_value(check, resolve_ref(check, ref->text), at);
    }
    if (id != NULL && id->text.size > 0 && id->text.data[0] != '#') {
        check->root = schema;
    }
    for (const struct json_value *keyword = schema->first; keyword != NULL && check->steps >= 0;
         keyword = keyword->next) {
        if (!check_keyword(check, keyword, at)) {
            return false;
        }
    }
    return at->value->first == NULL || check_children(check, schema, at);
}

/* False if the value is certainly invalid, or the check is exhausted. `schema` may be NULL. */
static bool check_value(struct schema_check *check, const struct json_value *schema, const struct value_path *at)
{
    const struct json_value *root = check->root;

    check->exhausted = check->exhausted || --check->steps < 0 || check->depth == CHECK_DEPTH_MAX;
    if (check->exhausted) {
        return false;
    }
    if (schema == NULL || schema->kind != JSON_OBJECT) {
        return schema == NULL || schema->kind != JSON_BOOL || schema->truth ||
               violates(check, at, "is not allowed by the schema", STRING_NULL);
    }
    check->depth++;
    const bool valid = check_object_schema(check, schema, at);

    check->depth--;
    check->root = root;
    return valid;
}

static enum status explain_read(enum status status, const char *what, size_t error_at, struct schema_problem *problem)
{
    if (status == STATUS_TOO_LARGE) {
        return schema_fail(problem, status, "%s is too large or too deeply nested", what);
    }
    return status == STATUS_OK ? status : schema_fail(problem, status, "%s is not JSON at byte %zu", what, error_at);
}

enum status json_read_or_explain(struct string text, const char *what, struct arena *arena, struct json_value **value,
                                 struct schema_problem *problem)
{
    size_t error_at = 0;
    const enum status status = json_read(text.data != NULL ? text : STRING(""), arena, value, &error_at);

    return explain_read(status, what, error_at, problem);
}

static bool is_within_depth(const struct json_value *value, int depth)
{
    if (value->kind != JSON_ARRAY && value->kind != JSON_OBJECT) {
        return true;
    }
    for (const struct json_value *item = value->first; item != NULL && depth > 0; item = item->next) {
        if (!is_within_depth(item, depth - 1)) {
            return false;
        }
    }
    return depth > 0;
}

static enum status print_payload(const struct json_value *value, struct buffer *out, struct schema_problem *problem)
{
    if (value->source.size > SCHEMA_OUTPUT_MAX || !is_within_depth(value, SCHEMA_DEPTH_MAX)) {
        return explain_read(STATUS_TOO_LARGE, "the value", 0, problem);
    }
    return json_append_value(out, value) ? STATUS_OK : schema_fail(problem, STATUS_INVALID, "a string is not UTF-8");
}

enum status json_payload_decode(struct bytes payload, struct arena *scratch, struct buffer *out,
                                struct schema_problem *problem)
{
    const struct string text = {(const char *)payload.data, payload.size};
    struct json_value *value = NULL;
    enum status status = json_read_or_explain(text, "the payload", scratch, &value, problem);

    status = status == STATUS_OK ? print_payload(value, out, problem) : status;
    arena_reset(scratch);
    return status;
}

static void json_schema_destroy(void *parsed)
{
    struct json_schema *schema = parsed;

    arena_deinit(&schema->arena);
    arena_deinit(&schema->scratch);
    memory_free(schema);
}

static enum status read_document(const struct schema_file *file, struct arena *arena, struct json_document *document,
                                 struct schema_problem *problem)
{
    char *copy = arena_alloc(arena, file->name.size + file->text.size + 1);
    size_t error_at = 0;

    if (copy == NULL) {
        return explain_read(STATUS_TOO_LARGE, "the schema", 0, problem);
    }
    document->name = (struct string){copy, file->name.size};
    memcpy(copy, file->name.size > 0 ? file->name.data : "", file->name.size);
    memcpy(copy + file->name.size, file->text.size > 0 ? file->text.data : "", file->text.size);
    const struct string text = {copy + file->name.size, file->text.size};
    const enum status status = json_read_deep(text, arena, &document->root, &error_at);

    if (status == STATUS_OK && document->root->kind != JSON_OBJECT && document->root->kind != JSON_BOOL) {
        return schema_fail(problem, STATUS_INVALID, "a JSON Schema must be an object or a boolean");
    }
    if (status == STATUS_INVALID) {
        return schema_fail(problem, status, "%s: the schema is not JSON", json_place_of(text, error_at).text);
    }
    return explain_read(status, "the schema", error_at, problem);
}

static enum status json_schema_parse(const struct schema_file *files, size_t count, void **parsed,
                                     struct schema_problem *problem)
{
    struct json_schema *schema = memory_alloc_zero(1, sizeof(*schema));

    arena_init(&schema->arena, JSON_SCHEMA_MEMORY_MAX);
    arena_init(&schema->scratch, JSON_TREE_MAX);
    schema->documents = arena_need(&schema->arena, count, sizeof(struct json_document));
    schema->count = count;
    for (size_t i = 0; i < count; i++) {
        const enum status status = read_document(&files[i], &schema->arena, &schema->documents[i], problem);

        if (status != STATUS_OK) {
            json_schema_destroy(schema);
            return status;
        }
    }
    schema->title = schema_member_text(schema->documents[count - 1].root, "title");
    *parsed = schema;
    return STATUS_OK;
}

static struct string json_schema_name(void *parsed, const struct message_indexes *indexes)
{
    const struct json_schema *schema = parsed;

    (void)indexes;
    return schema->title;
}

static enum status json_schema_decode(void *parsed, const struct message_indexes *indexes, struct bytes payload,
                                      const struct schema_selection *selection, struct buffer *out,
                                      struct schema_problem *problem)
{
    (void)indexes;
    (void)selection;
    return json_payload_decode(payload, &((struct json_schema *)parsed)->scratch, out, problem);
}

static enum status json_schema_encode(void *parsed, const struct message_indexes *indexes,
                                      const struct json_value *value, struct buffer *out,
                                      struct schema_problem *problem)
{
    const struct json_schema *schema = parsed;
    struct schema_check check = {.schema = schema,
                                 .root = schema->documents[schema->count - 1].root,
                                 .problem = problem,
                                 .steps = CHECK_STEPS_MAX};
    const bool valid = check_value(&check, check.root, &(struct value_path){.value = value});

    (void)indexes;
    if (check.exhausted || check.steps < 0) {
        return schema_fail(problem, STATUS_TOO_LARGE, "the schema's references or alternatives take too long to check");
    }
    return valid ? print_payload(value, out, problem) : STATUS_INVALID;
}

/* The types that a schema names. */
struct named_types {
    struct schema_field field;
    size_t count; /* of different ones, other than null */
    enum schema_field_kind format; /* of its strings, if they are dates or times; else SCHEMA_FIELD_ANY */
    bool fractional;
};

static void add_type(struct named_types *types, struct string name)
{
    const enum schema_field_kind kind = string_is(name, "string")    ? SCHEMA_FIELD_STRING
                                        : string_is(name, "boolean") ? SCHEMA_FIELD_BOOLEAN
                                        : string_is(name, "number") || string_is(name, "integer")
                                            ? SCHEMA_FIELD_NUMBER
                                            : SCHEMA_FIELD_NESTED;

    if (string_is(name, "null")) {
        types->field.nullable = true;
        return;
    }
    types->field.kinds |= 1U << kind;
    types->fractional = types->fractional || string_is(name, "number");
    types->field.whole = !types->fractional;
    if (types->count == 0 || types->field.kind != kind) {
        types->field.kind = types->count++ == 0 ? kind : SCHEMA_FIELD_ANY;
    }
}

/* Calls `visit` for the schema, and for all that it refers to or is combined from. */
static void visit_parts(struct schema_check *check, const struct json_value *schema,
                        void (*visit)(struct schema_check *check, const struct json_value *schema, void *context),
                        void *context)
{
    static const char *const combinations[] = {"allOf", "anyOf", "oneOf"};
    const struct json_value *ref = member_of(check, schema, STRING("$ref"));
    const struct json_value *root = check->root;

    if (schema == NULL || check->depth == CHECK_DEPTH_MAX || --check->steps < 0) {
        return;
    }
    check->depth++;
    visit(check, schema, context);
    for (size_t i = 0; i < ARRAY_COUNT(combinations); i++) {
        const struct json_value *parts = member_of(check, schema, string_of(combinations[i]));

        for (const struct json_value *part = elements_of(parts); part != NULL; part = part->next) {
            visit_parts(check, part, visit, context);
        }
    }
    if (ref != NULL && ref->kind == JSON_STRING) {
        visit_parts(check, resolve_ref(check, ref->text), visit, context);
    }
    check->root = root;
    check->depth--;
}

static void visit_type(struct schema_check *check, const struct json_value *schema, void *context)
{
    const struct json_value *type = member_of(check, schema, STRING("type"));
    const struct json_value *format = member_of(check, schema, STRING("format"));
    struct named_types *types = context;

    if (format != NULL && format->kind == JSON_STRING) {
        types->format = string_is(format->text, "date")        ? SCHEMA_FIELD_DATE
                        : string_is(format->text, "date-time") ? SCHEMA_FIELD_INSTANT
                                                               : SCHEMA_FIELD_ANY;
    }
    if (type != NULL && type->kind == JSON_STRING) {
        add_type(context, type->text);
    }
    for (const struct json_value *item = elements_of(type); item != NULL; item = item->next) {
        add_type(context, item->text);
    }
}

static void visit_properties(struct schema_check *check, const struct json_value *schema, void *context)
{
    struct buffer *out = context;
    const struct json_value *properties = member_of(check, schema, STRING("properties"));
    const struct json_value *required = member_of(check, schema, STRING("required"));
    const struct json_value *property =
        properties != NULL && properties->kind == JSON_OBJECT ? properties->first : NULL;

    for (; property != NULL && out->size < SCHEMA_OUTPUT_MAX; property = property->next) {
        struct named_types types = {.field = {.name = property->name, .omissible = true}};

        visit_parts(check, property, visit_type, &types);
        if (types.field.kind == SCHEMA_FIELD_STRING && types.format != SCHEMA_FIELD_ANY) {
            types.field.kind = types.format;
        }
        for (const struct json_value *name = elements_of(required); name != NULL && --check->steps >= 0;
             name = name->next) {
            types.field.omissible = types.field.omissible && !string_equal(name->text, property->name);
        }
        buffer_append(out, &types.field, sizeof(types.field));
    }
}

static void json_schema_list_fields(void *parsed, const struct message_indexes *indexes UNUSED, struct buffer *out)
{
    const struct json_schema *schema = parsed;
    struct schema_check check = {
        .schema = schema, .root = schema->documents[schema->count - 1].root, .steps = CHECK_STEPS_MAX};
    struct named_types whole = {0};

    visit_parts(&check, check.root, visit_type, &whole);
    if (whole.field.kind == SCHEMA_FIELD_NESTED || whole.field.kind == SCHEMA_FIELD_ANY) {
        visit_parts(&check, check.root, visit_properties, out);
    } else {
        buffer_append(out, &whole.field, sizeof(whole.field));
    }
}

const struct schema_format JSON_SCHEMA_FORMAT = {.parse = json_schema_parse,
                                                 .destroy = json_schema_destroy,
                                                 .name = json_schema_name,
                                                 .decode = json_schema_decode,
                                                 .encode = json_schema_encode,
                                                 .list_fields = json_schema_list_fields};
