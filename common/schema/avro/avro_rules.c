/* See avro_rules.h. */
#include "common/schema/avro/avro_rules.h"

#include "common/base/memory.h"
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

static void rules_destroy(void *parsed)
{
    struct avro_schema *schema = parsed;

    map_deinit(&schema->names);
    arena_deinit(&schema->arena);
    memory_free(schema);
}

static enum status rules_parse(const struct schema_file *files, size_t count, bool strict, void **parsed,
                               struct schema_problem *problem)
{
    struct avro_schema *schema = memory_alloc_zero(1, sizeof(*schema));

    schema->purpose = strict ? AVRO_NEW : AVRO_REGISTERED;
    arena_init(&schema->arena, SCHEMA_TREE_MEMORY_MAX);
    const enum status status = avro_parse(files, count, schema, problem);

    if (status != STATUS_OK) {
        rules_destroy(schema);
        schema = NULL;
    }
    *parsed = schema;
    return status;
}

static size_t rules_differences(void *requested, void *registered, struct schema_problem *first)
{
    struct buffer a = {0};
    struct buffer b = {0};
    size_t count = 1;

    if (avro_print(requested, SCHEMA_FORM_IDENTITY, &a, first) == STATUS_OK &&
        avro_print(registered, SCHEMA_FORM_IDENTITY, &b, first) == STATUS_OK) {
        count = schema_tree_differences(buffer_bytes(&a), buffer_bytes(&b), true, first);
    }
    buffer_deinit(&a);
    buffer_deinit(&b);
    return count;
}

const struct schema_rules AVRO_RULES = {.parse = rules_parse,
                                        .destroy = rules_destroy,
                                        .print = avro_print,
                                        .compare = avro_compare,
                                        .differences = rules_differences};
