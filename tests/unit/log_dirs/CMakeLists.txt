millrace_test(test_directories SOURCES fixture.c test_directories.c LINK test_disks cluster)
millrace_test(test_two_copies SOURCES test_two_copies.c LINK test_fixtures cluster)
millrace_test(test_incarnation SOURCES test_incarnation.c LINK test_disks cluster)
millrace_test(test_damaged_files SOURCES fixture.c test_damaged_files.c LINK test_disks cluster)
