/* Parses an Avro schema and its references. A name may be used before its definition, so the order of the files does
 * not matter. The recursion follows the JSON, whose depth is limited. */
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

#define FULL_NAME_MAX 1024
#define TREE_MEMORY_MAX (128U << 20)

static const char *const AVRO_KIND_NAMES[AVRO_UNDEFINED] = {"null",   "boolean", "int",    "long",  "float",
                                                            "double", "bytes",   "string", "array", "map",
                                                            "record", "enum",    "fixed",  "union"};

/* The parser's functions return NULL or false after an error. */
struct avro_parser {
    struct arena *arena;
    struct schema_problem *problem;
    struct map names;         /* the named types by their full names */
    struct avro_type *unions; /* they are completed when all names are defined */
    size_t file;
    struct string text;              /* of that file, without comments */
    const struct json_value *faulty; /* the innermost value with an error */
    enum status status;
    bool keeps_json;
    bool strict; /* for this file */
};

const char *avro_kind_name(enum avro_kind kind)
{
    return AVRO_KIND_NAMES[kind];
}

enum avro_kind avro_kind_of(struct string name)
{
    enum avro_kind kind = AVRO_NULL;

    while (kind < AVRO_UNDEFINED && !string_is(name, AVRO_KIND_NAMES[kind])) {
        kind++;
    }
    return kind;
}

static struct avro_type *parse_type(struct avro_parser *parser, const struct json_value *json, struct string space);

static void *refuse(struct avro_parser *parser, const char *subject, struct string name, const char *reason)
{
    parser->status = schema_fail(parser->problem, STATUS_INVALID, "%s %.*s %s", subject, STRING_ARGS(name), reason);
    return NULL;
}

static void *allocate(struct avro_parser *parser, size_t count, size_t size)
{
    void *memory = arena_alloc_array(parser->arena, count, size);

    if (memory == NULL) {
        parser->status = schema_fail(parser->problem, STATUS_TOO_LARGE, "the schema is too large");
    }
    return memory;
}

static bool copy_text(struct avro_parser *parser, struct string text, struct string *copy)
{
    char *memory = allocate(parser, text.size, 1);

    if (memory != NULL) {
        *copy = (struct string){memcpy(memory, text.data, text.size), text.size};
    }
    return memory != NULL;
}

/* Null if `object` has no such member or it is not a string. */
static struct string text_attribute(const struct json_value *object, const char *name)
{
    const struct json_value *value = json_find(object, name);

    return value != NULL && value->kind == JSON_STRING ? value->text : STRING_NULL;
}

static struct avro_type *new_type(struct avro_parser *parser, enum avro_kind kind)
{
    struct avro_type *type = allocate(parser, 1, sizeof(*type));

    if (type != NULL) {
        type->kind = kind;
        type->name = kind != AVRO_UNDEFINED ? string_of(AVRO_KIND_NAMES[kind]) : STRING_NULL;
    }
    return type;
}

/* What precedes the last dot; null if there is no dot. */
static struct string namespace_of(struct string name)
{
    const char *dot = memrchr(name.data, '.', name.size);

    return dot != NULL ? (struct string){name.data, (size_t)(dot - name.data)} : STRING_NULL;
}

/* The full name of `name` within the namespace `space`, in `text`; null after an error. */
static struct string qualify(struct avro_parser *parser, struct string name, struct string space,
                             char text[FULL_NAME_MAX])
{
    const struct string own = namespace_of(name);
    size_t size = 0;

    if (own.data != NULL) {
        space = own;
        name = (struct string){name.data + own.size + 1, name.size - own.size - 1};
    }
    if (space.size + 1 + name.size > FULL_NAME_MAX) {
        parser->status = schema_fail(parser->problem, STATUS_TOO_LARGE, "a name exceeds %d bytes", FULL_NAME_MAX);
        return STRING_NULL;
    }
    if (space.size > 0) {
        memcpy(text, space.data, space.size);
        text[space.size] = '.';
        size = space.size + 1;
    }
    memcpy(text + size, name.data, name.size);
    return (struct string){text, size + name.size};
}

static bool has_full_name(const void *type, const void *name)
{
    return string_equal(((const struct avro_type *)type)->name, *(const struct string *)name);
}

struct avro_type *avro_find_named(const struct map *names, struct string name)
{
    return map_find(names, hash_keyed(name.data, name.size), has_full_name, &name);
}

