millrace_test(test_crash SOURCES test_crash.c LINK crash ${LIBUV_LIBRARY})
