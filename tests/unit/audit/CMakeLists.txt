millrace_test(test_audit_log SOURCES ${world} test_audit_log.c LINK audit batch)
millrace_test(test_audit_changes SOURCES test_audit_changes.c LINK rpc)
