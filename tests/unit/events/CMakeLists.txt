millrace_test(test_event_log SOURCES test_event_log.c LINK test_fixtures events)
millrace_test(test_event_wording SOURCES test_event_wording.c LINK test_fixtures events)
