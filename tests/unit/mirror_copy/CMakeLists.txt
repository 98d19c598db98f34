millrace_test(test_copy_rules SOURCES test_copy_rules.c LINK mirror_copy_rules)
millrace_test(test_mirror_replica SOURCES test_mirror_replica.c LINK test_replicas)
millrace_test(test_mirror_requests SOURCES test_mirror_requests.c LINK test_box)
millrace_test(test_copier SOURCES test_copier.c LINK test_box mirror_copy)
