# Framing and the table of _schemas.
millrace_library(schema
    SOURCES framing.c guid.c notes.c registry_api.c rules.c schema.c table.c
    LINK json batch base ${CRYPTO_LIBRARY})
# The JSON in which Avro schemas and JSON Schemas are written.
millrace_library(schema_tree SOURCES tree.c LINK schema json_text)
