millrace_test(test_cli
    SOURCES dev/test_dev_cluster.c dev/test_dev_files.c dev/test_dev_process.c main.c test_address.c test_assignor.c
        test_command.c test_consumer.c test_produce_input.c test_producer.c test_properties.c test_property_options.c
        test_run.c test_segment_file.c test_servers.c test_strange_server.c text/test_advice.c text/test_format.c
        text/test_json.c text/test_position.c text/test_table.c
    LINK cli)
target_link_options(test_cli PRIVATE LINKER:--wrap=clock_gettime)
millrace_test(test_cli_access SOURCES test_access.c LINK cli)
millrace_test(test_cli_copy SOURCES test_copy.c LINK cli_copy)
millrace_test(test_cli_csv SOURCES text/test_csv.c LINK cli_text)
millrace_test(test_cli_profiles SOURCES test_profiles.c LINK cli)
millrace_test(test_cli_progress SOURCES test_progress.c LINK cli)
millrace_test(test_cli_credentials SOURCES test_credentials.c LINK cli)
millrace_reads_sources(test_cli_credentials)
millrace_test(test_cli_diagnose SOURCES test_diagnose.c LINK cli)
millrace_test(test_cli_production SOURCES test_production.c LINK cli)
millrace_test(test_cli_seek_file SOURCES test_seek_file.c LINK cli_group)
millrace_test(test_cli_seek_undo SOURCES test_seek_undo.c LINK cli_group)
millrace_test(test_cli_server SOURCES test_server.c LINK cli_server)
millrace_test(test_cli_zone SOURCES test_zone.c LINK cli_text)
millrace_test(test_cli_mirror_text SOURCES text/test_mirror_text.c LINK cli_text)
add_test(NAME generate_cluster COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/tests/install/test_generate.py
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(generate_cluster PROPERTIES LABELS unit TIMEOUT 900)
