# Framing and the table of _schemas. Storage nodes link this library, but none of the formats in the subfolders.
millrace_library(schema
    SOURCES framing.c guid.c registry_api.c rules.c schema.c table.c
    LINK json batch base ${CRYPTO_LIBRARY})
