foreach(part codec decisions filter matching positions process registry search table)
    millrace_test(test_schema_${part} SOURCES test_${part}.c LINK runtime_schema)
endforeach()
target_link_options(test_schema_process PRIVATE LINKER:--wrap=posix_spawn)
