millrace_test(test_bearer SOURCES test_bearer.c issuer.c LINK oauth)
millrace_test(test_key_source SOURCES test_key_source.c issuer.c ../../fuzz/loop.c LINK test_disks oauth)
millrace_test(test_oauth_config SOURCES test_oauth_config.c ../config/support.c LINK config security)
