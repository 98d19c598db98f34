/* A registry's rules for Avro. rules_properties.h describes the input. */
#include "common/schema/avro/avro_rules.h"
#include "common/schema/avro/types.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/schema/rules_properties.h"

static bool aliases_another_field(const struct avro_type *record, uint32_t index)
{
    const struct avro_attributes *field = &record->attributes->fields[index];

    for (size_t i = 0; i < field->alias_count; i++) {
        const struct avro_member *named = avro_find_member(record, field->aliases[i].simple);

        if (named != NULL && named != &record->members[index]) {
            return true;
        }
    }
    return false;
}

/* Apache Avro parses a record in which a field's alias names another field, but its compatibility check fails. */
static bool has_ambiguous_alias(const void *parsed)
{
    const struct avro_schema *schema = parsed;
    size_t at = 0;

    for (const struct avro_type *type; (type = map_next(&schema->names, &at)) != NULL;) {
        for (uint32_t i = 0; type->kind == AVRO_RECORD && i < type->member_count; i++) {
            if (aliases_another_field(type, i)) {
                return true;
            }
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_rules_properties(&AVRO_RULES, has_ambiguous_alias, bytes_of(data, size));
    return 0;
}
