# Parsing and printing for the command line. Pure.
millrace_library(cli_text
    SOURCES advice.c command.c format.c help.c position.c produce_input.c produce_json.c table.c text.c times.c
    LINK wire batch json base)
