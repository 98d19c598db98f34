/* The entry points of the Avro format, and the errors of decoding and encoding. */
#include "common/schema/avro/avro.h"

#include "common/base/memory.h"
#include "common/base/varint.h"
#include "common/schema/avro/types.h"

#include <stdarg.h>
#include <stdio.h>

#define SCHEMA_MEMORY_MAX (64U << 20)
#define PATH_CUT "..."

bool avro_fail(struct avro_walk *walk, enum status status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(walk->problem->text, sizeof(walk->problem->text), format, arguments);
    va_end(arguments);
    walk->status = status;
    walk->path[0] = 0;
    return false;
}

/* A path that gets too long keeps its end. */
static void prepend_to_path(struct avro_walk *walk, struct string step)
{
    const size_t size = strlen(walk->path);

    if (string_starts_with(string_of(walk->path), STRING(PATH_CUT))) {
        return;
    }
    if (size + step.size + sizeof(PATH_CUT) > sizeof(walk->path)) {
        step = STRING(PATH_CUT);
    }
    memmove(walk->path + step.size, walk->path, size + 1);
    memcpy(walk->path, step.data, step.size);
}

bool avro_fail_in_member(struct avro_walk *walk, struct string name)
{
    if (walk->path[0] != 0 && walk->path[0] != '[') {
        prepend_to_path(walk, STRING("."));
    }
    prepend_to_path(walk, name);
    return false;
}

bool avro_fail_in_item(struct avro_walk *walk, size_t index)
{
    char text[24];

    snprintf(text, sizeof(text), "[%zu]", index);
    return avro_fail_in_member(walk, string_of(text));
}

static struct avro_walk walk_begin(struct buffer *out, struct schema_problem *problem)
{
    return (struct avro_walk){.out = out, .problem = problem, .out_max = out->size + SCHEMA_OUTPUT_MAX};
}

static enum status walk_error(const struct avro_walk *walk)
{
    if (walk->path[0] == 0) {
        return walk->status;
    }
    return schema_fail(walk->problem, walk->status, "%s: %s", walk->path, walk->problem->text);
}

static void format_destroy(void *parsed)
{
    struct avro_schema *schema = parsed;

    arena_deinit(&schema->arena);
    memory_free(schema);
}

static enum status format_parse(const struct schema_file *files, size_t count, void **parsed,
                                struct schema_problem *problem)
{
    struct avro_schema *schema = memory_alloc_zero(1, sizeof(*schema));

    arena_init(&schema->arena, SCHEMA_MEMORY_MAX);
    const enum status status = avro_parse(files, count, schema, problem);

    if (status != STATUS_OK) {
        format_destroy(schema);
        schema = NULL;
    }
    *parsed = schema;
    return status;
}

static struct string format_name(void *parsed, const struct message_indexes *indexes UNUSED)
{
    const struct avro_type *root = ((const struct avro_schema *)parsed)->root;

    return root->kind == AVRO_RECORD || root->kind == AVRO_ENUM || root->kind == AVRO_FIXED ? root->name : STRING_NULL;
}

struct string avro_branch_name(const void *parsed, struct bytes payload)
{
    const struct avro_type *root = ((const struct avro_schema *)parsed)->root;
    uint64_t index = 0;

    if (root->kind != AVRO_UNION || varint_read(payload.data, payload.data + payload.size, 32, &index) == 0 ||
        (uint64_t)zigzag_decode(index) >= root->member_count) {
        return STRING_NULL;
    }
    const struct avro_type *branch = root->members[zigzag_decode(index)].type;

    return branch->kind == AVRO_RECORD ? branch->name : STRING_NULL;
}

static enum status format_decode(void *parsed, const struct message_indexes *indexes UNUSED, struct bytes payload,
                                 const struct schema_selection *selection, struct buffer *out,
                                 struct schema_problem *problem)
{
    const struct avro_schema *schema = parsed;
    struct avro_walk walk = walk_begin(out, problem);

    return avro_decode(&walk, schema->root, payload, selection) ? STATUS_OK : walk_error(&walk);
}

static enum status format_encode(void *parsed, const struct message_indexes *indexes UNUSED,
                                 const struct json_value *value, struct buffer *out, struct schema_problem *problem)
{
    struct avro_walk walk = walk_begin(out, problem);

    return avro_encode(&walk, ((const struct avro_schema *)parsed)->root, value) ? STATUS_OK : walk_error(&walk);
}

const struct schema_format AVRO_FORMAT = {.parse = format_parse,
                                          .destroy = format_destroy,
                                          .name = format_name,
                                          .decode = format_decode,
                                          .encode = format_encode,
                                          .list_fields = avro_list_fields};
