# MILLRACE_QUICK_BUILD, which ./start uses: halves the time of a build from scratch. The files of a library are compiled
# in a few translation units, there is no debug information, and code that no record passes through gets -Og. The data
# path keeps the flags of a release. Packages and the container image do not use this option.

set(LIGHTLY_OPTIMISED
    audit balance change_preview config events http oauth sasl security topic_config
    console controller controller_api controller_balancer controller_machine controller_state quorum
    cluster kafka_client group_classic group_consumer group_streams lag log_dirs node node_monitor server_admin
    cli cli_access cli_cluster cli_dev cli_diagnose cli_group cli_queue cli_reassignment cli_server cli_tools cli_topic
    runtime_store store_s3
    node_tier node_tier_work
    backup backup_caps controller_store
    acl_file cli_mirror cli_schemas cli_transaction runtime_schema mirror mirror_agent)
# Messages that carry or acknowledge records, commit offsets or run transactions.
set(DATA_MESSAGES
    add_offsets_to_txn add_partitions_to_txn end_txn fetch group_records list_offsets metadata offset_commit produce
    share_acknowledge share_fetch share_parts share_state_records transaction_records txn_offset_commit
    write_share_group_state write_txn_markers)

if(CMAKE_BUILD_TYPE STREQUAL "Release")
    foreach(library ${LIGHTLY_OPTIMISED})
        target_compile_options(${library} PRIVATE -Og)
    endforeach()
endif()

# Every name in a generated file begins with the name of its message, so these files never disturb each other. CMake
# compiles a source with options of its own by itself, so the other messages get a file that includes them.
get_target_property(sources wire SOURCES)
list(FILTER sources INCLUDE REGEX "^/.*\\.c$")
set(other_messages "")
foreach(source ${sources})
    get_filename_component(message ${source} NAME_WE)
    if(message IN_LIST DATA_MESSAGES)
        set_source_files_properties(${source} TARGET_DIRECTORY wire PROPERTIES UNITY_GROUP data_messages)
    else()
        set_source_files_properties(${source} TARGET_DIRECTORY wire PROPERTIES HEADER_FILE_ONLY ON)
        string(APPEND other_messages "#include \"${source}\"\n")
    endif()
endforeach()
set(source ${CMAKE_BINARY_DIR}/unity/other_messages.c)
file(CONFIGURE OUTPUT ${source} CONTENT "${other_messages}")
target_sources(wire PRIVATE ${source})
set_source_files_properties(${source} TARGET_DIRECTORY wire PROPERTIES COMPILE_OPTIONS -Og)

get_property(libraries GLOBAL PROPERTY MILLRACE_LIBRARIES)
# Tests replace functions of the runtime with the linker's --wrap, which sees only calls between translation units, and
# each test takes only some files of the libraries that it shares with others.
list(FILTER libraries EXCLUDE REGEX "^(runtime|sim.*|test_.*|.*_world)$")
set(listing "")
foreach(library ${libraries})
    get_target_property(folder ${library} SOURCE_DIR)
    get_target_property(sources ${library} SOURCES)
    list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
    list(FILTER sources INCLUDE REGEX "\\.c$")
    if(library STREQUAL "wire")
        list(FILTER sources EXCLUDE REGEX "/generated/wire/[^/]*$|/other_messages\\.c$")
    endif()
    # Tests link these libraries without the console, and with a controller link of their own.
    list(FILTER sources EXCLUDE REGEX "/(controller_monitor|controller_link|event_reports)\\.c$")
    if(sources)
        string(APPEND listing "${library};${sources}\n")
        # An edit may add a name that needs other groups.
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
        set_target_properties(${library} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
        # A local variable may have the name of another file's static one.
        target_compile_options(${library} PRIVATE -Wno-shadow)
    endif()
endforeach()
file(WRITE ${CMAKE_BINARY_DIR}/unity/libraries.txt "${listing}")
execute_process(
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_LIST_DIR}/unity.py ${CMAKE_SOURCE_DIR}
        ${CMAKE_BINARY_DIR}/unity/libraries.txt ${CMAKE_BINARY_DIR}/unity/groups.cmake
    COMMAND_ERROR_IS_FATAL ANY)
include(${CMAKE_BINARY_DIR}/unity/groups.cmake)
