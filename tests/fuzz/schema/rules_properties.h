/* What holds for a format's schema_rules: printing is idempotent and keeps the identity, a schema is compatible with
 * its stored form, and a refusal has a reason. */
#ifndef FUZZ_SCHEMA_RULES_PROPERTIES_H
#define FUZZ_SCHEMA_RULES_PROPERTIES_H

#include "common/schema/rules.h"

/* `input` is two schemas and an optional reference named "other", separated by zero bytes. `is_ambiguous` may be NULL;
 * it recognizes the valid schemas that the format does not call compatible with themselves. */
void fuzz_rules_properties(const struct schema_rules *rules, bool (*is_ambiguous)(const void *parsed),
                           struct bytes input);

#endif
