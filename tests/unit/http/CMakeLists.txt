millrace_test(test_http SOURCES test_http.c LINK http runtime)
millrace_test(test_http_application SOURCES test_application.c LINK http)
millrace_test(test_handout SOURCES test_snapshot_handoff.c LINK http runtime)
millrace_test(test_basic_auth SOURCES test_basic_auth.c LINK http)
