# JSON, read and written by RapidJSON, which consists of headers.
millrace_library(json SOURCES json_place.c json_record.c json_reader.cc json_writer.cc LINK base)
# The C headers use compound literals, and give a function the name of a structure.
target_compile_options(json PRIVATE -fno-exceptions -Wno-pedantic -Wno-shadow)
# RapidJSON 1.1.0 adds a size to its stack's null pointer to find that it must allocate. The sum is only compared.
target_compile_options(json PRIVATE -fno-sanitize=pointer-overflow)

# The inner loops of decoders. A library of its own, because ./start optimises `json` only lightly.
millrace_library(json_text SOURCES json_decimal.c json_float.cc json_text.c json_time.c LINK json)
target_compile_options(json_text PRIVATE $<$<COMPILE_LANGUAGE:CXX>:-fno-exceptions -Wno-pedantic -Wno-shadow>)
target_link_options(json_text PUBLIC ${CXX_RUNTIME})
