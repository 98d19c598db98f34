/* Apache Avro 1.12: schemas, and the binary encoding as JSON.
 *
 *   int, long, float, double     a number; "NaN", "Infinity" and "-Infinity" are strings
 *   bytes, fixed                 a string in base64
 *   decimal, big-decimal         an exact number
 *   dates, times, timestamps     a string in ISO 8601; the encoder also takes the underlying number
 *   uuid; duration               a string; {"months":1,"days":2,"milliseconds":3}
 *   union                        the branch's value, or {"BRANCH":value} if another branch could print the same
 *
 * The encoder fills in defaults, and takes a union's value with or without its branch's name. The parser checks only
 * what the encoding depends on, because registries have accepted invalid names and defaults. An invalid logical type is
 * ignored, as the specification says. If the whole schema is `bytes`, the payload has no length: Confluent's
 * serializers write it so. */
#ifndef SCHEMA_AVRO_AVRO_H
#define SCHEMA_AVRO_AVRO_H

#include "common/schema/format.h"

extern const struct schema_format AVRO_FORMAT;

/* If the parsed schema is a union, the full name of the record that `payload` holds. Otherwise null. */
struct string avro_branch_name(const void *parsed, struct bytes payload);

#endif
