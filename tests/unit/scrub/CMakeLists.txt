millrace_test(test_scrub SOURCES test_scrub.c LINK scrub test_box)
