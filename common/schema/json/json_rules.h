/* A registry's rules for JSON Schema, drafts 4 to 2020-12. Without a known $schema, the keywords of all drafts apply.
 * A $ref leads into the same file or a reference; nothing is fetched.
 *
 * A reader is compatible if each of its keywords follows from the writer's. `format` and unknown keywords are
 * annotations. These may be removed, but not added or changed: pattern, if, then, else, contains, propertyNames, and
 * unevaluatedProperties and unevaluatedItems beside other subschemas. As in Confluent's registry, two changes pass
 * although a validator could refuse a writer's document, and get a warning: a property with a default becomes required,
 * and the alternatives of a changed oneOf overlap.
 *
 * The normalized form sorts the members of all objects. */
#ifndef SCHEMA_JSON_JSON_RULES_H
#define SCHEMA_JSON_JSON_RULES_H

#include "common/schema/rules.h"

extern const struct schema_rules JSON_SCHEMA_RULES;

#endif