static struct avro_type *declare_named(struct avro_parser *parser, struct string name)
{
    struct avro_type *type = new_type(parser, AVRO_UNDEFINED);

    if (type == NULL || !copy_text(parser, name, &type->name)) {
        return NULL;
    }
    map_insert(&parser->names, hash_keyed(name.data, name.size), type);
    return type;
}

static struct avro_type *use_named(struct avro_parser *parser, struct string name, const struct json_value *json,
                                   struct string space)
{
    char text[FULL_NAME_MAX] UNINITIALIZED;
    const struct string full = qualify(parser, name, space, text);

    if (full.data == NULL) {
        return NULL;
    }
    struct avro_type *type = avro_find_named(&parser->names, full);

    /* As in Java, a simple name may also stand for a type without a namespace. */
    type = type != NULL ? type : avro_find_named(&parser->names, name);
    if (type == NULL && (type = declare_named(parser, full)) != NULL) {
        type->file = parser->file;
        type->first_use = (size_t)(json->source.data - parser->text.data);
    }
    return type;
}

/* If the file has defined the name already, sets *first to that type, and returns one that has no entry in `names`. */
static struct avro_type *define_named(struct avro_parser *parser, enum avro_kind kind, const struct json_value *json,
                                      struct string space, struct avro_type **first)
{
    char text[FULL_NAME_MAX] UNINITIALIZED;
    const struct string name = text_attribute(json, "name");
    const struct string own_space = text_attribute(json, "namespace");

    if (name.size == 0) {
        return refuse(parser, "a type of the kind", string_of(AVRO_KIND_NAMES[kind]), "has no name");
    }
    const struct string full = qualify(parser, name, own_space.data != NULL ? own_space : space, text);

    if (full.data == NULL) {
        return NULL;
    }
    struct avro_type *type = avro_find_named(&parser->names, full);

    if (type != NULL && type->kind != AVRO_UNDEFINED) {
        if (type->file == parser->file) {
            *first = type;
            if (type->kind != AVRO_FIXED && type->sorted == NULL) {
                return refuse(parser, "the type", full, "is defined twice, once within itself");
            }
            if ((type = new_type(parser, kind)) != NULL) {
                type->name = (*first)->name;
            }
            return type;
        }
        /* Two references may each contain a type that they share. Each keeps its own definition. */
        (void)map_remove(&parser->names, hash_keyed(full.data, full.size), type);
        type = NULL;
    }
    type = type != NULL ? type : declare_named(parser, full);
    if (type != NULL) {
        type->kind = kind;
        type->file = parser->file;
    }
    return type;
}

static bool parse_field(struct avro_parser *parser, const struct avro_type *record, const struct json_value *json,
                        struct avro_member *field)
{
    const struct string name = text_attribute(json, "name");
    const struct json_value *type = json_find(json, "type");
    const struct json_value *given = json_find(json, "default");
    struct json_value *default_value = NULL;
    struct string source;
    size_t error_at;

    if (name.data == NULL || type == NULL) {
        return refuse(parser, "a field of", record->name, "lacks its name or its type") != NULL;
    }
    field->type = parse_type(parser, type, namespace_of(record->name));
    if (field->type == NULL || !copy_text(parser, name, &field->name)) {
        return false;
    }
    if (parser->keeps_json) {
        field->default_value = given;
        return true;
    }
    /* The default is parsed again, because the tree of the whole file is not kept. */
    if (given != NULL && (!copy_text(parser, given->source, &source) ||
                          json_read_deep(source, parser->arena, &default_value, &error_at) != STATUS_OK)) {
        parser->status = schema_fail(parser->problem, STATUS_TOO_LARGE, "the schema is too large");
        return false;
    }
    field->default_value = default_value;
    return true;
}

static bool parse_member(struct avro_parser *parser, const struct avro_type *type, const struct json_value *json,
                         struct string space, struct avro_member *member)
{
    if (type->kind == AVRO_RECORD) {
        return parse_field(parser, type, json, member);
    }
    if (type->kind == AVRO_ENUM) {
        return json->kind == JSON_STRING ? copy_text(parser, json->text, &member->name)
                                         : refuse(parser, "a symbol of", type->name, "is not a string") != NULL;
    }
    member->type = parse_type(parser, json, space);
    if (member->type == NULL) {
        return false;
    }
    member->name = member->type->name;
    return member->type->kind != AVRO_UNION || refuse(parser, "a", type->name, "contains a union directly") != NULL;
}

