# The load generator of the benchmarks, and the null broker against which smoke.py tests it.
millrace_program(millrace-null-broker SOURCES null_broker.c null_describe.c LINK wire base)
millrace_program(millrace-load
    SOURCES load.c options.c link.c client.c batch.c engine.c producer.c fetcher.c spread.c storm.c group.c report.c histogram.c usage.c
    LINK wire batch base ${SSL_LIBRARY} ${CRYPTO_LIBRARY})
if(MILLRACE_TESTS)
    add_test(NAME bench_smoke COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/smoke.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    # The generator ends with its measurement and leaves its memory to the system; other reports of the sanitizers count.
    set_tests_properties(bench_smoke PROPERTIES LABELS unit TIMEOUT 900 ENVIRONMENT "ASAN_OPTIONS=detect_leaks=0")
endif()
