millrace_test(test_directories SOURCES ../../support/memory_disk.c test_directories.c LINK cluster)
