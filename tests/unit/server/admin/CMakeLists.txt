millrace_test(test_server_admin SOURCES test_admin.c LINK test_box)
millrace_test(test_server_forward SOURCES test_forward.c LINK test_box)
millrace_test(test_server_delete_records SOURCES test_delete_records.c LINK test_box)
millrace_test(test_topic_listing SOURCES test_topic_listing.c LINK test_box)
