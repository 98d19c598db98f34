# The decoder and encoder of all formats, JSON Schema, and the search.
millrace_library(schema_codec
    SOURCES cache.c codec.c filter.c filter_compare.c filter_fit.c filter_parse.c filter_report.c json_scan.c
        json_schema.c search.c
            columns.c subjects.c
    LINK schema_avro schema_protobuf schema json_text)
