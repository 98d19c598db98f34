millrace_library(schema_avro
    SOURCES attributes.c avro.c avro_rules.c compare.c decode.c defaults.c encode.c logical.c members.c parse.c print.c
            fields.c repetition.c
    LINK schema_tree schema json_text)
