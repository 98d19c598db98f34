# Parsing and printing for the command line. Pure, except that text_file.c reads a file.
millrace_library(cli_text
    SOURCES acl_text.c advice.c command.c denial.c format.c help.c position.c produce_input.c produce_json.c table.c
        text.c times.c zone.c
        csv_cells.c csv_layout.c csv_records.c csv_rows.c integrity_text.c key_fields.c mirror_text.c
        text_file.c
    LINK mirror acl wire batch json trace base)
target_link_libraries(cli_text PUBLIC schema_codec schema json_text PRIVATE ${CSV_LIBRARY})
# The tables of options leave out `repeatable` where it is false.
target_compile_options(cli_text PUBLIC -Wno-missing-field-initializers)
