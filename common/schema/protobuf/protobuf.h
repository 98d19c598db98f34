/* Protocol Buffers: proto2 and proto3, as text or as a FileDescriptorProto in base64. Editions are refused. A schema
 * may import the files of google/protobuf, google/type and confluent without a reference.
 *
 * The JSON is Protobuf's own mapping, which the encoder also reads, with these differences:
 *
 *   - Members have the names of the schema's fields, in the order of their numbers.
 *   - A field without presence is printed even if it has its default value, so that a filter finds it.
 *   - 64-bit integers and confluent.type.Decimal are exact numbers. A FieldMask is an ordinary message, and so are an
 *     Any of a type that the schema lacks, and a Timestamp or Duration that is out of range.
 *   - The encoder also takes a map as an array of objects with `key` and `value`.
 *   - A field that the schema lacks, or an extension, is named by its number: see numbered.h.
 *
 * A payload is refused if a field's wire type contradicts the schema, if a string is not UTF-8, or if a required field
 * is missing. */
#ifndef PROTOBUF_PROTOBUF_H
#define PROTOBUF_PROTOBUF_H

#include "common/schema/format.h"

extern const struct schema_format PROTOBUF_FORMAT;

/* The format counts the nested messages that a schema declares, as Confluent's Java library does. Python's and Go's
 * serializers also count the entries of `map<>` fields, and JavaScript's counts no entry. If a record's *indexes thus
 * name two messages, sets them to the one that alone fits the payload, or else has the full name `preferred`. If
 * neither decides, they stay. The other message's name is then returned; else null. */
struct string protobuf_settle_indexes(void *parsed, struct bytes payload, struct string preferred,
                                      struct message_indexes *indexes);

/* Appends the JSON of a message without its schema: an object whose names are field numbers. Returns false, and appends
 * nothing, if `payload` is empty, is no message, or needs more than SCHEMA_OUTPUT_MAX bytes. */
MUST_USE bool protobuf_decode_fields(struct bytes payload, struct buffer *out);

/* Sets *names to the paths that a schema's text imports, without the built-in ones, and returns their number. They live
 * in `arena`. Returns 0 if the text is invalid, which the format's parser then reports, or the arena is exhausted. */
size_t protobuf_imports(struct string text, struct arena *arena, struct string **names);

#endif
