millrace_test(test_lag_table SOURCES test_lag_table.c LINK lag)
