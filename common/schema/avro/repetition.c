/* Whether two definitions of one name agree. Java's library accepts such a repetition, and generators write it. */
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

static bool repeats_default(const struct json_value *first, const struct json_value *second)
{
    const struct schema_style style = {SCHEMA_NUMBERS_BY_VALUE, true};
    struct buffer texts[2] = {{0}};

    if (first == NULL || second == NULL) {
        return first == second;
    }
    (void)schema_tree_print(first, style, &texts[0]);
    (void)schema_tree_print(second, style, &texts[1]);
    const bool same = bytes_equal(buffer_bytes(&texts[0]), buffer_bytes(&texts[1]));

    buffer_deinit(&texts[0]);
    buffer_deinit(&texts[1]);
    return same;
}

/* A named type inside the repetition has been compared already, and replaced by its first definition. */
static bool repeats_part(const struct avro_type *first, const struct avro_type *second)
{
    if (first == NULL || second == NULL || (first->kind > AVRO_MAP && first->kind != AVRO_UNION)) {
        return first == second;
    }
    return avro_repeats(first, second);
}

bool avro_repeats(const struct avro_type *first, const struct avro_type *second)
{
    bool same = first->kind == second->kind && first->size == second->size && first->logical == second->logical &&
                first->marked == second->marked && first->precision == second->precision &&
                first->scale == second->scale && first->member_count == second->member_count &&
                repeats_part(first->items, second->items);

    for (uint32_t i = 0; same && i < first->member_count; i++) {
        const struct avro_member *a = &first->members[i];
        const struct avro_member *b = &second->members[i];

        same = string_equal(a->name, b->name) && repeats_part(a->type, b->type) &&
               repeats_default(a->default_value, b->default_value);
    }
    return same;
}
