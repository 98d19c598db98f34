/* The fields, symbols and branches of a type: look-up by name, and which branches of a union need their name. */
#include "common/schema/avro/types.h"

#include <stdlib.h>

static int compare_members(const void *a, const void *b)
{
    return string_compare((*(const struct avro_member *const *)a)->name, (*(const struct avro_member *const *)b)->name);
}

static enum status print_member_name(struct avro_member *member, struct arena *arena, struct buffer *text)
{
    buffer_clear(text);
    if (!json_append_string(text, member->name)) {
        return STATUS_INVALID;
    }
    if (member->type != NULL) {
        json_append_char(text, ':');
    }
    char *copy = arena_alloc(arena, text->size > AVRO_SHORT_NAME ? text->size : AVRO_SHORT_NAME);

    if (copy == NULL) {
        return STATUS_TOO_LARGE;
    }
    member->json = (struct string){memcpy(copy, text->data, text->size), text->size};
    return STATUS_OK;
}

enum status avro_index_members(struct avro_type *type, struct arena *arena, size_t *repeated,
                               struct schema_problem *problem)
{
    struct buffer text;

    type->sorted = arena_alloc_array(arena, type->member_count, sizeof(void *));
    enum status status = type->sorted != NULL ? STATUS_OK : STATUS_TOO_LARGE;

    buffer_init(&text);
    for (uint32_t i = 0; i < type->member_count && status == STATUS_OK; i++) {
        type->sorted[i] = &type->members[i];
        status = print_member_name(&type->members[i], arena, &text);
    }
    buffer_deinit(&text);
    if (status != STATUS_OK) {
        return schema_fail(problem, status, "%s",
                           status == STATUS_INVALID ? "a name is not UTF-8" : "the schema is too large");
    }
    qsort(type->sorted, type->member_count, sizeof(void *), compare_members);
    for (uint32_t i = 1; i < type->member_count; i++) {
        if (string_equal(type->sorted[i - 1]->name, type->sorted[i]->name)) {
            *repeated = (size_t)(type->sorted[type->sorted[i - 1] > type->sorted[i] ? i - 1 : i] - type->members);
            return schema_fail(problem, STATUS_INVALID, "%s%.*s has \"%.*s\" twice",
                               type->kind == AVRO_UNION ? "a " : "", STRING_ARGS(type->name),
                               STRING_ARGS(type->sorted[i]->name));
        }
    }
    return STATUS_OK;
}

const struct avro_member *avro_find_member(const struct avro_type *type, struct string name)
{
    const struct avro_member *key = &(struct avro_member){.name = name};
    const struct avro_member *const *found =
        bsearch(&key, type->sorted, type->member_count, sizeof(void *), compare_members);

    return found != NULL ? *found : NULL;
}

enum json_kind avro_json_kind(const struct avro_type *type)
{
    static const enum json_kind kinds[AVRO_UNION] = {
        [AVRO_NULL] = JSON_NULL,     [AVRO_BOOLEAN] = JSON_BOOL,  [AVRO_INT] = JSON_NUMBER,   [AVRO_LONG] = JSON_NUMBER,
        [AVRO_FLOAT] = JSON_NUMBER,  [AVRO_DOUBLE] = JSON_NUMBER, [AVRO_BYTES] = JSON_STRING, [AVRO_MAP] = JSON_OBJECT,
        [AVRO_STRING] = JSON_STRING, [AVRO_RECORD] = JSON_OBJECT, [AVRO_ENUM] = JSON_STRING,  [AVRO_ARRAY] = JSON_ARRAY,
        [AVRO_FIXED] = JSON_STRING};

    return type->logical != NULL ? type->logical->json_kind : kinds[type->kind];
}

void avro_choose_wrappers(struct avro_type *type)
{
    uint32_t counts[AVRO_JSON_KINDS] = {0};
    bool any_wrapper = false;

    for (uint32_t i = 0; i < type->member_count; i++) {
        counts[avro_json_kind(type->members[i].type)]++;
    }
    for (uint32_t i = 0; i < type->member_count; i++) {
        struct avro_member *branch = &type->members[i];

        if (counts[avro_json_kind(branch->type)] > 1) {
            branch->wrap = AVRO_WRAP_ALWAYS;
        } else if (counts[JSON_STRING] > 0 && (branch->type->kind == AVRO_FLOAT || branch->type->kind == AVRO_DOUBLE)) {
            branch->wrap = AVRO_WRAP_NOT_FINITE;
        }
        any_wrapper = any_wrapper || branch->wrap != AVRO_WRAP_NEVER;
    }
    /* A wrapper is an object, which a map or a record could print too. */
    for (uint32_t i = 0; i < type->member_count && any_wrapper; i++) {
        if (avro_json_kind(type->members[i].type) == JSON_OBJECT) {
            type->members[i].wrap = AVRO_WRAP_ALWAYS;
        }
    }
}
