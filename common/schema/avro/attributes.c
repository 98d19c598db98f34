/* Reads and validates what the encoding does not depend on: names, aliases, sort orders and the defaults of enums. */
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

#include <strings.h>

#define NAME_RULE "must begin with a letter or _, and contain only letters, digits and _"

struct attribute_reader {
    const struct avro_type *type;
    struct arena *arena;
    struct schema_problem *problem;
    enum status status; /* of the first error */
    bool strict;
};

static void require(struct attribute_reader *reader, bool valid, const char *what, struct string name, const char *rule)
{
    if (!valid && reader->strict && reader->status == STATUS_OK) {
        reader->status = schema_fail(reader->problem, STATUS_INVALID, "in %.*s, the %s \"%.*s\" %s",
                                     EXCERPT(reader->type->name), what,
                                     EXCERPT(name), rule);
    }
}

static void *allocate_attributes(struct attribute_reader *reader, size_t count, size_t size)
{
    void *memory = arena_alloc_array(reader->arena, count, size);

    if (memory == NULL) {
        reader->status = schema_fail(reader->problem, STATUS_TOO_LARGE, "the schema is too large");
    }
    return memory;
}

static bool is_valid_name(struct string name, bool is_namespace)
{
    bool begun = false;

    for (size_t i = 0; i < name.size; i++) {
        const uint8_t c = (uint8_t)name.data[i];
        const bool letter = c == '_' || c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');

        if (!letter && !(begun && ((c >= '0' && c <= '9') || (is_namespace && (c == '.' || c == '-'))))) {
            return false;
        }
        begun = c != '.';
    }
    return begun;
}

static struct avro_name split_name(struct string name, struct string space)
{
    const char *dot = memrchr(name.data, '.', name.size);

    if (dot == NULL) {
        return (struct avro_name){space, name};
    }
    const size_t size = (size_t)(dot - name.data);

    return (struct avro_name){{name.data, size}, {dot + 1, name.size - size - 1}};
}

int avro_order_names(const void *a, const void *b)
{
    const struct avro_name *left = a;
    const struct avro_name *right = b;
    const int order = string_compare(left->space, right->space);

    return order != 0 ? order : string_compare(left->simple, right->simple);
}

static bool is_same_alias(const void *a, const void *b)
{
    return avro_order_names(a, b) == 0;
}

static void read_aliases(struct attribute_reader *reader, struct avro_attributes *owner, bool of_type)
{
    const struct json_value *list = json_find(owner->definition, "aliases");
    struct map seen;

    if (list == NULL || list->kind != JSON_ARRAY) {
        require(reader, list == NULL, "aliases of", owner->name.simple, "must be an array");
        return;
    }
    owner->aliases = allocate_attributes(reader, schema_tree_count(list), sizeof(*owner->aliases));
    map_init(&seen);
    for (const struct json_value *json = list->first; json != NULL && owner->aliases != NULL; json = json->next) {
        struct avro_name *alias = &owner->aliases[owner->alias_count];

        if (json->kind != JSON_STRING) {
            require(reader, false, "aliases of", owner->name.simple, "must be strings");
            continue;
        }
        *alias = of_type ? split_name(json->text, owner->name.space) : (struct avro_name){STRING(""), json->text};
        require(reader, !of_type || is_valid_name(alias->simple, false), "alias", json->text, NAME_RULE);
        const uint64_t hash =
            hash_keyed(alias->simple.data, alias->simple.size) + 3 * hash_keyed(alias->space.data, alias->space.size);

        if (map_find(&seen, hash, is_same_alias, alias) == NULL) {
            map_insert(&seen, hash, alias);
            owner->alias_count++;
        }
    }
    map_deinit(&seen);
}

static bool is_order(const struct json_value *order, const char *name)
{
    return order->text.size == strlen(name) && strncasecmp(order->text.data, name, order->text.size) == 0;
}

static void read_field_attributes(struct attribute_reader *reader, const struct avro_member *field,
                                  struct avro_attributes *attributes)
{
    const struct json_value *order = json_find(attributes->definition, "order");
    double number;

    attributes->name = (struct avro_name){STRING(""), field->name};
    require(reader, is_valid_name(field->name, false), "field name", field->name, NAME_RULE);
    read_aliases(reader, attributes, false);
    if (order != NULL && !is_order(order, "ascending")) {
        attributes->order = is_order(order, "descending") ? "descending" : is_order(order, "ignore") ? "ignore" : NULL;
        require(reader, attributes->order != NULL, "order of", field->name, "must be ascending, descending or ignore");
    }
    if (avro_has_quoted_default(field)) {
        require(reader, avro_quoted_default(field, &number), "default of", field->name, "must be a number");
    }
}

enum status avro_read_attributes(struct avro_type *type, bool strict, struct arena *arena,
                                 const struct json_value **faulty, struct schema_problem *problem)
{
    struct attribute_reader reader = {.type = type, .arena = arena, .problem = problem, .strict = strict};
    const size_t field_count = type->kind == AVRO_RECORD ? type->member_count : 0;
    const struct avro_name name = split_name(type->name, STRING(""));
    const struct string symbol = schema_member_text(type->definition, "default");
    struct avro_attributes *own = type->attributes = allocate_attributes(&reader, 1 + field_count, sizeof(*own));

    *faulty = type->definition;
    if (own == NULL) {
        return reader.status;
    }
    *own = (struct avro_attributes){.name = name, .definition = type->definition, .fields = own + 1};
    require(&reader, is_valid_name(name.simple, false), "name", name.simple, NAME_RULE);
    require(&reader, name.space.size == 0 || is_valid_name(name.space, true), "parts of the namespace", name.space,
            NAME_RULE);
    require(&reader, avro_kind_of(type->name) > AVRO_STRING, "name", type->name, "belongs to a primitive type");
    read_aliases(&reader, own, true);
    for (uint32_t i = 0; type->kind == AVRO_ENUM && i < type->member_count; i++) {
        require(&reader, is_valid_name(type->members[i].name, false), "symbol", type->members[i].name, NAME_RULE);
    }
    if (type->kind == AVRO_ENUM && symbol.data != NULL) {
        own->default_symbol = symbol;
        require(&reader, avro_find_member(type, symbol) != NULL, "default", symbol, "must be one of the symbols");
    }
    for (size_t i = 0; i < field_count && reader.status == STATUS_OK; i++) {
        own->fields[i].definition =
            i == 0 ? json_find(type->definition, "fields")->first : own->fields[i - 1].definition->next;
        *faulty = own->fields[i].definition;
        read_field_attributes(&reader, &type->members[i], &own->fields[i]);
    }
    return reader.status;
}
