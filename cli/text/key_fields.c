/* See key_fields.h. */
#include "cli/text/key_fields.h"

#include "cli/text/csv_cells.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

static struct string last_step(struct string path)
{
    const char *dot = memrchr(path.data, '.', path.size);

    return dot != NULL ? (struct string){dot + 1, path.size - (size_t)(dot + 1 - path.data)} : path;
}

enum status key_fields_bind(struct key_fields *key, const struct schema_fields *schema, struct schema_problem *problem)
{
    key->encoded = schema != NULL;
    if (key->count > 1 && (schema == NULL || !schema_fields_are_named(schema))) {
        return schema_fail(problem, STATUS_INVALID, "a key of several fields needs a record schema: see --key-subject");
    }
    for (size_t i = 0; i < key->count && schema != NULL; i++) {
        const struct schema_field *field = field_find(schema, last_step(key->names[i]));

        if (field == NULL && key->count > 1) {
            return schema_fail(problem, STATUS_INVALID, "the schema of the keys has no field \"%.*s\"",
                               STRING_ARGS(key->names[i]));
        }
        field = field == NULL && schema->count == 1 ? schema->items : field;
        key->types[i] = field != NULL ? *field : (struct schema_field){.kind = SCHEMA_FIELD_NESTED};
    }
    return STATUS_OK;
}

void key_fields_punctuate(const struct key_fields *key, size_t index, struct buffer *out)
{
    if (key->types[0].name.data == NULL) {
        return;
    }
    if (index == key->count) {
        json_append_char(out, '}');
        return;
    }
    json_append_char(out, index == 0 ? '{' : ',');
    if (json_append_string(out, key->types[index].name)) {
        json_append_char(out, ':');
    }
}

void key_fields_drop_zero_fraction(struct buffer *out)
{
    size_t size = out->size;

    while (size > 0 && out->data[size - 1] == '0') {
        size--;
    }
    out->size = size > 0 && out->data[size - 1] == '.' ? size - 1 : out->size;
}

/* A member whose name has the dots takes precedence over a nested one. NULL if there is none. */
static const struct json_value *find_path(const struct json_value *object, struct string path)
{
    const struct json_value *exact = NULL;
    const struct json_value *nested = NULL;

    for (const struct json_value *member = object->first; member != NULL && object->kind == JSON_OBJECT;
         member = member->next) {
        const size_t size = member->name.size;

        if (string_equal(member->name, path)) {
            exact = member;
        } else if (size < path.size && path.data[size] == '.' && string_starts_with(path, member->name)) {
            nested = find_path(member, (struct string){path.data + size + 1, path.size - size - 1});
        }
    }
    return exact != NULL ? exact : nested;
}

enum status key_fields_read_json(const struct key_fields *key, struct string text, struct arena *scratch,
                                 struct buffer *out, struct schema_problem *problem)
{
    struct json_value *object = NULL;
    size_t error_at = 0;

    if (text.size > 0 && text.data[0] == '[') {
        return schema_fail(problem, STATUS_INVALID,
                           "--key-field needs a JSON object on each line, not an array; " JSON_ARRAY_ADVICE);
    }
    if (json_read(text, scratch, &object, &error_at) != STATUS_OK || object->kind != JSON_OBJECT) {
        return schema_fail(problem, STATUS_INVALID,
                           "--key-field needs a JSON object on each line; for a table, add --csv");
    }
    for (size_t i = 0; i < key->count; i++) {
        const struct json_value *value = find_path(object, key->names[i]);

        if (value == NULL || value->kind == JSON_NULL || (value->kind == JSON_STRING && value->text.size == 0)) {
            return schema_fail(problem, STATUS_INVALID, "the key's field \"%.*s\" is %s", STRING_ARGS(key->names[i]),
                               value == NULL ? "missing" : "empty");
        }
        key_fields_punctuate(key, i, out);
        if (!key->encoded && value->kind == JSON_STRING) {
            json_append_raw(out, value->text);
        } else if (!json_append_value(out, value)) {
            return schema_fail(problem, STATUS_INVALID, "the key is not UTF-8");
        }
        if (value->kind == JSON_NUMBER) {
            key_fields_drop_zero_fraction(out);
        }
    }
    key_fields_punctuate(key, key->count, out);
    return STATUS_OK;
}
