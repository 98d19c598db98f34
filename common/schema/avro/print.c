/* Prints a schema in the layout of Java's Schema.toString(): attributes in a fixed order, names relative to the
 * enclosing namespace, and each named type defined where it is first used. `depth` counts the open arrays and objects
 * around what a function prints. */
#include "common/base/memory.h"
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

#include <math.h>
#include <stdlib.h>

/* Attributes that are not custom ones. "default" is one only for fields and enums. */
static const char *const FIELD_KEYS[] = {"default", "name", "type", "doc", "aliases", "order", NULL};
static const char *const ENUM_KEYS[] = {"default", "name",    "type",  "doc",    "aliases", "namespace",
                                        "fields",  "symbols", "items", "values", "size",    NULL};
static const char *const GENERATED_KEYS[] = {"avro.java.string", "java-class", "java-key-class", "java-element-class",
                                             NULL};

struct avro_printer {
    const struct avro_schema *schema;
    struct buffer *out;
    struct buffer scratch;
    struct map defined; /* the named types printed so far */
    struct schema_style style;
    enum schema_form form;
    bool resolves; /* defines the types of references in place */
    bool too_deep;
};

static void emit_type(struct avro_printer *printer, const struct avro_type *type, struct string space, int depth);

static void emit(struct avro_printer *printer, const char *text)
{
    json_append_raw(printer->out, string_of(text));
}

/* Nothing if `text` is null. */
static void emit_string(struct avro_printer *printer, const char *before, struct string text)
{
    if (text.data != NULL) {
        emit(printer, before);
        schema_tree_print_string(text, printer->out);
    }
}

/* The output must stay readable, although moving a definition to its first use can make it deeper than the input. */
static bool reach_depth(struct avro_printer *printer, int depth)
{
    printer->too_deep = printer->too_deep || depth > JSON_DEEP_MAX;
    return !printer->too_deep;
}

static bool is_among(struct string key, const char *const *keys)
{
    while (*keys != NULL && !string_is(key, *keys)) {
        keys++;
    }
    return *keys != NULL;
}

static bool is_custom(const struct avro_printer *printer, struct string key, const char *const *reserved)
{
    return !is_among(key, reserved) && !(printer->form == SCHEMA_FORM_LOOSE_IDENTITY && is_among(key, GENERATED_KEYS));
}

static void emit_custom(struct avro_printer *printer, const struct json_value *definition, const char *const *reserved,
                        int depth)
{
    const struct json_value **members = schema_tree_children(definition, printer->style.sorted);
    /* Some libraries write a decimal's scale of 0, and others leave it out. */
    const bool implied_scale = printer->style.numbers == SCHEMA_NUMBERS_BY_VALUE &&
                               string_is(schema_member_text(definition, "logicalType"), "decimal");

    for (size_t i = 0; members[i] != NULL; i++) {
        double scale;

        if (is_custom(printer, members[i]->name, reserved) &&
            !(implied_scale && string_is(members[i]->name, "scale") && json_double(members[i], &scale) && scale == 0)) {
            emit_string(printer, ",", members[i]->name);
            emit(printer, ":");
            reach_depth(printer, depth + schema_tree_print(members[i], printer->style, printer->out));
        }
    }
    memory_free(members);
}

/* With `ambiguous`, a name without a namespace begins with a dot. Java omits that, and so changes the meaning. */
static void emit_name(struct avro_printer *printer, struct avro_name name, struct string space, bool ambiguous)
{
    emit(printer, "\"");
    if (name.space.size > 0 ? !string_equal(name.space, space) || avro_kind_of(name.simple) != AVRO_UNDEFINED
                            : ambiguous) {
        schema_tree_print_unquoted(name.space, printer->out);
        emit(printer, ".");
    }
    schema_tree_print_unquoted(name.simple, printer->out);
    emit(printer, "\"");
}

static void emit_reference(struct avro_printer *printer, struct avro_name name, struct string space)
{
    struct buffer *full = &printer->scratch;
    bool hidden = false;

    if (name.space.size == 0 && space.size > 0) {
        buffer_clear(full);
        buffer_append_format(full, "%.*s.%.*s", STRING_ARGS(space), STRING_ARGS(name.simple));
        hidden = avro_find_named(&printer->schema->names, (struct string){(char *)full->data, full->size}) != NULL;
    }
    emit_name(printer, name, space, hidden || avro_kind_of(name.simple) <= AVRO_STRING);
}

static void emit_aliases(struct avro_printer *printer, const struct avro_attributes *owner, int depth)
{
    if (owner->alias_count == 0 || !reach_depth(printer, depth + 1)) {
        return;
    }
    struct avro_name *aliases = memory_copy(owner->aliases, owner->alias_count * sizeof(*aliases));

    if (printer->style.sorted) {
        qsort(aliases, owner->alias_count, sizeof(*aliases), avro_order_names);
    }
    for (size_t i = 0; i < owner->alias_count; i++) {
        emit(printer, i == 0 ? ",\"aliases\":[" : ",");
        emit_name(printer, aliases[i], owner->name.space, owner->name.space.size > 0);
    }
    emit(printer, "]");
    memory_free(aliases);
}