/* `list` may be NULL. */
static struct avro_type *parse_members(struct avro_parser *parser, struct avro_type *type,
                                       const struct json_value *list, struct string space)
{
    if (list == NULL || list->kind != JSON_ARRAY) {
        return refuse(parser, "the type", type->name,
                      type->kind == AVRO_RECORD ? "has no array \"fields\"" : "has no array \"symbols\"");
    }
    for (const struct json_value *json = list->first; json != NULL; json = json->next) {
        type->member_count++;
    }
    struct avro_member *member = type->members = allocate(parser, type->member_count, sizeof(*member));

    if (member == NULL) {
        return NULL;
    }
    for (const struct json_value *json = list->first; json != NULL; json = json->next) {
        if (!parse_member(parser, type, json, space, member++)) {
            parser->faulty = parser->faulty != NULL ? parser->faulty : json;
            return NULL;
        }
    }
    size_t repeated = 0;

    parser->status = avro_index_members(type, parser->arena, &repeated, parser->problem);
    if (parser->status != STATUS_OK) {
        for (parser->faulty = list->first; parser->faulty != NULL && repeated > 0; repeated--) {
            parser->faulty = parser->faulty->next;
        }
    }
    return parser->status == STATUS_OK ? type : NULL;
}

/* `type` may be NULL. */
static struct avro_type *parse_contents(struct avro_parser *parser, struct avro_type *type,
                                        const struct json_value *json, struct string space)
{
    const struct json_value *given = json_find(json, "size");
    int64_t size;

    if (type == NULL) {
        return NULL;
    }
    if (type->kind != AVRO_FIXED) {
        return parse_members(parser, type, json_find(json, type->kind == AVRO_RECORD ? "fields" : "symbols"), space);
    }
    if (given == NULL || json_integer(given, &size) != STATUS_OK || size < 0 || size > INT32_MAX) {
        return refuse(parser, "the type", type->name, "has no valid \"size\"");
    }
    type->size = (uint32_t)size;
    avro_set_logical(type, json);
    return type;
}

/* `type` may be NULL. */
static struct avro_type *keep_definition(struct avro_parser *parser, struct avro_type *type,
                                         const struct json_value *json)
{
    if (type == NULL || !parser->keeps_json) {
        return type;
    }
    type->definition = json;
    if (type->kind >= AVRO_RECORD) {
        const struct json_value *faulty;

        parser->status = avro_read_attributes(type, parser->strict, parser->arena, &faulty, parser->problem);
        parser->faulty = parser->status != STATUS_OK ? faulty : NULL;
    }
    return parser->status == STATUS_OK ? type : NULL;
}

static struct avro_type *parse_named(struct avro_parser *parser, enum avro_kind kind, const struct json_value *json,
                                     struct string space)
{
    struct avro_type *first = NULL;
    struct avro_type *type = define_named(parser, kind, json, space, &first);

    type = keep_definition(parser, parse_contents(parser, type, json, space), json);
    if (type == NULL || first == NULL) {
        return type;
    }
    return avro_repeats(first, type) ? first : refuse(parser, "the type", type->name, "is defined twice, differently");
}

/* `json` is the string `name`, or an object whose "type" it is. */
static struct avro_type *parse_by_name(struct avro_parser *parser, struct string name, const struct json_value *json,
                                       struct string space)
{
    const enum avro_kind last = json->kind == JSON_OBJECT ? AVRO_FIXED : AVRO_STRING;
    enum avro_kind kind = avro_kind_of(name);

    if (json->kind == JSON_OBJECT && string_is(name, "error")) {
        kind = AVRO_RECORD;
    }
    if (kind > last) {
        return use_named(parser, name, json, space);
    }
    if (kind >= AVRO_RECORD) {
        return parse_named(parser, kind, json, space);
    }
    struct avro_type *type = keep_definition(parser, new_type(parser, kind), json);

