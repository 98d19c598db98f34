/* The GUID of a schema in the topic _schemas. Confluent's registry does not store it, but derives it from all that was
 * registered: an MD5 of the text, the references, the metadata and the rules. */
#ifndef SCHEMA_GUID_H
#define SCHEMA_GUID_H

#include "common/schema/schema.h"

/* `definition` was read from `value`, a SCHEMA record's. Zero if OpenSSL offers no MD5. */
struct uuid schema_guid_derive(const struct schema_definition *definition, const struct json_value *value,
                               struct arena *scratch);

#endif