static void emit_field(struct avro_printer *printer, const struct avro_type *record, size_t index, int depth)
{
    const struct avro_member *field = &record->members[index];
    const struct avro_attributes *attributes = &record->attributes->fields[index];
    double number;

    emit_string(printer, "{\"name\":", field->name);
    emit(printer, ",\"type\":");
    emit_type(printer, field->type, record->attributes->name.space, depth + 1);
    emit_string(printer, ",\"doc\":", schema_member_text(attributes->definition, "doc"));
    if (field->default_value != NULL) {
        emit(printer, ",\"default\":");
        if (!avro_quoted_default(field, &number)) {
            reach_depth(printer, depth + 1 + schema_tree_print(field->default_value, printer->style, printer->out));
        } else if (isfinite(number)) {
            schema_tree_print_double(number, printer->style.numbers, printer->out);
        } else {
            json_append_double(printer->out, number);
        }
    }
    if (attributes->order != NULL) {
        emit_string(printer, ",\"order\":", string_of(attributes->order));
    }
    emit_aliases(printer, attributes, depth + 1);
    emit_custom(printer, attributes->definition, FIELD_KEYS, depth + 1);
    emit(printer, "}");
}

static void emit_members(struct avro_printer *printer, const struct avro_type *type, struct string space, int depth)
{
    reach_depth(printer, depth + 1);
    emit(printer, "[");
    for (uint32_t i = 0; i < type->member_count; i++) {
        emit(printer, i > 0 ? "," : "");
        if (type->kind == AVRO_RECORD) {
            emit_field(printer, type, i, depth + 1);
        } else if (type->kind == AVRO_ENUM) {
            emit_string(printer, "", type->members[i].name);
        } else {
            emit_type(printer, type->members[i].type, space, depth + 1);
        }
    }
    emit(printer, "]");
}

static void emit_named(struct avro_printer *printer, const struct avro_type *type, struct string space, int depth)
{
    const struct avro_name name = type->attributes->name;

    if ((type->file != printer->schema->last_file && !printer->resolves) ||
        avro_find_named(&printer->defined, type->name) != NULL) {
        emit_reference(printer, name, space);
        return;
    }
    map_insert(&printer->defined, hash_keyed(type->name.data, type->name.size), (void *)(uintptr_t)type);
    reach_depth(printer, ++depth);
    emit_string(printer, "{\"type\":", schema_member_text(type->definition, "type"));
    emit_string(printer, ",\"name\":", name.simple);
    emit_string(printer, ",\"namespace\":", string_equal(name.space, space) ? STRING_NULL : name.space);
    emit_string(printer, ",\"doc\":", schema_member_text(type->definition, "doc"));
    if (type->kind == AVRO_FIXED) {
        buffer_append_format(printer->out, ",\"size\":%u", type->size);
    } else {
        emit(printer, type->kind == AVRO_RECORD ? ",\"fields\":" : ",\"symbols\":");
        emit_members(printer, type, space, depth);
    }
    emit_string(printer, ",\"default\":", type->attributes->default_symbol);
    emit_custom(printer, type->definition, type->kind == AVRO_ENUM ? ENUM_KEYS : ENUM_KEYS + 1, depth);
    emit_aliases(printer, type->attributes, depth);
    emit(printer, "}");
}

static void emit_unnamed(struct avro_printer *printer, const struct avro_type *type, struct string space, int depth)
{
    bool bare = type->items == NULL;

    for (const struct json_value *member = type->definition->first; member != NULL && bare; member = member->next) {
        bare = !is_custom(printer, member->name, ENUM_KEYS + 1);
    }
    emit_string(printer, bare ? "" : "{\"type\":", type->name);
    if (type->items != NULL) {
        emit(printer, type->kind == AVRO_ARRAY ? ",\"items\":" : ",\"values\":");
        emit_type(printer, type->items, space, depth + 1);
    }
    if (!bare) {
        emit_custom(printer, type->definition, ENUM_KEYS + 1, depth + 1);
        emit(printer, "}");
    }
}

static void emit_type(struct avro_printer *printer, const struct avro_type *type, struct string space, int depth)
{
    if (!reach_depth(printer, depth)) {
        return;
    }
    if (type->kind == AVRO_UNION) {
        emit_members(printer, type, space, depth);
    } else if (type->attributes != NULL) {
        emit_named(printer, type, space, depth);
    } else {
        emit_unnamed(printer, type, space, depth);
    }
}

static void emit_schema(struct avro_printer *printer)
{
    map_init(&printer->defined);
    emit_type(printer, printer->schema->root, STRING(""), 0);
    map_deinit(&printer->defined);
}

enum status avro_print(void *parsed, enum schema_form form, struct buffer *out, struct schema_problem *problem)
{
    const bool identity = schema_form_is_identity(form);
    struct avro_printer printer = {.schema = parsed, .out = out, .form = form};
    const size_t start = out->size;

    if (schema_form_is_protobufs(form)) {
        return STATUS_OK;
    }
    printer.resolves = identity || form == SCHEMA_FORM_RESOLVED;
    printer.style.numbers = identity ? SCHEMA_NUMBERS_BY_VALUE : SCHEMA_NUMBERS_JAVA;
    printer.style.sorted = identity || form == SCHEMA_FORM_NORMALIZED;
    emit_schema(&printer);
    if (printer.too_deep && identity) { /* the schema may be valid with its references left as names */
        out->size = start;
        printer.resolves = printer.too_deep = false;
        emit_schema(&printer);
    }
    buffer_deinit(&printer.scratch);
    if (printer.too_deep) {
        return schema_fail(problem, STATUS_TOO_LARGE,
                           "with each type defined at its first use, the schema is nested more than %d deep",
                           JSON_DEEP_MAX);
    }
    return STATUS_OK;
}
