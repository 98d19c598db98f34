millrace_test(test_protobuf_schemas SOURCES test_protobuf_schemas.c support.c LINK schema_protobuf)
millrace_test(test_protobuf_values SOURCES test_protobuf_values.c support.c LINK schema_protobuf)
millrace_test(test_protobuf_agreement SOURCES test_protobuf_agreement.c oracle.cc support.c LINK schema_protobuf)
millrace_test(test_protobuf_rules SOURCES test_protobuf_rules.c support.c LINK schema_protobuf)
millrace_test(test_protobuf_properties SOURCES test_protobuf_properties.cc support.c LINK schema_protobuf)
set_source_files_properties(oracle.cc test_protobuf_properties.cc
    PROPERTIES COMPILE_OPTIONS "-O0;-Wno-pedantic;-Wno-shadow")
