millrace_test(test_server_admin SOURCES ${box} test_admin.c LINK server)
millrace_test(test_server_forward SOURCES ${box} test_forward.c LINK server)
