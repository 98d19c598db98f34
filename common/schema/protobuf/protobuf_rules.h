/* The registry's rules for Protobuf. Texts and built-in imports are as in protobuf.h.
 *
 *   - STORED keeps a text's spelling of types and options. An option needs no definition, but without one it cannot be
 *     converted: SERIALIZED lacks it, and so does the text of a descriptor.
 *   - NORMALIZED has absolute type names, and sorts imports, options, fields, enum values and what is reserved.
 *   - For the identities, a map equals the list of its entries, wherever the entry type is declared.
 *   - LOOSE_IDENTITY also lacks what Karapace drops from a descriptor: defaults, JSON names, extensions, services, what
 *     an enum reserves, and all options but the file's standard ones. */
#ifndef PROTOBUF_PROTOBUF_RULES_H
#define PROTOBUF_PROTOBUF_RULES_H

#include "common/schema/rules.h"

extern const struct schema_rules PROTOBUF_RULES;

#endif
