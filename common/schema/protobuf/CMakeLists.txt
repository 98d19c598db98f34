# Protobuf. libprotobuf only parses schemas.

# The texts of the well-known types, without their comments.
set(texts "")
foreach(name any api descriptor duration empty field_mask source_context struct timestamp type wrappers)
    file(READ ${PROTOBUF_INCLUDE_DIR}/google/protobuf/${name}.proto text)
    string(REGEX REPLACE "(^|\n) *//[^\n]*" "" text "${text}")
    string(APPEND texts "{\"google/protobuf/${name}.proto\", R\"proto(${text})proto\"},\n")
endforeach()
file(CONFIGURE OUTPUT google_protobuf.inc CONTENT "@texts@" @ONLY)

set(wrappers compatibility.cc descriptor.cc map_entries.cc options.cc positions.cc printer.cc protobuf_rules.cc
    reader.cc spellings.cc tree.cc validate.cc)
if(MILLRACE_QUICK_BUILD)
    # Most of a wrapper's compile time is spent on libprotobuf's headers, which one joined unit reads only once. The
    # wrappers' private names must therefore differ.
    list(TRANSFORM wrappers REPLACE "(.+)" "#include \"common/schema/protobuf/\\1\"\n" OUTPUT_VARIABLE includes)
    list(JOIN includes "" includes)
    set(wrappers ${CMAKE_CURRENT_BINARY_DIR}/wrappers.cc)
    file(CONFIGURE OUTPUT ${wrappers} CONTENT "${includes}")
endif()
millrace_library(schema_protobuf
    SOURCES ${wrappers} decode.c encode.c field_path.c fields.c model.c numbered.c protobuf.c
    LINK schema json_text base ${PROTOBUF_LIBRARY} Threads::Threads)
target_include_directories(schema_protobuf PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
# The C headers use compound literals, and give a function the name of a structure.
set_source_files_properties(${wrappers} PROPERTIES COMPILE_OPTIONS "-Wno-pedantic;-Wno-shadow")
if(MILLRACE_QUICK_BUILD)
    set_property(SOURCE ${wrappers} APPEND PROPERTY COMPILE_OPTIONS -O0) # they run once for each schema
endif()
