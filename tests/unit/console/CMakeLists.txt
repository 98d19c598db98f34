millrace_test(test_console_scan SOURCES test_scan.c LINK console quorum)
millrace_test(test_console_table SOURCES test_table.c LINK console quorum)
