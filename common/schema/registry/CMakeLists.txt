# The schema registry's API as decisions on a table, and the analyses of schemas that they ask for.
millrace_library(schema_registry
    SOURCES access.c analysis.c candidate.c compatibility.c deletion.c matching.c queries.c records.c registration.c
            response.c review.c routes.c settings.c target.c tasks.c
    LINK schema_avro schema_json schema_protobuf schema metadata batch wire json_text)
