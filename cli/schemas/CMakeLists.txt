# Where consume and produce get their schemas.
millrace_library(cli_schemas
    SOURCES cluster_registry.c registry_review.c schema_files.c schemas.c schemas_topic.c
    LINK cli_client schema_codec schema_protobuf runtime_schema schema wire base)
