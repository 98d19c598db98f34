# A registry's rules for JSON Schema. Records are decoded and validated in ../codec.
millrace_library(schema_json
    SOURCES compare.c compile.c containers.c json_rules.c keywords.c references.c view.c
    LINK schema_tree schema pattern)
