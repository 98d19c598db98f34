# millrace schema.
millrace_library(cli_registry
    SOURCES adopt.c import.c import_source.c schema_add.c schema_options.c schema_run.c schema_settings.c subjects.c
    LINK cli_schemas cli_client cli_text schema_protobuf runtime_schema schema wire base)
