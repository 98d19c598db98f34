# Messages of every schema filled with random values, for the round trip.
set(SCHEMA_FOLDER ${CMAKE_SOURCE_DIR}/common/wire/schema)
set(FILL_MESSAGES ${CMAKE_CURRENT_BINARY_DIR}/fill_messages.c)
get_target_property(WIRE_SCHEMA_FILES wire SCHEMA_FILES)
add_custom_command(
    OUTPUT ${FILL_MESSAGES}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/fillgen.py ${SCHEMA_FOLDER} ${FILL_MESSAGES}
        ${WIRE_SCHEMA_FILES}
    DEPENDS fillgen.py ${SCHEMA_FOLDER}/kmsgc.py ${SCHEMA_FOLDER}/kmsg.py ${WIRE_SCHEMA_FILES}
    COMMENT "Generating fillers of messages" VERBATIM)
add_library(wire_fill STATIC EXCLUDE_FROM_ALL fill.c ${FILL_MESSAGES})
target_link_libraries(wire_fill PUBLIC wire)
target_compile_options(wire_fill PRIVATE -Og) # like the tests themselves

millrace_test(test_wire_reader SOURCES test_reader.c LINK wire)
millrace_test(test_wire_writer SOURCES test_writer.c LINK wire)
millrace_test(test_wire_api SOURCES test_api.c LINK wire)
millrace_test(test_wire_messages SOURCES test_messages.c LINK wire_fill wire)
millrace_program(wire_samples SOURCES samples.c LINK wire_fill wire)
