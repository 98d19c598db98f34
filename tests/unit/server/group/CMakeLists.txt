millrace_test(test_server_groups SOURCES ${box} test_groups.c LINK server)
millrace_test(test_server_group_offsets SOURCES ${box} test_group_offsets.c LINK server)
millrace_test(test_server_group_patterns SOURCES ${box} test_regex_subscriptions.c LINK server)
millrace_test(test_server_group_writes SOURCES ${box} test_group_writes.c LINK server)
