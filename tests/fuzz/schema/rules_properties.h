/* What holds for a format's schema_rules: printing is idempotent and keeps the identity, a schema is compatible with
 * its stored form, and a refusal has a reason. */
#ifndef FUZZ_SCHEMA_RULES_PROPERTIES_H
#define FUZZ_SCHEMA_RULES_PROPERTIES_H

#include "common/schema/rules.h"

/* `input` is two schemas and an optional reference named "other", separated by zero bytes. */
void fuzz_rules_properties(const struct schema_rules *rules, struct bytes input);

#endif
