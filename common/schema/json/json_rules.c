/* See json_rules.h. */
#include "common/schema/json/json_rules.h"

#include "common/base/memory.h"
#include "common/schema/json/compare.h"

static const struct schema_style STYLES[SCHEMA_FORMS] = {
    [SCHEMA_FORM_NORMALIZED] = {SCHEMA_NUMBERS_VERBATIM, true},
    [SCHEMA_FORM_IDENTITY] = {SCHEMA_NUMBERS_BY_VALUE, true},
    [SCHEMA_FORM_NORMALIZED_IDENTITY] = {SCHEMA_NUMBERS_BY_VALUE, true},
    [SCHEMA_FORM_LOOSE_IDENTITY] = {SCHEMA_NUMBERS_BY_VALUE, true}};

static void rules_destroy(void *parsed)
{
    arena_deinit(&((struct js_schema *)parsed)->arena);
    memory_free(parsed);
}

static enum status rules_parse(const struct schema_file *files, size_t count, bool strict, void **parsed,
                               struct schema_problem *problem)
{
    struct js_schema *schema = memory_alloc_zero(1, sizeof(*schema));

    arena_init(&schema->arena, SCHEMA_TREE_MEMORY_MAX);
    const enum status status = js_parse(files, count, strict, schema, problem);

    if (status != STATUS_OK) {
        rules_destroy(schema);
        schema = NULL;
    }
    *parsed = schema;
    return status;
}

static enum status rules_print(void *parsed, enum schema_form form, struct buffer *out,
                               struct schema_problem *problem UNUSED)
{
    if (!schema_form_is_protobufs(form)) {
        schema_tree_print(((struct js_schema *)parsed)->json, STYLES[form], out);
    }
    return STATUS_OK;
}

static size_t rules_differences(void *requested, void *registered, struct schema_problem *first)
{
    struct buffer a = {0};
    struct buffer b = {0};

    rules_print(requested, SCHEMA_FORM_IDENTITY, &a, first);
    rules_print(registered, SCHEMA_FORM_IDENTITY, &b, first);
    const size_t count = schema_tree_differences(buffer_bytes(&a), buffer_bytes(&b), false, first);

    buffer_deinit(&a);
    buffer_deinit(&b);
    return count;
}

const struct schema_rules JSON_SCHEMA_RULES = {.parse = rules_parse,
                                               .destroy = rules_destroy,
                                               .print = rules_print,
                                               .compare = js_compare,
                                               .differences = rules_differences};
