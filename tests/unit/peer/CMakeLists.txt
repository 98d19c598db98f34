millrace_test(test_peer_endpoint SOURCES test_peer_endpoint.c LINK peer)
millrace_test(test_peer_probe SOURCES test_peer_probe.c LINK test_fixtures peer)
