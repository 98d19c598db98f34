millrace_test(test_store_formats SOURCES test_formats.c ../../fuzz/loop.c LINK test_disks store)
millrace_test(test_store_folder SOURCES test_folder.c LINK runtime_store store)
target_link_options(test_store_folder PRIVATE LINKER:--wrap=fsync,--wrap=renameat)
millrace_test(test_store_s3 SOURCES s3_mock.c test_s3.c LINK runtime_store store)
