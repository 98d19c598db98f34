# The product's rule files are compiled unchanged against the model's log. The linker drops their other functions.
set(rules common/metadata/directory_states.c controller/state/partitions/resignation.c
    controller/state/partitions/partition_change.c storage-node/fetcher/takeover.c
    storage-node/replica/discard_rules.c storage-node/replica/followers.c storage-node/replica/partition_tail.c)
list(TRANSFORM rules PREPEND ${CMAKE_SOURCE_DIR}/)
millrace_program(test_replication_search SOURCES absent.c checks.c main.c product.c steps.c ${rules}
    LINK wire base)
target_compile_options(test_replication_search PRIVATE -ffunction-sections)
if(MILLRACE_FUZZ)
    # The fuzzer's table of program counters refers to every function, so the linker could drop none.
    target_compile_options(test_replication_search PRIVATE -fno-sanitize=fuzzer-no-link)
endif()
target_link_options(test_replication_search PRIVATE LINKER:--gc-sections)

add_test(NAME replication_search_small COMMAND test_replication_search small)
set_tests_properties(replication_search_small PROPERTIES LABELS sim TIMEOUT 900)
if(NOT MILLRACE_SANITIZE)
    add_dependencies(searches test_replication_search)
    foreach(name minimum-1 minimum-2 fault)
        add_test(NAME replication_search_${name} COMMAND test_replication_search ${name})
        set_tests_properties(replication_search_${name} PROPERTIES LABELS search TIMEOUT 900 COST 40)
    endforeach()
endif()
