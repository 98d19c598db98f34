millrace_test(test_directories SOURCES ../../support/memory_disk.c fixture.c test_directories.c LINK cluster)
millrace_test(test_two_copies SOURCES ../../support/memory_disk.c test_two_copies.c LINK cluster)
millrace_test(test_incarnation SOURCES ../../support/memory_disk.c test_incarnation.c LINK cluster)
