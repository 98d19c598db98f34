millrace_test(test_server_convert SOURCES ../../fixtures/batches.c test_convert.c LINK server)
millrace_test(test_server_conversion SOURCES ${world} test_conversion.c LINK server)
millrace_test(test_server_data SOURCES ${box} ../talk.c test_data.c LINK server)
millrace_test(test_server_produce_many SOURCES ${box} test_produce_many.c LINK server)
millrace_test(test_server_record_errors SOURCES ${box} ../talk.c test_record_errors.c LINK server)
millrace_test(test_server_opening SOURCES ${box} test_opening.c LINK server)
millrace_test(test_transaction_order
    SOURCES ${box} ../talk.c ../../fixtures/peer.c test_transaction_order.c
    LINK server)
