/* A registry's rules for Avro. They follow Apache's Java library 1.12: Schema.Parser for validation, Schema.toString()
 * for the stored form, and SchemaCompatibility for the verdicts.
 *
 * A field's default need not fit its type: Confluent's registry does not check that unless it is told to, and Connect's
 * converters send such defaults. A namespace may contain hyphens, as before Avro 1.12, because connectors derive it
 * from a topic's name. Every character beyond ASCII counts as a letter.
 *
 * The normalized form also sorts aliases, custom attributes and the members of their values. */
#ifndef SCHEMA_AVRO_AVRO_RULES_H
#define SCHEMA_AVRO_AVRO_RULES_H

#include "common/schema/rules.h"

extern const struct schema_rules AVRO_RULES;

#endif
