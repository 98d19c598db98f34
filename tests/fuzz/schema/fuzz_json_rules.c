/* A registry's rules for JSON Schema. rules_properties.h describes the input. */
#include "common/schema/json/json_rules.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/schema/rules_properties.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_rules_properties(&JSON_SCHEMA_RULES, NULL, bytes_of(data, size));
    return 0;
}
