/* Describes an Avro schema's fields for the readers of tables: see common/schema/fields.h. */
#include "common/schema/avro/types.h"

static enum schema_field_kind field_kind_of(const struct avro_type *type)
{
    static const enum schema_field_kind times[] = {[JSON_TIME_DATE] = SCHEMA_FIELD_DATE,
                                                   [JSON_TIME_OF_DAY] = SCHEMA_FIELD_WORD,
                                                   [JSON_TIME_LOCAL] = SCHEMA_FIELD_LOCAL_TIME,
                                                   [JSON_TIME_INSTANT] = SCHEMA_FIELD_INSTANT};
    static const enum schema_field_kind kinds[AVRO_JSON_KINDS] = {
        [JSON_BOOL] = SCHEMA_FIELD_BOOLEAN, [JSON_NUMBER] = SCHEMA_FIELD_NUMBER, [JSON_STRING] = SCHEMA_FIELD_WORD,
        [JSON_ARRAY] = SCHEMA_FIELD_NESTED, [JSON_OBJECT] = SCHEMA_FIELD_NESTED};

    if (type->logical != NULL && type->logical->read_integer != NULL) {
        return times[type->logical->form];
    }
    /* Debezium's times are printed as numbers, and read as numbers or as text. */
    if (type->marked != NULL) {
        return SCHEMA_FIELD_ANY;
    }
    return type->kind == AVRO_STRING || (type->kind == AVRO_BYTES && type->logical == NULL)
               ? SCHEMA_FIELD_STRING
               : kinds[avro_json_kind(type)];
}

static void append_field(struct string name, const struct avro_type *type, struct buffer *out)
{
    const struct avro_member only = {.type = type};
    const struct avro_member *branches = type->kind == AVRO_UNION ? type->members : &only;
    struct schema_field field = {.name = name, .whole = true};
    size_t kinds = 0;

    for (uint32_t i = 0; i < (type->kind == AVRO_UNION ? type->member_count : 1); i++) {
        const enum avro_kind stored = branches[i].type->kind;

        if (stored == AVRO_NULL) {
            field.nullable = true;
            continue;
        }
        const enum schema_field_kind kind = field_kind_of(branches[i].type);

        field.kind = kinds++ == 0 ? kind : SCHEMA_FIELD_ANY;
        field.kinds |= 1U << kind | (branches[i].wrap != AVRO_WRAP_NEVER ? 1U << SCHEMA_FIELD_NESTED : 0);
        field.whole = field.whole && (kind != SCHEMA_FIELD_NUMBER || stored == AVRO_INT || stored == AVRO_LONG);
    }
    buffer_append(out, &field, sizeof(field));
}

void avro_list_fields(void *parsed, const struct message_indexes *indexes UNUSED, struct buffer *out)
{
    const struct avro_type *root = ((const struct avro_schema *)parsed)->root;

    if (root->kind != AVRO_RECORD) {
        append_field(STRING_NULL, root, out);
        return;
    }
    for (uint32_t i = 0; i < root->member_count; i++) {
        append_field(root->members[i].name, root->members[i].type, out);
    }
}
