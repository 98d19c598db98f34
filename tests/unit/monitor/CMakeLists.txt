millrace_test(test_monitor_lines SOURCES test_metrics.c LINK node_monitor)