    if (type != NULL && kind >= AVRO_ARRAY) {
        const struct json_value *items = json_find(json, kind == AVRO_ARRAY ? "items" : "values");

        if (items == NULL) {
            return refuse(parser, "a type of the kind", name, kind == AVRO_ARRAY ? "has no items" : "has no values");
        }
        type->items = parse_type(parser, items, space);
        return type->items != NULL ? type : NULL;
    }
    if (type != NULL) {
        avro_set_logical(type, json);
    }
    return type;
}

static struct avro_type *parse_any(struct avro_parser *parser, const struct json_value *json, struct string space)
{
    const struct json_value *inner = json->kind == JSON_OBJECT ? json_find(json, "type") : json;

    if (inner != NULL && inner->kind == JSON_STRING) {
        return parse_by_name(parser, inner->text, json, space);
    }
    if (inner != NULL && inner != json && !parser->strict) {
        return parse_type(parser, inner, space);
    }
    if (json->kind != JSON_ARRAY) {
        const struct string shown = {json->source.data, json->source.size < 60 ? json->source.size : 60};

        return refuse(parser, "the JSON", shown, "is not an Avro type");
    }
    struct avro_type *type = new_type(parser, AVRO_UNION);

    if (type == NULL) {
        return NULL;
    }
    type->next_union = parser->unions;
    parser->unions = type;
    return parse_members(parser, type, json, space);
}

static struct avro_type *parse_type(struct avro_parser *parser, const struct json_value *json, struct string space)
{
    struct avro_type *type = parse_any(parser, json, space);

    parser->faulty = type == NULL && parser->faulty == NULL ? json : parser->faulty;
    return type;
}

static const struct avro_type *parse_file(struct avro_parser *parser, struct string text)
{
    const struct avro_type *type = NULL;
    struct json_value *json;
    struct arena tree;
    struct arena *arena = parser->keeps_json ? parser->arena : &tree;

    arena_init(&tree, TREE_MEMORY_MAX);
    parser->text = schema_blank_comments(text, arena);
    parser->status = schema_tree_read(parser->text, arena, &json, parser->problem);
    if (parser->status == STATUS_OK && parser->keeps_json) {
        parser->status = schema_tree_clean(json, parser->problem);
    }
    if (parser->status == STATUS_OK) {
        type = parse_type(parser, json, STRING_NULL);
    }
    if (parser->status == STATUS_INVALID && parser->faulty != NULL) {
        schema_tree_locate(parser->text, parser->faulty->source.data, parser->problem);
    }
    arena_deinit(&tree);
    return type;
}

static void check_defined(struct avro_parser *parser, const struct schema_file *last)
{
    const struct avro_type *undefined = NULL;
    const struct avro_type *type;

    /* The map's order differs between processes, and the error should not. */
    for (size_t at = 0; (type = map_next(&parser->names, &at)) != NULL;) {
        if (type->kind == AVRO_UNDEFINED && (undefined == NULL || string_compare(type->name, undefined->name) < 0)) {
            undefined = type;
        }
    }
    if (undefined != NULL) {
        refuse(parser, "the type", undefined->name, "is not defined");
    }
    if (undefined != NULL && undefined->file + 1 == parser->file) {
        schema_tree_locate(last->text, last->text.data + undefined->first_use, parser->problem);
    }
}

enum status avro_parse(const struct schema_file *files, size_t count, struct avro_schema *schema,
                       struct schema_problem *problem)
{
    struct avro_parser parser = {.arena = &schema->arena, .problem = problem, .status = STATUS_OK};

    parser.keeps_json = schema->purpose != AVRO_CODING;
    schema->last_file = count - 1;
    map_init(&parser.names);
    for (; parser.file < count && parser.status == STATUS_OK; parser.file++) {
        parser.strict = schema->purpose == AVRO_NEW && parser.file == schema->last_file;
        schema->root = parse_file(&parser, files[parser.file].text);
        if (schema->root == NULL && parser.file + 1 < count) {
            schema_fail(problem, parser.status, "in the reference %.*s: %s", STRING_ARGS(files[parser.file].name),
                        problem->text);
        }
    }
    if (parser.status == STATUS_OK) {
        check_defined(&parser, &files[schema->last_file]);
    }
    for (struct avro_type *type = parser.unions; type != NULL && parser.status == STATUS_OK; type = type->next_union) {
        avro_choose_wrappers(type);
    }
    if (parser.keeps_json) {
        schema->names = parser.names;
    } else {
        map_deinit(&parser.names);
    }
    return parser.status;
}
