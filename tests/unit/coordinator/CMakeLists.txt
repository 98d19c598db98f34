millrace_test(test_coordinator
    SOURCES main.c test_classic_group.c test_consumer_group.c test_group_id.c test_group_table.c
        test_protocol_migration.c test_share_group.c test_share_table.c test_streams_group.c test_transactions.c
    LINK test_fixtures coordinator)
millrace_program(assignment_samples SOURCES assignment_samples.c LINK test_fixtures coordinator)
millrace_test(test_marker_sender SOURCES test_marker_sender.c LINK test_fixtures transaction_coordinator)
